import { expect, it } from 'vitest'
import { LeastConnections, newGatewayLoads } from '../../../../src/io/kinds/execute/least-connections.ts'
import type { Store } from '../../../../src/io/stores/types.ts'
import { op } from '../../helpers.ts'

const STORES = [0, 1, 2, 3].map((at) => ({ base: `s3://gateway:${9000 + at}/bucket/` }) as Store)
const FIRST = STORES[0] as Store

function agent(agentIndex = 0) {
  const ops = [op('get', '', { uris: STORES.map(({ base }) => `${base}*`) })]
  const loads = newGatewayLoads({ endpointStrategy: 'least_connections', ops })
  if (loads === undefined) throw new Error('The strategy has no counts')

  const lane = (mayMove = true) =>
    new LeastConnections(loads, { agentIndex, mayMove, alternativesTo: () => STORES, warn: () => {} })
  return { loads, lane }
}

function choices(lane: LeastConnections, length: number): number[] {
  return Array.from({ length }, () => {
    const store = lane.enter(FIRST)
    lane.leave()
    return STORES.indexOf(store)
  })
}

it('one lane uses all gateways in turn, and each agent begins with another one', () => {
  expect(choices(agent(0).lane(), 6)).toEqual([0, 1, 2, 3, 0, 1])
  expect(choices(agent(6).lane(), 6)).toEqual([2, 3, 0, 1, 2, 3])
})

it('the other gateways share the work of a busy one evenly, until it is free', () => {
  const { lane } = agent(1)
  const copy = lane(false)
  expect(copy.enter(FIRST)).toBe(FIRST)
  expect(choices(lane(), 6)).toEqual([1, 2, 3, 1, 2, 3])

  copy.leave()
  expect(choices(lane(), 2)).toEqual([0, 1])
})

it('the turns go on after two billion operations', () => {
  const { loads, lane } = agent()
  loads.tickets[0] = 2 ** 31 - 3
  expect(choices(lane(), 8)).toEqual([0, 1, 2, 3, 0, 1, 2, 3])
})
