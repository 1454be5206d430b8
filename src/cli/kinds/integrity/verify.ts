/**
 * What `paceline verify` does: it repeats the audits of a run from the ledgers in a result folder. It only reads.
 * A load is the iteration in which an integrity stage writes, and a ledger lists the acknowledged writes of one of its writers.
 * This file chooses the ledgers whose objects should still exist, and verify-load.ts checks them.
 */

import { countWrongObjects, describeAudit, describeFinding } from '../../../criteria/kinds/integrity/findings.ts'
import { type Check, causeOf, checksFrom, type Verdict, verdictOf } from '../../../criteria/mod.ts'
import { isOnOwnStorage, unreadLedgers, type verifyLedgers } from '../../../io/mod.ts'
import { PacelineError } from '../../../shared/errors.ts'
import type { Ledger } from '../../../work/kinds/integrity/data.ts'
import { checkedTopic, ledgerTopic } from '../../../work/kinds/integrity/topic.ts'
import { isOnRawDevice } from '../../../work/objects/raw-devices.ts'
import { agentOfWriter } from '../../../work/writers.ts'
import type { PastRun } from './past-run.ts'
import { type VerifiedLoad, type VerifiedStage, type VerifyOptions, verifyLoad } from './verify-load.ts'

/** The first cleanup after a load. `unknown`: the folder ends before it, but the run may have gone on. */
type Cleanup = { readonly is: 'begun'; readonly position: number } | { readonly is: 'unknown' | 'none' }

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

/** Returns the verdict and the findings. Throws PacelineError if there is nothing to check, or the storage can't be used at all. */
export async function verifyRun(run: PastRun, options: VerifyOptions): Promise<Verified> {
  const { dir, iterations } = run
  const loads = [...Map.groupBy(run.statesOf(ledgerTopic), ({ sequence }) => sequence)].sort(([a], [b]) => a - b)
  if (loads.length === 0) {
    const [begun] = unheardLoads(run, () => false)
    const why =
      begun === undefined
        ? 'only integrity stages record them'
        : `stage ${begun} began, but failover.json is missing or has none. Use the folder of another agent`
    throw new PacelineError('NOTHING_TO_VERIFY', `${dir} knows of no acknowledged writes: ${why}`)
  }

  const isOriginal = options.target === null
  const verified: VerifiedLoad[] = []
  const overwritten: Check[][] = []
  for (const [sequence, all] of loads) {
    const later = iterations.slice(sequence, lastBegunPosition(run))
    const overwriter = later.find((one) => all.some((ledger) => overwrites(one, ledger)))
    if (isOriginal && overwriter !== undefined) {
      const cause = causeOf('OVERWRITTEN', { stage: overwriter.name })
      overwritten.push(checksFrom(iterations[sequence - 1]?.name ?? '', [cause]))
    } else {
      verified.push(...(await verifyWhatIsLeft(sequence, all, run, options)))
    }
  }

  const stages = verified.map(({ stage }) => stage)
  const checks = verified.flatMap((one) => one.checks)
  if (stages.length + overwritten.length === 0) {
    const advice = 'leave the cleanup out of the plan, or name a copy with --target'
    throw new PacelineError('NOTHING_TO_VERIFY', `The cleanup of this run has deleted its objects: ${advice}`)
  }
  const unheard = unheardLoads(run, (sequence) => cleanupAfter(sequence, run, options).is === 'begun')
  const unread = [...unheard.map((name) => checksFrom(name, [causeOf('LOAD_UNHEARD', {})])), ...overwritten]
  checks.push(...unread.flat())
  const lines = [...stages.flatMap(linesOf), ...unread.map(([one]) => `${one?.stage}: ${one?.text}.`)]
  const verdict = verdictOf(checks)
  const words = WORDS[verdict] ?? 'not everything could be checked'
  return { verdict, words, checks, stages, lines }
}

/** Verifies `all` ledgers of the load with this sequence, but reads no objects that a cleanup has deleted: they would look lost. */
async function verifyWhatIsLeft(
  sequence: number,
  all: readonly Ledger[],
  run: PastRun,
  options: VerifyOptions,
): Promise<VerifiedLoad[]> {
  const cleanup = cleanupAfter(sequence, run, options)
  const left = cleanup.is === 'begun' ? all.filter((ledger) => isLeftBy(cleanup.position, ledger, run)) : all
  const deleted = all.filter((ledger) => !left.includes(ledger))
  const verified: VerifiedLoad[] = []

  if (hasAny(deleted)) {
    // What the run has found wrong stays wrong.
    const known = await verifyLoad(deleted, all, run, { ...options, mayBeCleaned: true }, readNothing)
    if (countWrongObjects(known.stage.integrity) > 0) verified.push(known)
  }

  if (hasAny(left)) {
    // Only a writer itself can clean up storage of its own, and not after it died in its load.
    const hasDiedAlone = (ledger: Ledger) => all.length === 1 && !ledger.isFinal && lastBegunPosition(run) === sequence
    const isUntouched = (ledger: Ledger) =>
      isOnOwnStorage(ledger, all) && (cleanup.is === 'begun' || hasDiedAlone(ledger))
    const mayBeCleaned = cleanup.is !== 'none' && !left.every(isUntouched)
    verified.push(await verifyLoad(left, all, run, { ...options, mayBeCleaned }))
  }
  return verified
}

function hasAny(ledgers: readonly Ledger[]): ledgers is readonly [Ledger, ...Ledger[]] {
  return ledgers.length > 0
}

/** The position of the last iteration that the folder knows to have begun. */
function lastBegunPosition({ decisions }: PastRun): number {
  return 1 + Math.max(0, ...decisions.flatMap(({ kind, sequence }) => (kind === 'abort' ? [] : sequence)))
}

/** No cleanup has touched a copy that `--target` names, and none begins after an abort. */
function cleanupAfter(sequence: number, run: PastRun, { target }: VerifyOptions): Cleanup {
  const cleanup = run.iterations.find(({ position, cleans }) => cleans && position > sequence)
  if (target !== null || cleanup === undefined) return { is: 'none' }
  if (cleanup.position <= lastBegunPosition(run)) return { is: 'begun', position: cleanup.position }
  return { is: run.decisions.some(({ kind }) => kind === 'abort') ? 'none' : 'unknown' }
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
    const begun = iterations[sequence]
    if (kind === 'abort' || begun === undefined || member === undefined || heard.has(begun.position)) return []
    const work = begun.workFor(member)
    return work.type === 'integrity' && work.phase === 'load' && !isCleaned(begun.position) ? begun.name : []
  })
}

function linesOf({ name, folder, integrity, notes }: VerifiedStage): string[] {
  // Unchecked objects share one reason, which the notes give, so only the first one is shown.
  const unchecked = integrity.examples.filter(({ kind }) => kind === 'unchecked')
  const shown = integrity.examples.filter((example) => unchecked.indexOf(example) < 1)
  const findings = shown.map((example) => `${example.kind}: ${describeFinding(example)}`)
  return [
    `${name}: ${describeAudit(integrity)}.`,
    ...[`in ${folder}`, ...notes, ...findings].map((line) => `  ${line}`),
  ]
}
