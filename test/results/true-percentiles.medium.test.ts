/** A percentile over time is that of the operations in its time, however rows or agents were joined. */

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { History } from './histories.ts'
import { expectTrueCharts, expectTrueTotal } from './true-percentiles.ts'

let out: string
beforeEach(async () => {
  out = await mkdtemp(path.join(tmpdir(), 'paceline-percentiles-'))
})
afterEach(() => rm(out, { recursive: true }))

it('the joined rows of a bursty storage have true percentiles for each load, in the charts and in the total', async () => {
  const history = new History({
    seed: 1,
    agents: 2,
    seconds: 3700,
    shape: 'bursty',
    loads: [
      { name: 'small; "reads"', latencyMs: 0.3, opsPerSecond: 20 },
      { name: '=writes', latencyMs: 40, opsPerSecond: 5 },
    ],
    plants: [
      { kind: 'stall', from: 100.5, until: 130, agents: [1] },
      { kind: 'errors', from: 900, until: 910, share: 0.5 },
      { kind: 'latency', from: 2000, until: 3700, factor: 2, agents: [0] },
    ],
  })
  const dir = await history.writeFolder(out)

  const { loads = [] } = await expectTrueCharts(history, dir)
  expect(loads.map(({ name }) => name)).toEqual(['small; "reads"', '=writes'])
  expect(await expectTrueTotal(history, dir)).toBe(1850)
})
