import { expect, it } from 'vitest'
import { describeOpenBarrier, describeRelease, type Release } from '../../src/barrier/mod.ts'

const barrier = { sequence: 2, stage: 'read', policy: 'majority' } as const
const release: Release = { ...barrier, leader: 'a', term: 3, unilateral: false, members: ['a', 'b'], excluded: [] }

it.each([
  [{}, 'by a in term 3: all 2 ready (majority)'],
  [{ last: { name: 'b', afterMs: 3004 } }, 'by a in term 3: all 2 ready (majority), after waiting 3.0 s for b'],
  [{ excluded: [{ name: 'c', reason: 'straggler' }] }, 'by a in term 3: 2 of 3 ready (majority), without c (late)'],
  [{ excluded: [{ name: 'b', reason: 'dead' }] }, 'by a in term 3: all 2 ready (majority)'],
  [{ late: ['b'], policy: 'best_effort' }, 'by a in term 3: 1 of 2 ready (best_effort), without b (late)'],
  [
    { unilateral: true, policy: 'best_effort', members: ['a'], excluded: [{ name: 'b', reason: 'unreachable' }] },
    'by a alone, without a quorum: 1 of 2 ready (best_effort), without b (not reachable)',
  ],
] as const)('words a release with %j', (changes, words) => {
  expect(describeRelease({ ...release, ...changes })).toBe(`barrier 2 (read) released ${words}`)
})

it('words an open barrier', () => {
  expect(describeOpenBarrier({ ...barrier, ready: ['a'], waiting: ['b', 'c'], lost: ['d'] })).toBe(
    'barrier 2 (read): 1 of 4 ready, waiting for b, c (majority); lost: d',
  )
})
