/** Builds results of stages. Pure. */

import { causeCodeOf, codeOf, IoError, messageOf, replyOf } from '../../shared/io-errors.ts'
import type { MakeUpCrew, Measuring, StageResult } from '../types.ts'
import { type AgentCause, withCauses } from './causes.ts'

const REASON_CHARS_MAX = 2000
const CODE_CHARS_MAX = 64

const NOTHING_MEASURED: Measuring = {
  latencyFrom: 'start',
  clockReadNs: 0,
  lanes: 0,
  threads: 'own',
  busyShare: 0,
  turnShare: 0,
  laneOpsMin: 0,
  laneOpsMax: 0,
  lagMs: 0,
  timedOut: 0,
  stalledMs: 0,
  firstDone: { ops: 0, bytes: 0 },
}

/** A successful result without measurements. */
export function plainResult(times: { readonly startedAt: number; readonly endedAt: number }): StageResult {
  const { startedAt, endedAt } = times
  return {
    status: 'ok',
    reason: '',
    code: '',
    startedAt,
    endedAt,
    seconds: Math.max(0, endedAt - startedAt) / 1000,
    stats: [],
    warmup: { ops: 0, bytes: 0, errors: 0 },
    perf: [],
    objects: { created: 0, existed: 0, deleted: 0, missing: 0 },
    repeated: 0,
    firstLaneDoneSeconds: 0,
    lastLaneDoneSeconds: 0,
    measuring: NOTHING_MEASURED,
    cpu: { host: null, process: null },
    errorSamples: [],
    failures: [],
    warnings: [],
    storage: [],
    limits: [],
    output: '',
    exitCode: null,
  }
}

/** Marks a result as failed and keeps its measurements. If it has already failed, the first reason stays. */
export function failResult(result: StageResult, error: unknown): StageResult {
  if (result.status === 'failed') return result
  const [code, cause] = [codeOf(error), causeCodeOf(error).slice(0, CODE_CHARS_MAX)]
  return {
    ...result,
    status: 'failed',
    code: code === '' ? 'FAILED' : code,
    ...(cause === code ? {} : { cause }),
    ...replyOf(error),
    reason: messageOf(error).slice(0, REASON_CHARS_MAX),
  }
}

/** What a cleanup has deleted besides the objects of its lanes. */
export interface Removed {
  readonly deleted: number
  readonly notes?: readonly AgentCause[]
  /** Why something is left. */
  readonly failure?: string | undefined
}

/** Adds to a cleanup's result what it has deleted besides the objects of its lanes. A `failure` fails it with CLEANUP_INCOMPLETE. */
export function withRemoved(result: StageResult, { deleted, notes = [], failure }: Removed): StageResult {
  const objects = { ...result.objects, deleted: result.objects.deleted + deleted }
  const cleaned = withCauses({ ...result, objects }, notes)
  return failure === undefined ? cleaned : failResult(cleaned, new IoError('CLEANUP_INCOMPLETE', failure))
}

/**
 * Adds `madeUp` to the final result of an agent that has helped to finish the shares of lost agents. `reached` has the lost agents whose
 * whole share is on this agent's storage.
 */
export function asMadeUp(result: StageResult, { lost, helpers }: MakeUpCrew, reached: readonly string[]): StageResult {
  const { status, stats, objectsToDo } = result
  const isDone = status === 'ok' && stats.every(({ errors }) => errors === 0)
  const toDo = objectsToDo === undefined ? {} : { objectsToDo }
  return { ...result, madeUp: { lost, reached, helpers: helpers.length, isDone, ...toDo } }
}
