/** What a load curve shows, in a sentence. */

import { formatMicroseconds, formatRate } from '../../shared/format.ts'
import type { CurvePoint, CurveReport } from '../types.ts'

/** Where the storage is used best, and why the curve ends. */
export function meaningOf({ points, setting, knee, ended }: CurveReport): string {
  const best = points.find(({ sequence }) => sequence === knee)
  const sentences = []
  if (best !== undefined) {
    const reached = `${formatRate(best.opsPerSecond)} operations per second, p99 ${formatMicroseconds(best.p99Us)}`
    sentences.push(`Knee at ${setting} ${best.value}: ${reached}. More load mostly raises the latency.`)
  } else {
    const rateOf = (point: CurvePoint) => point.opsPerSecond / Math.max(1, point.agents)
    const fastest = points.reduce((one, other) => (rateOf(other) > rateOf(one) ? other : one))
    const last = points.at(-1) ?? fastest
    const isHighest = rateOf(last) >= rateOf(fastest)
    const falling = `${setting} ${last.value} reached less than ${setting} ${fastest.value}`
    sentences.push(isHighest ? 'No knee: a higher load may reach more.' : `No knee: ${falling}.`)
  }
  if (ended !== '') sentences.push(`Further steps were left out: ${ended}.`)
  return sentences.join(' ')
}
