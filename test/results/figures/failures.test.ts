/** A stage in which operations failed, or which lacks an agent, says so: in its outcome, its notes and the table. */

import { expect, it } from 'vitest'
import { type RunSummary, renderTable } from '../../../src/cli/mod.ts'
import { exitOf, summarySchema } from '../../../src/criteria/mod.ts'
import { failuresOf } from '../../../src/results/figures/failures.ts'
import { withFailureClasses } from '../../../src/results/folder/migrations/failures.ts'
import type { OpStats } from '../../../src/work/results/result-schema.ts'
import { messagesOf } from '../messages.ts'
import { ResultsSoFar } from '../outlined.ts'
import { madeUpRun, type StageSketch, type Work } from '../samples.ts'

const latenciesNs = (count: number) => Array.from({ length: count }, () => 1000)
const MISSING = 'does not exist (ENOENT)'
const FULL = 'no space left on the device (ENOSPC)'

function summaryOf(agents: readonly string[], ...stages: readonly StageSketch[]): RunSummary {
  const { start, decisions } = madeUpRun({ agents, stages })
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) results.add(decision, false, 0)
  return results.summary({ status: 'completed', ending: null, unilateral: false })
}

function read(works: Readonly<Record<string, Work>>): StageSketch {
  return { name: 'read', leader: 'alpha', term: 1, works }
}

it('failed operations make a stage degraded, with their share and the most frequent reasons', () => {
  const works = {
    alpha: { seconds: 1, latenciesNs: latenciesNs(900), failures: { [MISSING]: 80, [FULL]: 10 } },
    beta: { seconds: 1, latenciesNs: latenciesNs(990), failures: { [FULL]: 20 } },
  }
  const summary = summaryOf(['alpha', 'beta'], read(works))
  const [stage] = summary.stages
  expect(stage).toMatchObject({
    outcome: 'degraded',
    diagnostics: [{ text: `110 of 2,000 gets failed (5.5 %): ${MISSING}; ${FULL}` }],
    failures: [{ op: 'get', failed: 110, of: 2000, agents: ['alpha', 'beta'], reasons: [MISSING, FULL] }],
  })
  expect(renderTable(summary)).toContain('110 of 2,000 gets failed (5.5 %)')
  expect(exitOf('completed', summary.verdict)).toBe(0)
})

it('failures on one agent of several are attributed to it', () => {
  const works = {
    alpha: { seconds: 1, latenciesNs: latenciesNs(9999) },
    beta: { seconds: 1, latenciesNs: latenciesNs(9999), failures: { [MISSING]: 2 } },
  }
  const [stage] = summaryOf(['alpha', 'beta'], read(works)).stages
  expect(messagesOf(stage)).toEqual([`2 of 20,000 gets failed (under 0.1 %), all on beta: ${MISSING}`])
})

it('a stage that failed on all agents ends a completed run with exit code 1', () => {
  const works = { alpha: { seconds: 1, failed: '50 % of all operations failed' } }
  const summary = summaryOf(['alpha'], { ...read(works), policy: 'best_effort' })
  expect(summary.stages[0]?.outcome).toBe('failed')
  expect(exitOf('completed', summary.verdict)).toBe(1)
  expect(exitOf('quorum_lost', summary.verdict)).toBe(3)
})

it('stages after the loss of an agent say that it took no part', () => {
  const work = { seconds: 1, latenciesNs: latenciesNs(10) }
  const all = { alpha: work, beta: work, gamma: work, delta: work }
  const { delta: _, ...rest } = all
  const summary = summaryOf(
    ['alpha', 'beta', 'gamma', 'delta'],
    read(all),
    { ...read(rest), excluded: [{ name: 'delta', reason: 'dead' }] },
    read(rest),
  )
  expect(summary.stages.map((one) => [one.outcome, one.absent, messagesOf(one)])).toEqual([
    ['complete', [], []],
    ['degraded', [], ['delta was lost', "Results don't include delta"]],
    ['degraded', ['delta'], ['delta took no part: lost or excluded in an earlier stage']],
  ])
  expect(renderTable(summary)).toContain('2 read | degraded: delta was lost | 3 of 4 agents')
  expect(renderTable(summary)).toMatch(/3 read \| degraded: delta took no part.* \| 3 of 4 agents/)
  const warnings = renderTable(summary)
    .split('\n')
    .filter((line) => line.includes('delta') && !line.includes(' | ') && !line.includes('agent lost'))
  expect(warnings).toEqual([expect.stringContaining("! delta was lost. Results don't include it (stage")])
})

it('classes come from the agents, not from the words, and wrong data is reported with its object', () => {
  const stats = [{ op: 'get', count: 9, errors: 6 } as OpStats]
  const busy = { op: 'get', class: 'busy', reason: MISSING, count: 2 } as const
  const wrong = { op: 'get', code: 'CORRUPT', class: 'wrong_data', reason: 'odd', object: 'a.dat', count: 3 } as const
  const result = { stats, failures: [wrong, busy, { ...busy, reason: 'later' }] }
  expect(failuresOf([{ agent: 'a', result }])).toMatchObject([
    { classes: ['busy', 'wrong_data'], reasons: ['a.dat: odd', MISSING, 'later'] },
  ])
})

it('the failures in an older summary get their classes when it is read', () => {
  const works = { alpha: { seconds: 1, latenciesNs: latenciesNs(90), failures: { [MISSING]: 8, [FULL]: 1 } } }
  const old = JSON.stringify(summaryOf(['alpha'], read(works)), (key, value) => (key === 'classes' ? undefined : value))
  expect(summarySchema.parse(withFailureClasses(JSON.parse(old))).stages[0]?.failures[0]?.classes).toEqual([
    'missing',
    'other',
  ])
})

it('the line of a stage says that an agent was lost only after its work', () => {
  const work = { seconds: 1, latenciesNs: latenciesNs(10) }
  const stage = read({ alpha: work, beta: work, gamma: work })
  const summary = summaryOf(['alpha', 'beta', 'gamma'], { ...stage, excluded: [{ name: 'gamma', reason: 'dead' }] })
  expect(renderTable(summary)).toContain('1 read | degraded: gamma was lost, but had finished the stage | 3 agents')
})
