/** What the agents' hosts do gets from their progress to the live page. */

import { expect, it } from 'vitest'
import { agentProgressSchema } from '../../../src/agent/control/feed.ts'
import { RunWatch } from '../../../src/agent/live/watch.ts'
import { ProgressReports } from '../../../src/agent/progress-reports.ts'
import { machineInText } from '../../../src/work/machines/sample-text.ts'
import type { StageProgress } from '../../../src/work/types.ts'
import { madeUpRun } from '../../results/samples.ts'

function progressAt(seconds: number): StageProgress {
  const sample = { seconds: 1, cpu: { cores: 4, busySeconds: 1, busiestCore: 0.5 } }
  const counts = { ops: 1, bytes: 0, errors: 0, opsPerSecond: 1, bytesPerSecond: 0, p99Ns: 0, done: null }
  return { seconds, ...counts, host: { sample, ageSeconds: 0.2 } }
}

it('agents on one host give one line, at the time of their readings', () => {
  const hosts = { a: 'h1', b: 'h1', c: 'h2' }
  const { start } = madeUpRun({
    agents: Object.keys(hosts),
    stages: [{ name: 'read', leader: 'a', term: 1, works: {} }],
  })
  const watch = new RunWatch('run', () => {})
  watch.take({ type: 'decision', decision: start, unilateral: false, waitedMs: 0 })

  for (const [agent, host] of Object.entries(hosts)) {
    const reports = new ProgressReports(start.plan.uid, 3, host)
    for (const seconds of [1.2, 2.2])
      watch.progress(`peer-${agent}`, agentProgressSchema.parse(reports.next(1, progressAt(seconds))))
  }

  const { clients } = watch.machines
  const rows = [...clients.rowsOf('h1')].map(({ until, readMs, figures }) => [
    Math.round(until - start.startAt),
    Math.round(readMs),
    figures.get('cpu')?.value,
  ])
  expect(clients.names).toEqual(['h1', 'h2'])
  expect(rows).toEqual([
    [1000, 1000, 0.25],
    [2000, 1000, 0.25],
  ])
})

it('a report of one of 1,000 agents has the seconds of those that the mesh leaves out', () => {
  const reports = new ProgressReports('plan', 1000, 'h1')
  const last = [1, 2, 3, 4, 5, 6].map((seconds) => reports.next(1, progressAt(seconds))).at(-1)
  expect(machineInText(last?.host?.sample ?? '')).toMatchObject({ seconds: 4, cpu: { busySeconds: 4 } })
})
