/** The results in older reports are in today's form once a record has read them. */

import { deflateSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { causeOf, withCauses } from '../../../../src/work/results/causes.ts'
import { plainResult } from '../../../../src/work/results/result.ts'
import type { StageResult } from '../../../../src/work/types.ts'
import { ResultsSoFar } from '../../outlined.ts'
import { gets, planOf } from '../../runs.ts'
import { madeUpRun } from '../../samples.ts'

const plain = plainResult({ startedAt: 1, endedAt: 2 })

/** Returns what a record makes of a report of release 0.2.0, whose result has these fields. */
function stored(fields: object): StageResult | undefined {
  const stages = [{ name: 'x', leader: 'a', term: 1, works: { a: gets(10) } }]
  const { start, decisions } = madeUpRun({ agents: ['a'], yaml: planOf('name: x, type: execute'), stages })
  const [report] = decisions.flatMap((one) => (one.kind === 'start' ? [] : one.reports))
  if (report === undefined) throw new Error('The made-up run has no report')

  const about = { ...JSON.parse(report.payload).about, version: '0.2.0' }
  const result = deflateSync(JSON.stringify({ ...plain, ...fields })).toString('base64')
  const record = new ResultsSoFar('made-up', start)
  record.addUndelivered({ ...report, payload: JSON.stringify({ offsetMs: 0, about, result }) })
  return record.stages[0]?.reports[0]?.result
}

it('the failures in an older report get their class when it is read', () => {
  const failures = [{ op: 'get', reason: 'the storage was too busy (503 SlowDown)', count: 1 }]
  expect(stored({ failures })?.failures[0]?.class).toBe('busy')
})

it('a report that has only the messages of its errors gets failures', () => {
  const message = 'get a.dat: does not exist (ENOENT)'
  expect(stored({ failures: undefined, errorSamples: [{ message, count: 3 }] })?.failures).toEqual([
    { op: 'get', reason: message, class: 'missing', count: 3 },
  ])
})

it('gives codes to the sentences of formats 1 and 2', () => {
  const sentences = { warnings: ['late', 'late'], limits: ['busy'] }
  const late = causeOf('OTHER_PROBLEM', { text: 'late' })
  const diagnostics = [late, late, causeOf('OTHER_LIMIT', { text: 'busy' })]
  expect(stored(sentences)).toMatchObject({ ...sentences, diagnostics })
})

it('reads the codes of release 0.2.0, also if their sentences were worded differently or shortened', () => {
  const retried = causeOf('RETRIED', { count: 3 })
  const saturated = causeOf('CPU_SATURATED', {})
  const result = withCauses(plain, [saturated, retried])
  expect(stored(result)).toEqual(result)
  expect(stored({ ...result, warnings: ['3 retries'] })).toEqual(result)
  const shortened = causeOf('OTHER_PROBLEM', { text: 'Could not…' })
  const warnings = ['Could not…', ...result.warnings]
  expect(stored({ ...result, warnings })?.diagnostics).toEqual([shortened, retried, saturated])
})
