/** Deep queues, lane groups and busy threads, on a host that seems to have many idle CPUs. */

import { execFile } from 'node:child_process'
import path from 'node:path'
import process from 'node:process'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { isOnDevice } from '../../../src/io/stores/mounts.ts'
import { native } from '../../../src/io/system/native.ts'
import type { StageResult, StageWork } from '../../../src/work/types.ts'
import { onCleanup } from '../../cleanups.ts'
import { execute, objectSet, op, prepare, tempFolder } from '../helpers.ts'

const script = path.join(import.meta.dirname ?? 'test/io/lanes', '../run-stages.ts')
const BLOCK = 4096

/** Adds 126 idle CPUs to those of /proc/stat, and lets the process use them. */
const IDLE_CPUS = `
  import fs from 'node:fs'
  import { syncBuiltinESMExports } from 'node:module'
  const read = fs.readFileSync
  const idle = () => Array.from({ length: 126 }, (_, at) => 'cpu' + (1000 + at) + ' 0 0 0 ' + Math.floor(performance.now() / 10))
  fs.readFileSync = (file, ...rest) => {
    const text = read(file, ...rest)
    if (file === '/proc/self/status') return text.replace(/^(Cpus_allowed_list:).*/m, '$1 0-1125')
    return file === '/proc/stat' ? text + idle().join('\\n') : text
  }
  syncBuiltinESMExports()`

/** The result of the last work. `limits`: arguments of `ulimit`. */
async function run(folder: string, works: StageWork[], limits = '-c 0'): Promise<StageResult> {
  const node = [process.execPath, `--import=data:text/javascript,${encodeURIComponent(IDLE_CPUS)}`, script]
  const running = promisify(execFile)('bash', ['-c', `ulimit ${limits} && exec "$@"`, 'bash', ...node])
  onCleanup(() => void running.child.kill())
  running.child.stdin?.end(JSON.stringify({ folder, agents: ['a'], works }))

  const results: StageResult[] = JSON.parse((await running).stdout).flat()
  expect(results.flatMap(({ reason }) => reason || [])).toEqual([])
  return results.at(-1) as StageResult
}

const codesOf = ({ diagnostics = [] }: StageResult): string[] => diagnostics.map(({ code }) => code)
const countsOf = ({ stats }: StageResult) => Object.fromEntries(stats.map(({ job, count }) => [job, count]))

describe.skipIf(native() === null || process.versions.deno !== undefined)('on a large host', () => {
  it('four lane groups with a mix reach a depth of 8,192 with 1,024 descriptors', async (context) => {
    const folder = tempFolder()
    if (!isOnDevice(folder)) context.skip('The temp folder is on no disk')
    const bases = ['a', 'b', 'c', 'd'].map((name) => `direct://${folder}/${name}/`)
    const prepared = bases.map((base) => objectSet(base, { count: 4, size: { kind: 'fixed', bytes: 256 * BLOCK } }))
    const ops = bases.flatMap((laneGroup) =>
      (['read', 'write'] as const).map((name) => op(name, `${laneGroup}*`, { blockBytes: BLOCK, laneGroup })),
    )
    const load = execute(ops, { prepared, jobs: 4, concurrency: 2048, durationMs: null, opsMax: 40_000 })
    const result = await run(folder, [prepare(prepared), load], '-n 1024')

    expect(result.measuring).toMatchObject({ lanes: 8192, jobs: 16, threads: 'shared' })
    expect(result.stats.reduce((sum, { count }) => sum + count, 0)).toBe(40_000)
    expect(result.failures).toEqual([])
  })

  it("a fast lane group takes none of a slow one's operations, and has its own time", async () => {
    const folder = tempFolder()
    const put = (name: string, opsPerSecond: number | null) =>
      op('put', `file://${folder}/${name}/`, { name, laneGroup: name, rate: { opsPerSecond, arrivals: 'fixed' } })
    const load = execute([put('fast', null), put('slow', 10)], { concurrency: 2, durationMs: null, opsMax: 60 })
    const result = await run(folder, [load])

    expect(countsOf(result)).toEqual({ fast: 30, slow: 30 })
    const seconds = Object.fromEntries(result.stats.map(({ job, seconds }) => [job, seconds]))
    expect(seconds.slow).toBeGreaterThan(2.8)
    expect(seconds.fast).toBeLessThan(seconds.slow)
  })

  it("a lane's thread that never waits is named as the limit, and one that sleeps between its operations isn't", async () => {
    const folder = tempFolder()
    const prepared = [objectSet(`file://${folder}/`, { count: 1 })]
    const stats = execute([op('stat', `file://${folder}/*`)], { prepared, concurrency: 1, durationMs: 2000 })
    const paced = { ...stats, rate: { opsPerSecond: 20, arrivals: 'fixed' } } as const

    expect(codesOf(await run(folder, [prepare(prepared), stats]))).toContain('LANE_THREAD_BUSY')
    expect(codesOf(await run(folder, [prepare(prepared), paced]))).not.toContain('LANE_THREAD_BUSY')
  })
})
