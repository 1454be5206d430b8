/** One server of 10 or 20 is away under a quick load. The length of such an outage isn't exact, so only its limit is judged. */

import type { RunSummary } from '../../src/criteria/mod.ts'
import { Prng } from '../sim/prng.ts'
import type { Fault, History } from './history.ts'
import type { Truth } from './truth.ts'

export const SMALL_SHARE = 'a small share fails'

/** Limits, as multiples of the fault's length. */
const LIMITS = [0.5, 0.8, 0.8, 2]
const COMMAND_AT_MS = 2000

/** The command lasts as long as the fault, and each kind of operation has at least 100 a second. */
export function withSmallShare(history: History): History {
  const random = new Prng(~history.seed)
  const ms = 1000 * random.int(12, 24)
  const fromMs = COMMAND_AT_MS + 100
  const fault: Fault = {
    effect: 'errors',
    share: random.pick([0.05, 0.05, 0.07, 0.1]),
    // A hash spreads new names over servers at random.
    ...(!history.ops.includes('get') && { isRandom: true }),
    agent: null,
    fromMs,
    untilMs: fromMs + ms,
  }

  return {
    ...history,
    stage: 'execute',
    story: SMALL_SHARE,
    agents: history.agents.slice(0, 1),
    runs: [{ faults: [fault], commandMs: ms + 200, exitCode: 0 }],
    eventful: 0,
    takesTurns: false,
    durationMs: ms + 10_000,
    commandAtMs: COMMAND_AT_MS,
    repairAtMs: null,
    commandOn: 'a',
    rate: history.ops.length * random.pick([100, 100, 200]),
    isFixed: true,
    lanes: 16,
    objects: random.pick([200, 2000]),
    limits: { pause_below: ms * random.pick(LIMITS) },
    verifies: false,
  }
}

export function truthOfSmallShare({ runs, limits: { pause_below = 0 } }: History): Truth {
  const isBeyond = runs.some(({ faults }) => faults.some(({ fromMs, untilMs }) => untilMs - fromMs > pause_below))
  return isBeyond
    ? { best: 'not_met', worst: 'failed', unmet: ['pause_below'], why: 'the outage is longer than its limit' }
    : { best: 'passed', worst: 'failed', unmet: [], why: 'the outage is far within its limit' }
}

/** Null if the limit has its true result. */
export function mistakeInLimit({ checks }: RunSummary, { unmet }: Truth): string | null {
  const result = checks.find(({ name }) => name === 'pause_below')?.result
  if (unmet.length === 0) return result === 'held' ? null : `pause_below is ${result}, but must be met`
  return result === 'broken' || result === 'unchecked' ? null : `pause_below is ${result}, but must not be met`
}
