/** What the inventory knows after prepares, deletes and lost agents, and which objects the entries and agents get from it. */

import { describe, expect, it } from 'vitest'
import { checkSupply } from '../../../src/io/kinds/execute/supply.ts'
import { afterStage } from '../../../src/work/inventory/after.ts'
import type { Receipt } from '../../../src/work/inventory/effects.ts'
import { EMPTY_INVENTORY, type Inventory } from '../../../src/work/inventory/inventory.ts'
import { leftoversOf } from '../../../src/work/inventory/leftovers.ts'
import { listingOps, mayNeedListing } from '../../../src/work/inventory/outlook.ts'
import { sharedNames } from '../../../src/work/inventory/places.ts'
import { mustOverwrite } from '../../../src/work/inventory/preparing.ts'
import { type Resolved, resolve } from '../../../src/work/inventory/resolve.ts'
import { effectsOf } from '../../../src/work/kinds/effects.ts'
import { collectionOf } from '../../../src/work/objects/collections.ts'
import { allBelow, countsByRemainder, filtered, numberAt, type Selection } from '../../../src/work/objects/selection.ts'
import { Random } from '../../../src/work/random.ts'
import type { StageWork } from '../../../src/work/types.ts'
import { agentOf, cleanup, context, custom, execute, objectSet, op, prepare, tree } from '../../io/helpers.ts'

const BASE = 'file:///data/'
const prepared = [objectSet(BASE, { count: 300 })]
const range = (first: number, end: number): number[] => Array.from({ length: end - first }, (_, at) => first + at)

const numbersOf = (all: Selection): number[] => range(0, all.count).map((at) => numberAt(all, at))

/** Of each op. */
function numbersIn({ sources }: Resolved): number[][] {
  return sources.map((source) =>
    (source.kind === 'objects' ? source.prepared : []).flatMap(({ numbers }) => numbersOf(numbers)),
  )
}

const DONE: Receipt = { isFinished: true, hasErrors: false, hasKeptObjects: false }
const took = (count: number, hasDeletedAllTaken = true): Receipt => ({
  ...DONE,
  taken: [count],
  forInventory: { hasDeletedAllTaken },
})

/** An agent with the receipt null is lost, unless it is `late`. */
function play(
  inventory: Inventory,
  work: StageWork,
  told: Record<string, Receipt | null> = { a: DONE },
  late: string[] = [],
): Inventory {
  const receipts = new Map(
    Object.entries(told).flatMap(([agent, receipt]) => (receipt === null ? [] : [[agent, receipt] as const])),
  )
  return afterStage(inventory, effectsOf(work), { crew: agentOf(Object.keys(told), 0), receipts, late, variant: 7 })
}

const reads = execute([op('get', `${BASE}*`)], { prepared })
const deletes = execute([op('delete', `${BASE}*`)], { prepared })
const ofTwo = play(EMPTY_INVENTORY, prepare(prepared), { a: DONE, b: DONE })
const inState = ({ ranges }: Inventory, wanted: string): number[] =>
  ranges.filter(({ state }) => state === wanted).flatMap(({ numbers }) => numbersOf(numbers))

it.each([
  [['*'], '*', [range(0, 150), range(150, 300)]],
  [['*0??.dat'], '*1??.dat', [range(0, 100), range(100, 200)]],
  [['*'], '*0??.dat', [[...range(0, 50), ...range(100, 300)], range(50, 100)]],
  [['*0??.dat', '*2??.dat'], '*', [range(0, 50), range(200, 250), [...range(50, 200), ...range(250, 300)]]],
])('gets of %s and a delete of %s only halve what both match', (gets, deleted, expected) => {
  const work = execute([...gets.map((path) => op('get', BASE + path)), op('delete', BASE + deleted)], { prepared })
  expect(numbersIn(resolve(EMPTY_INVENTORY, work, context()))).toEqual(expected)
})

it.each([
  ['*', '*', [range(0, 150), range(150, 300)]],
  ['*', '*1??.dat', [[...range(0, 150), ...range(200, 300)], range(150, 200)]],
  ['*0??.dat', '*1??.dat', [range(0, 100), range(100, 200)]],
])('deletes of %s and %s never take the same object', (first, second, expected) => {
  const work = execute([op('delete', BASE + first), op('delete', BASE + second)], { prepared })
  expect(numbersIn(resolve(EMPTY_INVENTORY, work, context()))).toEqual(expected)
})

it('deletes with any paths divide exactly what is left among the agents', () => {
  const random = new Random(7)
  const paths = Object.entries({ '*': /./, '*6.dat': /6$/, '*1??.dat': /1..$/, '*2*': /2/, '*5?.dat': /5.$/ })

  for (let round = 0; round < 20; round++) {
    let inventory = play(EMPTY_INVENTORY, prepare(prepared), { a: DONE, b: DONE, c: DONE, lost: null })
    const left = new Set(range(0, 300).filter((number) => number % 4 !== 3))

    for (let sequence = 2; sequence < 9; sequence++) {
      const agents = ['a', 'b', 'c'].slice(random.below(3))
      const [path, rule] = paths[random.below(paths.length)] as [string, RegExp]
      const work = execute([op('delete', BASE + path)], { prepared, shift: random.below(2) })
      const expected = [...left].filter((number) => rule.test(String(number)))
      const offered: number[] = []

      const told: Record<string, Receipt> = {}
      for (const [index, agent] of agents.entries()) {
        const [numbers = []] = numbersIn(resolve(inventory, work, agentOf(agents, index)))
        const taken = numbers.slice(0, random.below(15))
        told[agent] = took(taken.length)
        offered.push(...numbers)
        for (const number of taken) left.delete(number)
      }

      inventory = play(inventory, work, told)
      expect(offered.sort((a, b) => a - b)).toEqual(expected)
    }
  }
})

it('an agent goes on with what it has prepared, unless that leaves it short', () => {
  const uneven = play(ofTwo, deletes, { a: took(140), b: took(10) })
  const countsWith = (opsMax: number | null) =>
    [0, 1].map((at) => numbersIn(resolve(uneven, { ...deletes, opsMax }, agentOf(['a', 'b'], at)))[0]?.length)

  expect([countsWith(null), countsWith(10), countsWith(75)]).toEqual([
    [10, 140],
    [10, 140],
    [75, 75],
  ])
})

describe('unsure objects', () => {
  it('are only those that the agent could touch', () => {
    const failed = play(ofTwo, deletes, { a: took(2), b: took(3, false) })
    expect([inState(failed, 'deleted'), inState(failed, 'unsure')]).toEqual([
      [0, 2],
      [1, 3, 5],
    ])
    expect(inState(play(ofTwo, deletes, { a: took(2), b: null }), 'unsure')).toEqual(
      range(0, 150).map((at) => 2 * at + 1),
    )
  })

  it.each([
    ['a command', custom('true', [])],
    ['reads', reads],
    ['a prepare that keeps them', prepare(prepared)],
    ['deletes elsewhere', execute([op('delete', 'file:///new/*')], { prepared })],
  ])('do not come from a loss during %s', (_, work) => {
    expect(inState(play(ofTwo, work, { a: DONE, b: null }), 'there')).toHaveLength(300)
  })

  it('are listed by their names, so that no foreign object stands in for them', () => {
    const work = execute([op('delete', `${BASE}*7.dat`)], { prepared })
    const own = agentOf(['a'], 0)
    const resolved = resolve(play(EMPTY_INVENTORY, prepare(prepared), { a: DONE, b: null }), work, own)

    expect(resolved.toList).toMatchObject([{ set: prepared[0], numbers: { count: 30 } }])
    expect(() => checkSupply(work, own, resolved, null)).toThrow('b did not finish')
  })

  it('are left alone while a late agent may work on them', () => {
    const inventory = play(ofTwo, deletes, { a: took(0), b: null }, ['b'])
    expect(resolve(inventory, reads, agentOf(['a', 'b'], 0))).toMatchObject({ toList: [], unfinished: ['b'] })
  })
})

it('a smaller set replaces only the objects with its names', () => {
  const large = objectSet(BASE, { count: 50, size: { kind: 'fixed', bytes: 65_536 } })
  const { sources } = resolve(play(ofTwo, prepare([large])), { ...reads, prepared: [...prepared, large] }, context())

  expect(sources).toMatchObject([
    {
      prepared: [
        { set: large, numbers: { count: 50 } },
        { set: prepared[0], numbers: { first: 50, count: 250 } },
      ],
    },
  ])
})

it('sets with 2 and 4 shards have half of their objects in common', () => {
  const sets = [2, 4].map((prefixShards) => objectSet(BASE, { count: 100, prefixShards }))
  const inventory = sets.reduce((known, set) => play(known, prepare([set])), EMPTY_INVENTORY)

  expect(inState(inventory, 'there')).toHaveLength(150)
  expect(leftoversOf(inventory, cleanup(sets), agentOf(['a'], 0)).map(({ there }) => there.count)).toEqual([100, 50])
})

it('a prepare of contents keeps no sparse file', () => {
  const sparse = play(EMPTY_INVENTORY, prepare([objectSet(BASE, { count: 300, isSparse: true })]))
  expect([sparse, ofTwo].map((inventory) => mustOverwrite(inventory, prepare(prepared)))).toEqual([true, false])
})

it('a cleanup gives each agent what it has made, unless all have seen the lock and none is late', () => {
  const seeing = { ...DONE, forInventory: { seesLocks: true } }
  const leftAfter = (inventory: Inventory) => leftoversOf(inventory, cleanup(prepared), agentOf(['a', 'b'], 1))
  const proven = play(EMPTY_INVENTORY, prepare(prepared), { a: seeing, b: seeing })
  const own = { first: 1, count: 150 }

  expect(leftAfter(proven)).toMatchObject([{ isShared: true, there: { count: 300 } }])
  expect(leftAfter(play(EMPTY_INVENTORY, prepare(prepared), { a: seeing, b: DONE }))).toMatchObject([
    { isShared: false, there: own },
  ])
  expect(
    leftAfter(play(proven, prepare(prepared, { forceOverwrite: true }), { a: DONE, b: null }, ['b'])),
  ).toMatchObject([{ isShared: false, unsure: { count: 150 } }])
})

it('keeps a few ranges for 100 million objects, however many stages delete', () => {
  const sets = [objectSet(BASE, { count: 100_000_000 })]
  let inventory = play(EMPTY_INVENTORY, prepare(sets), { a: DONE, b: DONE })
  for (let step = 0; step < 50; step++)
    inventory = play(inventory, { ...deletes, prepared: sets }, { a: took(1000), b: took(1000) })
  inventory = play(inventory, { ...deletes, prepared: sets }, { a: took(1_000_000), b: took(123_456) })

  expect(inventory.ranges.map(({ numbers }) => numbers.count)).toEqual([1_223_456, 98_776_544])
  for (const { numbers } of inventory.ranges) expect(numbers.table?.words.byteLength).toBeLessThan(100_000)
})

it.each([
  ['d1_3/**/*', false, false],
  ['file_01234567*', false, false],
  ['other*', true, true],
  // These two need a look at each folder.
  ['**/d7_3/*7.dat', true, true],
  ['**/d7_3/file_09999992.dat', true, false],
])(
  '%s in ten million folders: may need a listing %s, needs one %s',
  (path, may, does) => {
    const entry = op('delete', BASE + path)
    const work = execute([entry], { trees: [tree(BASE, { width: 10, depth: 7, filesPerDir: 1, dirMask: 'd%d_%d' })] })

    expect(mayNeedListing(entry, work)).toBe(may)
    expect(listingOps(work)).toEqual(does ? [entry] : [])
  },
  60_000,
)

it('knows the names that any two layouts in one folder share', () => {
  const sets = [1, 2, 3].flatMap((width) => [
    objectSet(BASE, { count: 10 * width, prefixShards: width }),
    ...[1, 2, 3].flatMap((depth) =>
      (['all', 'bottom'] as const).flatMap((distribution) =>
        [2, 6].map((filesPerDir) => tree(BASE, { width, depth, filesPerDir, distribution })),
      ),
    ),
  ])
  const names = new Map(
    sets.map((set) => [set, range(0, collectionOf(set).count).map((at) => collectionOf(set).pathOf(at))]),
  )

  for (const [one, own] of names) {
    for (const [other, theirs] of names) {
      const shared = own.flatMap((name, number) => (theirs.includes(name) ? number : []))
      expect(numbersOf(sharedNames(one, other) as Selection)).toEqual(shared)
    }
  }
})

it.each([1, 3, 199])('counts the numbers of %i agents in a large set with holes', (agents) => {
  const numbers = filtered(allBelow(450_000), (number) => number % 10 !== 7 && number > 1234)
  const counts = Map.groupBy(numbersOf(numbers), (number) => number % agents)
  expect(countsByRemainder(numbers, agents)).toEqual(range(0, agents).map((rank) => counts.get(rank)?.length))
})
