/** A load with a duration ends at its common end, also on an agent that learns the start late. */

import type { Run, StageWork } from '../../../work/types.ts'
import { idle } from '../../system/begin.ts'
import { now } from '../../system/clock.ts'
import type { Runner } from '../plan/runtime.ts'
import type { HeldStage } from '../running/gate.ts'
import { onStageClock } from '../running/late-start.ts'

/** The time for getting the shorter load ready, ms. */
const SHORTEN_MS = 200

/**
 * Runs a stage so that it ends together with the other agents even if this agent has missed the start: it then runs only for the time that
 * is left. Unlike a process that replaces a lost one, this agent keeps its listings and the names of its objects.
 */
export function untilCommonEnd(stage: HeldStage, work: StageWork, runner: Runner): Run {
  return async (options) => {
    if (options.hasMissedStart !== true || runner.timeLeft === undefined) return await stage.run(options)

    const startAt = now() + SHORTEN_MS
    const missedMs = startAt - options.startAt
    const shortened = runner.timeLeft(work, missedMs)
    if (shortened === work) return await stage.run(options)
    if (shortened === null) {
      await stage.drop()
      return await onStageClock(idle, missedMs)({ ...options, startAt })
    }

    const run: Run = (inner) => stage.run({ ...inner, shortened })
    const isExcused = missedMs - SHORTEN_MS <= (options.excusedMs ?? 0)
    return await (isExcused ? run : onStageClock(run, missedMs))({ ...options, startAt })
  }
}
