import { expect, it } from 'vitest'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { clientRowsOf } from '../../../src/results/machines/clients.ts'
import { sum } from '../../../src/shared/numbers.ts'
import type { MachineSample } from '../../../src/work/machines/sample.ts'

const hostsOf = (hosts: Record<string, string>) =>
  ({ machines: Object.entries(hosts).map(([name, host]) => ({ name, host })) }) as Pick<RunSummary, 'machines'>

/** One of four cores works, and the disk reads 100 times a second. */
function rowsOf(agent: string, count: number, { seconds = 1, lateMs = 0, disk = 'sda' } = {}) {
  const reads = 100 * seconds
  const machine: MachineSample = {
    seconds,
    cpu: { cores: 4, busySeconds: seconds, busiestCore: 1 },
    disks: [{ name: disk, reads, writes: 0, readBytes: 0, writtenBytes: 0, readMs: 0, writeMs: 0 }],
  }
  return Array.from({ length: count }, (_, at) => ({ agent, at: lateMs + 1000 * seconds * (at + 1), machine }))
}

it('agents on one host count it once, also after one of them is lost, and with rows of other lengths', () => {
  const perf = [rowsOf('a', 3), rowsOf('b', 8, { lateMs: 7 }), rowsOf('c', 3, { seconds: 4 }), rowsOf('d', 5)].flat()
  const rows = clientRowsOf(hostsOf({ a: 'h1', b: 'h1', c: 'h1', d: 'h2' }), perf)
  const busyOf = (host: string): number =>
    sum(rows, ({ name, sample }) => (name === host && sample.cpu?.busySeconds) || 0)

  expect(busyOf('h1')).toBeCloseTo(12, 1)
  expect(busyOf('h2')).toBe(5)
  expect(rows.map(({ endedAt }) => endedAt)).toEqual(rows.map(({ endedAt }) => endedAt).sort((a, b) => a - b))
})

it('a host has the disks of all its agents, each once', () => {
  const perf = [rowsOf('a', 2), rowsOf('b', 2, { disk: 'sdb' }), rowsOf('c', 2)].flat()
  const rows = clientRowsOf(hostsOf({ a: 'h', b: 'h', c: 'h' }), perf)
  const both = ['sda 100', 'sdb 100']
  expect(rows.map(({ sample }) => sample.disks?.map(({ name, reads }) => `${name} ${reads}`))).toEqual([both, both])
})

it('agents without a host name stay apart, and rows that know nothing are left out', () => {
  const unknown = [
    { agent: 'c', at: 1000 },
    { agent: 'c', at: 2000, machine: { seconds: 1 } },
  ]
  const rows = clientRowsOf(hostsOf({ a: '', b: '' }), [...rowsOf('a', 1), ...rowsOf('b', 1), ...unknown])
  expect(rows.map(({ name }) => name)).toEqual(['a', 'b'])
})
