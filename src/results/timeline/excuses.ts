/** Decides which disturbances are results, because the user asked for their fault, and which causes therefore have an excuse. Pure. */

import {
  type Absence,
  backInTime,
  type Cause,
  type Disturbance,
  type Excuse,
  isMeasurement,
  type RunDisturbance,
  rowOf,
  type StageSummary,
} from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { areBusyAnswers } from '../figures/busy.ts'
import { isOnlyBusy } from '../figures/failures.ts'
import { absencesIn } from './absent.ts'
import { RATE_SHARE_MIN } from './missed-rates.ts'

/** The agents whose loss the user asked for, as one iteration sees them. */
export interface Losses {
  /** A planned fault took them out, and they weren't back when it began. */
  readonly killed: readonly string[]
  /** Nobody expects their work in it: those of `killed`, and those that its barrier lost and admitted again. */
  readonly excused: readonly string[]
  /** They came back within `rejoin` at an earlier barrier. */
  readonly restarted: readonly string[]
}

/** A limit of `expect` for a pause or for the recovery that is met. */
export interface MetLimit {
  /** Null: all operations. */
  readonly op: string | null
  readonly ms: number
}

export interface Circumstances extends Losses {
  readonly limits: readonly MetLimit[]
  /** It is a step beyond the limit of its curve. Its window is the whole iteration. */
  readonly isOverloaded: boolean
  /** "Busy" answers are excused even if they are too few to explain a pause. */
  readonly acceptsBusy?: boolean
}

/**
 * Returns the agents whose loss the user asked for or allowed, as of the iteration `result`: those that a planned fault took out and that
 * aren't back, those whose work nobody expects in it, and those that came back within `rejoin` earlier. `eventful`: the iterations of the run that
 * have `killed`, `delayed` or `returned`, in order.
 */
export function lossesIn(result: StageSummary, eventful: readonly StageSummary[]): Losses {
  const earlier = eventful.filter(({ sequence }) => sequence < result.sequence)
  const gone = earlier.flatMap((stage, at) =>
    takenOutIn(stage).filter((name) => !earlier.slice(at).some(({ returned }) => returned?.includes(name))),
  )
  const killed = [...gone, ...takenOutIn(result)]

  // An iteration in which nobody has worked shows nothing.
  const back = result.agents.length === 0 ? [] : backInTime(result)
  return { killed, excused: [...new Set([...killed, ...back])], restarted: earlier.flatMap(backInTime) }
}

/**
 * Returns the agents that a planned fault has taken out at an iteration's barrier. Only `majority` is sure to stop an agent that lives on:
 * under `best_effort`, it may go on alone, and load the storage.
 */
export function takenOutIn({ killed = [], delayed = [], excluded, policy }: StageSummary): string[] {
  const isDelayed = (name: string): boolean => policy === 'majority' && delayed.some(({ agent }) => agent === name)
  const dropped = excluded.filter(
    ({ name, reason, hasEnded }) => isDelayed(name) && reason !== 'failed' && hasEnded !== true,
  )
  return [...new Set([...killed, ...dropped.map(({ name }) => name)])]
}

/**
 * Returns an iteration's disturbances and absences for the timeline of its run, the earliest first. `isResult` marks those that follow from
 * what the user asked for. `away`: the absences that barriers have timed.
 */
export function disturbancesOf(stage: StageSummary, given: Circumstances, away: readonly Absence[]): RunDisturbance[] {
  const all = [...(stage.disturbances ?? []), ...absencesIn(stage, away)].sort((a, b) => a.fromMs - b.fromMs)
  return all.map((one) => ({ sequence: stage.sequence, ...one, isResult: isResult(one, stage, given) }))
}

function isResult(disturbance: Disturbance, stage: StageSummary, given: Circumstances): boolean {
  const { kind, agents, op, ms, fault, isOpen } = disturbance
  if (kind === 'absence') return agents.every((name) => given.excused.includes(name))

  // Too much load explains waiting and "busy", but no other errors.
  if (given.isOverloaded && (kind !== 'errors' || isOnlyBusy(stage.failures))) return true
  if (kind === 'errors' && areAccepted(stage.failures, given)) return true

  // A fault only excuses its own window, and only if the storage recovered from it.
  const isInClosedWindow = stage.windows?.some(({ name, untilMs }) => name === fault && untilMs !== null)
  if (!isInClosedWindow) return false

  if (kind === 'errors' || !isMeasurement(stage)) return true
  if (kind === 'slow') return !isOpen || given.limits.length > 0

  // The plan must say how long a pause may be. A limit is judged at one step of a curve, so the pauses of other steps may be longer.
  return given.limits.some((limit) => (limit.op === null || limit.op === op) && ms < limit.ms)
}

function areAccepted(failures: StageSummary['failures'], { acceptsBusy = false }: Circumstances): boolean {
  return acceptsBusy && failures.length > 0 && areBusyAnswers(failures)
}

/** False if there are none: then nothing shows when it happened. */
function areResults(disturbances: readonly Disturbance[], stage: StageSummary, given: Circumstances): boolean {
  return disturbances.length > 0 && disturbances.every((one) => isResult(one, stage, given))
}

/**
 * Returns the excuse of a cause: the kill, return, fault or overload that the user asked for, and that has led to it. Undefined if there is
 * none.
 */
export function excuseOf(cause: Cause, stage: StageSummary, given: Circumstances): Excuse | undefined {
  switch (rowOf(cause.code)?.tells) {
    case 'absence':
      return excuseOfAbsence(cause, stage, given)
    case 'errors':
      return excuseOfErrors(cause, stage, given)
    case 'pause':
      return excuseOfPause(cause, stage, given)
    case 'slow':
      return excuseOfSlowness(cause, stage, given)
    default:
      return undefined
  }
}

function excuseOfAbsence({ agents, values }: Cause, stage: StageSummary, given: Losses): Excuse | undefined {
  // With `agent`, others report what that agent left undone, maybe in an earlier iteration.
  const isOfOther = values.agent !== undefined
  const absent = isOfOther ? [String(values.agent)] : agents
  const areAmong = (names: readonly string[]): boolean =>
    absent.length > 0 && absent.every((name) => names.includes(name))

  if (areAmong(given.excused)) return areAmong(backInTime(stage)) ? 'return' : 'kill'
  if (isOfOther && areAmong(given.restarted)) return 'fault'
  return undefined
}

function excuseOfErrors({ agents, values }: Cause, stage: StageSummary, given: Circumstances): Excuse | undefined {
  const failures = stage.failures.filter(({ op }) => values.op === undefined || op === values.op)
  if (given.isOverloaded && isOnlyBusy(failures)) return 'overload'
  if (areAccepted(failures, given)) return 'overload'

  // An outage explains errors, but never wrong data.
  if (failures.some(({ hasWrongData }) => hasWrongData)) return undefined

  const errors = (stage.disturbances ?? []).filter(({ kind }) => kind === 'errors')
  if (areResults(errors, stage, given)) return 'fault'
  if (values.percent === undefined || errors.length === 0) return undefined

  // `max_error_share` only counts the errors that are no results: 1 % allows 300 of 1,000 within a window, and 10 outside it.
  const outside = errors.filter((one) => !isResult(one, stage, given))
  const failed = sum(outside, (one) => one.failed ?? Number.POSITIVE_INFINITY)
  const ops = stage.agents.filter(({ name }) => agents.includes(name)).flatMap((agent) => agent.ops)
  const tried = sum(ops, (op) => op.count + op.errors)
  return 100 * failed <= Number(values.percent) * tried ? 'fault' : undefined
}

function excuseOfPause(cause: Cause, stage: StageSummary, given: Circumstances): Excuse | undefined {
  if (given.isOverloaded) return 'overload'

  return areResults(disturbancesBehind(cause, stage), stage, given) ? 'fault' : undefined
}

/** A missed rate or a retry has no time of its own, so the whole iteration must show that the fault led to it. */
function excuseOfSlowness({ code, values }: Cause, stage: StageSummary, given: Circumstances): Excuse | undefined {
  if (given.isOverloaded) return 'overload'

  // missed-rates.ts has looked at the samples.
  if (rowOf(code)?.voidsLimits === 'rate') return values.fault === undefined ? undefined : 'fault'

  const { disturbances = [], windows = [] } = stage
  const hasRecovered = windows.length > 0 && windows.every(({ untilMs }) => untilMs !== null)
  if (!hasRecovered || !hadRateBefore(stage, Number(values.plannedOfAll ?? values.planned ?? 0))) return undefined

  const isAboutFault = given.limits.length > 0 || !isMeasurement(stage)
  return isAboutFault || areResults(disturbances, stage, given) ? 'fault' : undefined
}

function disturbancesBehind(
  { disturbances: positions = [] }: Cause,
  { disturbances = [] }: StageSummary,
): Disturbance[] {
  return positions.flatMap((at) => disturbances[at] ?? [])
}

/** A fault doesn't explain a fixed rate that the load had missed before it. `planned`: operations per second of one agent. */
function hadRateBefore({ actions, counted, partial }: StageSummary, planned: number): boolean {
  const [first] = actions.toSorted((a, b) => a.atMs - b.atMs)
  if (first?.before === undefined) return true
  const seconds = first.atMs / 1000
  const due = planned * (counted.length + partial.length) * seconds
  // Random gaps get three standard deviations. If 400 operations were due, 360 - 3 * 20 = 300 are enough.
  return first.before.opsPerSecond * seconds >= RATE_SHARE_MIN * due - 3 * Math.sqrt(due)
}
