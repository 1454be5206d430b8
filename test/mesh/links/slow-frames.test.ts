/** A slow message counts as progress, but not one that breaks off again and again. */

import { expect, it } from 'vitest'
import { SlowFrames } from '../../../src/mesh/links/slow-frames.ts'

/** Lets a frame grow by 1,000 bytes a second on a new stream. Returns the sizes at which that counted as progress. */
function grow(frames: SlowFrames, from: number, seconds: number, stream = {}): number[] {
  const sizes = Array.from({ length: seconds }, (_, second) => 1000 * (second + 1))
  return sizes.filter((held) => frames.grows(stream, held, from + held))
}

it('frames that arrive quickly are not reported', () => {
  const frames = new SlowFrames()
  const stream = {}
  const reads = Array.from({ length: 100 }, (_, at) => frames.grows(stream, (at % 3) * 1000, 1e6 + at * 100))
  expect(reads).not.toContain(true)
})

it('after three frames have broken off, only one that gets further makes progress', () => {
  const frames = new SlowFrames()
  for (const from of [1e6, 1.01e6, 1.02e6]) expect(grow(frames, from, 3)).toEqual([2000, 3000])
  expect(grow(frames, 1.03e6, 3)).toEqual([])

  const stream = {}
  expect(grow(frames, 1.04e6, 5, stream)).toEqual([4000, 5000])
  // It is complete, so the path works again.
  frames.grows(stream, 0, 1.046e6)
  expect(grow(frames, 1.05e6, 3, stream)).toEqual([2000, 3000])
})
