import { expect, it } from 'vitest'
import { newPlanView, withDecision, withMembers, withProgress } from '../../../src/agent/control/progress.ts'
import { totalsOf } from '../../../src/agent/control/totals.ts'
import { NOT_BEGUN } from '../../../src/io/mod.ts'
import { planOf, sketchOf } from '../../results/runs.ts'

it("counts a stage's time from its start, also if that start was heard a minute late", () => {
  const now = 1_000_000
  const { start } = sketchOf(planOf('type: execute'), [{ seconds: 1 }])
  const stages = [{ name: 'load', type: 'execute', expectedSeconds: 100 }]
  const attached = withDecision(newPlanView('run', stages, now), start, false, now)

  const view = withProgress(attached, start.members[0]?.peer ?? '', 1, { ...NOT_BEGUN, seconds: 60 }, now)
  expect([now - view.openedAt, totalsOf(view, now).secondsLeft]).toEqual([60_000, 40])
})

it('keeps counting the operations of a process that was replaced', () => {
  const { start } = sketchOf(planOf('type: execute'), [{ seconds: 1 }])
  const started = withDecision(newPlanView('run', [], 0), start, false, 0)
  const first = withProgress(started, start.members[0]?.peer ?? '', 1, { ...NOT_BEGUN, ops: 500 }, 0)

  const replaced = withMembers(first, { sequence: 1, members: start.members.map((one) => ({ ...one, peer: 'new' })) })
  expect(totalsOf(withProgress(replaced, 'new', 1, { ...NOT_BEGUN, ops: 20 }, 0), 0).ops).toBe(520)
})
