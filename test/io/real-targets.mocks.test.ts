/** Targets as people have them: nearly full, without a size, read-only, with links, or with caches of their own. */

import { execFileSync, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readdirSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs'
import os from 'node:os'
import { describe, expect, it, vi } from 'vitest'
import { ignoresDirect, ownCacheWarning } from '../../src/io/engine/meters/own-caches.ts'
import { percentileNote } from '../../src/io/kinds/fio/figures.ts'
import type { FioDocument } from '../../src/io/kinds/fio/output.ts'
import { allowPlan, resolveContainment } from '../../src/io/mod.ts'
import * as mounts from '../../src/io/stores/mounts.ts'
import { systemError } from '../../src/io/system/system-error.ts'
import { parsePlan } from '../../src/plan/mod.ts'
import { errnoName } from '../../src/shared/errno.ts'
import { describeReason, messageOf } from '../../src/shared/io-errors.ts'
import type { StageResult } from '../../src/work/types.ts'
import { context, countOf, isRoot, onCleanup, runStage, startEngine, tempFolder } from './helpers.ts'
import { doing, hasProgram, planText } from './stores/store-servers.ts'

vi.mock('../../src/io/stores/mounts.ts', { spy: true })

const stage = (type: string): object => ({ name: type, type })

/** Runs all stages as `paceline run` would, until one fails. */
async function run(keys: object, ...stages: object[]): Promise<StageResult[]> {
  const plan = parsePlan(planText(keys, stages))
  const named = plan.placesFor('a').map(({ uri }) => uri)
  const engine = startEngine(allowPlan(resolveContainment([], false), named))
  const results: StageResult[] = []
  for (const [at, one] of plan.stages.entries()) {
    if (results.at(-1)?.status === 'failed') break
    results.push(await runStage(engine, one.workFor('a'), context({ sequence: at + 1, targets: plan.targetsFor('a') })))
  }
  await engine.close()
  return results
}

const codesOf = (results: readonly StageResult[]): string[] =>
  results.flatMap(({ code, diagnostics = [] }) => [
    ...(code === '' ? [] : [code]),
    ...diagnostics.map((one) => one.code),
  ])

function mount(...args: string[]): string {
  const folder = tempFolder()
  execFileSync('mount', [...args, folder])
  onCleanup(() => execFileSync('umount', [folder]))
  return folder
}

const tmpfs = (size: string): string => mount('-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs')
const megabytes = (count: number, base_uri = 'data/') => ({ base_uri, count, size: '1MiB' })

describe.skipIf(!isRoot)('free space (needs root)', () => {
  const check = async (target: string, ...ensure_objects: object[]): Promise<string[]> =>
    codesOf(
      await run({ target: `file://${target}/`, prepare: { ensure_objects } }, stage('validation'), stage('prepare')),
    )

  it('is only needed for objects that are missing', async () => {
    const disk = tmpfs('10m')
    expect(await check(disk, megabytes(6))).toEqual([])
    expect(await check(disk, megabytes(8))).toEqual([])
    expect(await check(disk, megabytes(11))).toEqual(['NO_SPACE'])
  })

  it('is added up for each file system', async () => {
    const [one, two] = [tmpfs('10m'), tmpfs('10m')]
    expect(await check(one, megabytes(6, 'a/'), megabytes(6, 'b/'))).toEqual(['NO_SPACE'])
    expect(await check(one, megabytes(6, 'a/'), megabytes(6, `file://${two}/b/`))).toEqual([])
  })

  it('is unknown if the file system reports no size', async () => {
    expect(await check(tmpfs('0'), megabytes(1))).toEqual(['SPACE_UNKNOWN'])
  })
})

it.skipIf(!isRoot)('a plan reads what an earlier run has prepared from a read-only mount (needs root)', async () => {
  const disk = tmpfs('10m')
  const keys = { target: `file://${disk}/`, prepare: { ensure_objects: [megabytes(2)] } }
  await run(keys, stage('prepare'))
  execFileSync('mount', ['-o', 'remount,ro', disk])
  const stages = [stage('validation'), stage('prepare'), doing('read', 3, { op: 'get', path: 'data/*' })]
  expect(await run({ ...keys, skip: ['prepare'] }, ...stages)).toMatchObject([
    { reason: '' },
    { reason: '', failures: [] },
  ])
})

it.skipIf(!isRoot || !hasProgram('mkfs.btrfs'))(
  'direct reads of compressed files on btrfs are reported (needs root)',
  async () => {
    const image = `${tempFolder()}/image`
    writeFileSync(image, '')
    truncateSync(image, 200e6)
    execFileSync('mkfs.btrfs', ['-q', image], { stdio: 'pipe' })
    const disk = mount('-o', 'loop,compress=zstd', image)
    writeFileSync(`${disk}/packed`, Buffer.alloc(2 ** 20, 'text'))
    writeFileSync(`${disk}/plain`, randomBytes(2 ** 20))
    execFileSync('sync', ['-f', disk])
    const read = (path: string) => run({ target: `direct://${disk}/` }, doing('read', 32, { op: 'get', path }))
    expect(codesOf(await read('packed'))).toContain('DIRECT_FROM_CACHE')
    expect(codesOf(await read('plain'))).not.toContain('DIRECT_FROM_CACHE')
  },
)

it.skipIf(!isRoot || !hasProgram('bindfs'))(
  'a mount that hangs from the start is named, and blocks nothing (needs root)',
  async () => {
    const folder = tempFolder()
    const server = spawn('bindfs', ['-f', tempFolder(), folder])
    const ended = once(server, 'exit')
    await vi.waitFor(() => execFileSync('mountpoint', ['-q', folder]), 30_000)
    const plan = parsePlan(
      planText(
        { target: `file://${folder}/`, op_timeout: '1s', prepare: { ensure_objects: [megabytes(1)] } },
        ['validation', 'prepare', 'cleanup'].map(stage),
      ),
    )
    const engine = startEngine(resolveContainment([folder], false))
    onCleanup(async () => {
      server.kill('SIGCONT')
      execFileSync('umount', ['-l', folder])
      await ended
    })
    server.kill('SIGSTOP')
    for (const { workFor } of plan.stages) {
      const result = await runStage(engine, workFor('a'), context({ targets: plan.targetsFor('a') }))
      expect(result).toMatchObject({
        code: 'NOT_REACHABLE',
        reason: expect.stringContaining(`${folder}/data/ does not answer`),
      })
    }
  },
)

it('file systems with caches of their own are named', () => {
  const on = (fileSystem: string): string | undefined => {
    vi.mocked(mounts.fileSystemOf).mockReturnValueOnce(fileSystem)
    return ownCacheWarning(['/data'])?.code
  }
  expect(['ext4', 'zfs', 'fuse.rclone'].map(on)).toEqual([undefined, 'CACHE_NOT_DROPPED', 'CACHE_UNKNOWN'])
  expect(['', '0.8.3', '2.2.7-1', '2.3.0', '3.0.0'].map(ignoresDirect)).toEqual([true, true, true, false, false])
})

describe('samples that are symbolic links', () => {
  function dataSet(): string {
    const [folder, outside] = [tempFolder(), tempFolder()]
    for (const name of ['blobs', 'snapshot']) mkdirSync(`${folder}/${name}`)
    for (const file of [`${folder}/blobs/1`, `${folder}/blobs/2`, `${outside}/3`]) writeFileSync(file, '12345')
    const links = {
      a: '../blobs/1',
      b: `${folder}/blobs/2`,
      outside: `${outside}/3`,
      broken: 'nothing',
      folder: '../blobs',
    }
    for (const [name, to] of Object.entries(links)) symlinkSync(to, `${folder}/snapshot/${name}`)
    return folder
  }

  it('are read if they point into the target, and counted otherwise', async () => {
    const epoch = { name: 'read', type: 'execute', epochs: 1, workload: [{ op: 'get', path: 'snapshot/*' }] }
    const [result] = await run({ target: `file://${dataSet()}/` }, epoch)
    expect(result && countOf(result, 'get')).toEqual({ count: 2, bytes: 10, errors: 0 })
    expect(result?.diagnostics).toContainEqual({ code: 'LINKS_SKIPPED', values: expect.objectContaining({ count: 3 }) })
  })

  it('are never followed by deletes', async () => {
    const folder = dataSet()
    const work = parsePlan(
      planText({ target: `file://${folder}/` }, [doing('delete', 5, { op: 'delete', path: 'snapshot/*' })]),
    ).stages[0]?.workFor('a')
    const result = work && (await runStage(startEngine(resolveContainment([folder], false)), work))
    expect(result).toMatchObject({ code: 'NO_OBJECTS', reason: expect.stringContaining('Symbolic links') })
    expect(readdirSync(`${folder}/blobs`)).toHaveLength(2)
  })
})

it('a cleanup removes the folders that puts were spread over', async () => {
  const folder = tempFolder()
  const keys = { target: `file://${folder}/`, prepare: { key_prefix_shards: 4 } }
  await run(keys, doing('put', 8, { op: 'put', path: 'new/', size: 1 }), stage('cleanup'))
  expect(readdirSync(`${folder}/new`)).toEqual([])
})

it('every system error has its name', () => {
  const names = Object.entries(os.constants.errno).filter(([name]) => !['EWOULDBLOCK', 'EOPNOTSUPP'].includes(name))
  for (const [name, errno] of names) expect(errnoName(errno)).toBe(name)
  const quota = os.constants.errno.EDQUOT
  const ofNode = Object.assign(new Error(), { code: `Unknown system error -${quota}`, errno: -quota })
  for (const error of [ofNode, systemError(quota, 'put', '')])
    expect(describeReason(error)).toBe('the disk quota is used up (EDQUOT)')
  ofNode.message = `${ofNode.code}: ${ofNode.code}, open 'x'`
  expect(messageOf(ofNode)).toBe("EDQUOT: the disk quota is used up, open 'x'")
})

it("a note says when fio's percentiles end before its slowest operation", () => {
  const noteFor = (max: number) => {
    const lat_ns = { min: 1, max, mean: 1, N: 1, bins: { 17112760320: 1 } }
    const read = { io_bytes: 1, total_ios: 1, runtime: 1, lat_ns }
    const job = { jobname: 'a', 'job options': {}, error: 0, read, write: read, trim: read, sync: { lat_ns } }
    return percentileNote({ jobs: [job] } satisfies FioDocument)
  }
  expect([17.1e9, 42e9].map(noteFor)).toEqual([null, { code: 'FIO_PERCENTILES_END', values: { seconds: '42.0' } }])
})
