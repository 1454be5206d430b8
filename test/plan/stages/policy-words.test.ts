/** A plan and `--set` may name a policy as people do. */

import { expect, it } from 'vitest'
import { type Plan, parsePlan, planOfText } from '../../../src/plan/mod.ts'
import { refusal } from '../helpers.ts'

const LOAD = 'target: null://x/\nworkload: [{ op: put, size: 1 }]\n'
const planWith = (ofPlan: string, ofStage = '') => `${LOAD}${ofPlan}\nstages: [{ type: execute, ${ofStage} }]`
const barrierOf = ({ stages }: Plan) => stages.at(-1)?.spec.barrier

it.each([
  ['barrier: majority', '', 'majority'],
  ['barrier: BestEffort', '', 'best_effort'],
  ['barrier: { policy: MAJORITY }', '', 'majority'],
  ['barrier: { type: best-effort }', '', 'best_effort'],
  ['barrier: majority', 'barrier: AllOrNothing', 'all_or_nothing'],
  ['barrier: { type: majority }', 'barrier: { policy: best effort }', 'best_effort'],
  ['distributed: { barrier_sync: { execute: majority } }', '', 'majority'],
  ['distributed: { barrier_sync: { policy: majority } }', '', 'majority'],
])('"%s" in the plan and "%s" in the stage mean %s', (ofPlan, ofStage, policy) => {
  expect(barrierOf(parsePlan(planWith(ofPlan, ofStage)))?.policy).toBe(policy)
})

it.each(['majority', '{ policy: majority }'])('"barrier: %s" reaches the implied prepare', (barrier) => {
  const prepare = 'prepare: { ensure_objects: [{ base_uri: d/, count: 1, size: 1 }] }'
  const { stages } = parsePlan(`${LOAD}${prepare}\nbarrier: ${barrier}`)
  expect(stages.map(({ spec }) => spec.barrier.policy)).toEqual(['all_or_nothing', 'majority', 'majority'])
})

it.each([
  ['barrier: majorty', 'all_or_nothing, majority, best_effort'],
  ['barrier: [majority]', 'all_or_nothing, majority, best_effort, or a mapping'],
  ['barrier: { polcy: majority }', 'did you mean "policy"'],
  ['policy: majority', 'it belongs in "barrier"'],
  ['rejoin: 1m', 'it belongs in "barrier"'],
  ['quorum: majority', 'use "barrier: majority"'],
])('"%s" is refused with the remedy', (text, remedy) => {
  expect(refusal(planWith(text)).message).toContain(remedy)
})

it.each([
  ['', ['barrier=majority'], { policy: 'majority' }],
  ['barrier: best_effort', ['barrier=majority'], { policy: 'majority' }],
  ['barrier: best_effort', ['barrier.type=majority'], { policy: 'majority' }],
  ['barrier: { type: best_effort }', ['barrier.policy=majority'], { policy: 'majority' }],
  ['barrier: majority', ['barrier.rejoin=1s'], { policy: 'majority', rejoinMs: 1000 }],
  ['barrier: best_effort', ['barrier=majority', 'barrier.rejoin=1s'], { policy: 'majority', rejoinMs: 1000 }],
  ['barrier: best_effort', ['barrier.rejoin=1s', 'barrier=majority'], { policy: 'majority', rejoinMs: 1000 }],
  ['barrier: { agent_barrier_timeout: 7s }', ['barrier=majority'], { policy: 'majority', barrierTimeoutMs: 7000 }],
  ['barrier: majority', ['barrier=null'], { policy: 'all_or_nothing' }],
])('"%s" with --set %s', async (ofPlan, set, barrier) => {
  expect(barrierOf(await planOfText(planWith(ofPlan), 'p.yaml', [], null, set))).toMatchObject(barrier)
})

it('--set reaches the short form in each stage', async () => {
  const set = ['stages.*.barrier.type=majority']
  const plan = await planOfText(planWith('', 'barrier: best_effort'), 'p.yaml', [], null, set)
  expect(barrierOf(plan)?.policy).toBe('majority')
})
