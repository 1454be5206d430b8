/** Findings of an integrity stage: what its audit found lost, corrupt, stale or unchecked. Pure. */

import { z } from 'zod'
import { type Audited, EXAMPLES_MAX } from '../../../io/mod.ts'
import {
  type AgentResult,
  type Claim,
  type Column,
  describePauses,
  diagnoserOf,
  type Findings,
  failure,
  type Reports,
  type Row,
  type StageDiagnostic,
  type StageFacts,
  type StageWith,
  type Table,
  type ValuesIn,
  whole,
} from '../../model/findings.ts'
import { plural } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'

const text = z.string().max(100_000)
const number = z.number()

const exampleSchema = z.object({
  kind: z.enum(['lost', 'corrupt', 'stale']),
  object: text,
  offset: number,
  expected: number,
  found: number.nullable(),
  detail: text,
  writer: text,
  /** ISO 8601, by the writer's clock. Unless `isTimeExact`, it was at this time or before. */
  acknowledgedAt: text,
  isTimeExact: z.boolean(),
})

const integritySchema = z.object({
  acknowledged: number,
  unknown: number,
  lost: number,
  corrupt: number,
  stale: number,
  staleMsMax: number,
  unchecked: number,
  reason: text,
  examples: z.array(exampleSchema),
  /** Writers that didn't finish, and up to when their writes were checked: ISO 8601; null if nothing was heard of them. */
  unfinished: z.array(z.object({ writer: text, until: text.nullable() })),
})

export type IntegritySummary = z.infer<typeof integritySchema>

const fields = {
  integrity: integritySchema
    .optional()
    .describe('in the audit of an integrity stage; see [failover tests](failover.md)'),
}

type Own = ValuesIn<typeof fields>

const CLAIMED = ['no_loss', 'no_corruption'] as const
const unsure = { ...failure, doubts: CLAIMED } as const
const ofData = { broken: 'data_lost', unchecked: 'failed', survivesLoss: true } as const

const rules = {
  DATA_LOST: {
    ...failure,
    breaks: ['no_loss'],
    text: '{count:object} lost what the storage had acknowledged{example}',
  },
  DATA_CORRUPT: { ...failure, breaks: ['no_corruption'], text: '{count:object} returned corrupt data{example}' },
  UNCHECKED: {
    ...unsure,
    effect: 'failed',
    text: 'The audit could not check {count:object}: {reason}',
    advice: 'When the storage is back, run "paceline verify" on the result folder',
  },
  NOT_AUDITED: {
    ...unsure,
    verdict: 'unfinished',
    text: 'The run ended before the audit',
    advice: 'Run "paceline verify" on the result folder',
  },
  WRITER_UNFINISHED: {
    ...unsure,
    verdict: 'doubtful',
    text: '{agents} did not finish: its writes up to {until} were audited',
  },
  WRITER_UNHEARD: { ...unsure, text: 'Nothing was heard of {agents}, so its writes were not audited' },
  STALE_READS: {
    severity: 'warning',
    isExact: true,
    text: '{count:read} returned old data, up to {seconds} s after the reader had heard of a newer version',
  },
} as const

const diagnose = diagnoserOf(rules)

export const integrity = {
  fields,
  join,
  metrics: {
    stale: {
      title: 'stale data',
      description: 'longest time for which a read returned old data after its reader had heard of a newer version',
      unit: 's',
      better: 'lower',
      takesWorst: true,
      ofStage: whole(({ integrity }) => (integrity && isAudited(integrity) ? integrity.staleMsMax / 1000 : null)),
      atLeast: ({ integrity }, op) => (integrity === undefined || op !== null ? null : integrity.staleMsMax / 1000),
    },
    lost: {
      title: 'objects lost or corrupt',
      description: 'number of objects that the audit of an integrity stage found lost or corrupt',
      unit: 'count',
      better: 'lower',
      takesWorst: true,
      ofStage: whole(({ integrity }) =>
        integrity && isAudited(integrity) ? integrity.lost + integrity.corrupt : null,
      ),
      atLeast: ({ integrity }, op) =>
        integrity === undefined || op !== null ? null : integrity.lost + integrity.corrupt,
    },
  },
  rules,
  checks: {
    no_loss: { ...ofData, claim: 'the storage has every write that it acknowledged' },
    no_corruption: { ...ofData, claim: 'every object has the contents that were written' },
  },
  claims,
  diagnose: diagnosticsOf,
  answer,
  table: examplesTable,
  isAfterPauses: true,
} as const satisfies Findings<Own>

function join(agents: readonly AgentResult[]): Own {
  const audited = agents.flatMap(({ result }) => result.audit ?? [])
  return audited.length === 0 ? {} : { integrity: integrityOf(audited) }
}

/** Adds up what all auditors found. The objects of a writer whose auditor is missing are unchecked. */
export function integrityOf(audited: readonly Audited[]): IntegritySummary {
  const writers = [...Map.groupBy(audited, ({ writer }) => writer).values()].flatMap((views) => {
    const [best] = views.toSorted(
      (a, b) => Number('found' in b) - Number('found' in a) || b.acknowledged - a.acknowledged,
    )
    if (best === undefined) return []
    const reason = `no agent completed the audit of ${best.writer}`
    return { found: { lost: 0, corrupt: 0, unchecked: best.objects, reason, examples: [] }, ...best }
  })
  const total = (of: (writer: (typeof writers)[number]) => number): number => sum(writers, of)
  const examples = writers.flatMap(({ found }) => found.examples)
  const serious = examples.filter(({ kind }) => kind !== 'stale')
  const iso = (ms: number): string => new Date(ms).toISOString()
  return {
    acknowledged: total(({ acknowledged }) => acknowledged),
    unknown: total(({ unknown }) => unknown),
    lost: total(({ found }) => found.lost),
    corrupt: total(({ found }) => found.corrupt),
    stale: total(({ stale }) => stale),
    staleMsMax: Math.round(Math.max(0, ...writers.map(({ staleMsMax }) => staleMsMax))),
    unchecked: total(({ found }) => found.unchecked),
    reason: writers.find(({ found }) => found.unchecked > 0)?.found.reason ?? '',
    examples: (serious.length > 0 ? serious : examples)
      .slice(0, EXAMPLES_MAX)
      .map((one) => ({ ...one, acknowledgedAt: iso(one.acknowledgedAt) })),
    unfinished: writers.flatMap(({ writer, heardUntil }) =>
      heardUntil === null ? [] : { writer, until: heardUntil === 0 ? null : iso(heardUntil) },
    ),
  }
}

function diagnosticsOf({ integrity }: Own, { figured, isReleased }: Reports): StageDiagnostic[] {
  if (integrity !== undefined) return auditDiagnostics(integrity)
  // Only the load reports ledgers, and the audit follows its barrier.
  const isLoad = figured.some(({ result }) => result.ledgers !== undefined)
  return isLoad && !isReleased ? [diagnose('NOT_AUDITED', {})] : []
}

function isAudited({ acknowledged, unchecked, unfinished }: IntegritySummary): boolean {
  return acknowledged > 0 && unchecked === 0 && unfinished.every(({ until }) => until !== null)
}

/** Each run has two iterations, and the second one is its audit. */
function claims(iterations: readonly StageWith<Own>[], { type, isCutShort }: StageFacts): Claim[] {
  const audits = iterations.flatMap(({ integrity }) => integrity ?? [])
  if (type !== 'integrity' && audits.length === 0) return []
  const endpoints = new Set(iterations.flatMap((one) => (one.integrity ? one.endpoints.map(({ uri }) => uri) : [])))
  const found = audits.length === 0 ? [] : auditClaims(audits, endpoints.size)
  const isStopped = isCutShort || iterations.some(({ outcome }) => outcome === 'aborted')
  if (!isCutShort && 2 * audits.length >= iterations.length) return found
  const text = 'An audit has no results. Run "paceline verify" on the result folder'
  return [...found, ...uncheckedClaims(text, isStopped ? 'unfinished' : 'failed')]
}

export function uncheckedClaims(text: string, verdict?: Claim['verdict']): Claim[] {
  return CLAIMED.map((name) => ({ name, result: 'unchecked', text, verdict }))
}

/** How much the audits checked. Their diagnostics say what they found wrong, or left open. */
export function auditClaims(audits: readonly IntegritySummary[], endpoints = 1): Claim[] {
  if (audits.some(({ acknowledged }) => acknowledged === 0)) {
    const text = 'The storage acknowledged no write, so there was nothing to read back. Check that the agents can write'
    return uncheckedClaims(text)
  }
  const writes = plural(
    sum(audits, ({ acknowledged }) => acknowledged),
    'acknowledged write',
  )
  const text = `The latest versions of ${writes} were read back${endpoints > 1 ? ` through ${endpoints} endpoints` : ''}`
  return CLAIMED.map((name) => ({ name, result: 'held', text }))
}

export function auditDiagnostics(integrity: IntegritySummary): StageDiagnostic[] {
  const { lost, corrupt, stale, staleMsMax, unchecked, reason, examples, unfinished } = integrity
  const example = (kind: string): string => {
    const first = examples.find((one) => one.kind === kind)
    return first === undefined ? '' : `, such as ${describeFinding(first)}`
  }
  const seconds = Number((staleMsMax / 1000).toFixed(2))
  return [
    ...(lost === 0 ? [] : [diagnose('DATA_LOST', { count: lost, example: example('lost') })]),
    ...(corrupt === 0 ? [] : [diagnose('DATA_CORRUPT', { count: corrupt, example: example('corrupt') })]),
    ...(unchecked === 0 ? [] : [diagnose('UNCHECKED', { count: unchecked, reason })]),
    ...(stale === 0 ? [] : [diagnose('STALE_READS', { count: stale, seconds })]),
    ...unfinished.map(({ writer, until }) =>
      until === null ? diagnose('WRITER_UNHEARD', {}, [writer]) : diagnose('WRITER_UNFINISHED', { until }, [writer]),
    ),
  ]
}

/** "1,204,311 acknowledged writes: none lost, none corrupt". */
export function describeAudit({ acknowledged, lost, corrupt, unchecked }: IntegritySummary): string {
  const objects = (count: number): string => (count === 0 ? 'none' : plural(count, 'object'))
  const writes = plural(acknowledged, 'acknowledged write')
  if (unchecked === 0) return `${writes}: ${objects(lost)} lost, ${objects(corrupt)} corrupt`
  return `${writes}: ${objects(unchecked)} could not be checked; of the others, ${objects(lost)} lost, ${objects(corrupt)} corrupt`
}

/** The answer of an integrity stage in one line, from all its iterations. Empty for other stages. */
function answer(iterations: readonly StageWith<Own>[]): string {
  const [first, ...later] = iterations.flatMap(({ integrity }) => integrity ?? [])
  if (first === undefined) return ''
  const all = { ...first }
  for (const one of later) {
    for (const key of ['acknowledged', 'lost', 'corrupt', 'stale', 'unchecked'] as const) all[key] += one[key]
    all.staleMsMax = Math.max(all.staleMsMax, one.staleMsMax)
  }
  const seconds = Number((all.staleMsMax / 1000).toFixed(2))
  const stale = all.stale === 0 ? 'no stale read' : `${plural(all.stale, 'stale read')} for up to ${seconds} s`
  const unaudited = Math.ceil(iterations.length / 2) - 1 - later.length
  const lacking = unaudited > 0 ? ` No audit of ${plural(unaudited, 'more run')}.` : ''
  const loads = iterations.filter(({ integrity }) => integrity === undefined)
  return `${describeAudit(all)}, ${stale}. ${describePauses(loads)}.${lacking}`
}

/** One finding, with all that a vendor needs to look for it in logs. */
export function describeFinding(example: IntegritySummary['examples'][number]): string {
  const { object, offset, expected, detail, writer, acknowledgedAt, isTimeExact } = example
  const written = `written by ${writer} and acknowledged ${isTimeExact ? 'at' : 'no later than'} ${acknowledgedAt}`
  return `${object} at offset ${offset}: expected version ${expected}, ${written}; found ${detail}`
}

/** Objects that an audit found lost, corrupt or stale, with all that a vendor needs to look for them in logs. */
function examplesTable(stages: readonly Own[]): Table {
  const rows = stages.flatMap(({ integrity }) =>
    (integrity?.examples ?? []).map(
      ({ kind, object, offset, expected, detail, writer, acknowledgedAt, isTimeExact }): Row => {
        const texts = [
          object,
          `${offset}`,
          `${expected}`,
          detail,
          writer,
          `${isTimeExact ? '' : 'by '}${acknowledgedAt}`,
        ]
        return {
          cells: [{ text: kind, tone: kind === 'stale' ? 'warning' : 'bad' }, ...texts.map((text) => ({ text }))],
        }
      },
    ),
  )
  const textColumn = (title: string): Column => ({ title, isText: true })
  const columns = [
    ...['finding', 'object'].map(textColumn),
    { title: 'offset' },
    { title: 'expected version' },
    ...['found', 'writer', 'acknowledged'].map(textColumn),
  ]
  return { title: 'Examples from the audit', columns, rows, isExact: true }
}
