/** A load with a duration ends at its common end, also on an agent that learns the start late. */

import { plainResult } from '../../../work/results/result.ts'
import type { ArmedStage, StageWork } from '../../../work/types.ts'
import { now } from '../../system/clock.ts'
import type { Armed, Runner } from '../plan/runtime.ts'
import { onStageClock } from '../running/late-start.ts'

/** The time for getting the shorter load ready, ms. */
const SHORTEN_MS = 200

/** For an agent that has no work in a stage. */
export const idle: Armed = {
  run: ({ startAt }) => Promise.resolve(plainResult({ startedAt: startAt, endedAt: startAt })),
}

/**
 * Wraps an armed stage so that it ends together with the other agents even if this agent has missed the start: it then runs only for the
 * time that is left. `arm` arms that shorter work. Unlike a process that replaces a lost one, this agent keeps its listings and the names
 * of its objects.
 */
export function untilCommonEnd(
  armed: Armed,
  work: StageWork,
  runner: Runner,
  arm: (work: StageWork) => Promise<Armed>,
): ArmedStage {
  const stageFor = async (left: StageWork | null): Promise<ArmedStage> => {
    if (left !== null && armed.shorten !== undefined) return await armed.shorten(left)

    await armed.disarm?.()
    return left === null ? idle : await arm(left)
  }

  return {
    run: async (options) => {
      if (options.hasMissedStart !== true || runner.timeLeft === undefined) return await armed.run(options)

      const startAt = now() + SHORTEN_MS
      const missedMs = startAt - options.startAt
      const left = runner.timeLeft(work, missedMs)
      if (left === work) return await armed.run(options)

      const shorter = await stageFor(left)
      const isExcused = left !== null && missedMs - SHORTEN_MS <= (options.excusedMs ?? 0)
      return await (isExcused ? shorter : onStageClock(shorter, missedMs)).run({ ...options, startAt })
    },
  }
}
