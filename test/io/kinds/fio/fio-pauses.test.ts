import { expect, it } from 'vitest'
import type { FioDocument } from '../../../../src/io/kinds/fio/output.ts'
import { FioPauses } from '../../../../src/io/kinds/fio/pauses.ts'

/** A report: its time, and the writes that have ended since the last one, by latency in ms. */
type Report = readonly [atMs: number, writes: Readonly<Record<number, number>>, stalledMs?: number]

function foundIn(reports: readonly Report[]) {
  const pauses = new FioPauses()
  const bins: Record<number, number> = {}
  for (const [atMs, writes, stalledMs = 0] of reports) {
    for (const [ms, count] of Object.entries(writes)) bins[Number(ms) * 1e6] = (bins[Number(ms) * 1e6] ?? 0) + count
    const N = Object.values(bins).reduce((sum, count) => sum + count, 0)
    const latency = { N, max: Math.max(...Object.keys(bins).map(Number)), min: 0, mean: 0, bins: { ...bins } }
    const write = { total_ios: N, io_bytes: 0, runtime: atMs, lat_ns: latency, clat_ns: latency }
    const none = { N: 0, max: 0, min: 0, mean: 0, bins: {} }
    const idle = { total_ios: 0, io_bytes: 0, runtime: 0, lat_ns: none, clat_ns: none }
    const document = {
      jobs: [{ 'job options': {}, write, read: idle, trim: idle, sync: idle }],
    } as unknown as FioDocument
    pauses.read(document, atMs, stalledMs)
  }
  return pauses.found()
}

const pausesIn = (reports: readonly Report[]) => foundIn(reports).pauses

const usual = { 1: 1000 }
const before: Report[] = [
  [1000, usual],
  [2000, usual],
]

it('finds a pause in which fio reported nothing', () => {
  expect(pausesIn([...before, [7500, { 1: 500, 5000: 1 }], [8500, usual]])).toEqual([
    { op: 'write', fromMs: 2500, ms: 5000 },
  ])
})

it('finds a short pause between reports that went on', () => {
  const reports: Report[] = [...before, [3000, { 1: 900 }], [4000, {}], [5000, { 1: 100, 2000: 1 }], [6000, usual]]
  expect(pausesIn(reports)).toMatchObject([{ ms: 2000 }])
})

it.each<[string, Report[]]>([
  ['other writes went on', [...before, [7500, { 1: 5000, 5000: 1 }]]],
  ['one write was slow among many', [...before, [3000, usual], [4000, { 1: 1000, 1800: 1 }]]],
  ['the job only waited for its next write', [...before, [3000, {}], [4000, {}], [5000, usual]]],
  ['the host stood still', [...before, [7500, { 1: 500, 5000: 1 }, 5000]]],
  ['all writes are slow', [1, 2, 3].map((n) => [3000 * n, { 3000: 1 }])],
])('finds none if %s', (_, reports) => expect(pausesIn(reports)).toEqual([]))

it.each<[string, Report, number[]]>([
  ['has hung if others went on', [7500, { 1: 5000, 5000: 1 }], [5000]],
  ['is only a pause if no others did', [7500, { 1: 500, 5000: 1 }], []],
  ['has not hung if the host stood still', [7500, { 1: 500, 5000: 1 }, 5000], []],
])('a write of 5 s %s', (_, report, lengths) => {
  expect(foundIn([...before, report]).partialOutages.map(({ ms }) => ms)).toEqual(lengths)
})
