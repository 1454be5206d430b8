/** Which host `verify --hosts` asks about which agent. test/hosts runs it over SSH. */

import { expect, it } from 'vitest'
import { hostsOfAgents } from '../../../../src/cli/launch/ssh/audit-hosts.ts'

const unnamed = { wanted: { kind: 'all' } } as const
const named = { wanted: { kind: 'names', names: ['a', 'b'] } } as const
const hostNames = new Map([
  ['a', undefined],
  ['b', 'box'],
])

it.each([
  [['me@b', 'a'], unnamed, ['a on a', 'b on me@b']],
  [['a.east', 'box'], unnamed, ['a perhaps on a.east', 'b on box']],
  [['x', 'y'], named, ['a perhaps on x', 'b perhaps on y']],
  [['b'], named, ['b on b']],
  [['x'], named, []],
])('the hosts %j get their agents', (targets, plan, expected) => {
  const found = [...hostsOfAgents(targets, plan, hostNames)]
  expect(found.map(([agent, { target, isSure }]) => `${agent} ${isSure ? '' : 'perhaps '}on ${target}`)).toEqual(
    expected,
  )
})

it('one of several hosts that had no agent is a mistake', () => {
  expect(() => hostsOfAgents(['a', 'x'], unnamed, hostNames)).toThrow(/run on x\. .* a, b$/)
})
