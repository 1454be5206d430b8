/** Which mistakes a new seed may make. The results are made up, because real ones are seldom wrong. */

import { expect, it } from 'vitest'
import { read } from '../docs/pages.ts'
import { type Fault, type History, historyOf } from './history.ts'
import { KNOWN_LIMITS, knownLimitOf, mostKnownIn } from './known-limits.ts'
import type { Hit } from './storage.ts'
import { truthOf } from './truth.ts'
import type { Played } from './world.ts'

const NEVER = Number.POSITIVE_INFINITY
const DURATION_MS = 30_000

/** Its share, and its first and last second. */
type Errors = [number, number, number]

/** `code`: the cause that lowers the verdict. */
function explain(rate: number, errors: Errors[], pause: number, verdict: string, code?: string): string | null {
  const faults = errors.map(
    ([share, from, until]): Fault => ({
      effect: 'errors',
      share,
      agent: null,
      fromMs: 1000 * from,
      untilMs: 1000 * until,
    }),
  )
  const history: History = {
    ...historyOf(1),
    stage: 'execute',
    ops: ['put'],
    rate,
    isFixed: true,
    durationMs: DURATION_MS,
    commandAtMs: 1000,
    runs: [{ faults, commandMs: 20_000, exitCode: 0 }],
    eventful: 0,
    limits: { pause_below: 60_000 },
  }

  const hits: Hit[] = []
  for (const fault of faults) {
    for (let ms = fault.fromMs; ms < Math.min(DURATION_MS, fault.untilMs); ms += 1000 / rate / fault.share)
      hits.push({ fault, sender: 'a PUT', continues: null, fromMs: ms, untilMs: ms + 2 })
  }

  const check = { name: 'pause_below', verdict, result: code ? 'broken' : 'held', causes: [{ code }] }
  const stage = { watchesPauses: true, metrics: [{ name: 'pause', op: null, value: pause }] }
  const played = {
    summary: { verdict, checks: [check], stages: [stage] },
    record: { isAccepted: verdict === 'passed', rows: [] },
    hits: [hits],
    describePauses: () => `${pause} s`,
  }
  return knownLimitOf(history, played as unknown as Played, truthOf(history, [hits]))
}

const SHARD: Errors = [0.2, 2, 6]
const AGAIN: Errors = [0.2, 9, 13]

it('two faults may count as one only if few operations lie between them', () => {
  expect(explain(10, [SHARD, AGAIN], 11, 'passed')).toBe(KNOWN_LIMITS.joined)
  expect(explain(10, [SHARD, AGAIN], 14, 'passed')).toBeNull()
  expect(explain(100, [SHARD, AGAIN], 11, 'passed')).toBeNull()
})

it('only a partial fault may leave a limit unchecked', () => {
  expect(explain(100, [SHARD], 4, 'not_met', 'LIMIT_OUTAGE_UNSURE')).toBe(KNOWN_LIMITS.wide)
  expect(explain(100, [SHARD], 4, 'not_met', 'LIMIT_MISSED')).toBeNull()
  expect(explain(100, [[1, 2, 6]], 4, 'not_met', 'LIMIT_OUTAGE_UNSURE')).toBeNull()
})

it('only a slow load may close a window early', () => {
  expect(explain(10, [SHARD], 2, 'doubtful', 'OPERATIONS_FAILED')).toBe(KNOWN_LIMITS.split)
  expect(explain(100, [SHARD], 2, 'doubtful', 'OPERATIONS_FAILED')).toBeNull()
})

it('a lasting fault may only pass with a few errors of a slow load', () => {
  expect(explain(10, [[0.2, 29, NEVER]], 0, 'passed')).toBe(KNOWN_LIMITS.stopped)
  expect(explain(10, [[0.2, 20, NEVER]], 0, 'passed')).toBeNull()
  expect(explain(10, [[1, 29.7, NEVER]], 0, 'passed')).toBeNull()
  expect(explain(100, [[0.05, 29.5, NEVER]], 0, 'passed')).toBeNull()
})

it('nothing excuses a healthy run that fails, or data that is wrongly called lost', () => {
  expect(explain(10, [], 0, 'doubtful', 'OPERATIONS_FAILED')).toBeNull()
  expect(explain(10, [SHARD], 4, 'data_lost', 'OPERATIONS_FAILED')).toBeNull()
})

it('allows the counts that 1 % of the histories can give by chance', () => {
  expect([1, 150, 10_000].map(mostKnownIn)).toEqual([1, 6, 132])
  expect(mostKnownIn(1_000_000)).toBeLessThan(10_400)
})

it.each(Object.values(KNOWN_LIMITS))('the manual names the limit "%s"', (name) => {
  expect(read('docs/reference/known-limits.md').replaceAll('-', ' ').toLowerCase()).toContain(name.toLowerCase())
})
