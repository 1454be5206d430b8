import { expect, it } from 'vitest'
import { seriesOf } from '../../../src/report/timeline/series.ts'
import type { ReportStage } from '../../../src/report/types.ts'
import type { PerfRow } from '../../../src/results/mod.ts'

it('has fewer intervals if the wide histograms of many loads would fill the page', () => {
  const seconds = 600
  const histogram = { first: 200, counts: new Array<number>(200).fill(50_000) }
  const work = { ops: 1e7, bytes: 0, errors: 0, histogram }
  const loads = Array.from({ length: 8 }, (_, at) => ({ ...work, name: `load-${at}`, meanNs: 1e6, maxNs: 1e9 }))
  const rows = Array.from({ length: seconds }, (_, at) => ({ ...work, second: at + 1, p50Us: 1, p99Us: 1, loads }))
  const stage = { sequence: 1, from: 0, agents: [{ name: 'a', from: 0, to: seconds }] } as unknown as ReportStage

  const [series] = seriesOf([stage], [{ sequence: 1, agent: 'a', rows: rows as unknown as PerfRow[] }])

  expect(JSON.stringify(series).length).toBeLessThan(2_000_000)
  expect(series?.total.opsPerSecond).toEqual(new Array(200).fill(1e7))
})
