/** Clusters with planted culprits, and the conditions under which the judge must find them. */

import type { ModelHost, World } from './model.ts'

const hostsUpTo = (last: number): string[] => Array.from({ length: last }, (_, at) => `h${at + 1}`)
const each = (names: readonly string[], host: ModelHost) => Object.fromEntries(names.map((name) => [name, host]))

const SLOW = { times: 4 }
const FAILING = { fails: 0.5 }
const nextTo = (through: string): ModelHost => ({ times: 0.3, through })

export const CLUSTERS: readonly (readonly [name: string, world: World, culprits: readonly string[]])[] = [
  ['healthy', {}, []],
  ['healthy, with one target', { gateways: 1 }, []],
  ['healthy, with 12 hosts', { hosts: 12 }, []],
  ['healthy, with a shared limit', { gateways: 1, most: 800 }, []],
  ['one fast host of six', { hosts: 6, odd: { h1: { times: 0.25 } } }, []],
  ['a gateway next to each host', { odd: { h1: nextTo('gw1'), h2: nextTo('gw2'), h3: nextTo('gw3') } }, []],
  ['errors everywhere', { hosts: 6, all: { fails: 0.03 } }, []],
  ['a slow host', { odd: { h2: SLOW } }, ['h2']],
  ['a slow host, with one target', { gateways: 1, odd: { h2: SLOW } }, ['h2']],
  ['a slow gateway', { slow: { gw2: 14 } }, ['gw2']],
  ['a slow gateway of two', { gateways: 2, slow: { gw2: 5 } }, ['gw2']],
  ['a slow path', { odd: { h1: { times: 8, through: 'gw3' } } }, ['h1 gw3']],
  ['two slow paths of one host', { odd: { h1: { times: 5, through: 'gw2 gw3' } } }, ['h1 gw2', 'h1 gw3']],
  ['a failing gateway', { failing: { gw2: 0.5 } }, ['gw2']],
  ['a gateway whose errors retries hide', { failing: { gw2: 0.15 } }, ['gw2']],
  ['a dead gateway', { failing: { gw2: 1 } }, ['gw2']],
  ['a failing host', { odd: { h3: FAILING } }, ['h3']],
  ['a failing host, with one target', { gateways: 1, odd: { h3: FAILING } }, ['h3']],
  ['a failing path', { odd: { h3: { ...FAILING, through: 'gw1' } } }, ['h3 gw1']],
  ['a slow host and a slow gateway', { odd: { h1: SLOW }, slow: { gw3: 5 } }, ['h1', 'gw3']],
  ['a slow host and a failing gateway', { odd: { h1: SLOW }, failing: { gw3: 0.5 } }, ['h1', 'gw3']],
  ['a failing host and a failing gateway', { odd: { h1: FAILING }, failing: { gw3: 0.5 } }, ['h1', 'gw3']],
  ['a slow and a failing gateway', { slow: { gw1: 5 }, failing: { gw3: 0.5 } }, ['gw1', 'gw3']],
  ['two slow hosts of three', { odd: each(hostsUpTo(2), SLOW) }, hostsUpTo(2)],
  ['six slow hosts of eight', { hosts: 8, gateways: 1, odd: each(hostsUpTo(6), SLOW) }, hostsUpTo(6)],
  ['two slow gateways of three', { slow: { gw1: 5, gw2: 5 } }, ['gw1', 'gw2']],
  ['two failing gateways of three', { failing: { gw1: 0.5, gw2: 0.5 } }, ['gw1', 'gw2']],
  ['two failing hosts of three', { odd: each(hostsUpTo(2), FAILING) }, hostsUpTo(2)],
]

export const CONDITIONS: readonly (readonly [name: string, world: World])[] = [
  ['only noise', {}],
  ['few operations', { lanes: 2 }],
  ['a slow storage in every third turn', { passing: { every: 3, times: 5 } }],
  ['a slow storage at times', { passing: { chance: 0.15, times: 5 } }],
  ['some host that is slow at times', { passing: { chance: 0.2, times: 4, isOfOneHost: true } }],
  ['some host that is lucky at times', { passing: { chance: 0.1, times: 0.3, isOfOneHost: true } }],
  ['errors for all at times', { passing: { chance: 0.05, fails: 0.5 } }],
]
