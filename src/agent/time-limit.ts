/** Fails a stage if it takes longer than `timeout_secs` on this agent. Its listing counts, but no drop of caches, and no wait for others or for a lease. */

import { type Lease, now, sleep } from '../io/mod.ts'
import type { ArmedStage } from '../work/types.ts'

/**
 * Wraps a stage so that it is aborted with STAGE_TIMED_OUT if it takes longer than `timeoutMs` (the plan's `timeout_secs`) on this agent;
 * null means no limit. The listing of objects before the load counts. Dropping caches, waiting for other agents and time without a valid
 * lease don't.
 */
export function withTimeLimit(stage: ArmedStage, timeoutMs: number | null, lease: Lease): ArmedStage {
  if (timeoutMs === null) return stage
  const reason = `took longer than timeout_secs allows, ${timeoutMs / 1000} s`
  const limit = new AbortController()
  let leftMs = timeoutMs

  /** The time counts from `from`, until the returned function is first called. */
  const startClock = (from: number): (() => void) => {
    const stopped = new AbortController()
    const lapsedBefore = lease.lapsedMs
    const spentMs = (): number => now() - from - (lease.lapsedMs - lapsedBefore)
    const runOut = async (): Promise<void> => {
      do {
        await sleep(leftMs - spentMs(), stopped.signal)
        await lease.untilValid(stopped.signal)
      } while (spentMs() < leftMs)
      if (!stopped.signal.aborted) limit.abort(new Error(reason))
    }

    runOut().catch(() => {})
    return () => {
      if (!stopped.signal.aborted) leftMs -= spentMs()
      stopped.abort()
    }
  }

  return {
    finishArming: async (options) => {
      const stopClock = startClock(now())
      const signal = AbortSignal.any([options.signal, limit.signal])
      return await stage.finishArming({ ...options, signal, onAllListed: stopClock }).finally(stopClock)
    },
    run: async (options) => {
      const stopClock = startClock(Math.max(now(), options.startAt))
      const signal = AbortSignal.any([options.signal, limit.signal])
      const result = await stage.run({ ...options, signal }).finally(stopClock)
      const wasEnded = limit.signal.aborted && !options.signal.aborted && result.status === 'failed'
      return wasEnded ? { ...result, code: 'STAGE_TIMED_OUT', reason } : result
    },
  }
}
