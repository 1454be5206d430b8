/** Replaces the joined samples of a report by those that the agent has kept. Pure. */

import type { PerfSample, Row } from '../../work/results/rows.ts'

/**
 * Yields the samples of a report, with the finer samples that the agent has kept in the place of those that cover the same time and have
 * the same counts. So the result adds up to the report, also if the file has gaps, ends early, or has work that a lost process could no
 * longer report.
 */
export function* finerSamples(reported: readonly PerfSample[], kept: Iterable<Row>): Generator<PerfSample> {
  /** By the time at which a reported sample ends: the position of the next one. */
  const edges = new Map([[0, 0], ...reported.map(({ second }, at): [number, number] => [keyOf(second), at + 1])])
  let done = 0
  /** The kept samples since the last edge, without a gap. */
  let run: { readonly first: number; readonly samples: PerfSample[] } | undefined
  let until = Number.NaN

  for (const sample of kept) {
    const { from } = sample
    const first = edges.get(keyOf(from))
    if (first !== undefined) run = { first, samples: [] }
    else if (keyOf(from) !== until) run = undefined
    until = keyOf(sample.second)
    run?.samples.push(sample)

    const end = edges.get(until)
    if (run === undefined || end === undefined || run.first < done || end <= run.first) continue
    if (!haveSameCounts(run.samples, reported.slice(run.first, end))) continue

    yield* reported.slice(done, run.first)
    yield* run.samples
    done = end
  }
  yield* reported.slice(done)
}

/** Samples have tenths of a millisecond. */
function keyOf(second: number): number {
  return Math.round(second * 10_000)
}

function haveSameCounts(some: readonly PerfSample[], others: readonly PerfSample[]): boolean {
  return (['ops', 'bytes', 'errors'] as const).every((key) => {
    const sumOf = (samples: readonly PerfSample[]): number => samples.reduce((sum, sample) => sum + sample[key], 0)
    return sumOf(some) === sumOf(others)
  })
}
