/** Fails a stage if it takes longer than `timeout_secs` on this agent. Its listing counts, but not the wait for other agents. */

import { type ArmedStage, now, sleep } from '../../io/mod.ts'

export function withTimeLimit(stage: ArmedStage, timeoutMs: number | null): ArmedStage {
  if (timeoutMs === null) return stage
  const reason = `took longer than timeout_secs allows, ${timeoutMs / 1000} s`
  const limit = new AbortController()
  let leftMs = timeoutMs

  /** The time counts from `from`, until the work ends. */
  const timed = async <T>(from: number, signal: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T> => {
    const ended = new AbortController()
    const onTimeout = () => limit.abort(new Error(reason))
    void sleep(from + leftMs - now(), ended.signal).then(onTimeout, () => {})
    try {
      return await work(AbortSignal.any([signal, limit.signal]))
    } finally {
      ended.abort()
      leftMs -= now() - from
    }
  }

  return {
    finishArming: (options) =>
      timed(now(), options.signal, async (signal) => (await stage.finishArming?.({ ...options, signal })) ?? true),
    run: async (options) => {
      const from = Math.max(now(), options.startAt)
      const result = await timed(from, options.signal, (signal) => stage.run({ ...options, signal }))
      const wasEnded = limit.signal.aborted && !options.signal.aborted && result.status === 'failed'
      return wasEnded ? { ...result, code: 'STAGE_TIMED_OUT', reason } : result
    },
  }
}
