/** A new metric needs one row in the table, and a value from the engine. CONTRIBUTING.md walks through it. */

import { expect, it, vi } from 'vitest'
import type { LiveOptions } from '../../../src/cli/live/live-report.ts'
import { Metrics } from '../../../src/cli/live/prometheus.ts'
import { ResultsSoFar } from '../../../src/cli/mod.ts'
import { compareRuns, judge, renderComparison, renderTable, reportOf } from '../../../src/cli/report/mod.ts'
import { gets, planOf, sketchOf } from '../results/runs.ts'

vi.mock('../../../src/cli/model/metrics.ts', async (original) => {
  const module = await original<typeof import('../../../src/cli/model/metrics.ts')>()
  const description = 'connections that were opened again'
  Object.assign(module.METRICS, {
    reconnects: { title: 'reconnects', description, unit: 'count', better: 'lower', agents: 'sum' },
  })
  return module
})

const END = { status: 'completed', reason: '', unilateral: false } as const

/** Two agents, each of which reports this count. */
function resultsWith(reconnects: number, keys = ''): ResultsSoFar {
  const plan = planOf(`name: read, type: execute${keys}`)
  const { start, decisions } = sketchOf(plan, [gets(10, 1, { metrics: { reconnects } })], { agents: ['a', 'b'] })
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) results.add(decision, false, 0)
  return results
}

it('is in summary.json, added up over the agents', () => {
  const [answer] = resultsWith(21).summary(END).answers
  expect(answer?.metrics).toContainEqual({ name: 'reconnects', op: null, value: 42, unit: 'count' })
})

it('is in the terminal and in the page', () => {
  const results = resultsWith(21)
  const shown = /reconnects\W+42|42 reconnects/
  expect(renderTable(results.summary(END))).toMatch(shown)
  expect(JSON.stringify(reportOf(results.folder(END, []), { madeBy: 'a test' }).overview)).toMatch(shown)
})

it('can be expected', () => {
  const { answers, verdict } = resultsWith(21, ', expect: { reconnects_below: 5 }').summary(END)
  expect(answers[0]?.expectations).toEqual([{ text: 'reconnects below 5', value: '42', isMet: false }])
  expect(verdict).toBe('not_met')
})

it('is compared and judged', () => {
  const comparison = compareRuns(resultsWith(1).summary(END), resultsWith(21).summary(END))
  expect(renderComparison(comparison)).toMatch(/reconnects +2 → 42/)
  expect(judge(comparison, 0.1).changes).toMatchObject([{ stage: 'read', name: 'reconnects', verdict: 'worse' }])
})

it('is in /metrics', async () => {
  const results = resultsWith(21)
  const status = () => ({ role: 'leader', term: 1, plan: null, clock: null, leader: null })
  const view = { plan: 1, sequence: 1, stages: [], agents: [], end: null }
  const node = {
    mesh: { name: 'a', peerId: 'peer-a', status, peers: () => [] },
    watch: { plan: { uid: 'made-up', view, summary: () => results.summary(END) } },
    runId: 'made-up',
    version: '',
  }
  const { body } = await new Metrics(node as unknown as LiveOptions).text('', { agents: 'own', stages: 'recent' })
  expect(body).toContain('paceline_answer{plan="1",stage="read",metric="reconnects",op="all",unit="count"} 42')
  expect(body).toContain('paceline_verdict{plan="1",verdict="passed"} 1')
})
