/** Checks chosen decisions against the policy table and against what the members really did. */

import {
  type AbortDecision,
  type Decision,
  describeEnding,
  type Exclusion,
  type Member,
  type ReleaseDecision,
  type StageReport,
  type StageSpec,
  type StartDecision,
} from '../../../src/barrier/mod.ts'
import { showDecision } from '../../barrier/trace.ts'
import { majority } from '../ballots.ts'
import {
  type CheckerOptions,
  changesIn,
  type GivenReady,
  idOf,
  isChange,
  isSame,
  makeUpsBefore,
  newlyExcluded,
  type PlanBook,
  readyKey,
  returnedBy,
} from '../books.ts'
import { violated } from '../failure.ts'
import { isDeposit } from '../witnesses.ts'
import { checkMakeUp } from './make-up-rule.ts'

export interface ChosenCase {
  readonly book: PlanBook
  readonly decision: Decision
  /** Members of its sequence. */
  readonly members: readonly Member[]
  readonly proposedAt: number
  readonly options: CheckerOptions
  readonly abortsAsked: ReadonlySet<string>
}

/** Allowance for clock drift and message delays. */
const SLACK = 0.98
const SLACK_MS = 60

export function checkPolicy(chosen: ChosenCase): void {
  const { decision, book } = chosen
  if (decision.kind === 'start') return checkRoster(decision)
  checkReports(chosen, readiesIn(decision))
  const stage = book.stages[decision.sequence - 1]
  if (decision.kind === 'abort') {
    checkAbort(chosen, decision, stage)
    return
  }
  if (stage === undefined) violated('3 order', `a release without a stage: ${showDecision(decision)}`)
  checkExclusions(chosen, newlyExcluded(book, decision), stage)
  if (isChange(decision) && decision.makeUp === undefined) return checkChange(chosen, decision, stage)
  checkReady(chosen, decision, stage)
  checkWaited(chosen, decision)
  if (makeUpsBefore(book, decision).length === 0) checkAwaited(chosen, decision, stage)
  if (decision.makeUp === undefined) checkRepeated(chosen, decision)
  if (stage.barrier.policy !== decision.policy) violated('4 policy', `released by another policy than the plan's`)
  if (decision.policy === 'all_or_nothing') checkAll(chosen, decision)
  else if (decision.policy === 'majority') checkMajority(chosen, decision, stage)
  else checkBestEffort(chosen, decision, stage)
  checkMakeUp(book, decision, stage)
}

/** The roster must be what the plan asked for, with unique names. */
function checkRoster(start: StartDecision): void {
  const names = new Set(start.members.map(({ name }) => name))
  const { wanted } = start.spec
  const isWanted =
    (wanted.kind === 'all' || names.size === (wanted.kind === 'count' ? wanted.count : new Set(wanted.names).size)) &&
    (wanted.kind !== 'names' || wanted.names.every((name) => names.has(name)))
  if (isWanted && names.size === start.members.length) return
  violated('4 policy', `${showDecision(start)}, but wanted are ${JSON.stringify(wanted)}`)
}

/** The rule of editions checks the other reports. */
function readiesIn({ reports }: AbortDecision | ReleaseDecision): StageReport[] {
  return reports.filter((report) => report.serial === undefined && !isDeposit(report))
}

function checkReports({ book, decision }: ChosenCase, reports: readonly StageReport[]): void {
  // The barrier's decision repeats the reports that changes have kept.
  const kept = isChange(decision) ? [] : changesIn(book, decision.sequence).flatMap(readiesIn)
  if (kept.some(({ payload }) => reports.filter((report) => report.payload === payload).length !== 1)) {
    violated('6 nothing lost', `${showDecision(decision)} lacks the results of a member that was replaced`)
  }
  for (const { peer, sequence, status, payload } of reports) {
    if (kept.some((report) => report.payload === payload)) continue
    const key = readyKey(sequence, peer)
    const given = book.readies.get(key)
    if (given === undefined || given.isIdle || given.payload !== payload || given.status !== status) {
      violated('7 honesty', `${showDecision(decision)} carries a report that ${peer} did not give`)
    }
    if (sequence > decision.sequence) violated('3 order', `${showDecision(decision)} carries a report of a later stage`)
    if (book.reported.has(key)) violated('6 nothing lost', `${showDecision(decision)} carries ${key} a second time`)
    book.reported.add(key)
  }
}

function checkReady({ book, members }: ChosenCase, decision: ReleaseDecision, stage: StageSpec): void {
  if (new Set(decision.ready).size !== decision.ready.length) violated('4 policy', 'a member counted twice')
  for (const peer of decision.ready) {
    const given = book.readies.get(readyKey(decision.sequence, peer))
    if (given === undefined || !members.some((member) => member.peer === peer)) {
      violated('4 policy', `${showDecision(decision)} counts ${peer}, which is not ready`)
    }
    if (given.status === 'failed' && !stage.optional && decision.policy !== 'best_effort') {
      violated('4 policy', `${showDecision(decision)} counts ${peer}, which failed`)
    }
    if (
      !given.isIdle &&
      decision.makeUp === undefined &&
      !readiesIn(decision).some((report) => report.peer === peer && report.sequence === decision.sequence)
    ) {
      violated('6 nothing lost', `${showDecision(decision)} lacks the results of ${peer}`)
    }
  }
  const stay = decision.members
  for (const member of stay) {
    if (!members.some((other) => other.peer === member.peer && other.incarnation === member.incarnation)) {
      violated('2 no early start', `${showDecision(decision)} names ${member.peer}, no member of this sequence`)
    }
  }
  const next = new Set(stay.map((member) => member.peer))
  for (const { peer } of members) {
    const out = newlyExcluded(book, decision).some((excluded) => excluded.peer === peer)
    if (next.has(peer) === out) violated('4 policy', `${showDecision(decision)} neither keeps nor excludes ${peer}`)
  }
}

/** Only an armed process that isn't a member returns, under a name of the start that is free. Only its predecessor is dropped. */
function checkChange({ book, members }: ChosenCase, change: ReleaseDecision, { barrier }: StageSpec): void {
  const admitted = returnedBy(change)
  const earlier = changesIn(book, change.sequence).filter((one) => one !== change)
  const inStage = [book.chosen.get(change.sequence - 1)?.decision, ...earlier].flatMap((one) => one?.members ?? [])
  for (const member of admitted) {
    const isFree = change.members.filter(({ name }) => name === member.name).length === 1
    const isKnown = book.chosen.get(0)?.decision.members.some(({ name }) => name === member.name)
    const isNew = !inStage.some((other) => isSame(member, other))
    const isOpen = barrier.rejoinMs !== undefined && makeUpsBefore(book, change).length === 0
    if (!isOpen || !isFree || !isKnown || !isNew || !book.armed.has(idOf(member))) {
      violated('4 policy', `${showDecision(change)} admits ${member.peer}, which may not return`)
    }
  }
  const isReplaced = ({ name }: Member): boolean => admitted.some((one) => one.name === name)
  const expected = [...members.filter((member) => !isReplaced(member)), ...admitted].map(idOf)
  const dropped = members.filter(isReplaced).map(({ peer }) => peer)
  if (
    !areEqual(change.members.map(idOf), expected) ||
    !areEqual(
      change.excluded.map(({ peer }) => peer),
      dropped,
    )
  ) {
    violated('4 policy', `${showDecision(change)} does more than replace members`)
  }
  // A successor with the same peer ID gives a ready of its own.
  for (const { peer } of admitted) {
    book.readies.delete(readyKey(change.sequence, peer))
    book.reported.delete(readyKey(change.sequence, peer))
  }
}

/** A release tells of all changes of its stage, because only releases are in the results. */
function checkRepeated({ book }: ChosenCase, decision: ReleaseDecision): void {
  const changes = changesIn(book, decision.sequence)
  const fresh = newlyExcluded(book, decision)
  const replaced = decision.excluded.filter((one) => !fresh.includes(one)).map(({ peer }) => peer)
  const back = changes.flatMap(returnedBy).filter((one) => decision.members.some((member) => isSame(member, one)))
  const isWhole = areEqual(
    replaced,
    changes.flatMap(({ excluded }) => excluded.map(({ peer }) => peer)),
  )
  if (isWhole && areEqual((decision.returned ?? []).map(idOf), back.map(idOf))) return
  violated('7 honesty', `${showDecision(decision)} hides a change of its members`)
}

function areEqual(some: readonly string[], others: readonly string[]): boolean {
  return some.toSorted().join() === others.toSorted().join()
}

/** A lost member without a successor gets its time. */
function checkAwaited(chosen: ChosenCase, decision: ReleaseDecision, { barrier }: StageSpec): void {
  const { book } = chosen
  const openMs = waitedSince(chosen, book.chosenAt.get(decision.sequence - 1))
  for (const { peer, reason } of newlyExcluded(book, decision)) {
    const hasFailed = book.readies.get(readyKey(decision.sequence, peer))?.status === 'failed'
    if (hasFailed || reason === 'straggler' || enough(chosen, openMs, barrier.rejoinMs ?? 0)) continue
    violated('4 policy', `${showDecision(decision)} did not wait for ${peer} to return (${openMs.toFixed(0)} ms)`)
  }
}

/** Without faults, the leader must know how long the others have waited. */
function checkWaited(chosen: ChosenCase, decision: ReleaseDecision): void {
  const waited = waitedSince(chosen, firstReadyAt(chosen))
  const isLess = decision.waitedMs < waited * SLACK - SLACK_MS
  const isMore = decision.waitedMs * SLACK - SLACK_MS > waited
  if (decision.waitedMs >= 0 && (!chosen.options.calm || chosen.options.clocksJump || !(isLess || isMore))) return
  violated(
    '7 honesty',
    `${showDecision(decision)} after ${waited.toFixed(0)} ms says ${decision.waitedMs.toFixed(0)} ms`,
  )
}

function checkExclusions(
  { book, decision, options }: ChosenCase,
  excluded: readonly Exclusion[],
  stage: StageSpec,
): void {
  for (const { peer, reason } of excluded) {
    const given = book.readies.get(readyKey(decision.sequence, peer))
    if (reason === 'failed' && (given?.status !== 'failed' || stage.optional)) {
      violated('7 honesty', `${showDecision(decision)} calls ${peer} failed`)
    }
    if (options.calm && reason === 'dead') violated('4 policy', `${showDecision(decision)} calls ${peer} dead`)
  }
}

function checkAll({ members }: ChosenCase, decision: ReleaseDecision): void {
  if (decision.ready.length !== members.length || decision.members.length !== members.length) {
    violated('4 policy', `${showDecision(decision)} with ${decision.ready.length} of ${members.length} ready`)
  }
}

function checkMajority(chosen: ChosenCase, decision: ReleaseDecision, stage: StageSpec): void {
  const needed = majority(chosen.members.length)
  if (decision.ready.length < needed) {
    violated('4 policy', `${showDecision(decision)} with ${decision.ready.length} of ${chosen.members.length} ready`)
  }
  for (const { peer } of decision.members) {
    if (!decision.ready.includes(peer))
      violated('4 policy', `${showDecision(decision)} keeps ${peer}, which is not ready`)
  }
  if (!newlyExcluded(chosen.book, decision).some(({ reason }) => reason === 'straggler')) return
  const times = readyTimes(chosen, decision)
  const grace = waitedSince(chosen, times[needed - 1])
  const whole = waitedSince(chosen, firstReadyAt(chosen))
  const { stragglerGraceMs, barrierTimeoutMs } = stage.barrier
  if (!enough(chosen, grace, stragglerGraceMs) && !enough(chosen, whole, barrierTimeoutMs)) {
    violated('4 policy', `${showDecision(decision)} did not wait for its stragglers (${grace.toFixed(0)} ms)`)
  }
}

function checkBestEffort(chosen: ChosenCase, decision: ReleaseDecision, stage: StageSpec): void {
  if (decision.excluded.some(({ reason }) => reason === 'failed' || reason === 'straggler')) {
    violated('4 policy', `${showDecision(decision)} excludes one that lives`)
  }
  const late = decision.members.filter(({ peer }) => !decision.ready.includes(peer))
  if (late.length === 0) return
  const waited = waitedSince(chosen, firstReadyAt(chosen))
  if (!enough(chosen, waited, stage.barrier.barrierTimeoutMs)) {
    violated('4 policy', `${showDecision(decision)} did not wait for all (${waited.toFixed(0)} ms)`)
  }
}

function checkAbort(chosen: ChosenCase, decision: AbortDecision, stage: StageSpec | undefined): void {
  if (decision.sequence === 0 || stage === undefined) return
  if (stage.barrier.policy !== decision.policy) violated('4 policy', `aborted by another policy than the plan's`)
  if (decision.excluded.length === 0) {
    if (!chosen.abortsAsked.has(describeEnding(decision.ending)))
      violated('4 policy', `${showDecision(decision)}, which nobody asked for`)
    return
  }
  if (decision.policy === 'best_effort') violated('4 policy', `best_effort always continues: ${showDecision(decision)}`)
  checkExclusions(chosen, decision.excluded, stage)
  if (!decision.excluded.some(({ reason }) => reason === 'straggler')) return
  if (!enough(chosen, waitedSince(chosen, firstReadyAt(chosen)), stage.barrier.barrierTimeoutMs)) {
    violated('4 policy', `${showDecision(decision)} before agent_barrier_timeout`)
  }
}

/** Includes members that died or left after they were ready. */
function firstReadyAt({ book, decision, members }: ChosenCase): number | undefined {
  let first: number | undefined
  for (const { peer } of members) {
    const { at, isIdle } = book.readies.get(readyKey(decision.sequence, peer)) ?? {}
    if (isIdle) continue
    if (at !== undefined && (first === undefined || at < first)) first = at
  }
  return first
}

function readyTimes({ book }: ChosenCase, decision: ReleaseDecision): number[] {
  const given = decision.ready.map((peer) => book.readies.get(readyKey(decision.sequence, peer)))
  return given
    .filter((ready): ready is GivenReady => ready?.isIdle === false)
    .map(({ at }) => at)
    .sort((a, b) => a - b)
}

function waitedSince(chosen: ChosenCase, since: number | undefined): number {
  return since === undefined ? 0 : chosen.proposedAt - since
}

function enough({ options }: ChosenCase, waitedMs: number, neededMs: number): boolean {
  return options.clocksJump || waitedMs >= neededMs * SLACK - SLACK_MS
}
