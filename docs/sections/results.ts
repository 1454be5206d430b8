import type { z } from 'zod'
import {
  absenceSchema,
  agentSchema,
  answerSchema,
  attemptSchema,
  CAUSES,
  CHECKS,
  type CheckRule,
  causeSchema,
  checkSchema,
  diagnosticSchema,
  EXPECTATION,
  figuresSchema,
  iterationCauseSchema,
  METRICS,
  type Metric,
  readingSchema,
  runDisturbanceSchema,
  stageSchema,
  summarySchema,
  weightOf,
} from '../../src/cli/model/mod.ts'
import { type CauseRow, PROMISES } from '../../src/io/mod.ts'
import { joinedRows, markdownList, titledLists } from './table.ts'

const parts: readonly (readonly [title: string, fields: Readonly<Record<string, z.ZodType>>])[] = [
  ['The run', summarySchema.shape],
  ['away[]', absenceSchema.shape],
  ['resumed[]', attemptSchema.shape],
  ['disturbances[]', runDisturbanceSchema.shape],
  ['answers[]', answerSchema.shape],
  ['checks[]', checkSchema.shape],
  ['checks[].causes[]', causeSchema.shape],
  ['metrics[]', readingSchema.shape],
  ['stages[]', stageSchema.shape],
  ['stages[].causes[]', iterationCauseSchema.shape],
  ['stages[].diagnostics[]', diagnosticSchema.shape],
  ['stages[].agents[]', agentSchema.shape],
  ['ops[]', figuresSchema.shape],
]

/** The fields of summary.json. */
export function resultsTable(): string {
  const tables = parts.map(([title, fields]) => {
    const rows = Object.entries(fields).map(([name, schema]) => [`\`${name}\``, schema.description ?? ''])
    const plainFirst = rows.toSorted(([, a], [, b]) => Number(a !== '') - Number(b !== ''))
    return `## ${title}\n\n${markdownList(joinedRows(plainFirst))}`
  })
  return `${tables.join('\n\n')}\n`
}

export function stageMetricsTable(): string {
  const rows = Object.entries<Metric>(METRICS).map(([name, { unit, better, description }]) => ({
    title: better === 'higher' ? 'Higher is better (`_above`)' : 'Lower is better (`_below`)',
    cells: [
      `\`${name}\``,
      unit,
      description.replace(/^[\d.]+th percentile of the latency$/, 'percentiles of the latency; `p999` is the 99.9th'),
    ],
  }))
  return titledLists(rows)
}

export function checksTable(): string {
  const rules = Object.entries<CheckRule>(CHECKS).map(([name, { claim }]) => [
    `\`${name}\``,
    PROMISES.some((promise) => promise === name)
      ? 'the storage keeps this [promise](consistency.md#the-promises)'
      : claim,
  ])
  return `${markdownList([['a key of `expect`, such as `get.p99_below`', EXPECTATION.claim], ...joinedRows(rules)])}\n`
}

/** Rows of causes use these words for several checks. */
const FAMILIES: Readonly<Record<string, string>> = { expect: 'a key of `expect`', promise: 'a promise' }

/** The table of causes, by their checks. */
export function causesTable(): string {
  const rows = Object.entries(CAUSES).map(([code, row]) => {
    const meaning = withNames(row.when ?? String(row.text))
    return { title: titleOf(row), cells: [`\`${code}\``, marksOf(code, row).join('; '), meaning] }
  })
  return titledLists(rows.sort((a, b) => Number(a.title > b.title) - Number(a.title < b.title)))
}

function titleOf({ checks, severity }: CauseRow): string {
  if (checks === undefined) return severity === undefined ? 'Causes of any check' : 'Causes without a check'
  return `Causes of ${checks.map((name) => FAMILIES[name] ?? `\`${name}\``).join(' and ')}`
}

function marksOf(code: string, { checks = [], result, direction, severity, effect }: CauseRow): string[] {
  const marks: string[] = result === undefined ? [] : [result]

  if (result !== undefined && result !== 'held') {
    // All promises have the same weights.
    const weight = weightOf({ code, check: checks[0] === 'promise' ? 'flock' : (checks[0] ?? 'complete') })
    marks.push(weight === 'passed' ? 'listed' : `\`${weight}\``)
  }

  if (direction !== undefined && direction !== 'either') marks.push(direction)
  if (severity !== undefined) marks.push(severity === 'limit' ? 'warning' : severity)
  if (effect !== undefined) marks.push(effect)
  return marks
}

function withNames(template: string): string {
  return (
    template
      .replace('{was}', 'was')
      // Some values bring their own space. Markdown would join two names that touch.
      .replace(/(?<=[\w})])\{/g, ' {')
      .replace(/\{\w+:[\w ]*\|([\w ]*)\}/g, '$1')
      .replace(/\{(\w+)(?::([\w ]*))?\}/g, (_, name, noun) => `\`${name}\`${noun ? ` ${noun}s` : ''}`)
  )
}
