/** Fails a stage if it takes longer than `timeout_secs` on this agent. Its listing counts, but no drop of caches, and no wait for others or for a lease. */

import { type Lease, now, sleep } from '../io/mod.ts'
import { Scope } from '../shared/system/scope.ts'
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

  /** The time counts from `from`, until the clock is stopped or disposed. */
  const startClock = (from: number): Scope => {
    const clock = new Scope()
    const lapsedBefore = lease.lapsedMs
    const spentMs = (): number => now() - from - (lease.lapsedMs - lapsedBefore)
    const runOut = async (): Promise<void> => {
      do {
        await sleep(leftMs - spentMs(), clock.signal)
        await lease.untilValid(clock.signal)
      } while (spentMs() < leftMs)
      if (!clock.signal.aborted) limit.abort(new Error(reason))
    }

    runOut().catch(() => {})
    clock.signal.addEventListener('abort', () => {
      leftMs -= spentMs()
    })
    return clock
  }

  return {
    finishArming: async (options) => {
      using clock = startClock(now())
      const signal = AbortSignal.any([options.signal, limit.signal])
      return await stage.finishArming({ ...options, signal, onAllListed: () => clock.end() })
    },
    run: async (options) => {
      using _clock = startClock(Math.max(now(), options.startAt))
      const result = await stage.run({ ...options, signal: AbortSignal.any([options.signal, limit.signal]) })
      const wasEnded = limit.signal.aborted && !options.signal.aborted && result.status === 'failed'
      return wasEnded ? { ...result, code: 'STAGE_TIMED_OUT', reason } : result
    },
  }
}
