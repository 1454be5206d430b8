/** A comparison of runs as text. Pure. */

import { formatMetric } from '../model/mod.ts'
import { formatRate, formatShare } from '../shared/format.ts'
import { type Color, paint } from '../shared/paint.ts'
import { printable } from '../shared/width.ts'
import { type ComparedMeasure, type Comparison, letterOf } from './compare.ts'
import type { JudgedChange, Judgement } from './judge.ts'
import { noteLines } from './table.ts'

const COLORS = { better: 'green', worse: 'red', same: 'none' } as const satisfies Readonly<Record<string, Color>>
/** Of more runs, the first and the last are shown. */
const VALUES_MAX = 5

export function renderComparison(comparison: Comparison, color = false): string {
  const blocks = comparison.stages.flatMap(({ stage, op, measures }) => [
    '',
    paint('bold', printable(`${stage}, ${op}`), color),
    ...layOut(measures, color),
  ])
  return [...headLines(comparison, color), ...blocks].join('\n')
}

/** The runs, and what to know before comparing them. */
export function headLines({ runs, changes, warnings }: Comparison, color = false): string[] {
  const lines = runs.map(({ name, status, startedAt }, at) => {
    const date = startedAt === null ? '' : `, ${new Date(startedAt).toISOString().slice(0, 16).replace('T', ' ')} UTC`
    return printable(`${letterOf(at)}: ${name}${date}, ${status.replace('_', ' ')}`)
  })
  lines.push(...noteLines(warnings, color))
  if (changes.length > 0) lines.push('', 'Changes of the plan:', ...changes.map((change) => printable(`   ${change}`)))
  return lines
}

const VERDICTS = {
  worse: 'and by more than equal runs vary',
  noise: 'but equal runs vary as much',
  unknown: 'but there is too little data to say how much equal runs vary',
} as const satisfies Readonly<Record<JudgedChange['verdict'], string>>

/** What is worse by more than the limit, whether that may be chance, and what couldn't be judged. */
export function judgementLines({ limit, changes, unjudged = [] }: Judgement): string[] {
  const share = formatShare(limit)
  if (changes.length + unjudged.length === 0) return [`Nothing is worse by more than ${share}.`]
  const groups = Map.groupBy(changes, ({ verdict, noise }) =>
    verdict === 'worse' && noise === undefined ? '' : `, ${VERDICTS[verdict]}`,
  )
  return [
    ...[...groups].flatMap(([why, own]) => [
      `Worse by more than ${share}${why}:`,
      ...own.map(({ stage, op, name, change }) => printable(`   ${stage}, ${op}: ${name} ${changeText(change)}`)),
    ]),
    ...(unjudged.length === 0
      ? []
      : ['Not judged, so the comparison fails:', ...unjudged.map((text) => printable(`   ${text}`))]),
  ]
}

function layOut(measures: readonly ComparedMeasure[], color: boolean): string[] {
  const texts = measures.map((measure) => valuesText(measure))
  const nameWidth = Math.max(10, ...measures.map(({ name }) => name.length))
  const width = Math.max(...texts.map(({ length }) => length))
  return measures.map(({ name, change, noise, verdict }, at) => {
    const changed = paint(COLORS[verdict], changeText(change, verdict), color)
    const usual = noise === undefined ? '' : `; equal runs vary by ${noiseText(noise)}`
    return `   ${name.padEnd(nameWidth)}  ${(texts[at] ?? '').padEnd(width)}  ${changed}${usual}`.trimEnd()
  })
}

export function valuesText({ unit, values }: ComparedMeasure): string {
  const texts = values.map((value) => (value === null ? '-' : valueText(unit, value)))
  const shown = texts.length <= VALUES_MAX ? texts : [...texts.slice(0, 2), '…', ...texts.slice(-2)]
  return shown.join(' → ')
}

function valueText(unit: ComparedMeasure['unit'], value: number): string {
  return unit === 'ops/s' ? formatRate(value) : formatMetric(unit, value)
}

/** "-15 % ▼"; the arrow shows the direction, the colour whether that is good. */
export function changeText(change: number | null, verdict: ComparedMeasure['verdict'] = 'worse'): string {
  if (change === null) return verdict === 'same' ? '' : '▲'
  const percent = Math.round(change * 100)
  return `${percent > 0 ? '+' : ''}${percent} %${percent === 0 ? '' : percent > 0 ? ' ▲' : ' ▼'}`
}

export function noiseText(noise: number): string {
  return `${Math.ceil(noise * 100)} %`
}
