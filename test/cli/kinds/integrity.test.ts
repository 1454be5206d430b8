/** What an integrity stage claims, from what its audits found. */

import { expect, it } from 'vitest'
import type { Audited } from '../../../src/io/mod.ts'
import { diagnosedWith, diagnostic } from '../../../src/io/shared/results/diagnostics.ts'
import { ledgerOf } from '../../io/kinds/integrity/sample-ledger.ts'
import { type Changes, gets, summaryOf } from '../results/runs.ts'
import type { Work } from '../samples.ts'

const planOf = (keys = ''): string =>
  `target: file:///tmp/x/\ndistributed: { stages: [{ order: 1, name: keep, type: integrity, duration: 1s${keys} }] }\n`

const load = gets(10, 1, { pauses: [] })

const seen = { ...ledgerOf('a', 1), stale: 3, staleMsMax: 1500, damaged: ['a.0.0.0.dat'] }
const badLoad = gets(10, 1, { pauses: [], ledgers: [seen] })

function audit(writer: Partial<Audited> = {}, counts: object = {}): Work {
  const found = { lost: 0, corrupt: 0, unchecked: 0, reason: '', examples: [], ...counts }
  const known = { writer: 'a', acknowledged: 303, unknown: 0, stale: 0, staleMsMax: 0, objects: 10, heardUntil: null }
  return gets(10, 1, { audit: [{ ...known, found, ...writer }] })
}

it.each<[string, readonly Work[], string, string, string, Changes?]>([
  ['all is there', [load, audit()], 'held', 'held', 'passed'],
  ['an object is lost', [load, audit({}, { lost: 1 })], 'broken', 'held', 'data_lost'],
  [
    'one is corrupt and one unreadable',
    [load, audit({}, { corrupt: 1, unchecked: 1 })],
    'unchecked',
    'broken',
    'data_lost',
  ],
  ['an object has diverged', [load, audit({}, { diverged: 1 })], 'broken', 'broken', 'data_lost'],
  ['an object is unreadable', [load, audit({}, { unchecked: 1 })], 'unchecked', 'unchecked', 'failed'],
  ['a writer died', [load, audit({ heardUntil: 1000 })], 'unchecked', 'unchecked', 'doubtful'],
  [
    'a writer may have gone on unheard',
    [load, audit({ heardUntil: 1000, isBehind: true })],
    'unchecked',
    'unchecked',
    'failed',
  ],
  ['a read was corrupt, and no audit followed', [badLoad], 'unchecked', 'broken', 'data_lost', { status: 'running' }],
  ['nothing was heard of a writer', [load, audit({ heardUntil: 0 })], 'unchecked', 'unchecked', 'failed'],
  ['no write was acknowledged', [load, audit({ acknowledged: 0 })], 'unchecked', 'unchecked', 'failed'],
  ['the audit reported nothing', [load, gets(10)], 'unchecked', 'unchecked', 'failed'],
  ['the run ended before the audit', [load], 'unchecked', 'unchecked', 'unfinished', { status: 'running' }],
])('if %s', (_, works, loss, corruption, verdict, changes = {}) => {
  const { checks, ...summary } = summaryOf(planOf(), works, changes)
  const results = ['no_loss', 'no_corruption'].map((wanted) => checks.find(({ name }) => name === wanted)?.result)
  expect([...results, summary.verdict]).toEqual([loss, corruption, verdict])
})

it('a run that ends before its audit says what the load has seen', () => {
  const { answers } = summaryOf(planOf(), [badLoad], { status: 'running' })
  expect(answers[0]?.text).toMatch(/1 object returned corrupt data.*3 reads returned old data, up to 1.5 s/)
})

it('a run whose objects could not be read is not left out of lost_below', () => {
  const works = [load, audit(), load, audit({}, { unchecked: 1 })]
  const { checks } = summaryOf(planOf(', repeat: 2, expect: { lost_below: 1 }'), works)
  expect(checks.find(({ name }) => name === 'lost_below')).toMatchObject({ stage: 'keep', result: 'unchecked' })
})

it('the answer does not say "No pause" if one may be hidden', () => {
  const unsure = gets(10, 1, { pauses: [], ...diagnosedWith([diagnostic('PAUSE_UNSURE', { seconds: 2 })]) })
  expect(summaryOf(planOf(), [unsure, audit()]).answers[0]?.text).toMatch(/Longest pause unknown\.$/)
})
