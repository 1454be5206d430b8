/** Blocks, folders and roles. The C module and JavaScript choose operations from the same description, so each test runs with both. */

import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { ContentPool, contentKey } from '../../../src/io/contents/content.ts'
import type { ExecuteWork, StageResult, StageWork, WorkloadOp } from '../../../src/work/types.ts'
import { cleanup, countOf, execute, objectSet, op, operations, prepare, RANDOM, tempFolder, tree } from '../helpers.ts'

const script = path.join(import.meta.dirname ?? 'test/io/lanes', '../run-stages.ts')
const AGENTS = ['a', 'b', 'c']
const fixed = (bytes: number) => ({ kind: 'fixed', bytes }) as const

const epoch = (ops: WorkloadOp[], more: Partial<ExecuteWork> = {}): ExecuteWork =>
  execute(ops, { durationMs: null, isEpoch: true, ...more })

/** Successes of all agents. */
const total = (results: StageResult[] | undefined, name: WorkloadOp['op']): number =>
  (results ?? []).reduce((sum, result) => sum + countOf(result, name).count, 0)

const leftOut = (bytes: number): unknown =>
  expect.objectContaining({ code: 'FILE_ENDS_LEFT_OUT', values: { entry: 'read', bytes } })

/** The first wrong byte of a file whose blocks come from different writes, or -1. */
const wrongIn = (name: string, data: Buffer): number =>
  new ContentPool(RANDOM).findWrong(contentKey('', name), 0, data, { isFile: true })

const namesIn = (folder: string): string[] => readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort()

describe.each([
  ['the C module', []],
  ['JavaScript', ['--no-addons']],
])('chosen by %s', (_name, flags) => {
  /** The results of each stage by agent. No operation may fail. */
  function run(folder: string, agents: string[], works: StageWork[]): StageResult[][] {
    const input = JSON.stringify({ folder, agents, works })
    const results: StageResult[][] = JSON.parse(
      execFileSync(process.execPath, [...flags, script], { input, encoding: 'utf8' }),
    )
    expect(
      results
        .flat()
        .flatMap(({ reason, errorSamples }) => [reason || [], errorSamples.map(({ message }) => message)].flat()),
    ).toEqual([])
    return results
  }

  it('deletes with different paths remove exactly what these match, each object once', () => {
    const folder = tempFolder()
    const base = `file://${folder}/`
    const prepared = [objectSet(base, { count: 1000, size: fixed(0) })]
    const [, , , , read] = run(folder, AGENTS, [
      prepare(prepared),
      operations([op('delete', `${base}*7.dat`)], 10, { prepared }),
      epoch([op('delete', `${base}prepared-000001*`)], { prepared }),
      epoch([op('delete', `${base}*7.dat`)], { prepared }),
      epoch([op('get', `${base}*9?3.dat`)], { prepared }),
    ])

    const all = Array.from({ length: 1000 }, (_, number) => `prepared-${String(number).padStart(8, '0')}.dat`)
    expect(namesIn(folder)).toEqual(all.filter((name) => !/(7|1..)\.dat/.test(name)))
    expect(total(read, 'get')).toBe(10)
  })

  it('a path finds its few objects among 100 million', () => {
    const folder = tempFolder()
    const base = `file://${folder}/`
    const prepared = [objectSet(base, { count: 100_000_000 })]
    for (let at = 0; at < 100; at++) writeFileSync(`${folder}/prepared-${at % 10}12${Math.floor(at / 10)}9999.dat`, '')

    run(folder, ['a', 'b'], [epoch([op('delete', `${base}*-?12?9999.dat`)], { prepared })])
    expect(namesIn(folder)).toEqual([])
  })

  it('an epoch writes each block once in any pattern, and a read verifies them', () => {
    const folder = tempFolder()
    const blockBytes = 47_008
    const cases = [
      { order: 'interleaved', count: 1 },
      { order: 'sequential', count: 3 },
      { order: 'random', count: 2 },
    ] as const
    const prepared = cases.map(({ order, count }) =>
      objectSet(`file://${folder}/${order}/`, { count, size: fixed(31 * blockBytes), isSparse: true }),
    )
    const all = (name: 'read' | 'write') =>
      cases.map(({ order }) => op(name, `file://${folder}/${order}/*`, { order, blockBytes, syncs: 'end' }))
    const [made, early, written, read] = run(folder, AGENTS, [
      prepare(prepared),
      epoch(all('read'), { prepared, verify: true }),
      epoch(all('write'), { prepared }),
      epoch(all('read'), { prepared, verify: true, shift: 1, concurrency: 1 }),
    ])
    expect(made?.map((result) => countOf(result, 'put').bytes)).toEqual([0, 0, 0])
    expect(early?.[0]?.diagnostics?.map(({ code }) => code)).toContain('HOLLOW_NOT_VERIFIED')
    expect([total(written, 'write'), total(read, 'read')]).toEqual([6 * 31, 6 * 31])
    expect(read?.reduce((sum, { verified }) => sum + (verified?.reads ?? 0), 0)).toBe(6 * 31)
    for (const name of namesIn(folder).filter((one) => one.endsWith('.dat'))) {
      const data = readFileSync(`${folder}/${name}`)
      expect(data.length).toBe(31 * blockBytes)
      expect(wrongIn(path.basename(name), data)).toBe(-1)
    }
  })

  it('counts blocks through listed files of any size and name', () => {
    const folder = tempFolder()
    const sizes = { small: 100, 'naïve 日本 😀': 3 * 4096, large: 10 * 4096 + 5 }
    for (const [name, size] of Object.entries(sizes)) writeFileSync(`${folder}/${name}`, Buffer.alloc(size))
    const blocks = (name: 'read' | 'write') => [op(name, `file://${folder}/*`, { order: 'sequential' })]
    const [written, read] = run(folder, ['a', 'b'], [epoch(blocks('write')), epoch(blocks('read'), { verify: true })])
    expect([total(written, 'write'), total(read, 'read')]).toEqual([14, 14])
    expect(read?.[0]?.diagnostics).toContainEqual(leftOut(5))
    for (const [name, size] of Object.entries(sizes)) {
      const data = readFileSync(`${folder}/${name}`)
      expect(data.length).toBe(size)
      expect(wrongIn(name, data.subarray(0, 10 * 4096))).toBe(-1)
    }
  })

  it('verifies files whose blocks were written through different schemes', () => {
    const folder = tempFolder()
    const sets = (scheme: string) => [objectSet(`${scheme}://${folder}/`, { count: 2, size: fixed(100_005) })]
    const prepared = sets('file')
    const all = `file://${folder}/*`
    const checks = [op('get', all), op('read', all, { blockBytes: 512 }), op('read', all, { blockBytes: 47_008 })]
    const [, , ...reads] = run(
      folder,
      ['a'],
      [
        prepare(sets('direct')),
        operations([op('write', all, { blockBytes: 1000, order: 'sequential' })], 31, { prepared, concurrency: 4 }),
        ...checks.map((check) => epoch([check], { prepared, verify: true })),
      ],
    ).flat()
    expect(reads.map(({ verified }) => verified?.reads)).toEqual([2, 390, 4])
    expect(reads[1]?.diagnostics).toContainEqual(leftOut(2 * 165))
  })

  it('a prepare writes the files that an earlier one has left sparse', () => {
    const folder = tempFolder()
    const sets = (isSparse: boolean) => [
      objectSet(`file://${folder}/small/`, { count: 4, size: fixed(100_000), isSparse }),
      objectSet(`file://${folder}/large/`, { count: 1, size: fixed(64 * 2 ** 20), isSparse }),
    ]
    const sparse = prepare(sets(true))
    const full = prepare(sets(false), { concurrency: 2 })
    const some = operations([op('write', `file://${folder}/small/*`)], 20, { prepared: sets(true) })
    const get = epoch([op('get', `file://${folder}/*/*`)], { prepared: sets(false), verify: true })
    const results = run(folder, ['a'], [sparse, sparse, some, full, full, sparse, get]).flat()
    expect(results.map(({ objects }) => objects.existed)).toEqual([0, 5, 0, 0, 5, 5, 0])
    expect(results.at(-1)?.verified?.reads).toBe(5)
  })

  it('a prepare that has found files missing still keeps those with the right size, and replaces the others', () => {
    const folder = tempFolder()
    const prepared = [objectSet(`file://${folder}/`, { count: 9, size: fixed(100) })]
    const file = (number: number): string => `${folder}/prepared-0000000${number}.dat`
    const kept = 'k'.repeat(100)
    for (const number of [1, 2, 7]) writeFileSync(file(number), kept)
    writeFileSync(file(5), 'short')
    const [made] = run(folder, ['a'], [prepare(prepared, { concurrency: 1 })]).flat()
    expect(made?.objects).toMatchObject({ created: 6, existed: 3 })
    expect([1, 2, 7].map((number) => readFileSync(file(number), 'utf8'))).toEqual([kept, kept, kept])
    expect(statSync(file(5)).size).toBe(100)
  })

  it('all lanes prepare a large file, which counts as one put and is kept the next time', () => {
    const folder = tempFolder()
    const size = 64 * 2 ** 20 + 777
    const prepared = [objectSet(`direct://${folder}/`, { count: 1, size: fixed(size) })]
    const get = epoch([op('get', `direct://${folder}/*`)], { prepared, verify: true })
    const [made, kept, read] = run(
      folder,
      ['a'],
      [prepare(prepared, { concurrency: 4 }), prepare(prepared), get],
    ).flat()
    expect(made && countOf(made, 'put')).toEqual({ count: 1, bytes: size, errors: 0 })
    expect([kept?.objects.existed, read?.verified?.bytes]).toEqual([1, size])
  })

  it('makes and removes as many folders as it counts, and the cleanup removes the rest', () => {
    const [folder, other] = [tempFolder(), tempFolder()]
    const works = (base: string): StageWork[] => [
      operations([op('mkdir', base, { weight: 3 }), op('rmdir', base)], 100),
      operations([op('mkdir', base, { hasLaneFolders: true }), op('put', base, { hasLaneFolders: true })], 40),
    ]
    const [mixed, perLane] = run(folder, ['a', 'b'], works(`file://${folder}/`))
    const made = namesIn(folder).filter((name) => !name.endsWith('d'))
    expect(made.filter((name) => !name.includes('/')).length).toBe(total(mixed, 'mkdir') - total(mixed, 'rmdir'))
    expect(made.filter((name) => name.includes('d/')).length).toBe(80)
    const base = `file://${other}/`
    mkdirSync(`${other}/foreign`)
    const last = [
      epoch([op('rmdir', base)], { shift: 1 }),
      operations([op('mkdir', base)], 5),
      cleanup([], { putUris: [base] }),
    ]
    const [first, second, removed] = run(other, ['a', 'b'], [...works(base), ...last])
    expect(total(removed, 'rmdir')).toBe(total(first, 'mkdir') - total(first, 'rmdir') + total(second, 'mkdir'))
    expect([total(perLane, 'put') > 0, namesIn(other)]).toEqual([true, ['foreign']])
  })

  it('gives every rewrite new bytes, keeps the dedup ratio, and verifies beside writes', () => {
    const folder = tempFolder()
    const base = (name: string): string => `file://${folder}/${name}/`
    const set = (name: string, more = {}) => objectSet(base(name), { count: 2, size: fixed(128 * 1024), ...more })
    const data = { ...RANDOM, dedupFactor: 4 }
    const prepared = [set('blocks'), set('odd', { data }), set('copies', { data })]
    const trees = [tree(base('tree'), { size: fixed(4096) })]
    const forced = prepare([set('forced')], { forceOverwrite: true })
    const writes = ['blocks', 'copies'].map((name) => op('write', `${base(name)}*`, { order: 'sequential' }))
    const puts = operations([op('put', base('tree'), { size: fixed(4096) })], 200, { trees })
    const odd = [
      op('write', `${base('odd')}*`, { blockBytes: 1001 }),
      op('read', `${base('odd')}*`, { blockBytes: 777 }),
    ]
    const gets = prepared.map(({ baseUris }) => op('get', `${baseUris[0]}*`))
    const pagesIn = (name: string): string[] =>
      namesIn(`${folder}/${name}`)
        .map((file) => `${folder}/${name}/${file}`)
        .flatMap((file) => (statSync(file).isFile() ? (readFileSync(file, 'hex').match(/.{8192}/g) ?? []) : []))
    const all = (): string[] => ['blocks', 'tree', 'forced'].flatMap(pagesIn)
    run(folder, ['a'], [prepare(prepared), prepare([], { trees }), forced])
    const [before, copies] = [all(), new Set(pagesIn('copies'))]
    const works = [prepare(prepared), forced, epoch(writes, { prepared }), puts]
    const verified = [operations(odd, 500, { prepared, verify: true }), epoch(gets, { prepared, verify: true })]
    run(folder, ['a', 'b'], [...works, ...verified])
    const [after, rewritten] = [all(), new Set(pagesIn('copies'))]
    expect([copies.size, rewritten.size, new Set([...copies, ...rewritten]).size]).toEqual([16, 16, 32])
    run(folder, ['a', 'b'], works)
    expect(new Set([...before, ...after, ...all()]).size).toBe(3 * before.length)
  })

  it('lists a folder while its subfolders come and go', () => {
    const folder = tempFolder()
    const base = `file://${folder}/`
    const mix = [op('mkdir', base, { weight: 2 }), op('rmdir', base, { weight: 3 }), op('list', base)]
    const [results] = run(folder, ['a'], [operations(mix, 3000, { concurrency: 4 })])
    expect(total(results, 'list')).toBeGreaterThan(0)
  })

  it('renames files and gives them their names back, also beside reads', () => {
    const folder = tempFolder()
    const base = `file://${folder}/`
    const trees = [tree(base, { distribution: 'all', fileMask: 'f%3d-%d' })]
    const mix = [op('rename', `${base}**`), op('get', `${base}**`)]
    const [, once, mixed, read] = run(
      folder,
      ['a', 'b'],
      [
        prepare([], { trees }),
        epoch(mix.slice(0, 1), { trees }),
        operations(mix, 101, { trees }),
        epoch(mix.slice(1), { trees, verify: true }),
      ],
    )
    expect([total(once, 'rename'), total(mixed, 'rename') + total(mixed, 'get'), total(read, 'get')]).toEqual([
      18, 202, 18,
    ])
    expect(namesIn(folder)).toContain('d1_w2.dir/d2_w2.dir/f 17-0')
  })

  it('with a shift, each agent gets the files that the next one has put or prepared', () => {
    const folder = tempFolder()
    const [base, other] = [`file://${folder}/put/`, `file://${folder}/prepared/`]
    const puts = AGENTS.map((agent, at) => op('put', base, { agents: [agent], size: fixed(1 + at) }))
    const prepared = [objectSet(`${other}a/`, { count: 1 }), objectSet(`${other}b/`, { count: 4 })]
    const [, read, deleted, , stats] = run(folder, AGENTS, [
      operations(puts, 10),
      epoch([op('get', `${base}*`)], { shift: 1 }),
      epoch([op('delete', `${base}*`)], { shift: 2 }),
      prepare(prepared),
      epoch([op('stat', `${other}b/*`)], { prepared: prepared.slice(1), shift: 1 }),
    ])
    expect(read?.map((result) => countOf(result, 'get').bytes)).toEqual([20, 30, 10])
    expect([total(deleted, 'delete'), namesIn(`${folder}/put`)]).toEqual([30, []])
    // The second agent has created two of the four.
    expect(stats?.map((result) => countOf(result, 'stat').count)).toEqual([2, 1, 1])
  })

  it('sets the times of each file once', () => {
    const folder = tempFolder()
    for (const name of 'abcde') {
      writeFileSync(`${folder}/${name}`, '')
      utimesSync(`${folder}/${name}`, 1, 1)
    }
    const [set] = run(folder, ['a', 'b'], [epoch([op('setattr', `file://${folder}/*`)])])
    expect([
      total(set, 'setattr'),
      namesIn(folder).filter((name) => statSync(`${folder}/${name}`).mtimeMs === 1000),
    ]).toEqual([5, []])
  })

  it('entries have their own rows, agents and rates, and deletes get every object that is theirs', () => {
    const folder = tempFolder()
    const base = `file://${folder}/`
    const prepared = [objectSet(base, { count: 20 })]
    const rate = { opsPerSecond: 40, arrivals: 'fixed' } as const
    const ops = [
      op('get', `${base}*`, { name: 'quiet', agents: ['a'], rate, concurrency: 1 }),
      op('get', `${base}*`, { name: 'noisy', agents: ['a', 'b'] }),
      op('delete', `${base}*`, { agents: ['b'], rate, concurrency: 8 }),
    ]
    const [, [a, b, c] = []] = run(folder, AGENTS, [prepare(prepared), execute(ops, { prepared, durationMs: 1500 })])
    const rowsOf = (result?: StageResult) => result?.stats.map(({ op, job }) => job ?? op).sort()
    expect([a, b, c].map(rowsOf)).toEqual([['noisy', 'quiet'], ['delete', 'noisy'], []])
    expect([a, b].map((result) => result?.measuring.lanes)).toEqual([3, 10])
    const quiet = a?.stats.find(({ job }) => job === 'quiet')
    expect([(quiet?.count ?? 99) <= 60, quiet?.seconds]).toEqual([true, a?.seconds])
    expect(namesIn(folder).length).toBe(10)
  })
})
