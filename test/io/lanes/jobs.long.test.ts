/** What the storage gets from jobs. test/fio-judge compares whole lines with fio. */

import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import path from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { Files } from '../../../bench/calibration/storage/folder.ts'
import { CALL, mountFuse } from '../../../bench/calibration/storage/fuse.ts'
import { Service } from '../../../bench/calibration/storage/service.ts'
import type { ExecuteWork, StageResult, WorkloadOp } from '../../../src/work/types.ts'
import { onCleanup } from '../../cleanups.ts'
import { execute, isRoot, objectSet, op, prepare, tempFolder } from '../helpers.ts'
import { CHOOSERS } from '../traced-stages.ts'

const script = path.join(import.meta.dirname ?? 'test/io/lanes', '../run-stages.ts')
const BLOCK = 8192
const BLOCKS = 24
const EIO = 5
const EPOCH = { durationMs: null, isEpoch: true }

interface Request {
  readonly code: number
  readonly file: number
  /** -1 unless it transfers one block. */
  readonly block: number
  readonly thread: number
}

interface Scene {
  readonly files?: number
  readonly agents?: string[]
  readonly flags?: string[]
  readonly scheme?: string
  /** The storage answers after this, or with its number as an error. */
  readonly before?: (request: Request) => unknown
}

type Load = Partial<ExecuteWork> & { readonly entry: Partial<WorkloadOp> & Pick<WorkloadOp, 'op'> }

/** Prepares the files, and then runs the loads. */
async function run({ files = 1, agents = ['a'], flags = [], scheme = 'direct', before }: Scene, ...loads: Load[]) {
  const folder = tempFolder()
  const storage = new Files(new Service({ ms: 0 }), { isRemote: true })
  const log: Request[] = []
  const unmount = await mountFuse(
    folder,
    async (call) => {
      const { code, body, thread } = call
      const isTransfer = code === CALL.READ || code === CALL.WRITE
      const isOnFile = isTransfer || code === CALL.OPEN || code === CALL.FSYNC
      const name = isOnFile ? /prepared-(\d+)/.exec(storage.pathOf(call)) : null
      if (name === null) return storage.serve(call)

      const block = isTransfer && body.readUInt32LE(16) === BLOCK ? Number(body.readBigUInt64LE(8)) / BLOCK : -1
      const request = { code, file: Number(name[1]), block, thread }
      log.push(request)
      const error = await before?.(request)
      return typeof error === 'number' ? call.answer(error) : storage.serve(call)
    },
    { servesOpens: true },
  )
  onCleanup(unmount)

  const base = `${scheme}://${folder}/`
  const prepared = [objectSet(base, { count: files, size: { kind: 'fixed', bytes: BLOCKS * BLOCK } })]
  const works = loads.map(({ entry, ...more }) =>
    execute([op(entry.op, `${base}*`, { blockBytes: BLOCK, order: 'sequential', ...entry })], { prepared, ...more }),
  )
  const running = promisify(execFile)(process.execPath, [...flags, script])
  onCleanup(() => void running.child.kill())
  running.child.stdin?.end(JSON.stringify({ folder, agents, works: [prepare(prepared), ...works] }))

  const results: StageResult[] = JSON.parse((await running).stdout)
    .slice(1)
    .flat()
  expect(results.flatMap(({ reason }) => reason || [])).toEqual([])
  return { results, log, blocks: log.filter(({ block }) => block >= 0) }
}

/** Answers no block until this many wait. So the test hangs if the storage gets a lower depth. */
function meetingOf(count: number): (request: Request) => unknown {
  const { promise, resolve } = Promise.withResolvers<void>()
  let arrived = 0
  return ({ block }) => {
    if (block < 0) return undefined
    if (++arrived === count) resolve()
    return promise
  }
}

const upTo = (count: number, first = 0): number[] => Array.from({ length: count }, (_, at) => first + at)
const itemOf = ({ file, block }: Request): number => file * BLOCKS + block
const sorted = (numbers: Iterable<number>): number[] => [...numbers].sort((a, b) => a - b)
const codesOf = (result?: StageResult): string[] => result?.diagnostics?.map(({ code }) => code) ?? []

/** Each job has one thread. */
function byJob(blocks: readonly Request[], read: (request: Request) => number): number[][] {
  const jobs = [...Map.groupBy(blocks, ({ thread }) => thread).values()]
  return jobs.map((own) => own.map(read)).sort((a, b) => Math.min(...a) - Math.min(...b))
}

describe.skipIf(!isRoot || !existsSync('/dev/fuse'))('on a mount (needs root)', () => {
  it.for([
    ['read', null],
    ['write', null],
    ['write', 2000],
  ] as const)(
    'sequential jobs %s their stretches in order and at their depth, at a rate of %s',
    async ([name, opsPerSecond]) => {
      const rate = { opsPerSecond, arrivals: 'exponential' } as const
      const load = { ...EPOCH, entry: { op: name }, jobs: 2, concurrency: 8, rate }
      const { blocks, results } = await run({ before: meetingOf(8) }, load)

      expect(byJob(blocks, itemOf)).toEqual([upTo(12), upTo(12, 12)])
      expect(results[0]?.measuring).toMatchObject({ lanes: 8, jobs: 2 })
    },
  )

  it('jobs with a depth of 1 write to one file at the same time', async () => {
    const { blocks } = await run(
      { before: meetingOf(4) },
      { ...EPOCH, entry: { op: 'write' }, jobs: 4, concurrency: 4 },
    )
    expect(byJob(blocks, itemOf)).toEqual([0, 6, 12, 18].map((first) => upTo(6, first)))
  })

  it.for([
    { files: 5, agents: ['a', 'b'], jobs: 2, used: [[0, 1], [2], [3], [4]] },
    { files: 2, agents: ['a', 'b'], jobs: 2, used: [[0], [0], [1], [1]] },
    { files: 3, agents: ['a', 'b'], jobs: 'auto' as const, used: [[0], [1], [2]] },
    { files: 4, agents: ['a'], jobs: 2, filesPerJob: 1, used: [[0], [1]] },
  ])('random jobs use the files $used, and open each once', async ({ files, agents, used, ...jobs }) => {
    const load = { ...jobs, concurrency: 6, durationMs: null, opsMax: 300 }
    const scene = { files, agents, before: meetingOf(6 * agents.length) }
    const { blocks, log } = await run(scene, { ...load, entry: { op: 'write', order: 'random' } })

    expect(byJob(blocks, ({ file }) => file).map((own) => sorted(new Set(own)))).toEqual(used)
    const opens = log.filter(({ code, thread }) => code === CALL.OPEN && blocks.some((one) => one.thread === thread))
    expect(opens).toHaveLength(used.flat().length)
  })

  it("a job syncs once at its end, and all of that time is in the stage's rate", async () => {
    let hasWritten = false
    let syncs = 0
    const before = async ({ code, block }: Request): Promise<void> => {
      hasWritten ||= block >= 0
      if (!hasWritten || code !== CALL.FSYNC) return
      syncs++
      await sleep(1000)
    }
    const { results } = await run(
      { before },
      { entry: { op: 'write', syncs: 'end' }, jobs: 1, concurrency: 8, durationMs: 500 },
    )

    expect(syncs).toBe(1)
    expect(results[0]?.seconds).toBeGreaterThan(1.4)
  })

  it('a note says if the depth may not have reached the storage', async () => {
    const load = { ...EPOCH, entry: { op: 'read' }, jobs: 1, concurrency: 4 } as const
    expect(codesOf((await run({ flags: ['--no-addons'] }, load)).results[0])).toContain('DEPTH_BY_THREADS')
    expect(codesOf((await run({ scheme: 'file' }, load)).results[0])).toContain('DEPTH_INTO_CACHE')

    const before = ({ block }: Request): unknown => block === BLOCKS - 1 && sleep(2000)
    expect(codesOf((await run({ before }, load)).results[0])).toContain('DEPTH_NOT_REACHED')
  })

  describe.each(CHOOSERS)('chosen by %s', (_name, flags) => {
    it.for([
      [1, 'interleaved'],
      [3, 'random'],
      [5, 'sequential'],
    ] as const)('an epoch uses each block of %d files once, with the pattern %s', async ([files, order]) => {
      const load = { ...EPOCH, jobs: 2, concurrency: 3, verify: true }
      const { blocks, results } = await run(
        { files, flags, agents: ['a', 'b'] },
        { ...load, entry: { op: 'write', order } },
        { ...load, entry: { op: 'read', order }, shift: 1 },
      )

      for (const code of [CALL.WRITE, CALL.READ]) {
        expect(sorted(blocks.filter((one) => one.code === code).map(itemOf))).toEqual(upTo(files * BLOCKS))
      }
      expect(results.flatMap(({ failures }) => failures)).toEqual([])
    })

    it('the receipt of a job lacks exactly the blocks whose writes have failed', async () => {
      const failing = [2, 3, 9]
      const before = async ({ block }: Request): Promise<unknown> => {
        if (block === 2) await sleep(100)
        return failing.includes(block) && EIO
      }
      const load = { jobs: 1, concurrency: 4, durationMs: null, opsMax: 17, tracksWrites: true }
      const { results } = await run({ flags, before }, { ...load, entry: { op: 'write' } })

      const runs = results[0]?.forInventory?.reached?.flatMap((one) => one.runs) ?? []
      expect(runs.flatMap(([first, , count]) => upTo(count, first))).toEqual(
        upTo(17).filter((at) => !failing.includes(at)),
      )
    })
  })
})
