import { expect, test } from 'vitest'
import { checkFaults } from '../../src/cli/session/fault-flags.ts'
import { describePlan, parsePlan } from '../../src/plan/mod.ts'

const planOf = (top: string, ...barriers: string[]) =>
  parsePlan(`${top}\nstages:\n${barriers.map((one) => `  - { type: custom, command: x, barrier: ${one} }\n`).join('')}`)

test('a stage inherits rejoin, sets its own, or drops it with all_or_nothing', () => {
  const own = ['{}', '{ rejoin: 2s }', '{ type: best_effort }', '{ type: all_or_nothing }']
  const { stages } = planOf('barrier: { type: majority, rejoin: 10m }', ...own)
  expect(stages.map(({ spec }) => spec.barrier.rejoinMs)).toEqual([600_000, 2000, 600_000, undefined])
})

test.each([
  ['barrier: { rejoin: 1m }', '{}', 1],
  ['barrier: { type: all_or_nothing, rejoin: 1m }', '{}', 1],
  ['distributed: { barrier_sync: { rejoin: 1m } }', '{}', 1],
  ['barrier: { type: majority }', '{ type: all_or_nothing, rejoin: 1m }', 3],
])('all_or_nothing refuses rejoin where it is written: %s, %s', (top, own, line) => {
  expect(() => planOf(top, own)).toThrow(new RegExp(`plan.yaml:${line}:.*rejoin needs type: majority or best_effort`))
})

test('a note says that two agents are too few for rejoin', () => {
  const plan = planOf('', '{ type: majority, rejoin: 1m }')
  expect(describePlan(plan, 2).notices).toEqual([expect.stringContaining('rejoin needs 3 or more agents')])
  expect(describePlan(plan, 3).notices).toEqual([])
})

test.each([
  ['{ type: majority }', '{}', "no rejoin at that barrier, so the agent can't take part again"],
  ['{ type: majority }', '{ type: majority, rejoin: 1m }', "so the others won't wait"],
  ['{ type: majority, rejoin: 2s }', '{}', 'not shorter than rejoin'],
  ['{ type: majority, rejoin: 3s }', '{}', null],
])('--back-after 2s says what happens with the barriers %s and %s', (first, second, words) => {
  const notice = checkFaults({ kill: ['leader@1'], backAfter: 2000 }, planOf('', first, second), ['a', 'b', 'c'])
  expect(notice).toEqual(words === null ? null : expect.stringContaining(words))
})
