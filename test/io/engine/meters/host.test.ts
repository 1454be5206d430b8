/** What an agent's rows say about its host, with made-up counters. */

import { expect, it } from 'vitest'
import type { Device, Disk } from '../../../../src/io/engine/meters/devices.ts'
import { HostMeter, type Target } from '../../../../src/io/engine/meters/host.ts'
import { PerfLog } from '../../../../src/io/engine/meters/samples.ts'
import { newBoard, newCounts, openBoard } from '../../../../src/io/lanes/counters/board.ts'
import { Recorder } from '../../../../src/io/lanes/counters/recorder.ts'
import type { Ends } from '../../../../src/io/stores/http/connections.ts'
import { figuresOf } from '../../../../src/work/machines/figures.ts'
import type { MachineSample } from '../../../../src/work/machines/sample.ts'
import { machineText } from '../../../../src/work/machines/sample-text.ts'
import { OPS } from '../../../../src/work/operations.ts'
import type { PerfSample } from '../../../../src/work/results/rows.ts'

const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at)

/** Each second, core 0 is full, each disk reads 1 MiB in 100 operations of 2 ms, and each interface receives half of its speed. */
function fileAt(file: string, second: number, cores: number): string {
  const n = (perSecond: number): number => Math.round(perSecond * second)
  if (file === '/proc/stat')
    return numbers(cores)
      .map((at) => `cpu${at} ${at === 0 ? `${n(100)} 0 0 0` : `0 0 0 ${n(100)}`} 0 0 0 0\n`)
      .join('')
  if (file === '/proc/net/dev')
    return numbers(300)
      .map((at) => `eth${at}: ${n(62.5e6)} 0 0 0 0 0 0 0 ${n(1000)} 0 0 0 0 0 0 0\n`)
      .join('')
  if (file === '/proc/net/snmp') return `Tcp: OutSegs RetransSegs\nTcp: ${n(1000)} ${n(10)}\n`
  if (file === '/proc/self/mountstats')
    return ['/mnt/a', '/mnt/other']
      .map(
        (at, more) => `device s:/ mounted on ${at} with fstype nfs4 x\n\tREAD: ${n(50)} 0 0 0 0 9 ${n(150 + more)} 0\n`,
      )
      .join('')
  if (file === '/proc/diskstats')
    return numbers(600)
      .map((at) => `259 ${at} nvme${at}n1 ${fileAt('/stat', second, cores)}`)
      .join('')
  if (file.endsWith('/stat')) return `     ${n(100)}    0   ${n(2048)}   ${n(200)}   0   0   0   0   0   0   0\n`
  return file.endsWith('/speed') ? '1000\n' : 'mac\n'
}

function hostOf(target: Target, { cores = 4, isHidden = false, folders = {} as Record<string, string[]> } = {}) {
  const state = { second: 0, files: [] as string[] }
  const read = (file: string): string => {
    state.files.push(file)
    return isHidden ? '' : fileAt(file, state.second, cores)
  }
  const interfaces = () =>
    Object.fromEntries(numbers(9).map((at) => [`eth${at}`, [{ address: `10.0.${at}.1`, mac: 'mac' }]]))
  const meter = new HostMeter(
    target,
    { read, list: (folder) => folders[folder] ?? [], interfaces },
    () => 1000 * state.second,
  )
  const next = (): MachineSample => {
    const before = meter.latest
    state.second++
    return meter.between(before, meter.read()).machine as MachineSample
  }
  return { state, meter, next }
}

const diskOf = (name: string, below: readonly Disk[] = [], isCounted = true): Disk => ({ name, below, isCounted })
const on = (...disks: Disk[]): Target => ({ devices: disks.map((disk): Device => ({ id: disk.name, disk })) })
const over = (at: number): Ends => ({ local: `10.0.${at}.1`, remote: `10.0.${at}.2` })
const namesIn = (devices?: readonly { name: string }[]): string[] | undefined => devices?.map(({ name }) => name)

it('a local target has the CPU and its disks, and no network', () => {
  expect(figuresOf(hostOf(on(diskOf('sda1'))).next())).toEqual({
    cpu: { value: 0.25 },
    core: { value: 1 },
    diskRead: { value: 1 },
    diskWritten: { value: 0 },
    diskTime: { value: 2000, device: 'sda1' },
  })
})

it('volumes count as the disks below them, each once, unless those count nothing', () => {
  const disksOf = (...disks: Disk[]) => namesIn(hostOf(on(...disks)).next().disks)
  const raid = diskOf('md0', [diskOf('sda'), diskOf('sdb')])
  expect(disksOf(diskOf('dm-0', [raid]), diskOf('dm-1', [raid]))).toEqual(['sda', 'sdb'])
  expect(disksOf(diskOf('md0', [diskOf('sda'), diskOf('sdb', [], false)]))).toEqual(['md0'])
  expect(disksOf(diskOf('sda'), diskOf('pmem0', [], false))).toBeUndefined()
})

it('the interface is unknown until the load has connected, and then known for the whole interval', () => {
  const connections: Ends[] = []
  const { next } = hostOf({ devices: null, connections: () => connections })
  expect(next().links).toBeUndefined()

  connections.push(over(3))
  expect(figuresOf(next())).toMatchObject({ link: { value: 0.5, device: 'eth3' }, retransmits: { value: 0.01 } })
  connections.push(over(5))
  expect(namesIn(next().links)).toEqual(['eth3', 'eth5'])
})

it('a bond counts as its cards, and a veth has no speed', () => {
  const linksWith = (folders: Record<string, string[]>) =>
    hostOf({ devices: null, connections: () => [over(1)] }, { folders }).next().links
  const virtual = (name: string) => ({ [`/sys/devices/virtual/net/${name}`]: ['speed'] })

  // A bridge with a guest's cable and a bond.
  const stack = {
    '/sys/class/net/eth1': ['lower_eth20', 'lower_eth21'],
    '/sys/class/net/eth21': ['lower_eth22', 'lower_eth23'],
  }
  expect(linksWith({ ...stack, ...virtual('eth20') })).toMatchObject([
    { name: 'eth22', speed: 125e6 },
    { name: 'eth23', speed: 125e6 },
  ])
  expect(linksWith(virtual('eth1'))).toEqual([{ name: 'eth1', receivedBytes: 62.5e6, sentBytes: 1000 }])
})

it('NFS has the round trip of the mount, and looks ever more rarely for connections that are hidden', () => {
  const { next, state } = hostOf({ devices: [{ id: 'a', protocol: 'NFS', mountPoint: '/mnt/a' }] })
  expect(figuresOf(next()).nfsRoundTrip).toEqual({ value: 3000 })

  for (const _ of numbers(100)) next()
  expect(state.files.filter((file) => file === '/proc/net/tcp')).toHaveLength(7)
  expect(hostOf({ devices: [{ id: 'a', protocol: 'NFS', mountPoint: '/gone' }] }).next().nfs).toBeUndefined()
})

it('a sample stays short with many cores, disks and interfaces', () => {
  const raid = diskOf(
    'md0',
    numbers(500).map((at) => diskOf(`nvme${at}n1`)),
  )
  const ofDisks = hostOf(on(raid), { cores: 256 }).next()
  const ofLinks = hostOf({ devices: null, connections: () => numbers(8).map(over) }, { cores: 256 }).next()

  expect(figuresOf(ofDisks)).toMatchObject({ diskRead: { value: 500 }, diskTime: { value: 2000, device: '500 disks' } })
  expect(figuresOf(ofLinks).link).toEqual({ value: 0.5, device: '8 interfaces' })
  expect(Math.max(machineText(ofDisks).length, machineText(ofLinks).length)).toBeLessThan(70)
})

it('everything is unknown on a system that hides its counters', () => {
  expect(hostOf(on(diskOf('sda')), { isHidden: true }).next()).toEqual({ seconds: 1 })
  expect(hostOf({ devices: null, connections: () => [over(1)] }, { isHidden: true }).next()).toEqual({ seconds: 1 })
})

it('rows that are joined, kept or unfinished cover all the time, with one reading a second', () => {
  const { state, meter } = hostOf(on(diskOf('sda')))
  const board = openBoard({ board: newBoard(1), counts: newCounts(1) }, 1)
  const recorder = new Recorder(board, 1)
  const log = new PerfLog([board], { agents: 10_000, intervalSeconds: 1, warmupSeconds: 0 }, meter)
  const kept: PerfSample[] = []
  log.keepAll((row) => kept.push(row))
  const readsIn = (samples: readonly PerfSample[]) => samples.map(({ machine }) => machine?.disks?.[0]?.reads)

  // The stage begins 5 s after the first reading.
  state.second = 5
  log.skipWait()
  state.files.length = 0
  for (let second = 1; second <= 11; second++) {
    state.second++
    recorder.success(OPS.indexOf('get'), 10, 1000)
    log.tick(second)
    expect(meter.recent()?.sample.seconds).toBe(1)
  }
  expect(readsIn(log.soFar(11))).toEqual([400, 400, 300])
  expect(state.files.filter((file) => file === '/proc/stat')).toHaveLength(11)

  expect(readsIn(log.finish(11))).toEqual([400, 700])
  expect(readsIn(kept)).toEqual(Array(11).fill(100))
})
