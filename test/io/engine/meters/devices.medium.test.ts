/** Whether the load reached the devices: the kernel's counters, and cached files that are dropped. */

import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { devicesOf, diskCalled, watchResultFolders } from '../../../../src/io/engine/meters/devices.ts'
import { movedByDisk } from '../../../../src/io/engine/meters/traffic.ts'
import { now } from '../../../../src/io/mod.ts'
import { native } from '../../../../src/io/system/native.ts'
import { deviceShares } from '../../../../src/results/figures/device-shares.ts'
import { countersByMount, disksIn } from '../../../../src/work/machines/proc.ts'
import { plainResult } from '../../../../src/work/results/result.ts'
import type { ExecuteWork, StageResult } from '../../../../src/work/types.ts'
import {
  allowing,
  context,
  objectSet,
  onFiles,
  op,
  operations,
  prepare,
  runStage,
  startEngine,
  tempFolder,
  validation,
} from '../../helpers.ts'
import { hasFio } from '../../kinds/fio/fio-program.ts'

const MIB = 1 << 20

it.skipIf(devicesOf([tmpdir()]) === null)('a pause on the disk of the results gets a warning', () => {
  const [{ id = '' } = {}] = devicesOf([tmpdir()]) ?? []
  const codesOf = (device: string, pauses: object[]) => {
    const result = { ...plainResult({ startedAt: 0, endedAt: 1 }), traffic: { devices: [{ id: device }] }, pauses }
    return watchResultFolders([tmpdir()])(result as unknown as StageResult).diagnostics?.map(({ code }) => code)
  }
  const pause = { op: 'write', fromMs: 0, ms: 1500 }

  expect(codesOf(id, [pause])).toEqual(['RESULTS_ON_TESTED_DISK'])
  expect(codesOf(id, [])).toBeUndefined()
  expect(codesOf('another', [pause])).toBeUndefined()
})

describe('counters of the kernel', () => {
  it('are read for disks and partitions, in sectors of 512 bytes', () => {
    const text = `   8       0 sda 120 3 2048 40 60 7 4096 90 0 70 130 0 0 0 0 5 2
   8       1 sda1 100 3 1024 40 60 7 2048 90 0 70 130
 253       0 dm-0 9 0 16 1 2 0 8 1 0 1 2 0 0 0 0 0 0
`
    const bytes = new Map(disksIn(text).map((one) => [one.name, { read: one.readBytes, written: one.writtenBytes }]))
    expect(bytes.get('sda')).toEqual({ read: MIB, written: 2 * MIB })
    expect(bytes.get('sda1')).toEqual({ read: MIB / 2, written: MIB })
    expect(bytes.get('dm-0')).toEqual({ read: 8192, written: 4096 })
  })

  it('are read for NFS: the bytes that the server has sent and received, and requests about names', () => {
    const text = `device /dev/sda1 mounted on / with fstype ext4
device nas:/export/a mounted on /mnt/my\\040data with fstype nfs4 statvers=1.1
	opts:	rw,vers=4.2,rsize=1048576
	age:	120
	events:	1 2 3 4 5 6 7 8 9 10 11 12 13 14
	bytes:	9000 8000 700 600 5000 4000 2 1
	per-op statistics
	        READ: 1 1 0 200 5000 0 1 1 0
	     SETATTR: 9 9 0
	     GETATTR: 50 51 0
	      LOOKUP: 7 7 0
	 LOOKUP_ROOT: 1 1 0
	     READDIR: 3 3 0
device nas:/export/b mounted on /mnt/b with fstype nfs statvers=1.1
	bytes:	1 2 3 4 5 6 7 8
	 READDIRPLUS: 8 8 0
`
    expect(Object.fromEntries(countersByMount(text))).toEqual({
      '/mnt/my data': {
        read: 5000,
        written: 4000,
        stat: 57,
        list: 3,
        setattr: 9,
        opens: 5,
        getdents: 13,
        rpc: { requests: 71, queueMs: 0, roundTripMs: 1, retransmissions: 1 },
      },
      '/mnt/b': {
        read: 5,
        written: 6,
        stat: 0,
        list: 8,
        setattr: 0,
        opens: 0,
        getdents: 0,
        rpc: { requests: 8, queueMs: 0, roundTripMs: 0, retransmissions: 0 },
      },
    })
  })
})

describe('a device that consists of others', () => {
  /** Like /sys/class/block: a partition is in the folder of its disk, and `slaves` has links to what is below. */
  function sysfs(): string {
    const root = tempFolder()
    const add = (name: string, place: string, slaves: readonly string[], iostats?: string): void => {
      mkdirSync(path.join(root, 'devices', place, 'slaves'), { recursive: true })
      for (const slave of slaves) symlinkSync(`../../${slave}`, path.join(root, 'devices', place, 'slaves', slave))
      if (iostats !== undefined) {
        mkdirSync(path.join(root, 'devices', place, 'queue'))
        writeFileSync(path.join(root, 'devices', place, 'queue/iostats'), `${iostats}\n`)
      }
      symlinkSync(`devices/${place}`, path.join(root, name))
    }
    add('sda', 'sda', [], '1')
    add('sda1', 'sda/sda1', [])
    add('sdb', 'sdb', [], '0')
    add('sdb1', 'sdb/sdb1', [])
    add('md0', 'md0', ['sda1', 'sdb1'], '1')
    add('dm-0', 'dm-0', ['md0'], '0')
    return root
  }

  it('is followed through slaves to partitions', () => {
    const sda1 = { name: 'sda1', isCounted: true, below: [] }
    const sdb1 = { name: 'sdb1', isCounted: false, below: [] }
    const md0 = { name: 'md0', isCounted: true, below: [sda1, sdb1] }
    expect(diskCalled('dm-0', sysfs())).toEqual({ name: 'dm-0', isCounted: false, below: [md0] })
  })

  const disk = (name: string, ...below: readonly ReturnType<typeof diskCalled>[]) => ({ name, isCounted: true, below })
  const off = { name: 'sdc', isCounted: false, below: [] }
  const counted = (written: Readonly<Record<string, number>>) =>
    new Map(Object.entries(written).map(([name, bytes]) => [name, { read: 0, written: bytes }]))
  it.each([
    ['a mirror writes everything twice', disk('md0', disk('sda'), disk('sdb')), { md0: 10, sda: 10, sdb: 10 }, 10],
    ['it does not count itself', disk('dm-0', disk('sda'), disk('sdb')), { 'dm-0': 0, sda: 4, sdb: 6 }, 10],
    ['nobody counts', disk('dm-0', off), { 'dm-0': 0, sdc: 0 }, null],
    ['counters are switched off', off, { sdc: 0 }, null],
    ['it is gone', disk('sdd'), {}, null],
  ])('%s', (_, device, after, moved) => {
    const before = counted(Object.fromEntries(Object.keys(after).map((name) => [name, 0])))
    expect(movedByDisk(device, 'written', before, counted(after))).toBe(moved)
  })
})

const onDisk = devicesOf([tmpdir()]) !== null

/** What came from the device, and what should have come from there. */
function sharesOf(result: StageResult): { readonly measured: number; readonly right: number } {
  const { endpoints = [], traffic } = result
  expect(result).toMatchObject({ status: 'ok' })
  expect(traffic).toBeDefined()
  const sum = (scheme: string): number =>
    endpoints.reduce((total, { uri, bytes }) => (uri.startsWith(scheme) ? total + bytes : total), 0)
  return { measured: deviceShares([result]).fromDevice ?? Number.NaN, right: sum('direct') / sum('') }
}

describe.skipIf(!onDisk)('on a disk', () => {
  it('cached files come from memory, those with direct I/O from the disk, and half of each half and half', async () => {
    const { folder, engine } = onFiles()
    const [cached = '', direct = ''] = ['file', 'direct'].map((scheme) => `${scheme}://${folder}/`)
    const set = objectSet(cached, { count: 32, size: { kind: 'fixed', bytes: MIB } })
    await runStage(engine, prepare([set]))
    const read = async (uris: readonly string[], more: Partial<ExecuteWork> = {}) => {
      const ops = uris.map((uri) => op('get', uri))
      const work = operations(ops, 600, { prepared: [set], endpoints: [cached, direct], ...more })
      return sharesOf(await runStage(engine, work))
    }
    // The first direct read of a file may have to write it.
    await read([direct])
    for (const [uris, expected] of [
      [[cached], 0],
      [[direct], 1],
      [[cached, direct], 0.5],
    ] as const) {
      const { measured, right } = await read(uris)
      expect(Math.abs(right - expected)).toBeLessThan(0.1)
      expect(Math.abs(measured - right), `${measured} instead of ${right}`).toBeLessThan(0.02)
    }
  })

  it.skipIf(native() === null)('dropped files come from the disk, also if they were just written', async () => {
    const { folder, engine } = onFiles()
    const set = objectSet(`file://${folder}/`, { count: 1, size: { kind: 'fixed', bytes: 32 * MIB } })
    const get = [op('get', `file://${folder}/`)]
    const listed = [op('get', `file://${folder}/*.dat`)]
    for (const work of [operations(get, 1, { prepared: [set] }), operations(listed, 1)]) {
      await runStage(engine, prepare([set], { forceOverwrite: true }))
      const dropped = await runStage(engine, { ...work, dropsCache: true })
      expect(deviceShares([dropped]).fromDevice).toBeGreaterThan(0.98)
      expect(deviceShares([await runStage(engine, work)]).fromDevice).toBeLessThan(0.02)
    }

    // Another agent of this host still reads the file when this one is armed.
    const read = operations(get, 1, { prepared: [set] })
    const armed = await engine.arm({ ...read, dropsCache: true }, context())
    readFileSync(`${folder}/prepared-00000000.dat`)
    const result = await armed.run({ startAt: now(), signal: new AbortController().signal })
    expect(deviceShares([result]).fromDevice).toBeGreaterThan(0.98)
  })
})

it.skipIf(!onDisk || !hasFio || native() === null)(
  'fio reads dropped files from the disk once, then from memory',
  async () => {
    const folder = tempFolder()
    const engine = startEngine({ ...allowing(folder), allowExec: true })
    const job = '[a]\nrw=read\nbs=1m\nsize=32m\nloops=4\ninvalidate=0'
    const shareOf = async (dropsCache: boolean): Promise<number | null> => {
      const work = { type: 'fio', job, env: {}, dropsCache } as const
      await runStage(engine, { ...work, phase: 'layout' })
      return deviceShares([await runStage(engine, { ...work, phase: 'run' })]).fromDevice
    }
    expect(Math.abs(((await shareOf(true)) ?? 0) - 0.25)).toBeLessThan(0.02)
    expect(await shareOf(false)).toBeLessThan(0.02)
  },
)

it.skipIf(process.versions.deno !== undefined)('without the C module, a warning says that nothing was dropped', () => {
  const script = `import { dropCache } from './src/io/engine/arming/drop-cache.ts'
    import { describeAgentCause } from './src/work/results/causes.ts'
    console.log(describeAgentCause(await dropCache([], new AbortController().signal)))`
  const root = path.resolve(import.meta.dirname ?? 'test/io/engine/meters', '../../../..')
  const args = ['--no-addons', '--input-type=module', '-e', script]
  expect(execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' })).toMatch(
    /^Cached files were not dropped/,
  )
})

it('the validation warns if the data to read fits into memory, unless the cache is avoided', async () => {
  const { base, engine } = onFiles()
  const set = objectSet(base, { count: 4 })
  const limitsFor = async (work: ExecuteWork): Promise<readonly string[]> =>
    (await runStage(engine, { ...validation(base, true), works: [work] })).limits
  const read = operations([op('get', base)], 1, { prepared: [set] })
  expect(await limitsFor(read)).toEqual([expect.stringMatching(/^The data to read \(16.0 KiB\) fits into the memory/)])
  expect(await limitsFor({ ...read, dropsCache: true })).toEqual([])
  expect(await limitsFor({ ...read, ops: [op('get', base.replace('file:', 'direct:'))] })).toEqual([])
  expect(await limitsFor({ ...read, ops: [op('put', base)] })).toEqual([])
})
