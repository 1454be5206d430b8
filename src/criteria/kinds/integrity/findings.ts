/** Findings of an integrity stage: what its audit found lost, corrupt, diverged, stale or unchecked. Pure. */

import { z } from 'zod'
import { plural } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import { type Audited, EXAMPLES_MAX, FINDING_KINDS, type Ledger } from '../../../work/kinds/integrity/data.ts'
import { judgeLoad } from '../../../work/kinds/integrity/load-findings.ts'
import { agentOfWriter } from '../../../work/writers.ts'
import {
  describeExample,
  describeLostWrites,
  type Example,
  exampleOf,
  type LostWrites,
  suchAs,
} from '../../audit-phrases.ts'
import { examplesTable } from '../../audit-table.ts'
import {
  type AgentResult,
  atLeast,
  type Bounds,
  type Cause,
  causeMakerOf,
  describePauses,
  exactly,
  type Findings,
  failure,
  pauseBounds,
  type Reports,
  rowsAbout,
  type StageFacts,
  type StageWith,
  sentenceFrom,
  type ValuesIn,
} from '../../findings.ts'

const text = z.string().max(100_000)
const number = z.number()

const exampleSchema = z.object({
  kind: z.enum(FINDING_KINDS),
  object: text,
  offset: number,
  expected: number,
  found: number.nullable(),
  detail: text,
  writer: text,
  /** ISO 8601, by the leader's clock. Unless `isTimeExact`, it was at this time or before. */
  acknowledgedAt: text,
  isTimeExact: z.boolean(),
})

const integritySchema = z.object({
  acknowledged: number,
  unknown: number,
  lost: number,
  /** The acknowledged writes that the lost objects lack. */
  lostWrites: number.default(0),
  /** `lost` and `lostWrites` may be too low. */
  mayHaveLostMore: z.literal(true).optional(),
  /** They were acknowledged between these times: ISO 8601, by the leader's clock; null if unknown, or if there are none. */
  lostFrom: text.nullable().default(null),
  lostUntil: text.nullable().default(null),
  corrupt: number,
  /** Objects that are right through some endpoints or agents, and wrong through others. */
  diverged: number.default(0),
  stale: number,
  staleMsMax: number,
  unchecked: number,
  reason: text,
  /** Each object was read through this many. */
  endpoints: number.default(1),
  examples: z.array(exampleSchema),
  /** Writers that didn't finish, and up to when their writes were checked: ISO 8601; null if nothing was heard of them. */
  unfinished: z.array(
    z.object({
      writer: text,
      until: text.nullable(),
      /** More than its last few milliseconds may be unknown. */
      isBehind: z.literal(true).optional(),
      /** It came back within `rejoin`, and took part in the audit. */
      hasReturned: z.literal(true).optional(),
    }),
  ),
  /** Writers whose objects no other agent reaches. Missing if there are none. */
  ownStorage: z.array(text).optional(),
})

export type IntegritySummary = z.infer<typeof integritySchema>

const seenSchema = integritySchema
  .pick({ corrupt: true, stale: true, staleMsMax: true, examples: true })
  .extend({ lost: number.exactOptional(), diverged: number.exactOptional() })

const fields = {
  integrity: integritySchema
    .optional()
    .describe('the findings of the audit (the final read-back) of a [failover test](../guide/failover.md)'),
  seenInLoad: seenSchema
    .optional()
    .describe(
      'problems that a failover test saw during its load: corrupt reads, stale reads, and objects missing for longer than `settle`. They are also counted in `integrity`',
    ),
}

type Own = ValuesIn<typeof fields>

const COUNTS = ['acknowledged', 'lost', 'lostWrites', 'corrupt', 'diverged', 'stale', 'unchecked'] as const
/** A writer may die after it has told only some agents. Then their ledgers differ by one tick, which a busy host stretches, ms. */
const LAST_MOMENT_MS = 50
const DATA_CHECKS = ['no_loss', 'no_corruption'] as const
const NOT_READ = 'The audit could not check {count:object}{example}: {reason}'
const unsure = { ...failure, checks: DATA_CHECKS, result: 'unchecked' } as const
const ofData = { broken: 'data_lost', unchecked: 'failed', survivesLoss: true } as const

const { held, unchecked: open } = rowsAbout(...DATA_CHECKS)
const noAudit = {
  ...open,
  text: 'An audit has no results',
  advice: 'Run "paceline verify" on the result folder',
} as const

const causes = {
  DATA_LOST: {
    ...failure,
    checks: ['no_loss'],
    result: 'broken',
    when: '{count} objects lost writes that the storage had acknowledged',
    text: '{least}{count:object} lost what the storage had acknowledged{writes}{example}',
    phrases: (values: Example & Partial<LostWrites>) => ({
      least: values.mayHaveLostMore ? 'At least ' : '',
      writes: describeLostWrites(values),
      ...suchAs(values),
    }),
  },
  DATA_CORRUPT: {
    ...failure,
    checks: ['no_corruption'],
    result: 'broken',
    when: '{count} objects returned corrupt data',
    text: '{count:object} returned corrupt data{example}',
    phrases: suchAs,
  },
  DATA_DIVERGED: {
    ...failure,
    checks: DATA_CHECKS,
    result: 'broken',
    when: '{count} objects were wrong through some endpoints or agents, but correct through others',
    text: '{count:object} read wrong through some endpoints or agents, and right through others{example}',
    phrases: suchAs,
    advice: 'Check the replicas and the caches of the mounts. If they may lag for longer, raise settle',
  },
  UNCHECKED: {
    ...unsure,
    effect: 'failed',
    when: "The audit couldn't check {count} objects: {reason}",
    text: NOT_READ,
    phrases: suchAs,
    advice: 'Run "paceline verify" on the result folder while the storage can be read',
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
    when: "{agents} didn't finish, so only its writes up to {until} were audited",
    text: '{agents} did not finish: its writes up to {until} were audited',
  },
  WRITER_RETURNED: {
    severity: 'note',
    explainedBy: ['no_loss'],
    when: 'An agent ({agents}) went down and rejoined. The audit covers its writes up to {until}, and misses its last 10 ms before it went down',
    text: '{agents} came back, and its writes up to {until} were audited. Nobody heard of writes in its last 10 ms',
  },
  OWN_STORAGE: {
    severity: 'note',
    when: '{agents} reads back its own objects, because no other agent can access them',
    text: 'No other agent reaches the objects of {agents}, so only their writer reads them',
    advice: 'If the storage should be shared, check the mounts',
  },
  WRITER_BEHIND: {
    ...unsure,
    when: "{agents} didn't finish. Its writes were audited up to the time {until}, but many more may have followed",
    text: '{agents} did not finish, and may have written much more after {until}: those writes were not audited',
    advice: 'Run "paceline verify" on several result folders of the run, best with that of this agent',
  },
  WRITER_UNHEARD: {
    ...unsure,
    when: "{agents} never reported its writes, so they weren't audited",
    text: 'Nothing was heard of {agents}, so its writes were not audited',
    advice: 'Run "paceline verify" with the result folder of this agent too. If that folder is gone, repeat the test',
  },
  STALE_READS: {
    severity: 'warning',
    merge: 'never',
    when: '{count:read} returned old data, up to {seconds} s after the reading agent knew that a newer write was acknowledged',
    text: '{count:read} returned old data, up to {seconds} s after the reader had heard of a newer version',
  },

  READ_BACK: {
    ...held,
    when: 'The latest versions of all acknowledged writes were read back',
    text: ({ writes, endpoints }: { writes: number; endpoints: number }) =>
      `The latest versions of ${plural(writes, 'acknowledged write')} were read back${endpoints > 1 ? ` through ${endpoints} endpoints` : ''}`,
  },
  NONE_LOST: { checks: ['no_loss'], result: 'held', text: 'No object was missing or too old' },
  NONE_CORRUPT: { checks: ['no_corruption'], result: 'held', text: 'No object that was found is corrupt' },
  ONLY_RESTART_UNKNOWN: {
    ...held,
    when: 'All writes were checked, except those in the last 10 ms before {writers} restarted',
    text: 'Only the last 10 ms before the restart of {writers} are unknown',
  },
  NOTHING_ACKNOWLEDGED: {
    ...open,
    text: 'The storage acknowledged no write, so there was nothing to read back',
    advice: 'Check that the agents can write',
  },
  AUDIT_MISSING: noAudit,
  AUDIT_NOT_REACHED: { ...noAudit, verdict: 'unfinished', when: 'The run ended before an audit had results' },
  // Those of `paceline verify`.
  STILL_UNCHECKED: {
    ...open,
    when: "`paceline verify` couldn't check {count} objects: {reason}",
    text: NOT_READ,
    phrases: suchAs,
  },
  LOAD_UNHEARD: {
    ...open,
    when: "The result folder has no record of the stage's writes for `paceline verify` to check",
    text: 'This folder knows of none of its writes, so they were not checked',
  },
  OVERWRITTEN: {
    ...open,
    when: "The later stage {stage} wrote to the same device, so the objects can't be checked",
    text: "Stage {stage} has written to its device since, so its objects can't be checked",
  },
  WRITERS_UNKNOWN: {
    ...open,
    verdict: 'doubtful',
    when: "decisions.jsonl doesn't say which agents wrote, so `paceline verify` may have missed some writers",
    text: "decisions.jsonl doesn't say which agents wrote, so some may be missing",
    advice: 'Copy the whole result folder',
  },
} as const

const causeOf = causeMakerOf<typeof causes>()

export const integrity = {
  fields,
  join,
  metrics: {
    stale: {
      title: 'stale data',
      description:
        'longest time for which reads still returned old data after the reader had learned of a newer version',
      unit: 's',
      better: 'lower',
      takesWorst: true,
      bounds: foundByAudit(({ staleMsMax }) => staleMsMax / 1000),
    },
    lost: {
      title: 'objects lost or corrupt',
      description:
        'number of objects that a failover test found lost, corrupt, or different between endpoints or agents',
      unit: 'count',
      better: 'lower',
      takesWorst: true,
      bounds: foundByAudit(countWrongObjects),
    },
  },
  checks: {
    no_loss: { ...ofData, claim: 'the storage has every write that it acknowledged' },
    no_corruption: { ...ofData, claim: 'every object has the contents that were written' },
  },
  causes,
  causesOfStage,
  causesOfIteration,
  answer,
  states: (metric, loads) =>
    metric === 'pause' && loads.some((one) => one.type === 'integrity' && (pauseBounds(one, null)?.upper ?? 0) > 0),
  table: (stages: readonly Own[]) => examplesTable(stages.flatMap((one) => one.integrity?.examples ?? [])),
  isAfterPauses: true,
  // Its own checks say what it couldn't test.
  mayBeEmpty: (type) => type === 'integrity',
} as const satisfies Findings<Own>

/** Returns the number of objects that an audit found lost, corrupt or diverged. */
export function countWrongObjects({ lost, corrupt, diverged }: IntegritySummary): number {
  return lost + corrupt + diverged
}

function join(agents: readonly AgentResult[]): Own {
  const audited = agents.flatMap(({ result }) => result.audit ?? [])
  if (audited.length > 0) return { integrity: integrityOf(audited) }
  return seenIn(agents.flatMap(({ result }) => result.ledgers ?? []))
}

/** The wrong reads of a load must not be forgotten if the run ends before its audit. `all` may have several ledgers of one agent. */
function seenIn(all: readonly Ledger[]): Own {
  const ledgers = [...new Map(all.toSorted((a, b) => a.serial - b.serial).map((one) => [one.writer, one])).values()]
  if (ledgers.every(({ damaged, stale }) => damaged.length + stale === 0)) return {}
  const { lost, corrupt, diverged, stale, staleMsMax, examples } = integrityOf(judgeLoad(ledgers))
  return { seenInLoad: { ...(lost + diverged > 0 && { lost, diverged }), corrupt, stale, staleMsMax, examples } }
}

function iso(ms: number): string {
  return new Date(ms).toISOString()
}

function shownExample(finding: Ledger['examples'][number]): IntegritySummary['examples'][number] {
  return { ...finding, acknowledgedAt: iso(finding.acknowledgedAt) }
}

/** What loads have seen whose audit has no results. */
function seenUnaudited(iterations: readonly StageWith<Own>[]): Cause[] {
  return iterations.flatMap(({ seenInLoad, name }, at) =>
    (iterations[at + 1]?.integrity ? [] : seenFindings(seenInLoad)).map((one) => ({ ...one, iterations: [name] })),
  )
}

function seenFindings(seen: Own['seenInLoad']): Cause[] {
  return seen === undefined ? [] : auditFindings({ ...integrityOf([]), ...seen })
}

/** Whether one agent has heard of writes that the audit lacks, beyond those of the writer's last moment. */
function isFarAhead(view: Audited, audited: Audited): boolean {
  if (audited.heardUntil === null || view.acknowledged <= audited.acknowledged) return false
  return view.heardUntil === null || view.heardUntil - audited.heardUntil > LAST_MOMENT_MS
}

/** A restarted auditor has two views of a writer: its last edition, and the repeated audit. No wrong object may be forgotten. */
function byFindings({ found: a }: Audited, { found: b }: Audited): number {
  if (a === undefined || b === undefined) return 0

  const wrong = ({ lost, corrupt, diverged = 0 }: typeof a): number => lost + corrupt + diverged
  return wrong(b) - wrong(a) || a.unchecked - b.unchecked
}

/** Adds up what all auditors found. The objects of a writer whose auditor is missing are unchecked. */
export function integrityOf(audited: readonly Audited[]): IntegritySummary {
  const entries = Map.groupBy(audited, ({ writer, earlierRun = '' }) => `${earlierRun} ${writer}`)
  const writers = [...entries.values()].flatMap((views): (Audited & Required<Pick<Audited, 'found'>>)[] => {
    const [best] = views.toSorted(
      (a, b) => Number('found' in b) - Number('found' in a) || byFindings(a, b) || b.acknowledged - a.acknowledged,
    )
    if (best === undefined) return []
    const reason = `no agent completed the audit of ${best.writer}: its auditor was lost or stopped`
    const found = { lost: 0, corrupt: 0, unchecked: best.objects, reason, examples: [] }
    return [{ found, ...best, ...(views.some((view) => isFarAhead(view, best)) && { isBehind: true }) }]
  })
  const total = (of: (writer: (typeof writers)[number]) => number): number => sum(writers, of)
  const examples = writers.flatMap(({ found }) => found.examples)
  const byKind = FINDING_KINDS.map((kind) => examples.filter((one) => one.kind === kind))
  const serious = byKind.slice(0, -1)
  // Each kind of finding gets an example before one kind fills the list.
  const chosen = new Set([...serious.flatMap((all) => all.slice(0, 1)), ...serious.flat()])
  // Reads of an object that stayed old are part of its loss.
  const losers = writers.flatMap(({ writer, found, earlierRun }) =>
    found.lost > 0 && earlierRun === undefined ? writer : [],
  )
  const lasting = writers.flatMap(({ lasting = [] }) => lasting.filter(({ writer }) => !losers.includes(writer)))
  const lostWrites = writers.flatMap(({ found }) => found.lostWrites ?? [])
  const returned = audited.flatMap(({ writer, hasReturned }) => (hasReturned ? writer : []))
  const ownStorage = writers.flatMap(({ writer, isApart }) => (isApart ? agentOfWriter(writer) : []))
  const lostFrom = Math.min(...lostWrites.map(({ from }) => from))
  // An audit must accept any try of a failed write, and misses what it couldn't read or has never heard of.
  const hasBlindSpots = writers.some(
    ({ unknown, heardUntil, found }) => unknown + found.unchecked > 0 || heardUntil !== null || found.hasVanished,
  )
  return {
    acknowledged: total(({ acknowledged }) => acknowledged),
    unknown: total(({ unknown }) => unknown),
    lost: total(({ found }) => found.lost),
    lostWrites: sum(lostWrites, ({ count }) => count),
    ...(hasBlindSpots && total(({ found }) => found.lost) > 0 && { mayHaveLostMore: true }),
    lostFrom: lostWrites.length === 0 || lostFrom === 0 ? null : iso(lostFrom),
    lostUntil: lostWrites.length === 0 ? null : iso(Math.max(...lostWrites.map(({ until }) => until))),
    corrupt: total(({ found }) => found.corrupt),
    diverged: total(({ found }) => found.diverged ?? 0),
    stale: total(({ stale }) => stale) + sum(lasting, ({ reads }) => reads),
    staleMsMax: Math.round(
      lasting.reduce((most, { ms }) => Math.max(most, ms), Math.max(0, ...writers.map(({ staleMsMax }) => staleMsMax))),
    ),
    unchecked: total(({ found }) => found.unchecked),
    reason: writers.find(({ found }) => found.unchecked > 0)?.found.reason ?? '',
    endpoints: Math.max(1, ...writers.map(({ found }) => found.endpoints ?? 1)),
    examples: (chosen.size > 0 ? [...chosen] : examples).slice(0, EXAMPLES_MAX).map(shownExample),
    unfinished: writers.flatMap(({ writer, heardUntil, isBehind }) =>
      heardUntil === null
        ? []
        : {
            writer,
            until: heardUntil === 0 ? null : iso(heardUntil),
            ...(isBehind && { isBehind }),
            ...(returned.includes(writer) && { hasReturned: true }),
          },
    ),
    ...(ownStorage.length > 0 && { ownStorage: [...new Set(ownStorage)] }),
  }
}

function causesOfIteration({ integrity, seenInLoad }: Own, { figured, isReleased }: Reports): Cause[] {
  if (integrity !== undefined) return auditFindings(integrity)
  // Only the load reports ledgers, and the audit follows its barrier.
  const isLoad = figured.some(({ result }) => result.ledgers !== undefined)
  return isLoad && !isReleased ? [...seenFindings(seenInLoad), causeOf('NOT_AUDITED', {})] : []
}

function isAudited({ acknowledged, unchecked, unfinished }: IntegritySummary): boolean {
  return acknowledged > 0 && unchecked === 0 && unfinished.every(({ until, isBehind }) => until !== null && !isBehind)
}

/** Each run has two iterations, and the second one is its audit. */
function causesOfStage(iterations: readonly StageWith<Own>[], { type, isCutShort }: StageFacts): Cause[] {
  const audits = iterations.flatMap(({ integrity }) => integrity ?? [])
  if (type !== 'integrity' && audits.length === 0) return []
  const found = audits.length === 0 ? [] : auditCoverage(audits)
  const isStopped = isCutShort || iterations.some(({ outcome }) => outcome === 'aborted')
  if (!isCutShort && 2 * audits.length >= iterations.length) return found
  return [...found, ...seenUnaudited(iterations), causeOf(isStopped ? 'AUDIT_NOT_REACHED' : 'AUDIT_MISSING', {})]
}

/**
 * Returns the causes that say how much the audits have checked, such as the number of writes that were read back. If any audit had no
 * acknowledged write, the only cause is NOTHING_ACKNOWLEDGED. `auditFindings` says what they found wrong, or left open.
 */
export function auditCoverage(audits: readonly IntegritySummary[]): Cause[] {
  if (audits.some(({ acknowledged }) => acknowledged === 0)) return [causeOf('NOTHING_ACKNOWLEDGED', {})]
  const writes = sum(audits, ({ acknowledged }) => acknowledged)
  const endpoints = Math.min(...audits.map((one) => one.endpoints))
  const returned = audits.flatMap(({ unfinished }) =>
    unfinished.flatMap((one) => (one.hasReturned ? agentOfWriter(one.writer) : [])),
  )
  // One of the two may hold while the other is broken.
  const isWrong = audits.some((one) => countWrongObjects(one) > 0)
  return [
    ...(isWrong
      ? [causeOf('NONE_LOST', {}), causeOf('NONE_CORRUPT', {})]
      : [causeOf('READ_BACK', { writes, endpoints })]),
    ...(returned.length === 0 ? [] : [causeOf('ONLY_RESTART_UNKNOWN', { writers: [...new Set(returned)].join(', ') })]),
  ]
}

/**
 * Returns a cause for each problem of an audit: lost, corrupt, diverged or unchecked objects, stale reads, and writers that didn't finish
 * or have a storage of their own.
 */
export function auditFindings(integrity: IntegritySummary): Cause[] {
  const { lost, corrupt, diverged, stale, staleMsMax, unchecked, reason, examples, unfinished } = integrity
  const { lostWrites, lostFrom, lostUntil, mayHaveLostMore } = integrity
  const writes = { lostWrites, lostFrom, lostUntil, ...(mayHaveLostMore && { mayHaveLostMore: 1 }) }
  const example = (kind: string): Example => {
    const first = examples.find((one) => one.kind === kind)
    return first === undefined ? {} : kind === 'unchecked' ? { object: first.object } : exampleOf(first)
  }
  const seconds = Number((staleMsMax / 1000).toFixed(2))
  return [
    ...(lost === 0 ? [] : [causeOf('DATA_LOST', { count: lost, ...writes, ...example('lost') })]),
    ...(corrupt === 0 ? [] : [causeOf('DATA_CORRUPT', { count: corrupt, ...example('corrupt') })]),
    ...(diverged === 0 ? [] : [causeOf('DATA_DIVERGED', { count: diverged, ...example('diverged') })]),
    ...(unchecked === 0 ? [] : [causeOf('UNCHECKED', { count: unchecked, ...example('unchecked'), reason })]),
    ...(stale === 0 ? [] : [causeOf('STALE_READS', { count: stale, seconds })]),
    ...(integrity.ownStorage === undefined ? [] : [causeOf('OWN_STORAGE', {}, { agents: integrity.ownStorage })]),
    ...unfinished.map(({ writer, until, isBehind, hasReturned }) =>
      until === null
        ? causeOf('WRITER_UNHEARD', {}, { agents: [writer] })
        : causeOf(
            isBehind ? 'WRITER_BEHIND' : hasReturned ? 'WRITER_RETURNED' : 'WRITER_UNFINISHED',
            { until },
            { agents: [agentOfWriter(writer)] },
          ),
    ),
  ]
}

/**
 * Sums up an audit in one line: "1,204,311 acknowledged writes: none lost, none corrupt". Diverged objects and stale reads are named if
 * there are any.
 */
export function describeAudit(integrity: IntegritySummary): string {
  const { acknowledged, lost, corrupt, diverged, unchecked, stale, staleMsMax } = integrity
  const objects = (count: number): string => (count === 0 ? 'none' : plural(count, 'object'))
  const findings = [
    `${integrity.mayHaveLostMore ? 'at least ' : ''}${objects(lost)} lost${describeLostWrites(integrity)}`,
    `${objects(corrupt)} corrupt`,
    ...(diverged === 0 ? [] : [`${objects(diverged)} diverged`]),
    ...(stale === 0 ? [] : [`${plural(stale, 'stale read')} for up to ${Number((staleMsMax / 1000).toFixed(2))} s`]),
  ]
  const open = unchecked === 0 ? '' : `${objects(unchecked)} could not be checked; of the others, `
  return `${plural(acknowledged, 'acknowledged write')}: ${open}${findings.join(', ')}`
}

/** The answer of an integrity stage in one line, from all its iterations. Empty for other stages. */
function answer(iterations: readonly StageWith<Own>[]): string {
  const [first, ...later] = iterations.flatMap(({ integrity }) => integrity ?? [])
  const seen = seenUnaudited(iterations).map((cause) => {
    const { text } = sentenceFrom(causes[cause.code as keyof typeof causes], cause, '')
    return ` Without an audit: ${text}.`
  })
  if (first === undefined) return seen.join('').trim()
  const all = { ...first }
  for (const one of later) {
    for (const key of COUNTS) all[key] += one[key]
    all.mayHaveLostMore ??= one.mayHaveLostMore
    all.staleMsMax = Math.max(all.staleMsMax, one.staleMsMax)
    all.lostFrom = [all.lostFrom, one.lostFrom].flatMap((time) => time ?? []).sort()[0] ?? null
    all.lostUntil =
      [all.lostUntil, one.lostUntil]
        .flatMap((time) => time ?? [])
        .sort()
        .at(-1) ?? null
  }
  const stale = all.stale === 0 ? ', no stale read' : ''
  const unaudited = Math.ceil(iterations.length / 2) - 1 - later.length
  const lacking = unaudited > 0 ? ` No audit of ${plural(unaudited, 'more run')}.` : ''
  const loads = iterations.filter(({ integrity }) => integrity === undefined)
  return `${describeAudit(all)}${stale}. ${describePauses(loads)}.${lacking}${seen.join('')}`
}

/** Describes one object that an audit found wrong, with all that a vendor needs to look for it in logs. */
export const describeFinding = (one: IntegritySummary['examples'][number]): string => describeExample(exampleOf(one))

/** Makes the `bounds` of a metric from what an audit counts. An audit that left objects out may have missed more. */
function foundByAudit(count: (integrity: NonNullable<Own['integrity']>) => number) {
  return ({ integrity }: Pick<Own, 'integrity'>, op: string | null): Bounds | null => {
    if (integrity === undefined || op !== null) return null
    return isAudited(integrity) ? exactly(count(integrity)) : atLeast(count(integrity), { code: 'LIMIT_STILL_OPEN' })
  }
}
