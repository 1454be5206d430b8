/** What the terminal and a log file say about work that takes long. */

import { expect, it } from 'vitest'
import { newPlanView, type PlanView, withProgress } from '../../../src/agent/control/progress.ts'
import { totalsOf } from '../../../src/agent/control/totals.ts'
import { renderBlock } from '../../../src/cli/terminal/live-lines.ts'
import { plainStatus } from '../../../src/cli/terminal/plain-lines.ts'
import { NOT_BEGUN } from '../../../src/io/mod.ts'
import type { StageProgress } from '../../../src/work/types.ts'

const NOW = 100_000

/** A stage that began 100 s ago. Each agent has sent these reports; one without reports is done. */
function viewOf(expectedSeconds: number | null, reports: Record<string, Partial<StageProgress>[]>): PlanView {
  const agents = Object.entries(reports).map(([name, own]) => {
    return { peer: name, name, state: own.length === 0 ? 'ready' : 'working', progress: null } as const
  })
  let view: PlanView = { ...newPlanView('run', [{ name: 'work', type: '', expectedSeconds }], 0), sequence: 1, agents }
  for (const [name, own] of Object.entries(reports)) {
    for (const report of own) view = withProgress(view, name, 1, { ...NOT_BEGUN, ...report }, NOW)
  }
  return view
}

it('shows the names listed and for whom the start waits, without a percentage', () => {
  const view = viewOf(10, { a: [{ listed: 9000, isArmed: true }], b: [{ listed: 3000 }] })
  expect(plainStatus(view, NOW)).toMatch(/preparing the load, 12,000 names listed by 2 agents, waiting for b$/)
  const block = renderBlock(view, { width: 100, color: false, now: NOW }).join('\n')
  expect(block).toContain('12,000 names listed by 2 agents   waiting for b')
  expect(block).not.toMatch(/%|left/)
})

it('takes the time left from the slowest agent', () => {
  const view = viewOf(null, { a: [], b: [{ seconds: 100, done: 0.75 }], c: [{ seconds: 100, done: 0.25 }] })
  expect(plainStatus(view, NOW)).toMatch(/66%, 5m 00s left, waiting for b, c$/)
})

it('estimates the time left early in a long prepare', () => {
  expect(totalsOf(viewOf(null, { a: [{ seconds: 100, done: 0.01 }] }), NOW).secondsLeft).toBeCloseTo(9900)
})

it('estimates a resumed prepare from the speed of its puts', () => {
  const reports = Array.from({ length: 91 }, (_, at) => ({ seconds: 10 + at, done: 0.9 + at / 10_000 }))
  expect(totalsOf(viewOf(null, { a: reports }), NOW).secondsLeft).toBeCloseTo(910)
})

it("shows no percentage while an agent doesn't know its amount of work", () => {
  expect(totalsOf(viewOf(null, { a: [], b: [{ seconds: 100 }] }), NOW)).toMatchObject({ done: null, secondsLeft: null })
})

it('shows the bytes of operations that outlast the duration, instead of 100%', () => {
  const view = viewOf(10, { a: [{ seconds: 100, done: 1, bytesPerSecond: 2 ** 20, unfinishedBytes: 100 * 2 ** 20 }] })
  expect(plainStatus(view, NOW)).toMatch(/100 MiB in unfinished operations$/)
})

it('counts down between two slow operations, and names an agent whose work stands still', () => {
  const steady = [20, 40].map((seconds) => ({ seconds, done: seconds / 200 }))
  expect(totalsOf(viewOf(null, { a: [...steady, { seconds: 45, done: 0.2 }] }), NOW).secondsLeft).toBeCloseTo(155)
  const stuck = viewOf(null, { a: [...steady, { seconds: 90, done: 0.2 }] })
  expect(plainStatus(stuck, NOW)).toMatch(/20%, no progress on a for 50 s$/)
})
