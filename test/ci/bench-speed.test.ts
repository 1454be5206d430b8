/** `npm run bench -- speed` makes its table from the turns of other benchmarks. */

import { spawnSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { PARTS, type Row } from '../../bench/speed/parts.ts'
import { speedText, withSpeedText } from '../../bench/speed/text.ts'
import { MAX_WIDTH } from '../../docs/sections/table.ts'
import { read, root } from '../docs/pages.ts'

const SETTING = {
  version: '1.2.3 (commit 1a2b3c4d)',
  machine: '2 cores of a CPU, 24 GiB, Linux 6.1, ext4',
  programs: ['Node 26.1.0', 'fio 3.33'],
}

const rowsOf = (benchmark: string, json: unknown): Row[] =>
  PARTS.find((part) => part.benchmark === benchmark)?.rowsOf(json) ?? []

/** The rows of the table, without its head and its padding. */
function cellsOf(rows: readonly Row[]): string[][] {
  const lines = speedText(rows, SETTING).match(/^\|.*/gm) ?? []
  return lines.slice(2).map((line) =>
    line
      .slice(2, -2)
      .split(' | ')
      .map((cell) => cell.trim()),
  )
}

function engineRows(rates: Readonly<Record<string, number[]>>): Row[] {
  const lines = Object.entries(rates).map(([system, turns]) => ({
    case: { name: '4 KiB random write, direct' },
    system,
    figures: turns.map((rate) => ({ ops: 2 * rate, bytes: 0, seconds: 2, cpuUsPerOp: 1 })),
  }))
  return rowsOf('engine', lines)
}

function s3Rows(rates: Readonly<Record<string, number>>): Row[] {
  const lines = ['get-4k-tls', 'get-10m-tls', 'put-10m-tls'].flatMap((name) =>
    Object.entries(rates).map(([client, perCpuSecond]) => ({
      case: name,
      client,
      figures: [{ perCpuSecond }, { perCpuSecond }],
    })),
  )
  return rowsOf('s3', lines)
}

const linesRows = (): Row[] =>
  rowsOf('lines', [
    { job: 'write-1m-q1', paceline: [50, 50], fio: [100, 100] },
    { job: 'randread-4k-q32', paceline: [200, 800], fio: [100, 100] },
  ])

it("shows a loss beside fio's fastest variant, with its range, and no row for a missing elbencho", () => {
  const rows = engineRows({ fio: [50, 50], 'fio-ring1': [100, 100], node: [90, 94], itself: [90, 94] })
  expect(cellsOf(rows)).toEqual([
    ['4 KiB random writes, direct I/O, 16 at once', '90 ops/s', 'fio: 100', '0.90 (0.90 to 0.94)'],
  ])
})

it('shows the figures that give the ratio, and not the median of each tool', () => {
  const node = [35, 60, 70]
  const [cells] = cellsOf(engineRows({ fio: [100, 75, 100], node, itself: node }))
  expect(cells?.slice(1)).toEqual(['70 ops/s', 'fio: 100', expect.stringMatching(/^0\.70 \(0\.35 to 0\.80\)/)])
})

it('calls a ratio noisy if Paceline differs from itself', () => {
  const rows = engineRows({ elbencho: [100, 100], node: [90, 90], itself: [60, 60] })
  expect(cellsOf(rows)[0]?.slice(2)).toEqual(['elbencho: 100', '0.90 (0.90 to 0.90), noisy'])
})

it("has the geometric mean of fio's commands in each turn, and the worst command", () => {
  const [, mean, worst] = cellsOf(linesRows())
  expect(mean?.at(-1)).toBe('1.00 (1.00 to 2.00), noisy')
  expect(worst).toEqual([
    expect.stringContaining('write-1m-q1'),
    '50 ops/s',
    'fio with libaio: 100',
    '0.50 (0.50 to 0.50)',
  ])
})

it('gives S3 rates for a second of CPU time, beside warp or else the bare client', () => {
  const rates = { paceline: 80, itself: 80, bare: 160 }
  expect(cellsOf(s3Rows({ ...rates, warp: 100 })).map((cells) => cells.slice(1, 3))).toEqual([
    ['80 ops per CPU second', 'warp: 100'],
    ['800 MiB per CPU second', 'warp: 1,000'],
    ['800 MiB per CPU second', 'warp: 1,000'],
  ])
  expect(cellsOf(s3Rows(rates))[0]?.[2]).toBe('bare client: 160')
})

it('counts a shorter barrier as faster', () => {
  const lines = Object.entries({ paceline: 10, itself: 10, etcd: 20 }).map(([system, ms]) => ({
    system,
    blocks: [{ release: [ms] }, { release: [ms] }],
  }))
  expect(cellsOf(rowsOf('barrier', lines))[0]?.slice(1)).toEqual(['10 ms', 'etcd: 20', '2.00 (2.00 to 2.00)'])
})

it.each([[[100]], [[100, 0]]])('makes no table if a turn has no figure: %j', (fio) => {
  expect(() => cellsOf(engineRows({ fio, node: [90, 90], itself: [90, 90] }))).toThrow(/no figure/)
})

it('replaces only the table of the README, also a second time, and keeps its lines short', () => {
  const readme = read('bench/speed/README.md')
  const widest = [...linesRows(), ...s3Rows({ paceline: 123_456, itself: 1, bare: 123_456 })]
  const text = speedText(widest, SETTING)
  const once = withSpeedText(readme, text)

  expect(once).toContain(`## The table\n\n${text}\n\n`)
  expect(once.split('## The table')[0]).toBe(readme.split('## The table')[0])
  expect(once.split(`${text}\n\n`)[1]).toBe(readme.split('#noise).\n\n')[1])
  expect(withSpeedText(withSpeedText(readme, speedText(linesRows(), SETTING)), text)).toBe(once)
  expect(text.split('\n').filter((line) => line.length > MAX_WIDTH)).toEqual([])
})

it.each([
  [[], /Name one folder/],
  [['package.json'], /isn't a folder/],
  [['.', '--quick', '--write'], /don't belong in the README/],
])('refuses the arguments %j', (args, message) => {
  const ran = spawnSync(process.execPath, ['bench/main.ts', 'speed', ...args], { cwd: root, encoding: 'utf8' })
  expect(ran).toMatchObject({ status: 2, stderr: expect.stringMatching(message) })
})
