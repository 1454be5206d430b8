/** What `paceline verify` does: it repeats the audits of a run from the ledgers in a result folder. It only reads. */

import {
  auditCoverage,
  auditFindings,
  countWrongObjects,
  describeAudit,
  describeFinding,
  type IntegritySummary,
  integrityOf,
} from '../../../criteria/kinds/integrity/findings.ts'
import { type Check, causeOf, checksFrom, describeCause, type Verdict, verdictOf } from '../../../criteria/mod.ts'
import { isApart, isOnOwnStorage, unreadLedgers, verifyLedgers } from '../../../io/mod.ts'
import { PacelineError, usageError } from '../../../shared/errors.ts'
import { IoError } from '../../../shared/io-errors.ts'
import { States, type Topic } from '../../../work/channel/topic.ts'
import { auditTopic } from '../../../work/kinds/integrity/audit-topic.ts'
import type { Ledger } from '../../../work/kinds/integrity/data.ts'
import { checkedTopic, ledgerTopic } from '../../../work/kinds/integrity/topic.ts'
import { isOnRawDevice } from '../../../work/objects/raw-devices.ts'
import type { StageWork } from '../../../work/types.ts'
import { agentOfWriter } from '../../../work/writers.ts'
import { type AuditHosts, readOnHost } from './on-hosts.ts'

/** What a result folder says about its run. */
export interface PastRun {
  readonly dir: string
  readonly iterations: readonly {
    readonly name: string
    readonly position: number
    readonly cleans?: boolean | undefined
    workFor(agent: string): StageWork
  }[]
  readonly decisions: readonly {
    readonly kind: string
    readonly sequence: number
    readonly members: readonly string[]
    readonly returned?: readonly string[] | undefined
    readonly startAt: number | null
  }[]
  /** The messages that the folder has kept from the channel. */
  statesOf<Message>(topic: Topic<Message>): readonly Message[]
  /** Also earlier ones, if the folder still has its journal. */
  journalOf<Message>(topic: Topic<Message>): readonly Message[]
}

export interface VerifyOptions {
  /** URI of a copy that takes the place of the plan's target, with a slash at its end. Null: check the original. */
  readonly target: string | null
  readonly endpoint: string | null
  readonly insecure?: boolean
  readonly proxy?: boolean
  readonly vmIdentity?: boolean
  /** How long to wait for storage that doesn't answer. */
  readonly patienceMs: number
  /** Default: this process reads, as far as it reaches the storage. */
  readonly hosts?: AuditHosts | undefined
}

/** One run of an integrity stage, as `--json` prints it. */
interface VerifiedStage {
  readonly name: string
  readonly folder: string
  readonly integrity: IntegritySummary
  readonly notes: readonly string[]
}

interface VerifiedLoad {
  readonly stage: VerifiedStage
  readonly checks: readonly Check[]
}

const readNothing: typeof verifyLedgers = async (ledgers, options) =>
  unreadLedgers(ledgers, options, 'the cleanup has deleted them')

const WORDS: Partial<Record<Verdict, string>> = {
  data_lost: 'data was lost',
  doubtful: 'verified with doubts',
  passed: 'verified',
}

export interface Verified {
  readonly verdict: Verdict
  readonly checks: readonly Check[]
  /** The verdict, for the last line. */
  readonly words: string
  readonly stages: readonly VerifiedStage[]
  /** The same as `stages`, for people. */
  readonly lines: readonly string[]
}

/** Merges what several result folders know of one run. Throws PacelineError if they are of different runs. */
export function joinRuns(runs: readonly [PastRun, ...PastRun[]]): PastRun {
  const [first] = runs
  const startOf = ({ decisions: [start] }: PastRun): string => `${start?.startAt} ${start?.members}`
  const stranger = runs.find((one) => startOf(one) !== startOf(first))
  if (stranger !== undefined) {
    const message = `${first.dir} and ${stranger.dir} are results of different runs: verify them one by one`
    throw usageError(message)
  }
  // After a network split one side has given up, and the other one may have gone on to a cleanup.
  const progress = ({ decisions }: PastRun): number =>
    decisions.reduce((sum, { kind }) => sum + (kind === 'abort' ? 0.5 : 1), 0)
  const furthest = runs.reduce((best, one) => (progress(one) > progress(best) ? one : best))
  const statesOf = <Message>(topic: Topic<Message>): Message[] => {
    const states = topic.state && new States(topic.state)
    for (const run of runs) for (const message of run.statesOf(topic)) states?.add(message)
    return states?.all() ?? []
  }
  return { ...furthest, statesOf, journalOf: (topic) => runs.flatMap((run) => run.journalOf(topic)) }
}

/** The agents of a run, each with the name of its host if that is known. */
export function hostNamesOf({ decisions, statesOf }: PastRun): Map<string, string | undefined> {
  const names = new Map<string, string | undefined>(decisions[0]?.members.map((agent) => [agent, undefined]))
  for (const { writer, home } of statesOf(ledgerTopic)) names.set(agentOfWriter(writer), home?.disk?.host)
  return names
}

/**
 * Checks that the storage still has the acknowledged writes of a past run's integrity stages, and returns the verdict and the findings.
 * Throws PacelineError if there is nothing to check, or the storage can't be used at all.
 */
export async function verifyRun(run: PastRun, options: VerifyOptions): Promise<Verified> {
  const { dir, iterations, decisions } = run
  const loads = [...Map.groupBy(run.statesOf(ledgerTopic), ({ sequence }) => sequence)].sort(([a], [b]) => a - b)
  if (loads.length === 0) {
    const [begun] = unheardLoads(run, () => false)
    const why =
      begun === undefined
        ? 'only integrity stages record them'
        : `stage ${begun} began, but failover.json is missing or has none. Use the folder of another agent`
    throw new PacelineError('NOTHING_TO_VERIFY', `${dir} knows of no acknowledged writes: ${why}`)
  }
  const begun = 1 + Math.max(0, ...decisions.flatMap(({ kind, sequence }) => (kind === 'abort' ? [] : sequence)))
  const isOver = decisions.some(({ kind }) => kind === 'abort')
  const isOriginal = options.target === null
  const cleanupAfter = (sequence: number): number =>
    iterations.find(({ position, cleans }) => cleans && position > sequence)?.position ?? Number.NaN
  const verified: VerifiedLoad[] = []
  const overwritten: Check[][] = []
  for (const [sequence, all] of loads) {
    const later = iterations.slice(sequence, begun).find((one) => all.some((ledger) => overwrites(one, ledger)))
    if (isOriginal && later !== undefined) {
      overwritten.push(
        checksFrom(iterations[sequence - 1]?.name ?? '', [causeOf('OVERWRITTEN', { stage: later.name })]),
      )
      continue
    }
    const cleanup = cleanupAfter(sequence)
    const isCleaned = isOriginal && cleanup <= begun
    // Objects that a cleanup has deleted would look lost.
    const [first, ...others] = isCleaned ? all.filter((ledger) => isLeftBy(cleanup, ledger, run)) : all
    const [removed, ...more] = all.filter((ledger) => ledger !== first && !others.includes(ledger))
    if (removed !== undefined) {
      // What the run has found wrong stays wrong.
      const known = await verifyLoad([removed, ...more], all, run, { ...options, mayBeCleaned: true }, readNothing)
      if (countWrongObjects(known.stage.integrity) > 0) verified.push(known)
    }
    if (first === undefined) continue
    // Only a writer itself can clean up storage of its own, and not after it died in its load.
    const isUntouched = (ledger: Ledger): boolean =>
      isOnOwnStorage(ledger, all) && (isCleaned || (all.length === 1 && !ledger.isFinal && begun === sequence))
    const mayBeCleaned =
      isOriginal && (isCleaned || (cleanup > begun && !isOver)) && ![first, ...others].every(isUntouched)
    verified.push(await verifyLoad([first, ...others], all, run, { ...options, mayBeCleaned }))
  }
  const stages = verified.map(({ stage }) => stage)
  const checks = verified.flatMap((one) => one.checks)
  if (stages.length + overwritten.length === 0) {
    const advice = 'leave the cleanup out of the plan, or name a copy with --target'
    throw new PacelineError('NOTHING_TO_VERIFY', `The cleanup of this run has deleted its objects: ${advice}`)
  }
  const unheard = unheardLoads(run, (sequence) => isOriginal && cleanupAfter(sequence) <= begun)
  const unread = [...unheard.map((name) => checksFrom(name, [causeOf('LOAD_UNHEARD', {})])), ...overwritten]
  checks.push(...unread.flat())
  const lines = [...stages.flatMap(linesOf), ...unread.map(([one]) => `${one?.stage}: ${one?.text}.`)]
  const verdict = verdictOf(checks)
  const words = WORDS[verdict] ?? 'not everything could be checked'
  return { verdict, words, checks, stages, lines }
}

/** Integrity stages keep out of each other's part of a raw device, but a workload may write anywhere. */
function overwrites(iteration: PastRun['iterations'][number], { writer, home }: Ledger): boolean {
  const work = home?.region === undefined ? null : iteration.workFor(agentOfWriter(writer))
  return work?.type === 'execute' && work.ops.some((op) => op.op === 'write' && isOnRawDevice(op))
}

/** Whether a cleanup has left all objects of a writer, because no audit had found them right. Releases before 0.4 don't say. */
function isLeftBy(cleanup: number, { run, writer, home }: Ledger, { decisions, statesOf }: PastRun): boolean {
  const cleaners = decisions.find(({ sequence }) => sequence === cleanup - 1)?.members ?? []
  const notes = statesOf(checkedTopic).filter((note) => note.run === run && note.writers.includes(writer))
  return home !== undefined && !notes.some(({ agent, isRemoved }) => isRemoved || cleaners.includes(agent))
}

/** Names of the loads that began, and of which the folder has no ledger. */
function unheardLoads(
  { iterations, decisions, statesOf }: PastRun,
  isCleaned: (sequence: number) => boolean,
): string[] {
  const heard = new Set(statesOf(ledgerTopic).map(({ sequence }) => sequence))
  return decisions.flatMap(({ kind, sequence, members: [member] }) => {
    const next = iterations[sequence]
    if (kind === 'abort' || next === undefined || member === undefined || heard.has(next.position)) return []
    const work = next.workFor(member)
    return work.type === 'integrity' && work.phase === 'load' && !isCleaned(next.position) ? next.name : []
  })
}

/** `ledgers`: those of `all` that are audited. `mayBeCleaned`: the folder doesn't know whether their cleanup began. */
async function verifyLoad(
  ledgers: readonly [Ledger, ...Ledger[]],
  all: readonly Ledger[],
  { dir, iterations, decisions, statesOf, journalOf }: PastRun,
  { target, hosts, ...options }: VerifyOptions & { readonly mayBeCleaned: boolean },
  read = hosts === undefined ? verifyLedgers : readOnHost.bind(null, hosts),
): Promise<VerifiedLoad> {
  const [{ sequence }] = ledgers
  const stage = iterations[sequence - 1]
  const damaged = new PacelineError('RESULTS_DAMAGED', `plan.yaml in ${dir} is not the plan of this run`)
  if (stage === undefined) throw damaged
  // Writers with the same storage are all read by the way of the first one, unless their own host reads them.
  const sorted = ledgers.toSorted((a, b) => a.writer.localeCompare(b.writer))
  const hostless = sorted.filter(({ writer }) => hosts?.own.has(agentOfWriter(writer)) !== true)
  const groups = Map.groupBy(sorted, (ledger) =>
    hostless.includes(ledger) ? (hostless.find((other) => !isApart(ledger, other)) ?? ledger) : ledger,
  )
  const reads = [...groups].map(async ([{ writer, base }, group]) => {
    const work = stage.workFor(agentOfWriter(writer))
    if (work.type !== 'integrity') throw damaged
    const { settleMs, store } = work
    const { opTimeoutMs } = work
    return await read(group as [Ledger], {
      ...options,
      ...{ all, settleMs, opTimeoutMs, ...(store === undefined ? {} : { store }) },
      bases: target === null && work.bases.includes(base) ? work.bases : [target ?? base],
      isCopy: target !== null,
      audits: statesOf(auditTopic),
      journal: journalOf(ledgerTopic),
      signal: new AbortController().signal,
    })
  })
  const results = await Promise.all(reads).catch((error) => {
    throw error instanceof IoError ? new PacelineError(error.code, error.message, { cause: error }) : error
  })
  const folder = [...new Set(results.map((one) => one.folder))].join(', ')
  const isCached = results.some((one) => one.isCached)
  const audited = results.flatMap((one) => one.audited)
  const began = decisions.find((line) => line.sequence === sequence - 1)?.members
  // This folder may have missed a writer. Only the run's own audit knows that it never wrote.
  const ofAuditors = statesOf(checkedTopic).filter(({ run }) => run === ledgers[0].run)
  const wasIdle = (name: string): boolean =>
    ofAuditors.length > 0 && ofAuditors.every(({ idle }) => idle?.includes(name))
  const unheard = (began ?? []).flatMap((name) =>
    wasIdle(name) || [...all, ...audited].some((one) => one.writer === name) ? [] : { writer: name, until: null },
  )
  const returned = [
    ...(decisions.find((line) => line.sequence === sequence)?.returned ?? []),
    ...all.flatMap(({ writer, isFinal }) => (isFinal ? agentOfWriter(writer) : [])),
  ]
  const found = integrityOf(
    audited.map((one) =>
      one.heardUntil && returned.includes(agentOfWriter(one.writer)) ? { ...one, hasReturned: true } : one,
    ),
  )
  const integrity = { ...found, unfinished: [...found.unfinished, ...unheard] }
  const unknown = began === undefined ? [causeOf('WRITERS_UNKNOWN', {})] : []
  const notes = [
    ...integrity.unfinished.map(({ writer, until }) =>
      until === null
        ? `Nothing was heard of ${writer}, so its writes were not checked`
        : `${writer} ${returned.includes(agentOfWriter(writer)) ? 'was restarted' : 'did not finish'}: its writes up to ${until} were checked`,
    ),
    ...found.unfinished.flatMap(({ writer, isBehind }) =>
      isBehind ? `${writer} may have written much more: name more result folders of this run, best its own` : [],
    ),
    ...(integrity.unchecked === 0 ? [] : [`Objects could not be read: ${integrity.reason}`]),
    ...unknown.slice(0, 1).map((one) => describeCause(one)),
    ...(isCached ? ['This file system has no direct I/O, so reads may have come from the page cache'] : []),
  ]
  const findings = [...auditFindings(integrity), ...(isCached ? [causeOf('READS_CACHED', { uri: folder })] : [])]
  const checks = checksFrom(stage.name, [
    ...auditCoverage([integrity]),
    // The advice for unchecked objects is to run this command.
    ...findings.map((one) => (one.code === 'UNCHECKED' ? { ...one, code: 'STILL_UNCHECKED' } : one)),
    ...unknown,
  ])
  return { stage: { name: stage.name, folder, integrity, notes }, checks }
}

function linesOf({ name, folder, integrity, notes }: VerifiedStage): string[] {
  // Unchecked objects share one reason, which the notes give.
  const unchecked = integrity.examples.filter(({ kind }) => kind === 'unchecked')
  const shown = integrity.examples.filter((example) => unchecked.indexOf(example) < 1)
  const findings = shown.map((example) => `${example.kind}: ${describeFinding(example)}`)
  return [
    `${name}: ${describeAudit(integrity)}.`,
    ...[`in ${folder}`, ...notes, ...findings].map((line) => `  ${line}`),
  ]
}
