/** Clock offset to another peer, from the four timestamps of a round trip (as in NTP, RFC 5905 section 8). Pure. */

import { limits } from '../limits.ts'
import type { ClockNote } from '../protocol/messages.ts'
import type { PeerId } from '../protocol/plans.ts'

export interface OffsetSample {
  /** Other clock minus own clock, ms. */
  readonly offsetMs: number
  readonly roundTripMs: number
  /** When it was measured, own clock. */
  readonly at: number
}

/**
 * Computes the offset to another clock from the four timestamps of a round trip. `sentAt` and `backAt` are in the own clock, `receivedAt`
 * and `repliedAt` in the other's. Undefined if the round trip would be negative.
 */
export function offsetSample(
  sentAt: number,
  receivedAt: number,
  repliedAt: number,
  backAt: number,
): OffsetSample | undefined {
  const roundTripMs = backAt - sentAt - (repliedAt - receivedAt)
  if (!Number.isFinite(roundTripMs) || roundTripMs < 0) return undefined
  return { offsetMs: (receivedAt - sentAt + (repliedAt - backAt)) / 2, roundTripMs, at: backAt }
}

/**
 * Returns the most precise recent samples, the new one included, the best first. Drops those that contradict the new one, because a clock
 * may have jumped.
 */
export function addSample(samples: readonly OffsetSample[], sample: OffsetSample): readonly OffsetSample[] {
  const kept = samples.filter((old) => sample.at - old.at <= limits.offsetAgeMaxMs && agree(old, sample))
  const all = [...kept, sample].sort((a, b) => errorOf(a, sample.at) - errorOf(b, sample.at))
  return all.slice(0, limits.offsetSamples)
}

/**
 * Returns `samples` with an offset to a peer that is derived from a third clock. `note` is that peer's measurement of the third clock, and
 * `measured` our own. Adds nothing if ours is missing or old, or if the result contradicts the samples.
 */
export function addRelayed(
  samples: readonly OffsetSample[],
  measured: OffsetSample | undefined,
  note: ClockNote,
  now: number,
): readonly OffsetSample[] {
  if (measured === undefined || now - measured.at > limits.offsetAgeMaxMs) return samples
  const roundTripMs = 2 * (errorOf(measured, now) + note.errorMs)
  const sample = { offsetMs: measured.offsetMs - note.offsetMs, roundTripMs, at: now }
  // Direct measurements win if they disagree.
  return samples.every((old) => agree(old, sample)) ? addSample(samples, sample) : samples
}

/** Returns the offset to the peer whose clock was measured most precisely; null without a recent measurement. */
export function bestKnownClock(
  peers: Iterable<{ readonly peer: PeerId; readonly offsets: readonly OffsetSample[] }>,
  now: number,
): ClockNote | null {
  let best: ClockNote | null = null
  for (const { peer, offsets } of peers) {
    const sample = bestSample(offsets)
    if (sample === undefined || now - sample.at > limits.offsetAgeMaxMs) continue
    const errorMs = errorOf(sample, now)
    if (best === null || errorMs < best.errorMs) best = { peer, offsetMs: sample.offsetMs, errorMs }
  }
  return best
}

/** The largest possible error of a sample: half its round trip plus the drift since then. */
export function errorOf(sample: OffsetSample, now: number): number {
  return sample.roundTripMs / 2 + Math.max(0, now - sample.at) * limits.driftUsual
}

/** True if the two samples are compatible, given their errors and the drift between them. */
function agree(old: OffsetSample, fresh: OffsetSample): boolean {
  const apart = Math.abs(old.offsetMs - fresh.offsetMs)
  const drift = limits.driftMsMin + Math.max(0, fresh.at - old.at) * limits.driftMax
  return apart <= (old.roundTripMs + fresh.roundTripMs) / 2 + drift
}

/** Returns the most precise sample, which `addSample` has put first. */
export function bestSample(samples: readonly OffsetSample[]): OffsetSample | undefined {
  return samples[0]
}
