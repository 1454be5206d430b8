/** The samples that an agent has kept take the place of the joined ones in its report. */

import { expect, it } from 'vitest'
import { PerfLog } from '../../../src/io/engine/meters/samples.ts'
import { newBoard, newCounts, openBoard } from '../../../src/io/lanes/counters/board.ts'
import { Recorder } from '../../../src/io/lanes/counters/recorder.ts'
import { finerSamples } from '../../../src/results/tables/finer-samples.ts'
import { sum } from '../../../src/shared/numbers.ts'
import { machineInText, machineText } from '../../../src/work/machines/sample-text.ts'
import { OPS } from '../../../src/work/operations.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import { decodeResult, encodeResult } from '../../../src/work/results/result-codec.ts'
import type { PerfSample, Row } from '../../../src/work/results/rows.ts'

const STALL = { second: 23, ns: 5e8 }

/** 40.2 s after a warm-up of 2 s, on one of 10,000 agents, so its report only has 4 samples. Second `n` has `n` puts. */
function measured(): { readonly reported: readonly PerfSample[]; readonly kept: readonly Row[] } {
  const board = openBoard({ board: newBoard(1), counts: newCounts(1) }, 1)
  const recorder = new Recorder(board, 1)
  const log = new PerfLog([board], { agents: 10_000, intervalSeconds: 1, warmupSeconds: 2 })
  const kept: Row[] = []
  log.keepAll((sample) => kept.push(sample))

  for (let second = 1; second <= 42; second++) {
    for (let put = 0; put < second; put++) {
      recorder.success(OPS.indexOf('put'), 10, second === STALL.second && put === 0 ? STALL.ns : 1e6)
    }
    // A busy host takes some samples late.
    log.tick(second % 10 === 0 ? second + 0.3 : second)
  }
  return { reported: log.finish(42.2), kept }
}

const { reported, kept } = measured()
const opsOf = (samples: Iterable<PerfSample>): number[] => [...samples].map(({ ops }) => ops)

it('joined samples keep the highest latency and the histogram, also on their way to other agents', () => {
  expect(reported.length).toBeLessThanOrEqual(4)
  const slow = reported.filter(({ maxNs = 0 }) => maxNs > 2e6)
  expect(slow).toEqual([reported.find(({ second }) => second >= STALL.second)])
  expect((slow[0]?.maxNs ?? 0) / STALL.ns).toBeCloseTo(1.004, 2)
  expect(slow[0]?.histogram?.counts.at(-1)).toBe(1)
  expect(reported.map(({ histogram }) => sum(histogram?.counts ?? []))).toEqual(opsOf(reported))

  const result = { ...plainResult({ startedAt: 0, endedAt: 42_200 }), perf: reported }
  // The amounts of the host travel with three digits.
  const sent = reported.map((one) => ({ ...one, machine: machineInText(machineText(one.machine)) }))
  expect(decodeResult(encodeResult(result)).perf).toEqual(sent)
})

it('a whole file gives a row for every interval', () => {
  const rows = [...finerSamples(reported, kept)]
  expect(opsOf(rows)).toEqual(Array.from({ length: 42 }, (_, at) => at + 1))
  expect(rows.filter(({ warm }) => warm)).toHaveLength(2)
  expect(rows.filter(({ maxNs = 0 }) => maxNs > 2e6).map(({ second }) => second)).toEqual([STALL.second])
})

it.each([
  ['has a gap', kept.toSpliced(30, 1)],
  ['ends early', kept.slice(0, 30)],
  ['has a wrong count', kept.map((one, at) => (at === 30 ? { ...one, ops: 999 } : one))],
])('a file that %s leaves a joined row there, and the rows still add up', (_, damaged) => {
  const rows = [...finerSamples(reported, damaged)]
  expect(sum(opsOf(rows))).toBe(sum(opsOf(reported)))
  expect(opsOf(rows).slice(0, 2)).toEqual([1, 2])
  expect(rows).toContain(reported.find(({ second }) => second >= 31))
})

it('rows that a lost process could no longer report are left out, and so are those that come twice', () => {
  const earlier = reported.slice(0, -1)
  const rows = [...finerSamples(earlier, [...kept, ...kept])]
  expect(rows).toEqual(kept.filter(({ second }) => second <= (earlier.at(-1)?.second ?? 0)))
})
