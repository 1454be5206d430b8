/** Number formats of the terminal and the page. */

import { expect, it } from 'vitest'
import {
  formatAxisTime,
  formatMicroseconds,
  formatPercent,
  formatRate,
  formatSeconds,
  formatShare,
  listed,
} from '../../src/shared/format.ts'

it('durations never show 60 seconds or 60 minutes', () => {
  expect([0.9994, 0.9996].map(formatSeconds)).toEqual(['999 ms', '1.00 s'])
  expect([179.4, 179.7, 3599.7, 7169].map(formatSeconds)).toEqual(['2m 59s', '3m 00s', '1h 00m', '1h 59m'])
})

it('rates and latencies have three digits, also where the unit changes', () => {
  expect([2.071, 50, 812.4, 999.7, 12_345, 999_700].map(formatRate)).toEqual([
    '2.07',
    '50',
    '812',
    '1,000',
    '12,300',
    '1,000,000',
  ])
  expect([0.4, 9.8, 999.7].map(formatMicroseconds)).toEqual(['400 ns', '9.80 µs', '1.00 ms'])
})

it('a shortened list names at least its first item', () => {
  expect([1, 2, 3].map((most) => listed(['a', 'b', 'c'], most))).toEqual(['a and 2 more', 'a and 2 more', 'a, b, c'])
})

it('time axes have minutes and hours', () => {
  expect([0, 0.5, 30, 90, 300, 3600, 4500, 9000, 172_800].map(formatAxisTime).join()).toBe(
    '0,500 ms,30 s,90 s,5 min,1 h,1:15 h,2:30 h,48 h',
  )
})

it('a share above zero never looks like zero, and one below 100 % never like 100 %', () => {
  expect([0, 0.000001, 0.003, 0.184, 0.99999, 1].map(formatShare).join()).toBe(
    '0 %,under 0.1 %,0.3 %,18.4 %,99.9 %,100 %',
  )
})

it('a percentage is rounded to the nearest whole number', () => {
  expect([0, 0.004, 0.006, 0.999, 1.5].map(formatPercent)).toEqual(['0 %', '0 %', '1 %', '100 %', '150 %'])
})
