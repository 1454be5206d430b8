/** One row and a value from the engine bring a metric everywhere. EXTENDING.md describes both ways to report the value. */

import { describe, expect, it, vi } from 'vitest'
import type { LiveOptions } from '../../src/agent/live/live-report.ts'
import { Metrics } from '../../src/agent/live/prometheus.ts'
import { comparisonInTerminal, renderTable, reportOf } from '../../src/report/mod.ts'
import type { StageResult } from '../../src/work/types.ts'
import { compareRuns } from '../report/compare/two-runs.ts'
import { ResultsSoFar } from '../results/outlined.ts'
import { gets, planOf, sketchOf } from '../results/runs.ts'

vi.mock('../../src/criteria/metrics.ts', async (original) => {
  const module = await original<typeof import('../../src/criteria/metrics.ts')>()
  const description = 'connections that were opened again'
  Object.assign(module.METRICS, {
    reconnects: { title: 'reconnects', description, unit: 'count', better: 'lower', agents: 'sum' },
  })
  return module
})

const END = { status: 'completed', ending: null, unilateral: false } as const

/** Two agents, each of which reports this. */
function resultsWith(reported: Partial<StageResult>, keys = ''): ResultsSoFar {
  const plan = planOf(`name: read, type: execute${keys}`)
  const { start, decisions } = sketchOf(plan, [gets(10, 1, reported)], { agents: ['a', 'b'] })
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) results.add(decision, false, 0)
  return results
}

describe.each([
  {
    name: 'busy',
    title: 'accelerators busy',
    way: "a kind's findings",
    better: { accelerators: { count: 1, busy: 1, needed: 0.25 } },
    worse: { accelerators: { count: 1, busy: 0.5, needed: 0.25 } },
    value: 50,
    unit: '%',
    shown: /accelerators busy\W+50/,
    limit: 'busy_above: 95%',
    expectation: { text: 'accelerators busy above 95 %', value: '50 %' },
    change: /accelerators busy +100.* 50/,
  },
  {
    name: 'reconnects',
    title: 'reconnects',
    way: 'a plain count',
    better: { metrics: { reconnects: 1 } },
    worse: { metrics: { reconnects: 21 } },
    value: 42,
    unit: 'count',
    shown: /reconnects\W+42|42 reconnects/,
    limit: 'reconnects_below: 5',
    expectation: { text: 'reconnects below 5', value: '42' },
    change: /reconnects +2 .* 42/,
  },
])('the metric $name, from $way', ({ name, title, better, worse, value, unit, shown, limit, expectation, change }) => {
  it('is in summary.json, joined over the agents', () => {
    const [answer] = resultsWith(worse).summary(END).answers
    expect(answer?.metrics).toContainEqual({ name, op: null, value, unit })
  })

  it('is in the terminal and in the page', () => {
    const results = resultsWith(worse)
    expect(renderTable(results.summary(END))).toMatch(shown)
    expect(JSON.stringify(reportOf(results.folder(END, []), { madeBy: 'a test' }).overview)).toMatch(shown)
  })

  it('can be expected', () => {
    const { answers, verdict } = resultsWith(worse, `, expect: { ${limit} }`).summary(END)
    expect(answers[0]?.expectations).toEqual([{ ...expectation, isMet: false }])
    expect(verdict).toBe('not_met')
  })

  it('is compared and judged', () => {
    const comparison = compareRuns(resultsWith(better).summary(END), resultsWith(worse).summary(END), {
      failAbove: 0.1,
    })
    expect(comparisonInTerminal(comparison)).toMatch(change)
    expect(comparison.judgement?.changes).toMatchObject([{ stage: 'read', name: title, verdict: 'worse' }])
  })

  it('is in /metrics', async () => {
    const results = resultsWith(worse)
    const state = () => ({ term: 1, isInPlan: false, clock: null })
    const view = { plan: 1, sequence: 1, stages: [], agents: [], end: null }
    const node = {
      standpoint: {
        name: () => 'a',
        peerId: 'a',
        state,
        peers: () => [],
        leader: () => 'a',
        isLeader: () => true,
        isCutOff: () => false,
      },
      watch: { shown: { uid: 'made-up', view, summary: () => results.summary(END) } },
      runId: 'made-up',
      version: '',
    }
    const { body } = await new Metrics(node as unknown as LiveOptions).text('', { agents: 'own', stages: 'recent' })
    expect(body).toContain(`paceline_answer{plan="1",stage="read",metric="${name}",op="all",unit="${unit}"} ${value}`)
    expect(body).toContain('paceline_verdict{plan="1",verdict="passed"} 1')
  })
})
