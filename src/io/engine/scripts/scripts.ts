/** Turns a log, or operations that a kind has chosen before the start, into the work of one agent. */

import { OPS } from '../../../work/operations.ts'
import type { ExecuteWork, OpName, StageResult, WorkloadOp } from '../../../work/types.ts'
import { NOTED_LENGTH, type Times, timesOf } from '../../lanes/counters/script-times.ts'
import type { LogPart, ReplayLog } from '../../lanes/jobs.ts'
import type { LaneStage } from '../arming/lane-stage.ts'

/** A stage whose operations on this agent are chosen before its start. */
export interface Scripted {
  readonly work: ExecuteWork
  readonly log: ReplayLog
  /** This agent's part of the log. Default: all of it, and `measure` gets its times. */
  readonly part?: LogPart
  /** Files whose cached pages must be dropped first. */
  readonly cached: readonly string[]
  /** Least time since the start of the previous workload, ms. Default: 0. */
  readonly everyMs?: number
  /** Its lanes do so few operations that their idle time says nothing about Paceline. */
  readonly isBurst?: true
  /** See `Job.variant`. */
  readonly variant?: number | undefined
  /** Adds the results that span several operations. */
  measure(result: StageResult, times: Times): StageResult
}

/** A log of requests. Which operations they cause depends on the stage and its agents. */
export interface Trace {
  /** When each request arrives, ms after the first. */
  readonly arrivals: Float64Array
  script(work: ExecuteWork, stage: LaneStage): Promise<Scripted>
}

export interface TraceFormat {
  /** Reads only the first lines. */
  matches(file: string): Promise<boolean>
  read(file: string): Promise<Trace>
}

/** Returns the operations of a log that agent number `agentIndex` of `agents` replays, with the shared memory that its lanes need. */
export function partOf(log: ReplayLog, agentIndex: number, agents: number): LogPart {
  // Plain loops, because this runs on the main thread for up to ten million rows.
  const shares = new Uint32Array(log.shares)
  let own = 0
  for (let at = 0; at < shares.length; at++) if ((shares[at] as number) % agents === agentIndex) own++

  const part = {
    log,
    own: new SharedArrayBuffer(4 * own),
    count: own,
    ended: new SharedArrayBuffer(8 * log.names.count),
    times: null,
  }
  const positions = new Uint32Array(part.own)
  let next = 0
  for (let at = 0; at < shares.length; at++) if ((shares[at] as number) % agents === agentIndex) positions[next++] = at
  return part
}

/**
 * Assigns all operations of a log to this agent, for a stage that has chosen them itself. Returns them as a part to replay, with a function
 * that says after the stage when each began and ended.
 */
export function timedPartOf(log: ReplayLog): { readonly part: LogPart; readonly times: Times } {
  const memory = new SharedArrayBuffer(8 * NOTED_LENGTH * log.count)
  new Float64Array(memory).fill(-1)
  return { part: { ...partOf(log, 0, 1), times: memory }, times: timesOf(memory) }
}

/**
 * Returns the workload that replays a log: one op for each kind of operation in it, on the log's folders. Its rate is one agent's mean rate
 * at the replay's speed; null without a speed. `used`: the kinds to include, as indexes in OPS.
 */
export function workOfLog(
  work: ExecuteWork,
  log: ReplayLog,
  agents: number,
  used: Iterable<number> = new Uint8Array(log.ops),
): ExecuteWork {
  const { bases: uris } = log.names
  const kinds = new Set(used)
  const ops = OPS.filter((_, kind) => kinds.has(kind)).map((op) => opOf(op, uris, log))
  const { loggedOps, rate } = work
  const seconds = (new Float64Array(log.starts).at(-1) ?? 0) / 1000
  const opsPerSecond =
    loggedOps?.speed == null ? null : (log.count / agents / Math.max(0.001, seconds)) * loggedOps.speed
  return { ...work, ops, rate: { ...rate, opsPerSecond } }
}

/** Returns the entry of a workload that stands for one kind of operation in a log. */
export function opOf(op: OpName, uris: readonly string[], log: ReplayLog): WorkloadOp {
  const data = { fill: 'random', dedupFactor: 1, compressFactor: 1 } as const
  const max = op === 'put' ? new Float64Array(log.bytes).reduce((most, bytes) => Math.max(most, bytes), 0) : 0
  const size = op === 'put' ? ({ kind: 'uniform', min: 0, max } as const) : null
  return { op, weight: 1, uris, pattern: '', size, data, concurrency: null, rangeBytes: null, partBytes: null }
}
