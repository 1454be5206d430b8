/** The check `within_limit`: a step of a load curve was within its limit. Its text is the answer of the stage. Pure. */

import { type AnswerPoint, type Claim, readingIn, type StageOutline } from '../../model/mod.ts'
import { formatCount, formatMicroseconds, formatValue, withoutZeros } from '../../shared/format.ts'

const name = 'within_limit'

/** One claim for each part. `metrics`: those of the stage, its headline first. `isCutShort`: some steps have no results. */
export function withinLimit(
  { p99Us, isSearch }: NonNullable<StageOutline['limit']>,
  points: readonly AnswerPoint[],
  metrics: readonly string[],
  isCutShort: boolean,
): Claim[] {
  const wanted = `p99 below ${withoutZeros(formatMicroseconds(p99Us))}`
  const parts = [...Map.groupBy(points, ({ part }) => part).values()]
  return (parts.length === 0 ? [[]] : parts).map((part: readonly AnswerPoint[]): Claim => {
    const of = parts.length > 1 ? `${part[0]?.part}: ` : ''
    const chosen = part.find(({ isChosen, isWhole }) => isChosen && isWhole)
    const outside = part.findLast((point) => point.outside !== undefined)
    if (chosen === undefined) {
      const why = outside === undefined ? 'none ran to its end' : `at ${stepsText(outside)}, ${outside.outside}`
      const result = outside === undefined || isCutShort ? 'unchecked' : 'broken'
      return { name, result, text: `${of}No step had ${wanted}: ${why}`, limit: p99Us, unit: 'us' }
    }
    const curve = part.filter(({ steps }) => steps[1]?.value === chosen.steps[1]?.value)
    const isEnded = curve.some(({ ended }) => ended !== '')
    const isBounded = curve.some((point) => point.outside !== undefined)
    // Steps that never ran might have reached more.
    const isOpen = isSearch ? !(isBounded && isEnded) : !isBounded && !isEnded && curve.at(-1) === chosen
    const value = readingIn(chosen.metrics, 'p99')?.value
    const text = `${of}${bestText(chosen, metrics, wanted, isOpen)} at ${stepsText(chosen)}`
    return { name, result: 'held', text, limit: p99Us, unit: 'us', ...(value === undefined ? {} : { value }) }
  })
}

/** "The highest rate with p99 below 5 ms is 398 ops/s,". */
function bestText(
  { metrics }: AnswerPoint,
  [headline = '']: readonly string[],
  wanted: string,
  isOpen: boolean,
): string {
  const value = readingIn(metrics, headline)?.value
  const is = `with ${wanted} is${isOpen ? ' at least' : ''}`
  if (value !== undefined && headline === 'throughput')
    return `The highest throughput ${is} ${formatValue(value, 'MiB/s')},`
  if (value === undefined || headline !== 'ops') return `The best step with ${wanted} is that`
  return `The highest rate ${is} ${value < 100 ? formatValue(value, 'ops/s') : formatCount(value)} ops/s,`
}

/** "io_rate 133 per agent, block_size 4KiB". */
function stepsText({ steps }: AnswerPoint): string {
  return steps.map(({ setting, value }) => `${setting} ${value}${setting === 'io_rate' ? ' per agent' : ''}`).join(', ')
}
