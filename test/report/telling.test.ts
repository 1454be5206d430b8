/** What tells nothing isn't shown. */

import { describe, expect, it } from 'vitest'
import { kvCache } from '../../src/criteria/kinds/kv-cache/findings.ts'
import { shownGrid } from '../../src/report/compare/views/shown-table.ts'
import { shownEvents } from '../../src/report/events.ts'
import { overviewOf, recordOf, renderTable, shownRecord } from '../../src/report/mod.ts'
import { actionsTable } from '../../src/report/tables.ts'
import { measure, type Planted, plant } from '../explanations/model.ts'
import { Dice } from '../results/figures/generated-loads.ts'
import { gets, planOf, summaryOf } from '../results/runs.ts'
import { statsOf } from '../results/samples.ts'
import { compareRuns } from './compare/two-runs.ts'
import { stagedRun } from './made-up-reports.ts'

it('a p99 needs 100 operations, unless a limit has judged it. summary.json always has it', () => {
  const runOf = (count: number, keys = '') => summaryOf(planOf(`type: execute${keys}`), [gets(count, 7)])

  expect(renderTable(runOf(100))).toMatch(/p99\n.*100 ops\/s +7.00 ms$/m)
  expect(renderTable(runOf(99))).toMatch(/7.00 ms +- +7.00 ms\n[\s\S]*result\n.*99 ops\/s$/m)
  expect(renderTable(runOf(99, ', expect: { p99_below: 1s }'))).toContain('p99 7.00 ms')
  expect(runOf(99).stages[0]?.ops[0]?.p99Us).toBeGreaterThan(6900)
})

describe('a p99 of too few operations is left out', () => {
  const stage = summaryOf(planOf('type: execute'), [gets(100)]).stages[0] ?? expect.fail('no stage')
  const before = { opsPerSecond: 10, mibPerSecond: 0, p99Us: 7000 }
  const after = before

  it("of a record's steps, unless a limit has judged it. Its JSON has it", () => {
    const recordWith = (limit: string) => {
      const plan = planOf(`type: execute, steps: { concurrency: [1, 2] }, expect: { ${limit} }`)
      const summary = summaryOf(plan, [gets(99, 7), gets(100, 7)])
      return recordOf([{ name: 'plan', outline: summary.outline, summary, folder: null, reason: '' }])
    }
    const columnWith = (limit: string) => {
      const { columns = [], rows = [] } = shownRecord(recordWith(limit)).curves[0] ?? {}
      return rows.map(({ cells }) => cells[columns.findIndex(({ title }) => title === 'p99')]?.text)
    }

    expect(columnWith('max_below: 1s')).toEqual(['-', '7.00 ms'])
    expect(columnWith('p99_below: 1s')).toEqual(['7.00 ms', '7.00 ms'])
    expect(recordWith('max_below: 1s').runs[0]?.steps[0]?.figures.p99).toBeGreaterThan(6900)
  })

  it('of the table of events', () => {
    const times = { sequence: 1, at: 0, fromMs: 10_000, ms: 9900, isOpen: false }
    const event = { ...times, agents: [], agentCount: 0, before, during: after }
    const { rows } = shownEvents([{ ...event, kinds: ['slow'] }], { agents: 1 }).table
    expect(rows[0]?.cells.slice(-2).map(({ text }) => text)).toEqual(['7.00 ms', '-'])
  })

  it('of the table of commands', () => {
    const action = { name: 'restart', on: 'a', atMs: 10_000, ms: 5, exitCode: 0, reason: '', before, after }
    const { rows } = actionsTable([{ ...stage, seconds: 19.9, actions: [action] }])
    expect(rows[0]?.cells.slice(-2).map(({ text }) => text)).toEqual(['7.00 ms', '-'])
  })

  it('of the sentence about the prefixes of a KV cache', () => {
    const sentenceOf = (count: number) => {
      const shares = { hitShare: 1, memoryHitShare: 0, storageHitShare: 1 }
      const prefixes = { count, p50Us: 1000, p99Us: 7000, maxUs: 7000 }
      return kvCache.metrics.prefix_load.sentences([
        { ...stage, kvCache: { requests: 1, blocks: 1, ...shares, prefixes } },
      ])[0]
    }
    expect(sentenceOf(100)).toMatch(/1.00 ms \(p50\), 7.00 ms \(p99\)$/)
    expect(sentenceOf(99)).toMatch(/1.00 ms \(p50\)$/)
  })
})

it('the time to load a prefix is a p99, so it needs 100 prefixes, however many gets they had', () => {
  const runOf = (prefixes: number, ms = 777, keys = '') => {
    const plan = planOf(`name: s, type: replay, log: /trace.jsonl, cache_blocks: 10${keys}`)
    const { histogram } = statsOf('get', Array(prefixes).fill(1e6 * ms))
    return summaryOf(plan, [gets(1000, 1, { kvCache: { requests: 1, blocks: 1000, memoryHits: 0, histogram } })])
  }
  const shown = (prefixes: number, keys?: string): string => {
    const { headlines, answers, stages } = overviewOf(runOf(prefixes, 777, keys))
    return JSON.stringify([headlines, answers.map(({ figures }) => figures), stages])
  }
  const compared = (prefixes: number) => {
    const { table, trend } = compareRuns(runOf(prefixes), runOf(prefixes, 7))
    return JSON.stringify([shownGrid(table, [0, 1]), trend.text])
  }

  expect([shown(100), compared(100), shown(99, ', expect: { prefix_load_below: 9s }')]).toEqual(
    Array(3).fill(expect.stringContaining('778 ms')),
  )
  expect(shown(99) + compared(99)).not.toMatch(/778 ms|99 %/)
})

it('a pause that only a stalled agent makes possible is shown if a limit asks for it, with the reason', () => {
  const shownWith = (keys: string): string => {
    const stalls = [{ op: 'get', fromMs: 3000, ms: 1100 }] as const
    const { summary } = stagedRun(`duration: 10s${keys}`, [{ perSecond: 500, result: { pauses: [], stalls } }])
    expect(summary.answers[0]?.metrics).toContainEqual(
      expect.objectContaining({ name: 'pause', atLeast: 0, value: 1.1 }),
    )
    return JSON.stringify([overviewOf(summary), renderTable(summary)])
  }

  expect(shownWith('')).not.toContain('0 to 1.1 s')
  expect(shownWith(', expect: { pause_below: 1s }')).toMatch(/0 to 1.1 s[^"]*starved of CPU/)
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
