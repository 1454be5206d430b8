/** How often the agents try the former addresses of lost ones, in simulated time. */

import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { Successors } from '../../../src/mesh/discovery/successors.ts'
import { limits } from '../../../src/mesh/limits.ts'
import type { Listener } from '../../../src/mesh/transport/echo.ts'
import type { PeerInfo } from '../../../src/mesh/types.ts'
import { Prng } from '../../sim/prng.ts'

const MINUTE = 60_000
const HOUR = 60 * MINUTE

let clock = 0

beforeEach(() => {
  const prng = new Prng(1)
  clock = 0
  Object.assign(performance, { now: () => clock })
  vi.spyOn(Math, 'random').mockImplementation(() => prng.next())
})

afterEach(() => {
  Reflect.deleteProperty(performance, 'now')
  vi.restoreAllMocks()
})

function agent(number: number, peerId = `peer${number}`): PeerInfo {
  const addrs = [`/ip4/11.0.${number >> 8}.${number & 255}/tcp/4001/p2p/${peerId}`]
  return {
    peerId,
    name: `host${number}`,
    addrs,
    role: 'agent',
    connected: true,
    incarnation: '',
    version: '',
    runtime: '',
  }
}

/** `living` agents that have just lost `lost` others. Only `watched` of the living ones are simulated. */
function afterLoss({ living = 2, lost = 1, watched = 1 }) {
  const world = {
    listener: 'nobody' as Listener,
    here: [] as PeerInfo[],
    asked: [] as string[],
    joined: [] as string[],
  }
  const all = Array.from({ length: watched }, () => {
    return new Successors({
      peers: () => world.here,
      agents: () => living,
      isOwn: () => false,
      ask: async (address) => {
        world.asked.push(address)
        return world.listener
      },
      join: async (address) => world.joined.push(address),
    })
  })
  for (let number = 0; number < lost; number += 1) for (const one of all) one.onLost(agent(number), agent(number).addrs)

  /** Lets time pass, and returns how many addresses were tried. */
  const triesIn = async (ms: number): Promise<number> => {
    world.asked = []
    for (const end = clock + ms; clock < end;) {
      clock += limits.lookMs
      for (const one of all) one.look()
      for (let turn = 0; turn < 5; turn += 1) await undefined
    }
    return world.asked.length
  }
  return { world, all, triesIn }
}

it('a lost agent is sought less and less often, for a day', async () => {
  const { world, triesIn } = afterLoss({})
  expect(await triesIn(10_000)).toBe(2)
  await triesIn(MINUTE)
  expect(await triesIn(MINUTE)).toBe(4)
  clock += 23 * HOUR
  expect(await triesIn(MINUTE)).toBe(4)
  clock += HOUR
  expect(await triesIn(MINUTE)).toBe(0)
  expect(world.joined).toEqual([])
})

it('a new process at the address is dialled, and its arrival ends the search', async () => {
  const { world, all, triesIn } = afterLoss({})
  world.listener = 'this_run'
  await triesIn(limits.lookMs)
  expect(world.joined).toEqual(['/ip4/11.0.0.0/tcp/4001'])

  all[0]?.onArrived(agent(0, 'restarted'))
  expect(await triesIn(HOUR)).toBe(0)
})

it('an address that another agent has now is not tried', async () => {
  const { world, triesIn } = afterLoss({})
  world.here = [{ ...agent(0, 'another'), name: 'renamed' }]
  expect(await triesIn(HOUR)).toBe(0)
})

it('a stranger on the port gets no handshake, and few greetings until it has gone', async () => {
  const { world, triesIn } = afterLoss({})
  world.listener = 'stranger'
  await triesIn(HOUR)
  expect(await triesIn(HOUR)).toBe(6)
  expect(world.joined).toEqual([])

  world.listener = 'nobody'
  await triesIn(limits.strangerWaitMaxMs)
  expect(await triesIn(MINUTE)).toBe(4)
})

it.each([10, 1000])('%i agents together try a lost one about four times in a round', async (living) => {
  const { triesIn } = afterLoss({ living, watched: living })
  await triesIn(MINUTE)
  const perRound = (await triesIn(20 * limits.successorWaitMaxMs)) / 20
  expect(perRound).toBeGreaterThan(3)
  expect(perRound).toBeLessThan(5)
})

it('the last of 1,000 agents tries all others in turn, two in each look', async () => {
  const { world, triesIn } = afterLoss({ living: 1, lost: 999 })
  expect(await triesIn(HOUR)).toBe((2 * HOUR) / limits.lookMs)
  expect(new Set(world.asked).size).toBe(999)
})
