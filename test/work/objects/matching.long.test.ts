/** Patterns and sets of numbers, compared with testing each name. */

import { expect, it } from 'vitest'
import { type Collection, FlatSet, Tree } from '../../../src/work/objects/collections.ts'
import { pathsOf } from '../../../src/work/objects/glob.ts'
import { matchCollection, matchesAny } from '../../../src/work/objects/matching.ts'
import {
  atPositions,
  intersection,
  numberAt,
  type Selection,
  union,
  without,
} from '../../../src/work/objects/selection.ts'
import { Random } from '../../../src/work/random.ts'
import { objectSet, tree } from '../../io/works.ts'

const BASE = 's3://b/x/'

const numbersOf = (all: Selection): number[] => Array.from({ length: all.count }, (_, at) => numberAt(all, at))
const oneOf = <T>(random: Random, ...items: T[]): T => items[random.below(items.length)] as T
const match = (collection: Collection, path: string): Selection =>
  matchCollection(collection, pathsOf({ uris: [BASE + path] }))

function expectNumbers(found: Selection, expected: readonly number[], what: string): void {
  expect(found.count, what).toBe(expected.length)
  expect(
    expected.find((number, at) => numberAt(found, at) !== number),
    what,
  ).toBeUndefined()
}

/** The rules of the manual, without the automaton. */
function regExpOf(uri: string): RegExp {
  const star = /[*?].*\/|\*\*/.test(uri) ? '.*' : '[^/]*'
  const meanings: Record<string, string> = { '**/': '(.*/)?', '**': '.*', '*': star, '?': '[^/]', '.': '\\.' }
  return new RegExp(`^${uri.replace(/\*\*\/|\*\*?|[?.]/g, (token) => meanings[token] ?? '')}$`)
}

function anyCollection(random: Random, about: number): Collection {
  const baseUris = oneOf(random, [BASE], [BASE, 's3://c/y/'])
  if (random.below(3) === 0) {
    return new FlatSet(objectSet(BASE, { baseUris, count: about, prefixShards: oneOf(random, 1, 3, 16, 300) }), '')
  }

  const width = oneOf(random, 1, 2, 3, 11)
  const depth = 1 + random.below(3)
  const spec = tree(BASE, {
    baseUris,
    width,
    depth,
    filesPerDir: Math.ceil(about / width ** depth),
    distribution: oneOf(random, 'all', 'bottom'),
    dirMask: oneOf(random, 'd%d_%d', '%d%02d'),
    fileMask: oneOf(random, 'f%d', 'f%08d.dat', '%4d', '1%03d7'),
  })
  return new Tree(spec, '')
}

/** Made of a real path, so that it often matches some objects. */
function anyPattern(random: Random, path: string): string {
  let pattern = ''
  for (let at = 0; at < path.length; at++) {
    const dice = random.below(pattern.endsWith('*') ? 60 : 80)
    if (dice < 50) pattern += path[at]
    else if (dice < 59) pattern += '?'
    else if (dice < 60) pattern += '1'
    else {
      pattern += dice < 78 ? '*' : '**/'
      at += random.below(8)
    }
  }
  return pattern.endsWith('/') ? `${pattern}*` : pattern
}

it.each([
  [150, 1200],
  [4, 210_000],
])(
  'patterns match the same as a test of each name, in %i collections of about %i',
  (rounds, about) => {
    const random = new Random(about)
    let partial = 0

    for (let round = 0; round < rounds; round++) {
      const collection = anyCollection(random, about - random.below(1200))
      const { count, logicalBases } = collection
      const paths = Array.from({ length: count }, (_, number) => collection.pathOf(number))
      const uris = paths.map((path) => logicalBases.flatMap((base) => [base + path, base + path.replace(/.*\//, '')]))

      for (let turn = 0; turn < 8; turn++) {
        const uri =
          oneOf(random, ...logicalBases, BASE, 's3://b/?/') + anyPattern(random, paths[random.below(count)] ?? '')
        const rule = regExpOf(uri)
        const expected = [...uris.keys()].filter((number) => uris[number]?.some((one) => rule.test(one)))
        const automaton = pathsOf({ uris: ['s3://other/*', uri] })

        expectNumbers(matchCollection(collection, automaton), expected, `${uri} in ${collection.id}`)
        expect([expected.length > 0, null]).toContain(matchesAny(collection, automaton))
        if (expected.length > 0 && expected.length < count) partial++
      }
    }
    expect(partial).toBeGreaterThan(2 * rounds)
  },
  60_000,
)

it('sets are combined as lists of their numbers would be', () => {
  const random = new Random(1)
  const flat = new FlatSet(objectSet(BASE, { count: 230_000 }), '')
  const sets = ['*', '*7.dat', '*-001*', '*12*', '*-002*3?.dat', 'none'].map((path) => match(flat, path))
  const anyShare = (all: Selection): Selection => {
    const first = oneOf(random, 0, 0, 1, Math.floor(all.count / 2))
    const step = oneOf(random, 1, 1, 3)
    return atPositions(all, {
      first,
      step,
      count: Math.max(0, Math.ceil((all.count - first) / step / oneOf(random, 1, 2))),
    })
  }

  for (let round = 0; round < 80; round++) {
    const source = oneOf(random, ...sets)
    const a = anyShare(source)
    const b = anyShare(oneOf(random, source, oneOf(random, ...sets)))
    const inB = new Set(numbersOf(b))
    const { shared = [], own = [] } = Object.groupBy(numbersOf(a), (number) => (inB.has(number) ? 'shared' : 'own'))

    expectNumbers(intersection(a, b), shared, `intersection ${round}`)
    expectNumbers(without(a, b), own, `without ${round}`)
    expectNumbers(
      union(a, b),
      [...own, ...inB].sort((x, y) => x - y),
      `union ${round}`,
    )
  }
}, 60_000)

it.each([
  ['d1_3/**/*', 1e9, 2e9, 3e9 - 1],
  ['*7.dat', 1e9, 7, 1e10 - 3],
  ['f0001*', 1e6, 1e6, 2e6 - 1],
  ['*/d4_3/f?1*', 1e8, 102_000_000, 9_192_999_999],
])('%s is exact and small among ten billion objects', (path, count, first, last) => {
  const spec = tree(BASE, { width: 10, depth: 4, filesPerDir: 1e6, dirMask: 'd%d_%d', fileMask: 'f%010d.dat' })
  const found = match(new Tree(spec, ''), path)

  expect([found.count, numberAt(found, 0), numberAt(found, count - 1)]).toEqual([count, first, last])
  expect(found.table?.words.byteLength ?? 0).toBeLessThan(50_000)
})
