import { expect, it } from 'vitest'
import { seriesOf } from '../../../src/report/timeline/series.ts'
import type { ReportStage } from '../../../src/report/types.ts'
import { stageTotalOf } from '../../../src/results/tables/total-log.ts'
import { EMPTY_SAMPLE } from '../../../src/work/results/rows.ts'

it('has fewer intervals if the wide histograms of many loads would fill the page', () => {
  const seconds = 600
  const histogram = { first: 200, counts: new Array<number>(200).fill(50_000) }
  const work = { ops: 1e7, bytes: 0, errors: 0, histogram }
  const loads = Array.from({ length: 8 }, (_, at) => ({ ...work, name: `load-${at}`, meanNs: 1e6, maxNs: 1e9 }))
  const rows = Array.from({ length: seconds }, (_, at) => ({
    ...EMPTY_SAMPLE,
    ...work,
    from: at,
    second: at + 1,
    loads,
  }))
  const stage = { sequence: 1, from: 0, agents: [{ name: 'a', from: 0, to: seconds }] } as unknown as ReportStage

  const perf = rows.map((row) => ({ ...row, agent: 'a', stage: '', sequence: 1, at: 0 }))

  const [series] = seriesOf([stage], { perf, totals: [stageTotalOf(1, rows)], observed: [] })

  expect(JSON.stringify(series).length).toBeLessThan(2_000_000)
  expect(series?.total.opsPerSecond).toEqual(new Array(200).fill(8e7))
})
