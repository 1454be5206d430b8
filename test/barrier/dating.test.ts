/** The times of decisions become dates outside the core. */

import { expect, it } from 'vitest'
import { type AbortDecision, dated, type ReleaseDecision } from '../../src/barrier/mod.ts'

const who = { peer: 'a', name: 'a' }

/** Returns decisions with every field that is a time, each `ms` after its first value, and with some durations. */
function decisionsAt(ms: number): [ReleaseDecision, AbortDecision] {
  const common = {
    plan: { number: 1, uid: '1' },
    sequence: 1,
    ballot: { term: 2, peer: 'b' },
    leader: 'b',
    clock: 'a',
    policy: 'majority',
    members: [],
    reports: [],
    excluded: [{ ...who, reason: 'dead', heardForMs: 9, lostAt: ms + 1, backAt: ms + 2, dueAt: ms + 3 }],
    electedAt: ms,
    silences: [{ ...who, from: ms + 4, until: ms + 5 }],
  } as const
  const returns = { returned: [{ ...who, incarnation: '2', at: ms + 6 }], openedAt: ms + 7 }
  return [
    { ...common, ...returns, kind: 'release', ready: [], waitedMs: 9, lateByMs: 9, startAt: ms + 8 },
    { ...common, kind: 'abort', ending: { code: 'left_run' }, at: ms + 8 },
  ]
}

it('moves each time of a decision once, and no duration', () => {
  const moved = decisionsAt(0).map((decision) => dated({ ...decision, toDateMs: 1000 }))

  expect(moved).toEqual(decisionsAt(1000))
  expect(moved.map((decision) => dated(decision))).toEqual(moved)
})
