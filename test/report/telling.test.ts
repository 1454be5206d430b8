/** What tells nothing isn't shown. */

import { describe, expect, it } from 'vitest'
import { shownGrid } from '../../src/report/compare/views/shown-table.ts'
import { overviewOf, renderTable } from '../../src/report/mod.ts'
import { measure, type Planted, plant } from '../explanations/model.ts'
import { Dice } from '../results/figures/generated-loads.ts'
import { gets, planOf, summaryOf } from '../results/runs.ts'
import { compareRuns } from './compare/two-runs.ts'
import { stagedRun } from './made-up-reports.ts'

it('a p99 needs 100 operations, unless a limit has judged it. summary.json always has it', () => {
  const runOf = (count: number, keys = '') => summaryOf(planOf(`type: execute${keys}`), [gets(count, 7)])

  expect(renderTable(runOf(100))).toMatch(/p99\n.*100 ops\/s +7.00 ms$/m)
  expect(renderTable(runOf(99))).toMatch(/7.00 ms +- +7.00 ms\n[\s\S]*result\n.*99 ops\/s$/m)
  expect(renderTable(runOf(99, ', expect: { p99_below: 1s }'))).toContain('p99 7.00 ms')
  expect(runOf(99).stages[0]?.ops[0]?.p99Us).toBeGreaterThan(6900)
})

it('a comparison gives no change that is within chance', () => {
  const runAt = (perSecond: number) =>
    stagedRun(
      'repeat: 3',
      [0.9, 1, 1.1].map((share) => ({ perSecond: share * perSecond })),
    ).summary
  const cellAt = (perSecond: number) => {
    const { table } = compareRuns(runAt(1000), runAt(perSecond))
    return shownGrid(table, [0, 1]).rows[0]?.cells[1]
  }

  expect(cellAt(1030)).toMatchObject({ change: '', interval: expect.stringMatching(/^-\d+ to \+\d+ %$/) })
  expect(cellAt(3000)).toMatchObject({ change: '+200 %', answer: 'better' })
})

describe('whether reads on a FUSE mount reached the storage', () => {
  function toldWith(fromDisks: number, readsServers = true): string {
    const world = { hosts: 1, bytes: 2 ** 20, ms: 10, depths: [8], most: {}, readsServers, fromDisks }
    const planted = plant(world, new Dice(1))
    const works: Planted['works'] = planted.works.map((all) =>
      all.map(({ result, ...work }) =>
        result?.reach
          ? { ...work, result: { ...result, reach: { ...result.reach, on: 'files', fileSystems: ['fuse'] } } }
          : work,
      ),
    )
    const [summary, machines] = measure({ ...planted, works })
    expect(summary.checks).toContainEqual(expect.objectContaining({ name: 'reached_storage', result: 'unchecked' }))

    const { checks, findings } = overviewOf(summary, false, machines)
    return [...checks, ...findings].map(({ text }) => text).join('\n')
  }
  const UNKNOWN = 'It is unknown whether reads came from the storage'

  it("is unknown without the servers' counters, and if they are unclear", () => {
    expect(toldWith(1, false)).toContain(UNKNOWN)
    expect(toldWith(0.7)).toContain(UNKNOWN)
  })

  it("gets no line if the servers' disks have delivered them, or if caches have", () => {
    expect(toldWith(1)).not.toContain(UNKNOWN)
    expect(toldWith(0.02)).not.toContain(UNKNOWN)
    expect(toldWith(0.02)).toContain('caches or other servers delivered the rest')
  })
})
