import { expect, it } from 'vitest'
import { parseWindow } from '../../src/shared/time-window.ts'

const TWO_OCLOCK = Date.UTC(2027, 0, 9, 2)

it.each([
  ['1h..2h', 3_600_000, 7_200_000],
  ['1.5..2.5', 1500, 2500],
  ['1d 12h .. ', 129_600_000, undefined],
  ['..90m', undefined, 5_400_000],
  ['..', undefined, undefined],
  ['2027-01-09T02:00:00..2027-01-09T03:00:00', TWO_OCLOCK, TWO_OCLOCK + 3_600_000],
  ['2027-01-09 02:00 UTC..2027-01-09T02:00:00.250Z', TWO_OCLOCK, TWO_OCLOCK + 250],
  ['2027-01-09T03:00+01:00..2027-01-08T22:00-0530', TWO_OCLOCK, TWO_OCLOCK + 5_400_000],
  ['2027-01-09..2h', TWO_OCLOCK - 7_200_000, 7_200_000],
])('%s is a window', (text, from, to) => {
  const window = parseWindow(text)
  expect(typeof window === 'string' ? window : [window.from?.ms, window.to?.ms]).toEqual([from, to])
})

it.each([
  ['1h', 'must be FROM..TO'],
  ['1h..2h..3h', 'must be FROM..TO'],
  ['1...5', 'must be FROM..TO'],
  ['2h..1h', 'must end after it begins'],
  ['1h..60m', 'must end after it begins'],
  ['-1h..', "isn't a time"],
  ['02:00..03:00', "isn't a time"],
  ['2027-02-30T02:00..', "isn't a time"],
  ['2027-01-09T25:00..', "isn't a time"],
  ['2027-01-09T02:00 CET..', "isn't a time"],
  ['1e999..', "isn't a time"],
])('%s is refused', (text, why) => {
  expect(parseWindow(text)).toContain(why)
})
