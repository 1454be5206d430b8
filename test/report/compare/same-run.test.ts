import { expect, it } from 'vitest'
import type { EndedAttempt, RunSummary } from '../../../src/criteria/mod.ts'
import { identityOf, onePerRun } from '../../../src/report/mod.ts'
import type { DecisionLine } from '../../../src/results/mod.ts'
import { gets, planOf, summaryOf } from '../../results/runs.ts'

const PLAN = planOf('name: a, type: execute', 'name: b, type: execute')

function folderOf(name: string, id: string, summary: RunSummary, hasLog = true) {
  return { name, identity: identityOf(summary, { id } as DecisionLine, hasLog) }
}

it('of the folders of one run, the one that knows the most counts', () => {
  const whole = summaryOf(PLAN, [gets(10), gets(20)])
  const cut = summaryOf(PLAN, [gets(10)], { status: 'running' })

  const folders = [
    folderOf('killed agent', 'one', cut),
    folderOf('agent', 'one', whole, false),
    folderOf('submitter', 'one', whole),
    folderOf('first attempt', 'two', cut),
    folderOf('resumed', 'three', { ...whole, resumed: [{ id: 'two' } as EndedAttempt] }),
  ]
  expect(onePerRun(folders).map(({ name }) => name)).toEqual(['submitter', 'resumed'])
})
