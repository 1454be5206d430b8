/** The sentences about a rate or a latency that doesn't hold. Pure. */

import { formatDate, formatSeconds, formatValue, withoutZeros } from '../../shared/format.ts'
import type { Cause } from './cause.ts'

/**
 * The change began at second `from` of the load, and ended at second `until`. Only a late change has `startAt`, the Unix time of second 0
 * in ms. `load`: its name, if the stage has several.
 */
type Trend = { from: number; until: number; startAt?: number | undefined; load?: string | undefined }
type LatencyTrend = Trend & { percent: number; beforeUs: number; afterUs: number }

/** "fell from 39 to 8 ops/s after 12 s", "reader: rose from 200 MiB/s to 1.2 GiB/s within the first 3m 20s". */
export function describeRateChange(values: Trend & { before: number; after: number; unit: 'ops/s' | 'MiB/s' }): string {
  const { before, after, unit } = values
  const rate = (value: number): string => withoutZeros(formatValue(value, unit))
  const word = after < before ? 'fell' : 'rose'
  return describeTrend(`${word} from ${rate(before)} to ${rate(after)}${unit === 'ops/s' ? ' ops/s' : ''}`, values)
}

/** "p50 rose from 33 ms to 81 ms between 15:47 and 16:01 UTC". */
export function describeLatencyChange(values: LatencyTrend): string {
  return describeTrend(`p${values.percent} ${latencyChangeOf(values)}`, values)
}

function latencyChangeOf({ beforeUs, afterUs }: LatencyTrend): string {
  const latency = (us: number): string => withoutZeros(formatValue(us, 'us'))
  return `${afterUs < beforeUs ? 'fell' : 'rose'} from ${latency(beforeUs)} to ${latency(afterUs)}`
}

/**
 * Returns the two halves of a whole sentence about a cause RATE_CHANGED or LATENCY_CHANGED, for a place where no figure stands beside it:
 * "the rate" and "fell from 39 to 8 ops/s after 12 s".
 */
export function trendInWords({ values: { load, ...values } }: Pick<Cause, 'values'>): TrendWords {
  const isRate = values.percent === undefined
  return {
    isRate,
    subject: `the ${isRate ? 'rate' : `p${values.percent}`}${load === undefined ? '' : ` (${load})`}`,
    change: isRate
      ? describeRateChange(values as never)
      : describeTrend(latencyChangeOf(values as never), values as never),
  }
}

export interface TrendWords {
  readonly isRate: boolean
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
