/** The ranges of written blocks, compared with models that know each byte and each write. */

import { describe, expect, it } from 'vitest'
import { withReached } from '../../../../src/io/engine/meters/reached-blocks.ts'
import { checkSpace } from '../../../../src/io/engine/tasks/space.ts'
import {
  newWriteProgress,
  noteFailedWrite,
  noteStretch,
  noteWritten,
  progressOf,
} from '../../../../src/io/lanes/counters/write-progress.ts'
import { parsePlan, withAgents } from '../../../../src/plan/mod.ts'
import { coverOf, type Stripe } from '../../../../src/work/inventory/blocks/cover.ts'
import { afterCrash } from '../../../../src/work/inventory/blocks/trails.ts'
import { writtenShare } from '../../../../src/work/inventory/blocks/written-share.ts'
import type { Crew, Trail } from '../../../../src/work/inventory/inventory.ts'
import { allBelow } from '../../../../src/work/objects/selection.ts'
import { stretchOf } from '../../../../src/work/objects/shares.ts'
import { plainResult } from '../../../../src/work/results/result.ts'
import type { ExecuteWork } from '../../../../src/work/types.ts'
import { context, execute, objectSet, op, tempFolder, validation } from '../../../io/helpers.ts'
import { Prng } from '../../../sim/prng.ts'

const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at)
const WRITE = op('write', 'file:///data/*', { order: 'sequential' })

it('covers exactly the whole blocks of any stripes, each with its last writer', () => {
  const random = new Prng(1)
  for (let round = 0; round < 1500; round++) {
    const size = random.int(12, 400)
    const block = random.int(1, 12)
    const stripes = upTo(random.int(1, 6)).map((): Stripe => {
      const count = random.chance(0.3) ? 1 : random.int(2, 60)
      const bytes = random.int(1, count === 1 ? 150 : 6)
      return { start: random.int(0, 120) - 20, bytes, period: bytes * random.int(2, 4), count, owner: random.int(0, 1) }
    })

    const owners = new Int8Array(size).fill(-1)
    for (const { start, bytes, period, count, owner } of stripes) {
      for (const at of upTo(count))
        owners.fill(owner, Math.max(0, start + at * period), Math.max(0, start + at * period + bytes))
    }
    const whole = upTo(Math.floor(size / block)).filter(
      (at) => !owners.subarray(at * block, (at + 1) * block).includes(-1),
    )

    const { patches, bytes } = coverOf(stripes, block, size)
    const found = patches.flatMap(({ block: first, width, step, rows, owner }) =>
      upTo(width * rows).map((at) => `${first + Math.floor(at / width) * step + (at % width)}:${owner}`),
    )
    expect(found.sort().join()).toBe(
      whole
        .map((at) => `${at}:${owners[at * block]}`)
        .sort()
        .join(),
    )
    expect(bytes).toBe(owners.filter((owner) => owner >= 0).length)
  }
})

it('needs a few ranges for each of 1,000 interleaved lanes, however many blocks they have written', () => {
  const bytes = 2 ** 20
  const stripes = upTo(1000).map((lane) => ({
    start: lane * bytes,
    bytes,
    period: 1000 * bytes,
    count: 1e5 + 7 * lane,
    owner: 0,
  }))
  const cover = coverOf(stripes, 4096, 2 ** 50)

  expect(cover.patches.length).toBeLessThan(10_000)
  expect(cover.patches.reduce((sum, { width, rows }) => sum + 4096 * width * rows, 0)).toBe(
    stripes.reduce((sum, { count }) => sum + count * bytes, 0),
  )
})

describe('a receipt', () => {
  /** Lanes write `writes()` blocks each, of which a fifth fail. */
  function play(random: Prng, lanes: number, blocks: number, writes: () => number) {
    const work = execute([WRITE], { tracksWrites: true })
    const job = { writeProgress: newWriteProgress(work, lanes), context: context() }
    const isInterleaved = random.chance(0.5)
    const own = stretchOf(allBelow(blocks), 1, 2, isInterleaved)

    const written = new Set<number>()
    for (const index of upTo(lanes)) {
      const lane = { job, assignment: { inJob: { index, depth: 1 } } }
      const stretch = stretchOf(own, index, lanes, isInterleaved)
      noteStretch(lane, 0, stretch)
      for (const at of upTo(writes())) {
        if (random.chance(0.2)) {
          noteFailedWrite(lane, 0, at)
          continue
        }
        noteWritten(lane, 0, 1)
        written.add(stretch.first + (at % stretch.count) * stretch.step)
      }
    }

    const layout = {
      entry: 0,
      own,
      sharesStretch: false,
      parts: [{ key: '', files: allBelow(1), from: 0, to: blocks }],
    }
    const [told] =
      withReached(plainResult({ startedAt: 0, endedAt: 0 }), [layout], work, job).forInventory?.reached ?? []
    const items = told?.runs.flatMap(([first, step, count]) => upTo(count).map((at) => first + at * step)) ?? []
    return { written, items, isPartial: told?.isPartial }
  }

  it("has the blocks of a job's successes, in whatever order its writes end", () => {
    for (let seed = 0; seed < 200; seed++) {
      const random = new Prng(seed)
      const work = execute([WRITE], { tracksWrites: true, jobs: 1 })
      // With 500 jobs, each has room for only four gaps.
      const job = { writeProgress: newWriteProgress(work, seed % 2 === 0 ? 1 : 500), context: context() }
      const lane = { job, assignment: { inJob: { index: 0, depth: 8 } } }
      const written = upTo(40).filter(() => random.chance(0.7))

      noteStretch(lane, 0, allBelow(50))
      for (const item of random.shuffled(upTo(40))) {
        if (written.includes(item)) noteWritten(lane, 0, 1)
        else noteFailedWrite(lane, 0, item)
      }

      const [told] = job.writeProgress ? progressOf(job.writeProgress, 0) : []
      const items = told?.spans.flatMap(({ from, to }) => upTo(to).slice(from)) ?? []
      expect(written).toEqual(seed % 2 === 1 && told?.hasMoreGaps ? expect.arrayContaining(items) : items)
    }
  })

  it('has the blocks of the successes, also if lanes start again', () => {
    const random = new Prng(2)
    for (let round = 0; round < 300; round++) {
      const { written, items, isPartial } = play(random, random.int(1, 5), random.int(10, 120), () => random.int(0, 30))
      expect([items.sort(), isPartial]).toEqual([[...written].sort(), false])
    }
  })

  it('says that it lacks blocks after too many failures, and has no failed one', () => {
    const { written, items, isPartial } = play(new Prng(3), 2, 100_000, () => 6000)
    expect([items.filter((item) => !written.has(item)), isPartial]).toEqual([[], true])
  })
})

describe('the share of a reader', () => {
  const trail: Trail = {
    op: WRITE,
    sequence: 2,
    agent: 'b',
    incarnation: 0,
    files: allBelow(50_000),
    runs: [[0, 1, 8]],
    isPartial: false,
    isSure: true,
  }
  const read = op('read', 'file:///data/*', { blocks: 'written' })
  const shareOf = (trails: Trail[], crew: Partial<Crew> = {}) =>
    writtenShare([{ numbers: trail.files, size: 8192, readers: ['a'], trails }], read, execute([read]), {
      agent: 'a',
      agents: ['a'],
      ...crew,
    })

  it('takes one run for many equal files', () => {
    const [blocks] = shareOf([{ ...trail, runs: [[0, 1, 100_000]] }]).blocks.flat()
    expect([blocks?.share.count, blocks?.starts.length]).toEqual([100_000, 1])
  })

  it.each([false, 'end'] as const)('trusts the blocks of a writer that has crashed only after a sync (%s)', (syncs) => {
    const trails = [{ ...trail, op: { ...WRITE, syncs } }]
    const crashed = [
      shareOf(afterCrash(trails)),
      shareOf(trails, { gone: ['b'] }),
      shareOf(trails, { incarnations: { b: 1 } }),
    ]

    expect(shareOf(trails).isSure).toBe(true)
    for (const { isSure } of crashed) expect(isSure).toBe(syncs === 'end')
  })

  it('says that a writer has not reported', () => {
    const { causes } = shareOf([{ ...trail, runs: [], isPartial: true }])
    expect(causes.map(({ code }) => code)).toEqual(['WRITTEN_BLOCKS_UNKNOWN', 'NO_WRITTEN_BLOCKS'])
  })
})

describe('validate', () => {
  const stage = (name: string, entry: string): string =>
    `  - { name: ${name}, type: execute, duration: 1s, workload: [{ ${entry} }] }`
  const write = stage('write', 'op: write, path: "d/*", pattern: sequential')
  const read = stage('read', 'op: read, path: "d/*", blocks: written')
  const head = [
    'target: file:///data/',
    'prepare: { ensure_objects: [{ base_uri: d/, count: 4, size: 1MiB, fill: none }] }',
    'stages:',
    '  - { type: prepare }',
  ]
  const check = (...stages: string[]) => withAgents(parsePlan([...head, ...stages].join('\n')), ['a', 'b'])

  it.each([
    ['no write', [read], 'no earlier stage'],
    ['a random write', [write.replace('sequential', 'random'), read], 'no earlier stage'],
    ['a write to other files', [write.replace('*', '*1.dat'), read.replace('*', '*2.dat')], 'no earlier stage'],
    ['a new prepare', [write, '  - { type: cleanup }', '  - { name: again, type: prepare }', read], 'no earlier stage'],
    ['timed deletes', [write, stage('thin', 'op: delete, path: "d/*"'), read], 'may have deleted'],
    ['a write to listed files', [write, read].map((one) => one.replace('d/', 'old/')), 'files of a prepare'],
  ])('refuses blocks: written after %s, with its line', (_, stages, text) => {
    const problem = expect.objectContaining({
      line: head.length + stages.length,
      message: expect.stringContaining(text),
    })
    expect(() => check(...stages)).toThrow(expect.objectContaining({ problems: [problem] }))
  })

  it('names the key if a read may hit the holes that a timed write leaves', () => {
    const notices = (...stages: string[]): string => JSON.stringify(check(...stages).notices)
    const plain = read.replace(', blocks: written', '')

    expect(notices(write, plain)).toContain('add blocks: written')
    expect(notices(write, read)).not.toContain('holes')
    expect(notices(write.replace('duration: 1s', 'epochs: 1'), plain)).not.toContain('holes')
  })
})

it('sparse files need no space if all their writes are timed', () => {
  const base = `file://${tempFolder()}/`
  const timed = execute([op('write', `${base}*`)])
  const check = (isSparse: boolean, ...works: ExecuteWork[]) => {
    const objects = [objectSet(base, { count: 1000, size: { kind: 'fixed', bytes: 2 ** 42 }, isSparse })]
    const space = { objects, trees: [], sharing: 'concurrent', others: [] } as const
    return checkSpace({ ...validation(base, true), space, works }, context())
  }

  expect(check(true, timed)).toEqual([])
  expect(() => check(false, timed)).toThrow('the plan needs up to')
  expect(() => check(true, timed, { ...timed, durationMs: null, isEpoch: true })).toThrow('the plan needs up to')
})
