/** When the storage keeps up with the copies of a log. */

import { expect, it } from 'vitest'
import { replay } from '../../../src/criteria/kinds/replay/findings.ts'
import type { StageResult } from '../../../src/work/types.ts'

const recordedIn = (lower: number, upper: number) => ({ copies: 4, agents: 2, recordedSeconds: { lower, upper } })
const PLAYED = { status: 'ok', seconds: 60, stats: [], replayed: recordedIn(60, 60) }

it.each([
  ['a tenth more time', [{}, { seconds: 66 }], true],
  ['more than that on one agent', [{}, { seconds: 66.1 }], false],
  ['a time within the bounds of the recording', [{ replayed: recordedIn(50, 70) }, {}], null],
  ['a time below those bounds', [{ replayed: recordedIn(55, 70) }, {}], true],
  ['a time above them', [{ replayed: recordedIn(40, 54) }, {}], false],
  ['an error', [{}, { stats: [{ errors: 1 }] }], false],
  ['a stop', [{}, { status: 'failed', seconds: 5 }], null],
  ['an agent that was lost in the play', [{}, { soFar: {}, seconds: 5 }], null],
  ['an agent that was lost before it', [{}], null],
  ['a lost agent, and another one that is too slow', [{ seconds: 90 }], false],
])('whether it keeps up with %s', (_, changes, keepsUp) => {
  const agents = changes.map((own, at) => ({
    agent: `a${at}`,
    result: { ...PLAYED, ...own } as unknown as StageResult,
  }))
  expect(replay.join(agents).replayed?.keepsUp).toBe(keepsUp)
})

it.each([
  [[true, true, false], 'The storage keeps up with 10 copies, but not with 100'],
  [[false, false, false], "The storage doesn't keep up with 1 copy"],
  [
    [true, null, false],
    "The storage keeps up with 1 copy. With 10 copies, the recorded time is too inexact to tell. The storage doesn't keep up with 100 copies",
  ],
  [[null, null, null], 'With 1 copy, the recorded time is too inexact to tell'],
])('the answer of a sweep whose steps have kept up like %j', (steps, text) => {
  const iterations = steps.map((keepsUp, at) => ({
    outcome: 'complete',
    causes: [],
    replayed: { ...recordedIn(50, 70), copies: 10 ** at, seconds: 60, keepsUp },
  }))
  expect(replay.answer(iterations as never)).toBe(text)
})

it.each([
  [false, 60, 'The storage keeps up with 1 copy, but not with 10'],
  [null, 40, 'The storage keeps up with 1 copy. With 10 copies, too much work is missing to tell'],
])('a step whose second run has kept up like %j, in %i s, has not kept up', (keepsUp, seconds, text) => {
  const runs = [
    { copies: 1, seconds: 40, keepsUp: true },
    { copies: 10, seconds: 40, keepsUp: true },
    { copies: 10, seconds, keepsUp },
  ]
  const iterations = runs.map((run) => ({
    outcome: 'complete',
    causes: [],
    replayed: { ...recordedIn(50, 50), ...run },
  }))
  expect(replay.answer(iterations as never)).toBe(text)
})
