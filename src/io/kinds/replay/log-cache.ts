/** The operation logs and traces that a plan repeats. Each is read once, ahead of its stage if it exists by then. */

import { dirname } from 'node:path'
import { IoError } from '../../../shared/io-errors.ts'
import { limitsOfUnmeasuredWork, patienceOf, type TimeLimits } from '../../../work/progress.ts'
import type { Containment, LoggedOps } from '../../../work/types.ts'
import type { KindState } from '../../engine/plan/runtime.ts'
import { checkReplayRows } from '../../engine/scripts/log-rows.ts'
import { readReplayLog } from '../../engine/scripts/schedule.ts'
import type { Trace, TraceFormat } from '../../engine/scripts/scripts.ts'
import type { ReplayLog } from '../../lanes/jobs.ts'
import { whileAnswering } from '../../system/answering.ts'
import { checkAllowed } from '../../system/containment.ts'
import { TRACE_FORMATS } from '../traces.ts'

const DAY_MS = 24 * 3600_000
const PAUSE_DAYS_MAX = 7

/** Reads the operation logs and traces that a plan replays, and caches them, so that each is parsed once. */
export class ReplayLogs implements KindState {
  readonly #known = new Map<string, Promise<ReplayLog | Trace>>()

  /**
   * Returns the parsed log or trace, from the cache if possible. Throws IoError if the log isn't allowed, can't be read, or would take for
   * ever.
   */
  async read(spec: LoggedOps, containment: Containment, limits: TimeLimits = {}): Promise<ReplayLog | Trace> {
    checkAllowed(`file://${spec.log}`, containment)
    const log = await whileReading(spec.log, limits, () => this.#read(spec))
    checkPauses('arrivals' in log ? log.arrivals : new Float64Array(log.starts), spec)
    return log
  }

  async close(): Promise<void> {
    this.#known.clear()
  }

  async #read(spec: LoggedOps): Promise<ReplayLog | Trace> {
    const key = JSON.stringify([spec.log, spec.from, spec.target])
    const known = await this.#known.get(key)?.catch(() => null)
    if (known != null) return known
    const reading = traceFormatOf(spec.log).then<ReplayLog | Trace>(
      (format) => format?.read(spec.log) ?? readReplayLog(spec),
    )
    this.#known.set(key, reading)
    return await reading
  }
}

/**
 * Checks by its first lines that a file is a log or trace that can be replayed. Throws IoError if it isn't allowed, can't be read, or isn't
 * one.
 */
export async function checkReplayLog(log: string, containment: Containment, limits: TimeLimits = {}): Promise<void> {
  checkAllowed(`file://${log}`, containment)
  await whileReading(log, limits, async () => {
    if ((await traceFormatOf(log)) === null) await checkReplayRows(log)
  })
}

/** The log may be on a mount that hangs. Then this throws IoError LANE_LOST. */
function whileReading<T>(log: string, limits: TimeLimits, read: () => Promise<T>): Promise<T> {
  const { silenceMs: ms, longCallMs: stillMs } = patienceOf(limitsOfUnmeasuredWork(limits))
  const uris = [`file://${dirname(log)}/`]
  return whileAnswering({ what: 'Reading the log', uris, ms, stillMs, signal: new AbortController().signal }, read)
}

/** Null for a log of operations. */
async function traceFormatOf(file: string): Promise<TraceFormat | null> {
  for (const format of TRACE_FORMATS) if (await format.matches(file)) return format
  return null
}

/** If a clock was set while the log was written, the replay could wait for years. */
function checkPauses(times: Float64Array, { log, speed }: LoggedOps): void {
  if (speed === null) return
  const daysBefore = (at: number): number => ((times[at] ?? 0) - (times[at - 1] ?? 0)) / speed / DAY_MS
  const at = times.findIndex((_, at) => at > 0 && daysBefore(at) > PAUSE_DAYS_MAX)
  if (at < 0) return
  const pause = `${Math.round(daysBefore(at))} days without an operation, maybe because a clock was set`
  throw new IoError('BAD_LOG', `${log} has ${pause}. Repeat it without pauses (speed: max), or correct its times`)
}
