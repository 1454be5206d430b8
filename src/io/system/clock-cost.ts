/** Measures how long reading the clock takes. Every latency includes that, so results report it. */

import { native } from './native.ts'

const BATCHES = 5
const READS = 4000

let known: number | null = null

/**
 * Returns how long one reading of the clock takes, in ns. It is measured once per process. The fastest batch counts: others were
 * interrupted or not compiled yet.
 */
export function clockReadNs(): number {
  known ??= Math.round(native()?.clockCost() ?? measure())
  return known
}

function measure(): number {
  let best = Number.POSITIVE_INFINITY
  for (let batch = 0; batch < BATCHES; batch++) {
    const from = performance.now()
    let last = from
    for (let i = 0; i < READS; i++) last = performance.now()
    best = Math.min(best, last - from)
  }
  return Math.round((best * 1e6) / READS)
}
