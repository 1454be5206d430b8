/** How many agents start without `--agents`. */

import { expect, it } from 'vitest'
import { localPeerNames, parsePlan, severalAgents, withLeftBehind } from '../../src/plan/mod.ts'

const TOP = 'target: /mnt/bench\nprepare: { ensure_objects: [{ base_uri: d/, count: 12, size: 4KiB }] }\n'

function textWith(keys: string, entry = '', top = ''): string {
  const load = `{ type: execute, workload: [{ op: get, path: 'd/*'${entry} }], ${keys} }`
  return `${TOP}${top}\nstages: [{ type: prepare }, ${load}, { type: cleanup }]\n`
}

const ASKING = [
  [textWith('shift: 1'), 3, 'the plan has shift'],
  [textWith('shift: 1').replace('execute', 'hybrid, expected_tasks: 5'), 3, 'the plan has shift'],
  [textWith('barrier: { type: majority, rejoin: 1m }'), 3, 'the plan has rejoin'],
  [`${TOP}stages: [{ type: prepare }, { type: consistency }]`, 3, 'the plan has a consistency stage'],
  [textWith('', ', agents: [1, 2]'), 2, 'the plan names agent-2'],
  [textWith('shift: 1', ', agents: [agent-5]'), 5, 'the plan names agent-5'],
  [textWith('before: [{ command: sync, on: agent-2 }]'), 2, 'the plan names agent-2'],
  [textWith('steps: { agent: [agent-1, agent-4] }'), 4, 'the plan names agent-4'],
  [textWith('steps: { agents: [1, 2] }'), 2, "the plan's steps go up to 2"],
  [textWith('shift: 1', '', 'distributed: { agents: [{}, {}] }'), 2, 'the plan lists them'],
] as const

it.each([textWith(''), textWith('shift: 0'), textWith('', ', agents: [1]')])('is one for plain plan %#', (text) => {
  const plan = parsePlan(text)
  expect([plan.neededAgents, localPeerNames(plan, null), severalAgents(plan)]).toEqual([null, ['agent-1'], 3])
})

it.each(ASKING)('is what plan %# asks for, also if it only prepares', (text, count, why) => {
  const plan = parsePlan(text)
  expect(plan.neededAgents).toMatchObject({ count, why })
  expect(localPeerNames(plan, null)).toHaveLength(count)
  expect(localPeerNames(plan, 7)).toHaveLength(7)

  const preparing = parsePlan(text, 'plan.yaml', new Map(), ['execute', 'hybrid', 'consistency', 'cleanup'])
  expect(localPeerNames(preparing, null)).toHaveLength(count)
})

it('is that of the earlier run in its cleanup', () => {
  const { yaml } = parsePlan(textWith('shift: 1', '', 'distributed: { agents: [{}] }'), 'p', new Map(), [], 'old')
  const plan = parsePlan(withLeftBehind(yaml, { agents: 2 }))
  expect([localPeerNames(plan, null), severalAgents(plan)]).toEqual([['agent-1', 'agent-2'], 2])
})

it('is at least three for pods and kills, unless the plan has its own number', () => {
  expect(ASKING.map(([text]) => severalAgents(parsePlan(text)))).toEqual([3, 3, 3, 3, 3, 5, 3, 4, 2, 2])
})
