/** A run is refused if it wouldn't have the agents that its plan needs. */

import { expect, it } from 'vitest'
import { checkAgentsFit } from '../../../src/cli/session/agent-flags.ts'
import { parsePlan } from '../../../src/plan/mod.ts'

const LOAD = 'target: file:///mnt/test/\nworkload: [{ op: put, path: new/, size: 1KiB }]\n'

it.each([
  ['distributed: { agents: [{ id: a }, { id: b }] }', [1, 3], [null, 2], 'the plan names its agents (a, b)'],
  ['steps: { agents: [1, 2, 4] }', [3], [null, 4, 5], 'the steps go up to 4 agents'],
])('%s is refused with %j agents', (keys, refused, accepted, why) => {
  const plan = parsePlan(LOAD + keys)
  for (const agents of refused) {
    expect(() => checkAgentsFit(plan, agents)).toThrow(why)
    expect(() => checkAgentsFit({ ...plan, resumesAt: 2 }, agents)).not.toThrow()
  }
  for (const agents of accepted) expect(() => checkAgentsFit(plan, agents)).not.toThrow()
})
