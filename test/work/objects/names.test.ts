import { describe, expect, it } from 'vitest'
import { parseUri, splitName } from '../../../src/shared/uri.ts'
import { EMPTY_INVENTORY } from '../../../src/work/inventory/inventory.ts'
import { sharesToCreate } from '../../../src/work/inventory/preparing.ts'
import { Automaton } from '../../../src/work/objects/automaton.ts'
import { agentFolder, FlatSet, fillMask, laneTag, putNames, Tree } from '../../../src/work/objects/collections.ts'
import { parsePattern, stepsOf } from '../../../src/work/objects/glob.ts'
import { Permutation } from '../../../src/work/objects/permutation.ts'
import { deletionShares, partitionOf, type Share, selectIn, takenAtOnce } from '../../../src/work/objects/shares.ts'
import { bucketOf, drawSize, sizeOf } from '../../../src/work/objects/sizes.ts'
import { deletionOf, Subtrees } from '../../../src/work/objects/subtrees.ts'
import { Random } from '../../../src/work/random.ts'
import { agentOf, objectSet, prepare, tree } from '../../io/helpers.ts'

function namesOf(collection: FlatSet | Tree): string[] {
  const place = { dir: '', name: '' }
  return Array.from({ length: collection.count }, (_, number) => {
    collection.locate(number, place)
    return place.dir + place.name
  })
}

const compileGlob = (glob: string): Automaton => new Automaton([stepsOf(glob, false)])

describe('names', () => {
  it('of flat sets are those of sai3-bench', () => {
    expect(namesOf(new FlatSet(objectSet('file:///d', { count: 2 }), ''))).toEqual([
      'prepared-00000000.dat',
      'prepared-00000001.dat',
    ])
    const sharded = new FlatSet(objectSet('file:///d/', { count: 260, prefixShards: 256 }), '')
    expect(namesOf(sharded)[10]).toBe('0a/prepared-00000010.dat')
    expect(namesOf(sharded)[257]).toBe('01/prepared-00000257.dat')
    expect(sharded.bases).toEqual(['file:///d/'])
  })

  it('of trees are those of sai3-bench, files at the bottom', () => {
    const names = namesOf(new Tree(tree('file:///d/'), ''))
    expect(names).toHaveLength(12)
    expect(names[0]).toBe('d1_w1.dir/d2_w1.dir/file_00000000.dat')
    expect(names[3]).toBe('d1_w1.dir/d2_w2.dir/file_00000003.dat')
    expect(names[11]).toBe('d1_w2.dir/d2_w2.dir/file_00000011.dat')
  })

  it('of trees are those of sai3-bench, files everywhere', () => {
    const names = namesOf(new Tree(tree('file:///d/', { distribution: 'all', filesPerDir: 2 }), ''))
    expect(names).toHaveLength(12)
    expect(names[0]).toBe('d1_w1.dir/file_00000000.dat')
    expect(names[2]).toBe('d1_w2.dir/file_00000002.dat')
    expect(names[4]).toBe('d1_w1.dir/d2_w1.dir/file_00000004.dat')
    expect(new Set(names).size).toBe(12)
  })

  it('fill in masks as printf does', () => {
    expect(fillMask('sai3.d%d_w%03d', [2, 7])).toBe('sai3.d2_w007')
  })

  it('of puts are unique per agent, plan, stage and lane, and identify the run and agent', () => {
    const context = agentOf(['a', 'b'], 0)
    const others = [{ plan: 2 }, { sequence: 2 }, { agent: 'b' }, { plan: 11 }, { sequence: 11 }]
    const tags = [
      laneTag(context, 0),
      laneTag(context, 1),
      ...others.map((other) => laneTag({ ...context, ...other }, 1)),
    ]
    expect(new Set(tags).size).toBe(7)
    const { runTag, agentTag } = putNames(context, 'a')
    expect(tags.every((tag) => tag.startsWith(runTag))).toBe(true)
    expect(tags.filter((tag) => !tag.startsWith(agentTag))).toEqual([laneTag({ ...context, agent: 'b' }, 1)])
    expect(putNames({ run: 'other' }, 'a').runTag).not.toBe(runTag)
  })

  it('of agents become safe folder names', () => {
    expect(agentFolder('concurrent', 'a')).toBe('')
    expect(agentFolder('isolated', 'agent-1')).toBe('agent-1/')
    for (const name of ['..', '.', '../x', 'a/b', '', 'x'.repeat(300)]) {
      expect(agentFolder('isolated', name)).toMatch(/^[A-Za-z0-9_-]{1,80}\/$/)
    }
  })
})

describe('patterns', () => {
  it('match across folders, as object stores do', () => {
    expect(compileGlob('prepared-*.dat').test('prepared-00000001.dat')).toBe(true)
    expect(compileGlob('*').test('aa/b/c')).toBe(true)
    expect(compileGlob('d*_w*.dir/**/*').test('d1_w1.dir/file_1')).toBe(true)
    expect(compileGlob('d*_w*.dir/**/*').test('d1_w1.dir/d2_w1.dir/file_1')).toBe(true)
    expect(compileGlob('a?c').test('abc')).toBe(true)
    expect(compileGlob('a?c').test('a/c')).toBe(false)
    expect(compileGlob('a.c').test('abc')).toBe(false)
    expect(compileGlob('a*b').test('xab')).toBe(false)
    expect(compileGlob('**/b').test('b')).toBe(true)
    expect(compileGlob('**/b').test('a/b')).toBe(true)
    expect(compileGlob('**/b').test('ab')).toBe(false)
  })

  it('match the same names as backtracking expressions', () => {
    const random = new Random(5)
    const draw = (from: string, most: number) =>
      Array.from({ length: random.below(most + 1) }, () => from[random.below(from.length)] ?? '').join('')
    const tried = { yes: 0, no: 0 }
    for (let turn = 0; turn < 20_000; turn++) {
      const glob = draw('ab/?**', 7)
      const name = draw('ab/', 7)
      const tokens = glob.match(/\*\*\/|\*+|\?|[^*?]+/g) ?? []
      const sources = tokens.map((token) => {
        if (token === '**/') return '(?:.*/)?'
        return token.startsWith('*') ? '.*' : token === '?' ? '[^/]' : token
      })
      const expected = new RegExp(`^${sources.join('')}$`).test(name)
      expect(compileGlob(glob).test(name), `${glob} of ${name}`).toBe(expected)
      tried[expected ? 'yes' : 'no'] += 1
    }
    expect(Math.min(tried.yes, tried.no)).toBeGreaterThan(1000)
  })

  it('start at a folder', () => {
    expect(parsePattern('file:///a/b/pre*.dat')).toMatchObject({ folder: 'file:///a/b/', single: false })
    expect(parsePattern('file:///a/b/')).toMatchObject({ folder: 'file:///a/b/', single: false })
    expect(parsePattern('file:///a/b')).toMatchObject({ folder: 'file:///a/', single: true })
    expect(splitName('s3://bucket')).toEqual(['s3://', 'bucket'])
  })

  it.each(['*', '*a', '**/a', 'a**/', '*a**/b', '?*'])('with many %s do not take exponential time', (part) => {
    const before = process.cpuUsage()
    expect(compileGlob(`${part.repeat(Math.floor(1000 / part.length))}x`).test('a'.repeat(1000))).toBe(false)
    const { user, system } = process.cpuUsage(before)
    expect((user + system) / 1000).toBeLessThan(500)
  })
})

describe('URIs', () => {
  it('are parsed, or refused with a correction', () => {
    expect(parseUri('direct:///mnt/x')).toEqual({ scheme: 'direct', path: '/mnt/x' })
    expect(() => parseUri('file://relative/path')).toThrow('file:///relative/path')
    for (const uri of ['az://c/', 'nothing', 's3://', 'file:///a\0b']) expect(() => parseUri(uri)).toThrow('Cannot use')
  })
})

describe('sizes', () => {
  it('fall into the buckets of sai3-bench', () => {
    const bounds = [0, 1, 8192, 8193, 65536, 65537, 524_288, 4_194_304, 33_554_432, 268_435_456, 2 ** 31, 2 ** 31 + 1]
    expect(bounds.map(bucketOf)).toEqual([0, 1, 1, 2, 2, 3, 3, 4, 5, 6, 7, 8])
  })

  it('are the same everywhere and follow their distribution', () => {
    const lognormal = { kind: 'lognormal', mean: 1e6, stdDev: 5e5, min: 1000, max: 1e7 } as const
    const sizes = Array.from({ length: 20_000 }, (_, i) => sizeOf(lognormal, 9, i))
    expect(sizes.slice(0, 50)).toEqual(Array.from({ length: 50 }, (_, i) => sizeOf(lognormal, 9, i)))
    const mean = sizes.reduce((sum, size) => sum + size, 0) / sizes.length
    expect(mean).toBeGreaterThan(9.7e5)
    expect(mean).toBeLessThan(1.03e6)
    const deviation = Math.sqrt(sizes.reduce((sum, size) => sum + (size - mean) ** 2, 0) / sizes.length)
    expect(deviation).toBeGreaterThan(4.6e5)
    expect(deviation).toBeLessThan(5.4e5)
    const uniform = { kind: 'uniform', min: 5, max: 7 } as const
    expect(new Set(Array.from({ length: 200 }, (_, i) => sizeOf(uniform, 1, i)))).toEqual(new Set([5, 6, 7]))
    expect(drawSize(uniform, 0.9999999, 0)).toBe(7)
  })
})

describe('shares', () => {
  const agents = ['a', 'b', 'c']

  /** Each object as its collection and number. */
  function numbersOf(shares: readonly Share[]): string[] {
    return shares.flatMap(({ first, step, count }, at) =>
      Array.from({ length: count }, (_, i) => `${at} ${first + i * step}`),
    )
  }

  const creationShares: typeof deletionShares = (sharing, collections, crew) => {
    const sets = collections.map(({ count, sharers }, at) =>
      objectSet(`null://${at}/`, { count, ...(sharers && { sharers }) }),
    )
    const shares = sharesToCreate(EMPTY_INVENTORY, { ...prepare(sets), sharing }, crew)
    const filled = sets.filter(({ count }) => count > 0)
    return sets.map((set) => shares.find(({ index }) => filled[index] === set) ?? { first: 0, step: 1, count: 0 })
  }
  const both = { creationShares, deletionShares }

  it.each(['creationShares', 'deletionShares'] as const)('cover every object once in each shared mode: %s', (name) => {
    for (const counts of [[0], [1], [2], [100], [1, 1, 1], [5, 0, 7]]) {
      const collections = counts.map((count) => ({ count, sharers: undefined }))
      const all = numbersOf(counts.map((count) => ({ first: 0, step: 1, count })))
      for (const sharing of ['coordinator', 'concurrent'] as const) {
        const shares = agents.map((_, i) => both[name](sharing, collections, agentOf(agents, i)))
        expect(shares.flatMap(numbersOf).sort()).toEqual(all.sort())
      }
      expect(numbersOf(both[name]('isolated', collections, agentOf(agents, 2)))).toHaveLength(all.length)
    }
    // Small sets aren't all assigned to the same agent.
    const small = [1, 1, 1].map((count) => ({ count, sharers: undefined }))
    expect(agents.map((_, i) => numbersOf(both[name]('concurrent', small, agentOf(agents, i))).length)).toEqual([
      1, 1, 1,
    ])
  })

  it('only count agents that see the same objects', () => {
    const collections = [
      { count: 10, sharers: ['a', 'c'] },
      { count: 9, sharers: undefined },
    ]
    const made = (sharing: 'coordinator' | 'concurrent') =>
      agents.map((_, i) => creationShares(sharing, collections, agentOf(agents, i)).map(({ count }) => count))
    const [a, , c] = made('concurrent')
    expect([a, c]).toEqual([
      [5, 3],
      [5, 3],
    ])
    expect([made('coordinator')[0], made('coordinator')[2]]).toEqual([
      [10, 9],
      [0, 0],
    ])
    const alone = [{ count: 10, sharers: ['b'] }]
    expect(creationShares('coordinator', alone, agentOf(agents, 1))).toMatchObject([{ first: 0, step: 1, count: 10 }])
  })

  it('are taken in parts small enough for every lane to get some', () => {
    expect(takenAtOnce(10_000, 16, 16)).toBe(16)
    expect(takenAtOnce(32, 16, 16)).toBe(1)
    expect(takenAtOnce(32, 2, 16)).toBe(4)
    expect(takenAtOnce(0, 16, 16)).toBe(1)
  })

  it('can be visited in a mixed order', () => {
    for (const total of [1, 2, 3, 10, 1000, 1024]) {
      const shuffle = new Permutation(total, 7)
      const order = Array.from({ length: total }, (_, i) => shuffle.at(i))
      expect(new Set(order).size).toBe(total)
      expect(Math.max(...order)).toBe(total - 1)
    }
  })
})

describe('a cleanup of a tree', () => {
  const shapes = [
    { width: 2, depth: 9, filesPerDir: 3, distribution: 'bottom' },
    { width: 3, depth: 6, filesPerDir: 2, distribution: 'all' },
    { width: 200, depth: 1, filesPerDir: 5, distribution: 'bottom' },
    { width: 2, depth: 3, filesPerDir: 7, distribution: 'all' },
  ] as const

  it.each(shapes)('deletes each object once, and removes each folder: %o', (shape) => {
    const collection = new Tree(tree('file:///d/', shape), '')
    const folders = new Set(namesOf(collection).map((name) => name.slice(0, name.lastIndexOf('/') + 1)))
    for (const agents of [['a'], ['a', 'b', 'c']]) {
      const numbers: number[] = []
      const removed: string[] = []
      for (const index of agents.keys()) {
        const { shares, trees, count } = deletionOf('concurrent', [collection], agentOf(agents, index))
        const before = numbers.length
        for (const { first, step, count } of shares) for (let i = 0; i < count; i++) numbers.push(first + i * step)
        for (const { subtrees, first, step, count } of trees) {
          for (let subtree = first; subtree < first + count * step; subtree += step) {
            const own = [...subtrees.folders(subtree)]
            removed.push(...own)
            for (let position = 0; position < subtrees.objects; position++) {
              const number = subtrees.numberOf(subtree, position)
              const place = { dir: '', name: '' }
              collection.locate(number, place)
              if (!own.includes(place.dir)) throw new Error(`${place.dir} is in another subtree`)
              numbers.push(number)
            }
          }
        }
        expect(numbers.length - before).toBe(count)
        expect(Math.abs(count - collection.count / agents.length)).toBeLessThan(0.1 * collection.count)
      }
      expect(numbers.sort((a, b) => a - b)).toEqual(Array.from({ length: collection.count }, (_, i) => i))
      const level = Subtrees.of(collection, agents.length)?.level ?? Number.POSITIVE_INFINITY
      removed.push(...collection.folders(level - 1))
      expect(new Set(removed).size).toBe(removed.length)
      for (const folder of folders) expect(removed).toContain(folder)
    }
  })
})

describe('path selection', () => {
  function chosen(selection: 'random' | 'exclusive' | 'partitioned', run: number, agentIndex: number): Set<number> {
    const rule = { selection, overlap: 0.3, agentIndex, agents: 3 }
    const [partition, random] = [partitionOf(run, { first: 0, end: 60 }, rule), new Random(3)]
    return new Set(Array.from({ length: 3000 }, () => selectIn(partition, random)))
  }

  it('random uses all objects', () => {
    expect(chosen('random', 1, 0).size).toBe(60)
  })

  it('exclusive gives each agent its own objects, folder by folder', () => {
    expect([...chosen('exclusive', 1, 1)].every((number) => number % 3 === 1)).toBe(true)
    expect([...chosen('exclusive', 5, 2)].every((number) => Math.floor(number / 5) % 3 === 2)).toBe(true)
    expect(chosen('exclusive', 5, 2).size).toBe(20)
  })

  it('partitioned sometimes leaves its own partition', () => {
    const rule = { selection: 'partitioned', overlap: 0.3, agentIndex: 0, agents: 3 } as const
    const [partition, random] = [partitionOf(1, { first: 0, end: 60 }, rule), new Random(3)]
    const foreign = Array.from({ length: 10_000 }, () => selectIn(partition, random)).filter(
      (number) => number % 3 !== 0,
    ).length
    // 30 % choose from all objects, and two thirds of those belong to others.
    expect(foreign / 10_000).toBeGreaterThan(0.17)
    expect(foreign / 10_000).toBeLessThan(0.23)
  })
})
