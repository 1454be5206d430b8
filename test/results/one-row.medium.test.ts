/** The log, the charts, the zoom, windows and the live view show the same figures for the same time, and those of the planted operations. */

import { expect, it } from 'vitest'
import { measuredRun, measurementsInCsv, reportOf } from '../../src/report/mod.ts'
import { figuresIn } from '../../src/report/page/charts/intervals.ts'
import type { StageSeries } from '../../src/report/types.ts'
import { readResults } from '../../src/results/folder/reader.ts'
import { medianOf, sum } from '../../src/shared/numbers.ts'
import { workIn } from '../../src/work/results/row-lines.ts'
import { sumOfSamples } from '../../src/work/results/rows.ts'
import { tempFolder } from '../io/helpers.ts'
import { recordsIn } from '../report/machines/csv-records.ts'
import { windowsOf } from '../report/window/reading.ts'
import { Prng } from '../sim/prng.ts'
import { tableOf } from './long-stage.ts'
import { OPS_PER_SECOND, type PlantedOperation, plantedRun, SECONDS, TRAITS, USUAL_NS_MAX } from './planted-rows.ts'

const CASES = [
  ...TRAITS.map((trait) => [trait]),
  ...Array.from({ length: 12 }, (_, seed) => {
    const prng = new Prng(100 + seed)
    return TRAITS.filter(() => prng.next() < 0.45)
  }),
].map((traits, at) => ({ seed: at + 1, traits }))

/** A page has five digits, and a log whole microseconds. */
function figures(ops: number, maxUs: number | null | undefined, p99Us: number | null | undefined) {
  const near = (us: number | null | undefined) => (us ? expect.closeTo(us, -Math.log10(2 + us / 5000)) : 0)
  return { exact: [Math.round(ops), maxUs || 0, p99Us || 0], near: [Math.round(ops), near(maxUs), near(p99Us)] }
}

function zoomed(series: StageSeries, line: string, from: number, to: number) {
  const own = line === '' ? series.total : (series.loads?.find(({ name }) => name === line) ?? expect.unreachable(line))
  // A zoom takes the intervals that it touches, and the live view's rows end at whole seconds.
  const { opsPerSecond, maxUs, p99Us } = figuresIn(series, own, {
    from: series.from + from + 0.1,
    to: series.from + to - 0.1,
  })
  const bounds = [0, ...series.ends]
  const seconds = (bounds.find((end) => end >= to - 0.1) ?? 0) - (bounds.findLast((end) => end <= from + 0.1) ?? 0)
  return figures(opsPerSecond * seconds, maxUs, p99Us).exact
}

it.each(CASES)('all views agree with $traits (seed $seed)', async ({ seed, traits }) => {
  const { dir, live, operations } = await plantedRun(tempFolder(), seed, new Set(traits))
  const folder = await readResults(dir)
  const { rows = [], lines = [] } = folder.totals[0] ?? {}
  const [series = expect.unreachable()] = reportOf(folder, { madeBy: '' }).series
  const liveSeries = live.series(1, 0, SECONDS) ?? expect.unreachable()
  const names = [...new Set(['', ...operations.map(({ line }) => line)])]

  expect(sum(await tableOf(dir, 'perf_log_all.tsv'), (cell) => Number(cell('ops')))).toBe(operations.length)
  expect(sum(folder.perf, ({ ops }) => ops)).toBe(operations.length)
  expect((series.loads ?? []).map(({ name }) => name).sort()).toEqual(names.slice(1).sort())

  const prng = new Prng(seed)
  const isWhole = (second: number): boolean => Math.abs(second - Math.round(second)) < 0.02
  const edges = series.ends.slice(0, -1).filter(isWhole)
  const spans = edges.slice(0, -1).flatMap((from, at) => [
    { from, to: edges[at + 1] as number },
    { from, to: edges[prng.int(at + 1, edges.length - 1)] as number },
  ])
  expect(spans.length).toBeGreaterThan(20)

  for (const batch of [spans.slice(0, 60), spans.slice(60)].filter(({ length }) => length > 0)) {
    const windows = await windowsOf(dir, ...batch.map(({ from, to }) => `${Math.round(from)}..${Math.round(to)}`))
    for (const [at, { from, to }] of batch.entries()) {
      const total = sumOfSamples(rows.filter((row) => row.from > from - 0.01 && row.second < to + 0.01))
      const part = windows[at]?.parts[0] ?? expect.unreachable()

      for (const name of names) {
        const where = `${name} from ${from} to ${to}`
        const logged = workIn(total, lines.find((line) => line.name === name) ?? {})
        const { near } = figures(logged.ops, (logged.maxNs ?? 0) / 1000, logged.p99Ns / 1000)
        const { window } = name === '' ? part : ([...part.loads, ...part.kinds].find((one) => one.name === name) ?? {})

        expect(figures(window?.ops ?? 0, window?.maxUs, window?.p99Us).exact, `window ${where}`).toEqual(near)
        expect(zoomed(series, name, from, to), `zoom ${where}`).toEqual(near)
        expect(zoomed(liveSeries, name, from, to), `live ${where}`).toEqual(near)
        expect(part.window?.maxUs ?? 0, where).toBeLessThanOrEqual(part.whole?.maxUs ?? 0)
        const own = operations.filter(({ line }) => name === '' || line === name)
        expectWithinOneRow(logged, own, { from, to, row: series.step }, where)
      }
    }
  }
})

function expectWithinOneRow(
  { ops, maxNs = 0 }: { ops: number; maxNs?: number | undefined },
  operations: readonly PlantedOperation[],
  { from, to, row }: { from: number; to: number; row: number },
  where: string,
): void {
  const [least = [], most = []] = [-row, row].map((more) =>
    operations.filter(({ second }) => second > from - more && second <= to + more),
  )
  // What an agent did in the second in which it stopped is only counted when it goes on.
  const slack = 4 * 2 * OPS_PER_SECOND
  const highest = (some: readonly PlantedOperation[]): number => Math.max(0, ...some.map(({ ns }) => ns))
  expect(ops, where).toBeGreaterThanOrEqual(least.length - slack)
  expect(ops, where).toBeLessThanOrEqual(most.length + slack)
  expect(maxNs, where).toBeGreaterThanOrEqual(highest(least) - USUAL_NS_MAX)
  expect(maxNs, where).toBeLessThanOrEqual(1.01 * highest(most) + USUAL_NS_MAX)
}

it('has the slowest, the median and the fastest second on the page, in a window and in CSV', async () => {
  const { dir } = await plantedRun(tempFolder(), 1, new Set(['stall', 'mix']))
  const folder = await readResults(dir)
  const log = await tableOf(dir, 'perf_log_all.tsv')
  const rankedIn = (column: string) => {
    const rates = log.map((cell) => Number(cell(column)))
    const [slowest, median, fastest] = [Math.min(...rates), medianOf(rates), Math.max(...rates)].map((rate) =>
      expect.closeTo(rate, -0.3),
    )
    return { slowest, median, fastest }
  }

  const { ranges } = reportOf(folder, { madeBy: '' })
  const [window] = await windowsOf(dir, '0..')
  const csv = recordsIn(measurementsInCsv([measuredRun(folder.summary, { totals: folder.totals })]))
  const puts = csv.find(({ op }) => op === 'put') ?? expect.unreachable()

  expect(ranges.map(({ name, opsPerSecond, rowSeconds }) => [name, opsPerSecond, rowSeconds])).toEqual([
    ['', rankedIn('iops'), 1],
    ['reads', rankedIn('get_iops'), 1],
    ['writes', rankedIn('put_iops'), 1],
  ])
  expect(window?.parts[0]?.window?.range?.opsPerSecond).toEqual(rankedIn('iops'))
  const [slowest, median, fastest] = ['slowest', 'median', 'fastest'].map((rank) =>
    Number(puts[`${rank}_ops_per_second`]),
  )
  expect({ slowest, median, fastest }).toEqual(rankedIn('put_iops'))
})

it('says so if the rows are longer than a second', async () => {
  const { dir } = await plantedRun(tempFolder(), 1, new Set(['joined rows']))
  const [window] = await windowsOf(dir, '10..30')

  expect(reportOf(await readResults(dir), { madeBy: '' }).ranges[0]?.rowSeconds).toBe(2)
  expect(window?.parts[0]?.notes).toContain('The rows are 2 s long, so single seconds may have been slower or faster.')
})
