/** A process that enters a running stage works for the time that is left. Its times are then moved onto the stage's clock. Pure. */

import { PERF_SAMPLES_MAX } from '../../../work/limits.ts'
import { EMPTY_SAMPLE, movedRow } from '../../../work/results/rows.ts'
import type { Span } from '../../../work/results/spans.ts'
import type { Run, StageResult } from '../../../work/types.ts'
import { withAmendedEditions } from './editor.ts'

/** A shorter load would measure little more than its own start, ms. */
export const LEFT_MS_MIN = 1000

/**
 * Returns the work with its warm-up and duration shortened for an agent that starts `lateByMs` late. Null if too little of the duration is
 * left.
 */
export function forTimeLeft<Work extends { readonly durationMs: number; readonly warmupMs?: number }>(
  work: Work,
  lateByMs: number,
): Work | null {
  const { warmupMs = 0 } = work
  const durationMs = Math.floor(work.durationMs - Math.max(0, lateByMs - warmupMs))
  if (durationMs < Math.min(LEFT_MS_MIN, work.durationMs)) return null
  return { ...work, durationMs, ...(warmupMs > 0 && { warmupMs: Math.max(0, Math.round(warmupMs - lateByMs)) }) }
}

/**
 * Wraps a stage that this agent starts `lateByMs` late, so that the times in its progress, samples and result count from the stage's common
 * start.
 */
export function onStageClock(run: Run, lateByMs: number): Run {
  return async (options) => {
    const { onSample } = options
    const second = Math.round(lateByMs) / 1000
    const result = await run({
      ...withAmendedEditions(options, (soFar) => movedResult(soFar, lateByMs)),
      onStarted: (at) => options.onStarted?.(at - lateByMs),
      onSample: onSample && ((row) => onSample(movedRow(row, second))),
      onProgress: ({ seconds, done, row, ...progress }) => {
        const moved = seconds === 0 ? 0 : seconds + lateByMs / 1000
        // The whole stage lasts for the time before this process, and its own `seconds / done`.
        options.onProgress?.({
          ...progress,
          seconds: moved,
          row: row && movedRow(row, second),
          done: done && moved / (lateByMs / 1000 + seconds / done),
        })
      },
    })
    return movedResult(result, lateByMs)
  }
}

function movedResult(result: StageResult, lateByMs: number): StageResult {
  const { startedAt, perf, pauses, partialOutages, stalls, failing, throttling, parts } = result
  const moved = <One extends Span>(span: One): One => ({ ...span, fromMs: span.fromMs + Math.round(lateByMs) })
  const second = Math.round(lateByMs) / 1000
  // A sample begins where the one before it ends, so the time without this process needs one too.
  const needsGap = second > 0 && perf.length > 0 && perf.length < PERF_SAMPLES_MAX
  const gap = { ...EMPTY_SAMPLE, second, warm: perf[0]?.warm === true }
  return {
    ...result,
    lateByMs,
    startedAt: startedAt - lateByMs,
    perf: [...(needsGap ? [gap] : []), ...perf.map((sample) => ({ ...sample, second: sample.second + second }))],
    stats: result.stats.map((one) => (one.pass === undefined ? one : { ...one, pass: moved(one.pass) })),
    ...(parts && { parts: parts.map((part) => ({ ...part, afterMs: part.afterMs + lateByMs })) }),
    ...(pauses && { pauses: pauses.map(moved) }),
    ...(partialOutages && { partialOutages: partialOutages.map(moved) }),
    ...(stalls && { stalls: stalls.map(moved) }),
    ...(failing && {
      failing: {
        ...failing,
        bursts: failing.bursts.map(moved),
        ...(failing.byOp && { byOp: failing.byOp.map(moved) }),
      },
    }),
    ...(throttling && { throttling: throttling.map(moved) }),
  }
}
