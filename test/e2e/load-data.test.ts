/** Data that `paceline load` writes once: --data, and --existing with writes. test/hosts/load.logins.test.ts does it over SSH. */

import { execFileSync } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { mountFolder } from '../../bench/calibration/storage/folder.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import type { RunSummary } from '../../src/cli/mod.ts'
import { pacelineArguments } from '../docs/pages.ts'
import { isRoot, startDisk } from '../io/helpers.ts'
import { linesOnOneSet, preparedIn } from '../lines/data-set.ts'
import { readsOfHoles } from '../lines/judge.ts'
import { Cluster, hasDeno, type PeerOptions, type Program } from './cluster.ts'

const MIB = 2 ** 20
const LONG = { timeout: 600_000 }
/** The part `long` keeps the short tests that guard other people's data. */
const SOAK = { ...LONG, tags: ['soak'] }
const canMount = isRoot && existsSync('/dev/fuse')

function start(cluster: Cluster, line: string, options?: PeerOptions): Program {
  return cluster.command(pacelineArguments(`paceline load ${line}`) ?? [], { env: BUCKET_ENVIRONMENT, ...options })
}

async function ended(cluster: Cluster, line: string, code = 0, options?: PeerOptions): Promise<Program> {
  const program = start(cluster, line, options)
  expect((await program.ended).code, `${line}\n${program.stdout}${program.stderr}`).toBe(code)
  return program
}

const summaryOf = ({ stdout }: Program): RunSummary => JSON.parse(stdout).summary
const offeredBy = ({ stderr }: Program): string => /(?<=^ {2}paceline load ).*/m.exec(stderr)?.[0] ?? ''
const namesIn = (folder: string) => readdirSync(folder, { recursive: true }).sort()

async function bucketOf(service: Service): Promise<string> {
  const { endpoint, close } = await startBucket(service)
  onTestFinished(close)
  return endpoint
}

it('ten lines write a set in a folder once, and its deletion leaves foreign files', SOAK, async () => {
  await using cluster = await Cluster.create()
  const set = path.join(cluster.folder, 'data/set')
  const foreign = ['kept-64KiB/copy/prepared-00000000.dat', 'kept-64KiB/notes.txt', 'mine/prepared-00000000.dat']
  for (const name of foreign) {
    mkdirSync(path.dirname(path.join(set, name)), { recursive: true })
    writeFileSync(path.join(set, name), name)
  }

  let written = 0
  let last = ''
  for (const [at, words] of linesOnOneSet('folder').entries()) {
    const options: PeerOptions = hasDeno && at === 4 ? { runtime: 'deno' } : {}
    const program = await ended(cluster, `data ${words} --agents ${1 + (at % 3)} --json`, 0, options)
    written += preparedIn(summaryOf(program))
    last = offeredBy(program)
  }
  await ended(cluster, 'data get --size 64k --count 2 --once --verify --data set --set compress_factor=2')
  await ended(cluster, 'data get --size 8k --count 2 --once --verify --data set --not-shared --agents 2')

  expect(written).toBe(12)
  expect(readdirSync(path.dirname(set))).toEqual(['set'])
  expect(readdirSync(set).sort()).toEqual(['kept-64KiB', 'kept-64KiB-compress2', 'kept-8KiB-per-agent', 'mine'])

  expect((await ended(cluster, last)).stdout).toContain('Deleted 16 objects')
  expect(namesIn(set)).toEqual(['kept-64KiB', 'kept-64KiB/copy', 'mine', ...foreign].sort())
  for (const name of foreign) expect(readFileSync(path.join(set, name), 'utf8')).toBe(name)
})

it('ten lines write a set in a bucket once', SOAK, async () => {
  await using cluster = await Cluster.create()
  const service = new Service({ ms: 2 })
  const endpoint = await bucketOf(service)
  const foreign = ['runs/set/kept-64KiB/notes.txt', 'runs/set2/kept-64KiB/prepared-00000000.dat']
  for (const key of foreign) service.objects.set(key, Buffer.from(key))

  let last = ''
  for (const [at, words] of linesOnOneSet('bucket').entries()) {
    last = offeredBy(await ended(cluster, `s3://bucket/runs ${words} --agents ${1 + (at % 3)} --endpoint ${endpoint}`))
  }
  expect(service.log.filter(({ op, key }) => op === 'put' && key.startsWith('runs/set/'))).toHaveLength(12)
  expect(service.objects.size).toBe(12 + foreign.length)

  await ended(cluster, last)
  expect([...service.objects.keys()]).toEqual(foreign)
})

/** The command, and the agents that it has started. */
function processesOf(pid: number): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean)
  return [pid, ...children.flatMap((child) => processesOf(Number(child)))]
}

it.skipIf(!canMount).each(['SIGKILL', 'SIGINT'] as const)(
  'after %s in a prepare, a line writes only the rest',
  SOAK,
  async (signal) => {
    await using cluster = await Cluster.create()
    const service = new Service({ ms: 20 })
    const unmount = await mountFolder(service, path.join(cluster.folder, 'data'))
    const line = 'data read --size 2m --count 64 --once --verify --data set --json'

    try {
      const first = start(cluster, line)
      await new Promise<void>((resolve) => {
        service.onServed = () => service.log.length === 56 && resolve()
      })
      if (signal === 'SIGINT') first.kill(signal)
      else for (const pid of processesOf(first.process.pid ?? Number.NaN).toReversed()) process.kill(pid, signal)
      await first.ended
      await service.drain()

      const whole = [...service.objects.values()].filter(({ length }) => length === 2 * MIB).length
      expect(whole).toSatisfy((count: number) => count > 0 && count < 64)
      expect(preparedIn(summaryOf(await ended(cluster, `${line} --agents 2`)))).toBe(64 - whole)
      expect(readsOfHoles(service.log)).toEqual([])
    } finally {
      await unmount()
    }
  },
)

it('writes files again that are missing, short, sparse or only reserved', SOAK, async () => {
  await using cluster = await Cluster.create()
  const line = 'data read --size 1m --count 6 --once --verify --data set --json'
  const file = (number: number) => path.join(cluster.folder, `data/set/kept-1MiB/prepared-0000000${number}.dat`)
  await ended(cluster, line)

  rmSync(file(0))
  truncateSync(file(1), MIB - 1)
  execFileSync('fallocate', ['--punch-hole', '--offset', '8192', '--length', '4096', file(2)])
  truncateSync(file(3), 0)
  execFileSync('fallocate', ['--length', `${MIB}`, file(3)])

  expect(preparedIn(summaryOf(await ended(cluster, line)))).toBe(4)
})

it('a large file of a set is complete, and is found again', SOAK, async () => {
  await using cluster = await Cluster.create()
  const line = `data get --size ${64 * MIB + 100} --count 1 --once --verify --data set --json`

  expect(preparedIn(summaryOf(await ended(cluster, line)))).toBe(1)
  expect(preparedIn(summaryOf(await ended(cluster, line)))).toBe(0)
})

it('refuses a second line and the deletion while a set is in use', LONG, async () => {
  await using cluster = await Cluster.create()
  const first = start(cluster, 'data randread --size 64k --io-rate 10 --duration 5m --data set')
  await vi.waitFor(() => expect(first.stderr).toContain('(randread): started'), { timeout: 120_000 })

  for (const words of ['randwrite --size 64k --duration 1s', '--delete-data']) {
    const { stdout, stderr } = await ended(cluster, `data ${words} --data set`, 1)
    expect(stdout + stderr).toMatch(/is\s+using\s+the\s+objects/)
  }
  first.kill('SIGINT')
  await first.ended

  expect(namesIn(path.join(cluster.folder, 'data/set'))).toEqual(['kept-64KiB', 'kept-64KiB/prepared-00000000.dat'])
  await ended(cluster, offeredBy(first))
  expect(namesIn(path.join(cluster.folder, 'data'))).toEqual([])
})

it('--existing only overwrites files that Paceline has made', LONG, async () => {
  await using cluster = await Cluster.create()
  const folder = path.join(cluster.folder, 'data')
  const own = path.join(folder, 'set/kept-64KiB/prepared-00000000.dat')
  const reading = 'data read --size 64k --once --verify --data set'
  await ended(cluster, reading)
  const before = readFileSync(own)

  const writing = offeredBy(await ended(cluster, 'data randwrite --existing --once', 2))
  for (const name of ['notes.txt', 'prepared-00000001.dat']) {
    writeFileSync(path.join(folder, name), before)
    expect((await ended(cluster, writing, 2)).stderr).toContain(name)
    // With a pattern, only the agent knows the files.
    expect((await ended(cluster, `${writing} --set 'path=**' --json`, 1)).stdout).toContain(name)
    for (const file of [own, path.join(folder, name)]) expect(readFileSync(file).equals(before)).toBe(true)
    rmSync(path.join(folder, name))
  }

  await ended(cluster, writing)
  expect([statSync(own).size, readFileSync(own).equals(before)]).toEqual([before.length, false])
  await ended(cluster, reading)
})

it.skipIf(!isRoot || !existsSync('/dev/loop-control'))(
  'fills each of several devices, unless they are --existing',
  LONG,
  async () => {
    await using cluster = await Cluster.create()
    const devices = [startDisk(8 * MIB, 4096), startDisk(4 * MIB, 512)]
    const line = `${devices.join(' ')} randread:1,randwrite:1 --duration 500ms --io-rate 40 --json`
    const allowed = `${line} --allow ${devices.join(' --allow ')}`
    const emptyShares = () => devices.map((device) => readFileSync(device).filter((byte) => byte === 0).length / MIB)

    expect((await ended(cluster, `${line} --allow ${devices[0]}`, 2)).stderr).toContain(`the data on ${devices[1]}`)
    const { storage, stages } = summaryOf(await ended(cluster, `${allowed} --existing`))
    // Equal work on several devices is one load, which has a total.
    expect(stages.flatMap(({ loads = [] }) => loads)).toEqual([])
    expect(storage.map(({ device }) => device)).toEqual(devices)
    expect(emptyShares().map(Math.round)).toEqual([8, 4])

    await ended(cluster, `${allowed} --verify`)
    expect(emptyShares().map(Math.round)).toEqual([0, 0])
  },
)

it('a mistyped set in a bucket is doubtful', SOAK, async () => {
  await using cluster = await Cluster.create()
  const endpoint = await bucketOf(new Service({ ms: 1 }))

  const { stdout } = await ended(cluster, `s3://bucket --data typo --delete-data --endpoint ${endpoint}`)
  expect(stdout).toMatch(/no\s+data\s+set\s+in\s+s3:\/\/bucket\/typo.*DOUBTFUL/s)
})
