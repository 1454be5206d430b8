import type { z } from 'zod'
import { schemas } from '../../src/barrier/mod.ts'
import { BOTTLENECK_CAUSES } from '../../src/criteria/causes/bottlenecks.ts'
import {
  absenceSchema,
  agentSchema,
  answerSchema,
  attemptSchema,
  CAUSES,
  CHECKS,
  type CheckRule,
  causeSchema,
  checkRuleOf,
  checkSchema,
  diagnosticSchema,
  EXPECTATION,
  eventSchema,
  figuresSchema,
  inCapitals,
  iterationCauseSchema,
  METRICS,
  type Metric,
  readingSchema,
  runDisturbanceSchema,
  stageSchema,
  summarySchema,
  type Verdict,
  verdictSchema,
  weightOf,
} from '../../src/criteria/mod.ts'
import { PROMISES } from '../../src/work/kinds/consistency/data.ts'
import type { CauseRow } from '../../src/work/results/cause-row.ts'
import { joinedRows, markdownList, titledLists, wrapped } from './table.ts'

const parts: readonly (readonly [title: string, fields: Readonly<Record<string, z.ZodType>>, intro?: string])[] = [
  ['The run', summarySchema.shape],
  ['away[]', absenceSchema.shape, 'Each item is one absence of an agent.'],
  ['resumed[]', attemptSchema.shape, 'Each item is an earlier attempt of a resumed run.'],
  ['disturbances[]', runDisturbanceSchema.shape, 'Each item is a period in which something was wrong.'],
  ['events[]', eventSchema.shape, 'Each item is one [event](../guide/long-runs.md#events).'],
  ['answers[]', answerSchema.shape, 'Each item is the overall result of one stage.'],
  ['checks[]', checkSchema.shape, 'Each item is one check of a stage, or of the whole run.'],
  ['checks[].causes[]', causeSchema.shape],
  ['metrics[]', readingSchema.shape, 'Each item is one figure in `answers` or `stages`.'],
  ['stages[]', stageSchema.shape, 'Each item is one iteration of a stage.'],
  ['stages[].causes[]', iterationCauseSchema.shape],
  ['stages[].diagnostics[]', diagnosticSchema.shape],
  ['stages[].agents[]', agentSchema.shape, "Each item is one agent's work in one iteration."],
  [
    'ops[]',
    figuresSchema.shape,
    'Each item has the figures of one type of operation, for an iteration or for one agent.',
  ],
]

/** The fields of summary.json. */
export function resultsTable(): string {
  const tables = parts.map(([title, fields, intro]) => {
    const rows = Object.entries(fields).map(([name, schema]) => [`\`${name}\``, schema.description ?? ''])
    const plainFirst = rows.toSorted(([, a], [, b]) => Number(a !== '') - Number(b !== ''))
    return [`## ${title}`, intro, markdownList(joinedRows(plainFirst))].filter(Boolean).join('\n\n')
  })
  return `${[...tables, endingsTable()].join('\n\n')}\n`
}

function endingsTable(): string {
  const rows = schemas.ending.options.flatMap(({ shape, description }) =>
    description === undefined ? [] : [[`\`${shape.code.value}\``, description]],
  )
  const intro =
    "Why a plan didn't complete, by `code`. A list of `agents` may have only the first eight, and `more` counts the rest."
  return ['## ending', intro, markdownList(rows)].join('\n\n')
}

export function stageMetricsTable(): string {
  const rows = Object.entries<Metric>(METRICS).map(([name, { unit, better, description }]) => ({
    title:
      better === 'higher'
        ? 'Higher is better, so limits usually end in `_above`'
        : 'Lower is better, so limits usually end in `_below`',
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
      ? 'the storage keeps this [promise](../guide/acceptance.md#the-promises)'
      : claim,
  ])
  return `${markdownList([['`get.p99_below`, and a check like it for every other limit in `expect`', EXPECTATION.claim], ...joinedRows(rules)])}\n`
}

type CodedRow = CauseRow & { readonly code: string }

/** Rows of causes use these words for several checks. */
const FAMILIES: Readonly<Record<string, string>> = { expect: 'A limit of `expect`', promise: 'A consistency promise' }

/** `either` is the default, and has no list. */
const DIRECTIONS = {
  better: 'The following causes can make the storage look better than it is',
  worse: 'The following causes can only make the storage look worse, so the record trusts a limit that was met',
  none: 'The record trusts the figures despite the following causes',
} as const

/** All causes with their meanings, and then the properties that only scripts and acceptance records need. */
export function causesTable(): string {
  const rows = Object.entries(CAUSES).map(([code, row]) => ({ code, ...row }))
  const ofChecks = rows.filter(({ result }) => result !== undefined)
  // Results have bottlenecks only under the stable codes of findings and diagnoses.
  const others = rows.filter(({ code, result }) => result === undefined && !Object.hasOwn(BOTTLENECK_CAUSES, code))

  const bySubject = [...Map.groupBy(ofChecks, subjectOf)].sort(([a], [b]) => Number(a > b) - Number(a < b))
  const sections = [
    ...bySubject.map(([subject, own]) => [subject, claimOf(own) + meanings(own.toSorted(mildestFirst), consequenceOf)]),
    ['Causes without a check', meanings(others, (row) => `These ${severityOf(row)}s don't change the verdict`)],
    ['Severities and outcomes', severities(ofChecks)],
    ['Doubts in acceptance records', directions(ofChecks)],
  ]
  return sections.map(([heading, text]) => `### ${heading}\n\n${text}`).join('\n')
}

function meanings(rows: readonly CodedRow[], titleOf: (row: CodedRow) => string): string {
  const cellsOf = ({ code, when, text }: CodedRow) => [`\`${code}\``, withNames(when ?? String(text))]
  return titledLists(rows.map((row) => ({ title: titleOf(row), cells: cellsOf(row) })))
}

function subjectOf({ checks }: CauseRow): string {
  return checks?.map((name) => FAMILIES[name] ?? `\`${name}\``).join(' and ') ?? 'Any check'
}

/** A paragraph for the causes of one check; empty if they are about several. */
function claimOf([first]: readonly CauseRow[]): string {
  const [name = '', ...others] = first?.checks ?? []
  if (!Object.hasOwn(CHECKS, name) || others.length > 0) return ''
  return `${wrapped(`This check verifies that ${checkRuleOf(name).claim}.`)}\n\n`
}

/** The results of checks in everyday words. */
const STATES = {
  one: { held: 'passes', broken: 'fails', unchecked: 'is undecided' },
  both: { held: 'pass', broken: 'fail', unchecked: 'are undecided' },
  expect: { held: 'is met', broken: 'is missed', unchecked: 'is undecided' },
  promise: { held: 'is kept', broken: 'is violated', unchecked: 'is undecided' },
} as const

/** "The check fails". The heading above has its name. */
function stateOf({ checks = [], result = 'unchecked' }: CauseRow): string {
  const [name] = checks
  if (checks.length > 1) return `Both checks ${STATES.both[result]}`
  if (name === 'expect' || name === 'promise') return `${FAMILIES[name]} ${STATES[name][result]}`

  return `${name === undefined ? 'A' : 'The'} check ${STATES.one[result]}`
}

/** "The check fails (`broken`) and the verdict is DOUBTFUL if". */
function consequenceOf(row: CodedRow): string {
  const state = `${stateOf(row)} (\`${row.result}\`)`
  if (row.result === 'held') return `${state} if`

  const verdict = verdictOf(row)
  return `${state}${verdict === 'passed' ? ', without changing the verdict,' : ` and the verdict is ${inCapitals(verdict)}`} if`
}

function verdictOf({ code, checks = [] }: CodedRow): Verdict {
  // All promises have the same weights.
  return weightOf({ code, check: checks[0] === 'promise' ? 'flock' : (checks[0] ?? 'complete') })
}

function mildestFirst(a: CodedRow, b: CodedRow): number {
  const rank = (row: CodedRow) => (row.result === 'held' ? -1 : verdictSchema.options.indexOf(verdictOf(row)))
  return rank(a) - rank(b)
}

function severityOf({ severity }: CauseRow): string | undefined {
  return severity === 'limit' ? 'warning' : severity
}

function severities(rows: readonly CodedRow[]): string {
  const shown = rows.filter(({ severity }) => severity !== undefined)
  const groups = Map.groupBy(shown, (row) => {
    const outcome = row.effect === undefined ? '' : ` that set the iteration's \`outcome\` to \`${row.effect}\``
    return `As ${severityOf(row)}s${outcome}`
  })
  const intro = 'The field `diagnostics` in summary.json leaves out most causes that affect a check. It includes these:'
  return `${intro}\n\n${codeLists([...groups])}\n`
}

function directions(rows: readonly CodedRow[]): string {
  const groups = Object.entries(DIRECTIONS).map(
    ([name, title]) => [title, rows.filter(({ direction }) => direction === name)] as const,
  )
  const intro =
    'If a check is broken or unchecked, the figures may be wrong in either direction. An [acceptance record](../guide/acceptance.md#when-a-limit-is-unchecked) then treats a met limit as unproven. Some causes are more specific:'
  return `${wrapped(intro)}\n\n${codeLists(groups)}\n`
}

function codeLists(groups: readonly (readonly [title: string, rows: readonly CodedRow[]])[]): string {
  return markdownList(groups.map(([title, rows]) => [title, rows.map(({ code }) => `\`${code}\``).join(', ')]))
}

/** "{count:read} failed" becomes "`<count>` reads failed". */
function withNames(template: string): string {
  return (
    template
      .replace('{was}', 'was')
      // Some values bring their own space. Markdown would join two names that touch.
      .replace(/(?<=[\w})])\{/g, ' {')
      .replace(/\{\w+:[\w ]*\|([\w ]*)\}/g, '$1')
      .replace(/\{(\w+)(?::([\w ]*))?\}/g, (_, name, noun) => `\`<${name}>\`${noun ? ` ${noun}s` : ''}`)
  )
}
