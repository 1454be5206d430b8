/** Families of made-up runs. Each plants some limits, or something that only looks like one. */

import type { Dice } from '../results/figures/generated-loads.ts'
import { highestRate, type Part, unhinderedRate, type World } from './model.ts'

export interface Family {
  /** The codes of the limits that a finding should name. */
  readonly truth: readonly string[]
  /** What else is true, if less exact. */
  readonly alsoTrue?: readonly string[]
  /** The evidence can't tell, so "unknown" is the right answer too. */
  readonly mayBeUnknown?: true
  make(dice: Dice): World
}

const SWEEPS = [
  [2, 8, 32],
  [4, 16, 64],
  [1, 4, 16, 64],
  [8, 64],
  [8, 16, 32, 64],
] as const

/** A cluster with room everywhere. `isSweep`: by default, a matter of chance. */
function healthy(dice: Dice, isSweep = dice.oneOf([true, false])): World {
  return {
    hosts: dice.oneOf([1, 2, 3, 4]),
    bytes: dice.oneOf([2 ** 16, 2 ** 20, 2 ** 22]),
    ms: dice.spread(4, 40),
    depths: isSweep ? dice.oneOf<readonly number[]>(SWEEPS) : [dice.oneOf([16, 32, 64])],
    most: {},
    readsServers: true,
  }
}

/** Makes these parts so weak that they are full at a share of the highest depth, between `from` and `to`. */
function withWeak(world: World, dice: Dice, parts: readonly Part[], [from, to] = [0.08, 0.3]): World {
  const most = dice.spread(from, to) * unhinderedRate(world, Math.max(...world.depths))
  const weak = parts.map((part, at) => [part, at === 0 ? most : most * dice.between(1, 1.015)])
  return { ...world, most: { ...world.most, ...Object.fromEntries(weak) } }
}

/** Gives parts a little more room than the load needs: they are about three quarters full. */
function withBusy(world: World, dice: Dice, parts: readonly Part[]): World {
  const rate = highestRate(world)
  const busy = parts.map((part) => [part, rate / dice.between(0.6, 0.78)])
  return { ...world, most: { ...world.most, ...Object.fromEntries(busy) } }
}

function withRate(world: World, share: number): World {
  const possible = highestRate(world)
  return { ...world, fixedRate: share * possible }
}

const weak =
  (...parts: readonly Part[]) =>
  (dice: Dice): World =>
    withWeak(healthy(dice), dice, parts)
const slots = (dice: Dice): World => withWeak(healthy(dice, true), dice, ['slots'])
const crowd = (dice: Dice): World => ({ ...healthy(dice, false), hosts: dice.oneOf([3, 4, 6]) })
const stats = (dice: Dice, sentStats: number | null): World => ({ ...slots(dice), sentStats, readsServers: false })
const gateways = (dice: Dice): World => ({
  ...{ hosts: 1, bytes: 2 ** 20, ms: 10, depths: [dice.oneOf([12, 24, 48])], readsServers: false },
  most: { slots: dice.spread(30, 150) },
  hasEqualGateways: true,
})
const DECOYS = ['polling core', 'backup', 'virtual link', 'idle slow disk'] as const
const COUNTED: readonly Part[] = ['clientCpu', 'clientLink', 'serverCpu', 'serverLink', 'core']

export const FAMILIES: Readonly<Record<string, Family>> = {
  // One limit
  'a fixed rate': { truth: ['fixed_rate'], make: (dice) => withRate(healthy(dice, false), dice.between(0.1, 0.7)) },
  "the clients' CPUs": { truth: ['client_cpu'], make: weak('clientCpu') },
  "the clients' quota": { truth: ['client_cpu'], make: weak('quota') },
  "the clients' threads": { truth: ['client_thread'], make: weak('thread') },
  "the clients' links": { truth: ['client_link'], make: weak('clientLink') },
  'too little depth': { truth: ['depth'], make: (dice) => healthy(dice, true) },
  'a slow host': { truth: ['slow_host'], make: (dice) => ({ ...crowd(dice), slowHost: dice.spread(1.6, 8) }) },
  'a slow endpoint': {
    truth: ['slow_endpoint'],
    make: (dice) => ({ ...crowd(dice), slowEndpoint: dice.spread(3, 20) }),
  },
  "a server's CPU": { truth: ['server_cpu'], alsoTrue: ['storage'], make: weak('serverCpu') },
  "a server's core": { truth: ['server_core'], alsoTrue: ['storage'], make: weak('core') },
  "a server's link": { truth: ['server_link'], alsoTrue: ['storage'], make: weak('serverLink') },
  'one slow disk': { truth: ['server_disk'], alsoTrue: ['storage'], make: weak('slowDisk') },
  'all disks': {
    truth: ['server_disk'],
    alsoTrue: ['storage'],
    make: (dice) => withWeak(healthy(dice, true), dice, ['disks']),
  },
  'the storage as a whole': { truth: ['storage'], make: slots },

  // Two at once
  "a server's link and CPU": { truth: ['server_link', 'server_cpu'], make: weak('serverLink', 'serverCpu') },
  "the clients' CPUs and a server's link": {
    truth: ['client_cpu', 'server_link'],
    make: weak('clientCpu', 'serverLink'),
  },
  "the clients' links and a server's core": { truth: ['client_link', 'server_core'], make: weak('clientLink', 'core') },
  "the clients' threads and a slow disk": { truth: ['client_thread', 'server_disk'], make: weak('thread', 'slowDisk') },

  // Look-alikes
  'a slow client, because it gets less of a full link': {
    truth: ['server_link'],
    make: (dice) => withWeak({ ...crowd(dice), slowHost: dice.between(1.3, 2.5) }, dice, ['serverLink']),
  },
  'a slow endpoint, because of its disk': {
    truth: ['server_disk'],
    alsoTrue: ['slow_endpoint'],
    make: (dice) => withWeak({ ...crowd(dice), slowEndpoint: dice.spread(3, 10) }, dice, ['slowDisk']),
  },
  'a slow host whose share the others take': {
    truth: ['storage'],
    make: (dice) => withWeak({ ...healthy(dice, true), hosts: 4, slowHost: 2 }, dice, ['slots']),
  },
  'a missed rate, because of a core': {
    truth: ['server_core'],
    make: (dice) => withRate(withWeak(healthy(dice, false), dice, ['core']), dice.between(1.3, 3)),
  },
  'a missed rate that more depth brings closer': {
    truth: ['depth'],
    make: (dice) => withRate(healthy(dice, true), dice.between(1.3, 3)),
  },
  'a missed rate that more depth leaves as it is': {
    truth: ['storage'],
    make: (dice) => withRate(withWeak(healthy(dice, true), dice, ['slots'], [0.02, 0.1]), 2),
  },
  'a fixed rate that nearly fills a server': {
    truth: ['fixed_rate'],
    make: (dice) => withRate(withWeak(healthy(dice, false), dice, ['serverCpu']), 0.93),
  },
  'busy parts with room, and too little depth': {
    truth: ['depth'],
    make: (dice) => withBusy(healthy(dice, true), dice, COUNTED),
  },
  'clients that other programs keep busy, and too little depth': {
    truth: ['depth'],
    make: (dice) => ({ ...healthy(dice, true), decoy: 'busy client host' }),
  },
  'busy parts with room, and few slots': { truth: ['storage'], make: (dice) => withBusy(slots(dice), dice, COUNTED) },
  ...Object.fromEntries(
    DECOYS.flatMap((decoy): [string, Family][] => [
      [`a ${decoy}, and too little depth`, { truth: ['depth'], make: (dice) => ({ ...healthy(dice, true), decoy }) }],
      [`a ${decoy}, and few slots`, { truth: ['storage'], make: (dice) => ({ ...slots(dice), decoy }) }],
    ]),
  ),
  'a local file system on a network device, whose link is full': {
    truth: ['client_link'],
    make: (dice) => ({ ...weak('clientLink')(dice), isOnDisk: true }),
  },
  'a local file system on a network device, with few slots': {
    truth: ['storage'],
    make: (dice) => ({ ...slots(dice), isOnDisk: true }),
  },
  "a local disk with few slots, beside a full link that isn't ours": {
    truth: ['storage'],
    make: (dice) => ({
      ...slots(dice),
      isOnDisk: true,
      backup: dice.oneOf([dice.spread(0.05, 0.8), dice.spread(1.4, 10)]),
    }),
  },
  'equal full gateways, in a sweep': {
    truth: ['storage'],
    make: (dice) => ({ ...gateways(dice), depths: [12, 48] }),
  },
  'stats that reach a server with few slots': { truth: ['storage'], make: (dice) => stats(dice, 1) },

  // The evidence can't tell
  'equal full gateways, in one step': { truth: ['storage'], mayBeUnknown: true, make: gateways },
  "cached stats that wait for a lock in the client's kernel": {
    truth: [],
    mayBeUnknown: true,
    make: (dice) => stats(dice, dice.oneOf([0, 0.02, 0.3, null])),
  },
  'one step with few slots': {
    truth: ['storage'],
    mayBeUnknown: true,
    make: (dice) => ({ ...withWeak(healthy(dice, false), dice, ['slots']), decoy: dice.oneOf(DECOYS) }),
  },
  'one step with many slots': {
    truth: ['depth'],
    mayBeUnknown: true,
    make: (dice) => ({ ...healthy(dice, false), decoy: dice.oneOf(DECOYS) }),
  },
  'slots that fill between the last two steps': {
    truth: ['storage'],
    mayBeUnknown: true,
    make: (dice) => withWeak(healthy(dice, true), dice, ['slots'], [0.4, 0.8]),
  },
  "a server's link without a speed": {
    truth: ['storage'],
    mayBeUnknown: true,
    make: (dice) => ({ ...weak('serverLink')(dice), decoy: 'no link speeds' }),
  },
}
