/** The sentences about a rate or a latency that doesn't hold. Pure. */

import { formatDate, formatSeconds, formatValue, withoutZeros } from '../../shared/format.ts'
import type { Cause } from './cause.ts'

/**
 * The change began at second `from` of the load, and ended at second `until`. Only a late change has `startAt`, the Unix time of second 0
 * in ms. `load`: its name, if the stage has several.
 */
type Trend = { from: number; until: number; startAt?: number | undefined; load?: string | undefined }

/** "fell from 39 to 8 ops/s after 12 s", "reader: rose from 200 MiB/s to 1.2 GiB/s within the first 3m 20s". */
export function describeRateChange(values: Trend & { before: number; after: number; unit: 'ops/s' | 'MiB/s' }): string {
  const { before, after, unit } = values
  const rate = (value: number): string => withoutZeros(formatValue(value, unit))
  const word = after < before ? 'fell' : 'rose'
  return describeTrend(`${word} from ${rate(before)} to ${rate(after)}${unit === 'ops/s' ? ' ops/s' : ''}`, values)
}

/** "p50 rose from 33 ms to 81 ms between 15:47 and 16:01 UTC". */
export function describeLatencyChange(values: Trend & { percent: number; beforeUs: number; afterUs: number }): string {
  const { percent, beforeUs, afterUs } = values
  const latency = (us: number): string => withoutZeros(formatValue(us, 'us'))
  const word = afterUs < beforeUs ? 'fell' : 'rose'
  return describeTrend(`p${percent} ${word} from ${latency(beforeUs)} to ${latency(afterUs)}`, values)
}

/**
 * Returns the two halves of a whole sentence about a cause RATE_CHANGED or LATENCY_CHANGED, for a place where no figure stands beside it:
 * "the rate" and "fell from 39 to 8 ops/s after 12 s".
 */
export function trendInWords({ values: { load, ...values } }: Pick<Cause, 'values'>): TrendWords {
  const figure = values.percent === undefined ? 'rate' : `p${values.percent}`
  const sentence = figure === 'rate' ? describeRateChange(values as never) : describeLatencyChange(values as never)
  return {
    subject: `the ${figure}${load === undefined ? '' : ` (${load})`}`,
    change: sentence.replace(`${figure} `, ''),
  }
}

export interface TrendWords {
  readonly subject: string
  readonly change: string
}

function describeTrend(change: string, trend: Trend): string {
  return `${trend.load === undefined ? '' : `${trend.load}: `}${change} ${describeTime(trend)}`
}

function describeTime({ from, until, startAt }: Trend): string {
  const time = (seconds: number): string => (seconds < 60 ? `${seconds} s` : formatSeconds(seconds))
  if (from === 0) return `within the first ${time(until)}`
  if (startAt === undefined)
    return time(from) === time(until) ? `after ${time(from)}` : `between ${time(from)} and ${time(until)}`

  // A change on the day of the start needs no date.
  const dayOf = (seconds: number): string => formatDate(startAt + 1000 * seconds).slice(0, 10)
  const clock = (seconds: number): string =>
    formatDate(startAt + 1000 * seconds).slice(dayOf(until) === dayOf(0) ? 11 : 0, 16)
  return clock(from) === clock(until) ? `at ${clock(from)} UTC` : `between ${clock(from)} and ${clock(until)} UTC`
}
