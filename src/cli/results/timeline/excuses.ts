/** Says which disturbances are results, because the user asked for their fault, and which diagnostics are therefore no problem. Pure. */

import {
  type Absence,
  backInTime,
  type Disturbance,
  endOf,
  isMeasurement,
  type RunDisturbance,
  ruleOf,
  type StageDiagnostic,
  type StageSummary,
} from '../../model/mod.ts'
import { sum } from '../../shared/numbers.ts'
import type { Excuses } from '../checks/iteration.ts'
import { absencesIn } from './absent.ts'

/** A limit of `expect` for a pause or for the recovery that is met. */
export interface MetLimit {
  /** Null: all operations. */
  readonly op: string | null
  readonly ms: number
}

export interface Circumstances extends Excuses {
  readonly limits: readonly MetLimit[]
  /** It is a step beyond the limit of its curve. Its window is the whole iteration. */
  readonly isOverloaded: boolean
}

/** A load had its fixed rate before a fault if it reached this share of it, less three standard deviations of the count. */
const RATE_BEFORE_SHARE = 0.9

/** `eventful`: the iterations of the run that have `killed` or `returned`, in order. */
export function excusesIn(result: StageSummary, eventful: readonly StageSummary[]): Excuses {
  const earlier = eventful.filter(({ sequence }) => sequence < result.sequence)
  const gone = earlier.flatMap(({ killed = [] }, at) =>
    killed.filter((name) => !earlier.slice(at).some(({ returned }) => returned?.includes(name))),
  )
  const killed = [...gone, ...(result.killed ?? [])]
  // An iteration in which nobody has worked shows nothing.
  const back = result.agents.length === 0 ? [] : backInTime(result)
  return { killed, excused: [...new Set([...killed, ...back])], restarted: earlier.flatMap(backInTime) }
}

/** The entries of one iteration in the timeline of its run. `away`: the absences that barriers have timed. */
export function disturbancesOf(stage: StageSummary, given: Circumstances, away: readonly Absence[]): RunDisturbance[] {
  const all = [...(stage.disturbances ?? []), ...absencesIn(stage, away)].sort((a, b) => a.fromMs - b.fromMs)
  return all.map((one) => ({ sequence: stage.sequence, ...one, isResult: isResult(one, stage, given) }))
}

function isResult(one: Disturbance, stage: StageSummary, { excused, limits, isOverloaded }: Circumstances): boolean {
  if (one.kind === 'absence') return one.agents.every((name) => excused.includes(name))
  if (isOverloaded && (one.kind !== 'errors' || isOnlyBusy(stage, undefined))) return true
  if (!stage.windows?.some(({ name, untilMs }) => name === one.fault && untilMs !== null)) return false
  if (one.kind === 'errors') return true
  if (one.kind === 'slow' && !one.isOpen) return true
  // A limit is judged at one step of a curve, so the pauses of other steps may be longer.
  const covers = ({ op, ms }: MetLimit): boolean => one.kind === 'slow' || ((op ?? one.op) === one.op && one.ms < ms)
  return !isMeasurement(stage) || limits.some(covers)
}

/** The diagnostics of an iteration, without those that only tell results. */
export function problemsOf(stage: StageSummary, given: Circumstances): StageDiagnostic[] {
  const { disturbances = [], windows = [] } = stage
  const areResults = (own: readonly Disturbance[]): boolean =>
    own.length > 0 && own.every((one) => isResult(one, stage, given))
  const tellsResult = (one: StageDiagnostic): boolean => {
    const { code, values } = one
    if (isOfLoss(one, values.agent === undefined ? given.excused : [...given.excused, ...given.restarted])) return true
    if (given.isOverloaded && isOfOverload(one, stage)) return true
    switch (ruleOf(code)?.tells) {
      case 'errors': {
        // An outage explains errors, but never wrong data.
        if (failuresOf(stage, values.op).some(({ hasWrongData }) => hasWrongData)) return false
        const errors = disturbances.filter(({ kind }) => kind === 'errors')
        if (values.percent === undefined || errors.length === 0) return areResults(errors)
        // A limit for the share of errors only counts those that are no results.
        const left = errors.filter((own) => !isResult(own, stage, given))
        const own = stage.agents.filter(({ name }) => one.agents.includes(name)).flatMap(({ ops }) => ops)
        const failed = sum(left, (span) => span.failed ?? Number.POSITIVE_INFINITY)
        return 100 * failed <= Number(values.percent) * sum(own, (op) => op.count + op.errors)
      }
      case 'pause': {
        const middleMs = 1000 * (Number(values.from) + Number(values.seconds) / 2)
        return areResults(
          disturbances.filter((own) => own.op !== null && own.fromMs <= middleMs && middleMs <= endOf(own)),
        )
      }
      case 'slow':
        if (windows.length === 0 || windows.some(({ untilMs }) => untilMs === null)) return false
        if (!hadRateBefore(stage, Number(values.planned ?? 0))) return false
        return given.limits.length > 0 || !isMeasurement(stage) || areResults(disturbances)
      default:
        return false
    }
  }
  return stage.diagnostics.filter((one) => !tellsResult(one))
}

/** A fault doesn't explain a fixed rate that the load had missed before it. `planned`: operations per second of one agent. */
function hadRateBefore({ actions, counted, partial }: StageSummary, planned: number): boolean {
  const [first] = actions.toSorted((a, b) => a.atMs - b.atMs)
  if (first?.before === undefined) return true
  const seconds = first.atMs / 1000
  const due = planned * (counted.length + partial.length) * seconds
  return first.before.opsPerSecond * seconds >= RATE_BEFORE_SHARE * due - 3 * Math.sqrt(due)
}

/** Whether a diagnostic only says what the loss of these agents caused. */
export function isOfLoss({ code, agents, values }: StageDiagnostic, lost: readonly string[]): boolean {
  const absent = values.agent === undefined ? agents : [String(values.agent)]
  return ruleOf(code)?.tells === 'absence' && absent.length > 0 && absent.every((name) => lost.includes(name))
}

/** Whether too much load explains a diagnostic of a step that is outside the limit of its curve. */
export function isOfOverload({ code, values }: StageDiagnostic, stage: StageSummary): boolean {
  const tells = ruleOf(code)?.tells
  return tells === 'pause' || tells === 'slow' || (tells === 'errors' && isOnlyBusy(stage, values.op))
}

function isOnlyBusy(stage: StageSummary, op: string | number | undefined): boolean {
  return failuresOf(stage, op).every(({ classes }) => classes.every((one) => one === 'busy' || one === 'no_answer'))
}

/** `op`: undefined for all operations. */
function failuresOf({ failures }: StageSummary, op: string | number | undefined): StageSummary['failures'] {
  return failures.filter((one) => (op ?? one.op) === one.op)
}
