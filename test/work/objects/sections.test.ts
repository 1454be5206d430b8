/** The sections of collections, and how the agents of a cleanup share them and the run's puts. */

import { expect, it } from 'vitest'
import { preparedShareOf } from '../../../src/io/kinds/cleanup/prepared-share.ts'
import { PutShare } from '../../../src/io/kinds/cleanup/put-share.ts'
import { EMPTY_INVENTORY } from '../../../src/work/inventory/inventory.ts'
import { leftoversOf } from '../../../src/work/inventory/leftovers.ts'
import { collectionsIn, FlatSet, laneTag, putNames, shardFolder } from '../../../src/work/objects/collections.ts'
import { sectionsOf } from '../../../src/work/objects/sections.ts'
import { isIn, objectsIn } from '../../../src/work/objects/shares.ts'
import { agentOf, cleanup, context, objectSet, tree } from '../../io/works.ts'

const BASE = 's3://bucket/'
const AGENTS = ['a', 'b', 'c']

const sets = [1, 2, 1001, 40_000, 1_234_567, 250_000_001].flatMap((count) =>
  [1, 3, 256, 5000].map((prefixShards) => cleanup([objectSet(BASE, { count, prefixShards })])),
)
const trees = (['all', 'bottom'] as const).flatMap((distribution) =>
  [{}, { width: 12, depth: 4, filesPerDir: 50 }, { filesPerDir: 9000, dirMask: '%d_%d', fileMask: '%d' }].map((shape) =>
    cleanup([], { trees: [tree(BASE, { distribution, ...shape })] }),
  ),
)

it.each([...sets, ...trees])('gives each prepared object to one agent, in a section that lists it (%#)', (work) => {
  const collection = collectionsIn(work, context())[0] ?? expect.unreachable()
  const shares = AGENTS.map((_, at) =>
    preparedShareOf(work, {
      context: agentOf(AGENTS, at),
      leftovers: leftoversOf(EMPTY_INVENTORY, work, agentOf(AGENTS, at)),
    }),
  )
  const sections = shares.flatMap((share) => share.sections.flat())

  expect(objectsIn(sections.flatMap((section) => section.shares))).toBe(collection.count)
  for (const { count } of shares) expect(Math.abs(count - collection.count / 3)).toBeLessThan(1)

  for (let sample = 0; sample <= 97; sample++) {
    const number = Math.floor((sample * (collection.count - 1)) / 97)
    const owners = sections.filter((section) => section.shares.some((share) => isIn(share, number)))
    const path = collection.pathOf(number)
    const listings = new Set(sections.map(({ start }) => start).filter((start) => path.startsWith(start)))

    expect(owners).toHaveLength(1)
    expect([...listings]).toEqual([owners[0]?.start])
  }
})

it.each([1, 16, 256, 65_536])(
  'lists a million objects in %i shards with few more pages than they fill',
  (prefixShards) => {
    const sections = sectionsOf(new FlatSet(objectSet(BASE, { count: 1_000_000, prefixShards }), ''))

    expect(sections.length).toBeGreaterThanOrEqual(100)
    expect(sections.reduce((sum, { shares }) => sum + Math.ceil(objectsIn(shares) / 1000), 0)).toBeLessThan(1300)
  },
)

it.each([1, 4, 256, 1000])('gives each put in %i shards to one agent, and nothing else to any', (putShards) => {
  const putUris = [`${BASE}c-`, `${BASE}sub/c-`, `${BASE}deep/c-`]
  const work = cleanup([], { putUris, deepPutUris: [`${BASE}deep/c-`], putsAreLiteral: true, putShards })
  const places = AGENTS.flatMap((_, at) => new PutShare(work, { ...agentOf(AGENTS, at), gone: ['lost'] }).places)
  const deletersOf = (path: string): number =>
    places
      .filter(({ puts }) => (BASE + path).startsWith(puts.folder))
      .flatMap(({ puts, ranges }) =>
        ranges.filter(({ hasObject }) => hasObject((BASE + path).slice(puts.folder.length))),
      ).length

  for (const dir of ['', shardFolder(putShards - 1, putShards), 'deep/er/', 'sub/']) {
    for (const agent of [...AGENTS, 'lost', 'gone']) {
      expect(deletersOf(`${dir}c-${laneTag(context({ agent }), 0)}7`)).toBe(1)
      expect(deletersOf(`${dir}c-${laneTag(context({ agent, incarnation: 1 }), 0)}7`)).toBe(1)
      expect(deletersOf(`${dir}c-${laneTag(context({ agent, run: 'other' }), 0)}7`)).toBe(0)
      expect(deletersOf(`${dir}c-${laneTag(context({ agent }), 0)}7/film.mkv`)).toBe(0)
    }
  }
  // Another run with the same ID may put there.
  expect(deletersOf(`other/c-${laneTag(context(), 0)}7`)).toBe(0)
  expect(deletersOf(`deep/c-${putNames(context(), '').runTag}odd`)).toBe(1)
})
