/** When the storage keeps up with the copies of a log. */

import { expect, it } from 'vitest'
import { replay } from '../../../src/criteria/kinds/replay/findings.ts'
import type { StageResult } from '../../../src/work/types.ts'

const PLAYED = { status: 'ok', seconds: 60, stats: [], replayed: { copies: 4, agents: 2, recordedSeconds: 60 } }

it.each([
  ['a tenth more time', [{}, { seconds: 66 }], true],
  ['more than that on one agent', [{}, { seconds: 66.1 }], false],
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
