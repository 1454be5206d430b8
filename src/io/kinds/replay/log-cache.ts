/** The operation logs and traces that a plan repeats. Each is read once, ahead of its stage if it exists by then. */

import { dirname } from 'node:path'
import { IoError } from '../../../shared/io-errors.ts'
import type { LogOfCopies } from '../../../work/kinds/replay/data.ts'
import type { CopiesStageWork } from '../../../work/kinds/replay/effects.ts'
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
import { fileOfLog } from './brought-logs.ts'
import { courseOfCapture, isCaptured } from './captured/course.ts'
import type { Course } from './course.ts'
import { courseOfObjects } from './course-of-objects.ts'

const DAY_MS = 24 * 3600_000
const PAUSE_DAYS_MAX = 7

/** Reads the operation logs and traces that a plan replays, and caches them, so that each is parsed once. */
export class ReplayLogs implements KindState {
  readonly #logs = new Map<string, Promise<ReplayLog | Trace>>()
  readonly #courses = new Map<string, Promise<Course>>()

  /**
   * Returns the parsed log or trace, from the cache if possible. Throws IoError if the log isn't allowed, can't be read, or would take for
   * ever.
   */
  async read(spec: LoggedOps, containment: Containment, limits: TimeLimits = {}): Promise<ReplayLog | Trace> {
    const log = await whileReading(spec.log, containment, limits, (file) =>
      once(this.#logs, [spec.log, spec.from, spec.target, spec.putBytes], async () => {
        const format = await traceFormatOf(file)
        return await (format?.read(file) ?? readReplayLog(spec, file))
      }),
    )
    checkPauses('arrivals' in log ? log.arrivals : new Float64Array(log.starts), spec)
    return log
  }

  /** The same for a log that is played in a folder of its own. */
  course(work: CopiesStageWork, containment: Containment): Promise<Course> {
    const { log, from, base, speed, putBytes } = work.replayed
    return whileReading(log, containment, work, (file) =>
      once(this.#courses, [log, from, base, speed, putBytes], () => readCourse(work.replayed, file)),
    )
  }

  async close(): Promise<void> {
    this.#logs.clear()
    this.#courses.clear()
  }
}

/** Reads a log that is to be played in a folder of its own. `file`: where this host has it. Throws IoError BAD_LOG. */
export async function readCourse(spec: LogOfCopies, file: string): Promise<Course> {
  if (await isCaptured(file)) return await courseOfCapture(file, spec.speed)

  const course = await courseOfObjects(spec, file)
  // Its times have the speed already.
  checkPauses(new Float64Array(course.log.starts), { log: spec.log, speed: spec.speed && 1 })
  return course
}

/** Returns what was read with these settings before, unless that has failed. */
async function once<Read>(
  known: Map<string, Promise<Read>>,
  settings: unknown[],
  read: () => Promise<Read>,
): Promise<Read> {
  const key = JSON.stringify(settings)
  const earlier = await known.get(key)?.catch(() => null)
  if (earlier != null) return earlier

  const reading = read()
  known.set(key, reading)
  return await reading
}

/**
 * Checks by its first lines that a file is a log or trace that can be replayed. Throws IoError if it isn't allowed, can't be read, or isn't
 * one.
 */
export async function checkReplayLog(log: string, containment: Containment, limits: TimeLimits = {}): Promise<void> {
  await whileReading(log, containment, limits, async (file) => {
    if ((await traceFormatOf(file)) === null && !(await isCaptured(file))) await checkReplayRows(file)
  })
}

/** Calls `read` with the file in which this host has the log. Throws IoError NOT_ALLOWED, or LANE_LOST if the log's mount hangs. */
async function whileReading<Read>(
  log: string,
  containment: Containment,
  limits: TimeLimits,
  read: (file: string) => Promise<Read>,
): Promise<Read> {
  const file = fileOfLog(log)
  if (file === log) checkAllowed(`file://${log}`, containment)

  const { silenceMs: ms, longCallMs: stillMs } = patienceOf(limitsOfUnmeasuredWork(limits))
  const watched = { what: 'Reading the log', uris: [`file://${dirname(file)}/`], ms, stillMs }
  return await whileAnswering({ ...watched, signal: new AbortController().signal }, () => read(file))
}

/** Null for a log of operations. */
async function traceFormatOf(file: string): Promise<TraceFormat | null> {
  for (const format of TRACE_FORMATS) if (await format.matches(file)) return format
  return null
}

/** If a clock was set while the log was written, the replay could wait for years. */
function checkPauses(times: Float64Array, { log, speed }: Pick<LoggedOps, 'log' | 'speed'>): void {
  if (speed === null) return
  const daysBefore = (at: number): number => ((times[at] ?? 0) - (times[at - 1] ?? 0)) / speed / DAY_MS
  const at = times.findIndex((_, at) => at > 0 && daysBefore(at) > PAUSE_DAYS_MAX)
  if (at < 0) return
  const pause = `${Math.round(daysBefore(at))} days without an operation, maybe because a clock was set`
  throw new IoError('BAD_LOG', `${log} has ${pause}. Repeat it without pauses (speed: max), or correct its times`)
}
