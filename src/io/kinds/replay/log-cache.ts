/** The operation logs and traces that a plan repeats. Each is read once, ahead of its stage if it exists by then. */

import { OPS } from '../../lanes/counters/board.ts'
import type { ReplayLog, ReplayPart } from '../../lanes/jobs.ts'
import { checkAllowed } from '../../shared/containment.ts'
import { IoError } from '../../shared/errors.ts'
import type { Containment, ExecuteWork, OpName, ReplaySpec, StageResult, WorkloadOp } from '../../shared/types.ts'
import { isKvTrace, type KvTrace, readKvTrace } from '../kv-cache/trace.ts'
import { checkReplayRows } from './log-rows.ts'
import { readReplayLog } from './schedule.ts'

/** When the operation at a position of the log began and ended, in ms since the start. Null unless it succeeded. */
export type Times = (position: number) => { readonly begunAt: number; readonly endedAt: number } | null

/** A stage whose operations on this agent are chosen before its start. */
export interface Scripted {
  readonly work: ExecuteWork
  readonly log: ReplayLog
  /** Files whose cached pages must be dropped first. */
  readonly cached: readonly string[]
  /** Adds the results that span several operations. */
  measure(result: StageResult, times: Times): StageResult
}

const DAY_MS = 24 * 3600_000
const PAUSE_DAYS_MAX = 7

export class ReplayLogs {
  readonly #known = new Map<string, Promise<ReplayLog | KvTrace>>()

  /** Throws IoError if the log isn't allowed, can't be read, or would take for ever. */
  async read(spec: ReplaySpec, containment: Containment): Promise<ReplayLog | KvTrace> {
    checkAllowed(`file://${spec.log}`, containment)
    const log = await this.#read(spec)
    checkPauses(
      'requests' in log ? Float64Array.from(log.requests, ({ at }) => at) : new Float64Array(log.starts),
      spec,
    )
    return log
  }

  async #read(spec: ReplaySpec): Promise<ReplayLog | KvTrace> {
    const key = JSON.stringify([spec.log, spec.from, spec.target])
    const known = await this.#known.get(key)?.catch(() => null)
    if (known != null) return known
    const reading = isKvTrace(spec.log).then<ReplayLog | KvTrace>((isTrace) =>
      isTrace ? readKvTrace(spec.log) : readReplayLog(spec),
    )
    this.#known.set(key, reading)
    return await reading
  }
}

/** Reads only the first lines. Throws IoError if the log isn't allowed, can't be read, or isn't one. */
export async function checkReplayLog(log: string, containment: Containment): Promise<void> {
  checkAllowed(`file://${log}`, containment)
  if (!(await isKvTrace(log))) await checkReplayRows(log)
}

/** If a clock was set while the log was written, the replay could wait for years. */
function checkPauses(times: Float64Array, { log, speed }: ReplaySpec): void {
  if (speed === null) return
  const daysBefore = (at: number): number => ((times[at] ?? 0) - (times[at - 1] ?? 0)) / speed / DAY_MS
  const at = times.findIndex((_, at) => at > 0 && daysBefore(at) > PAUSE_DAYS_MAX)
  if (at < 0) return
  const pause = `${Math.round(daysBefore(at))} days without an operation, maybe because a clock was set`
  throw new IoError('BAD_LOG', `${log} has ${pause}. Repeat it without pauses (speed: max), or correct its times`)
}

/** `agentIndex` of `agents`. */
export function partOf(log: ReplayLog, agentIndex: number, agents: number): ReplayPart {
  const own = new Uint32Array(log.shares).reduce((count, share) => count + Number(share % agents === agentIndex), 0)
  const part = {
    log,
    own: new SharedArrayBuffer(4 * own),
    sizes: new SharedArrayBuffer(8 * log.names.count),
    ended: new SharedArrayBuffer(8 * log.names.count),
    times: null,
  }
  const positions = new Uint32Array(part.own)
  let next = 0
  for (const [at, share] of new Uint32Array(log.shares).entries())
    if (share % agents === agentIndex) positions[next++] = at
  new Float64Array(part.sizes).fill(-1)
  return part
}

/** All operations of a scripted stage, and how to read their times afterwards. */
export function timedPartOf(log: ReplayLog): { readonly part: ReplayPart; readonly times: Times } {
  const memory = new SharedArrayBuffer(16 * log.count)
  const noted = new Float64Array(memory).fill(-1)
  const times: Times = (position) => {
    const [begunAt = -1, endedAt = -1] = noted.subarray(2 * position)
    return endedAt < 0 ? null : { begunAt, endedAt }
  }
  return { part: { ...partOf(log, 0, 1), times: memory }, times }
}

/** The work with the kinds of operations and the places that the log names. */
export function workOfLog(
  work: ExecuteWork,
  log: ReplayLog,
  agents: number,
  used: Iterable<number> = new Uint8Array(log.ops),
): ExecuteWork {
  const { bases: uris } = log.names
  const kinds = new Set(used)
  const ops = OPS.filter((_, kind) => kinds.has(kind)).map((op) => opOf(op, uris, log))
  const { replay, rate } = work
  const seconds = (new Float64Array(log.starts).at(-1) ?? 0) / 1000
  const opsPerSecond = replay?.speed == null ? null : (log.count / agents / Math.max(0.001, seconds)) * replay.speed
  return { ...work, ops, rate: { ...rate, opsPerSecond } }
}

function opOf(op: OpName, uris: readonly string[], log: ReplayLog): WorkloadOp {
  const data = { fill: 'random', dedupFactor: 1, compressFactor: 1 } as const
  const max = op === 'put' ? new Float64Array(log.bytes).reduce((most, bytes) => Math.max(most, bytes), 0) : 0
  const size = op === 'put' ? ({ kind: 'uniform', min: 0, max } as const) : null
  return { op, weight: 1, uris, pattern: '', size, data, concurrency: null, rangeBytes: null, partBytes: null }
}
