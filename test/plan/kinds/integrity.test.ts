/** What an integrity stage claims, from what its audits found. */

import { expect, it } from 'vitest'
import { overviewOf, renderTable } from '../../../src/report/mod.ts'
import type { Audited } from '../../../src/work/kinds/integrity/data.ts'
import { causeOf, diagnosedWith } from '../../../src/work/results/causes.ts'
import { ledgerOf } from '../../io/kinds/integrity/sample-ledger.ts'
import { type Changes, gets, summaryOf } from '../../results/runs.ts'
import type { Work } from '../../results/samples.ts'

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

it('a writer that came back is named once, in the line with the tick', () => {
  const { checks, remarks } = overviewOf(summaryOf(planOf(), [load, audit({ heardUntil: 1000, hasReturned: true })]))
  const lines = [...checks.map(({ mark, text }) => `${mark} ${text}`), ...remarks]
  expect(lines.filter((line) => line.includes('last 10 ms'))).toEqual([expect.stringMatching(/^✓ .* restart of a/)])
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
  const unsure = gets(10, 1, { pauses: [], ...diagnosedWith([causeOf('PAUSE_UNSURE', { seconds: 2 })]) })
  expect(summaryOf(planOf(), [unsure, audit()]).answers[0]?.text).toMatch(/Longest pause unknown\.$/)
})

it.each([
  [false, { lost: 1, diverged: 0, stale: 0 }, 'unchecked'],
  [true, { lost: 0, diverged: 1, stale: 40 }, 'broken'],
])(
  'an interrupted run reports an object that vanished; another endpoint had it: %s',
  (isElsewhere, seenInLoad, corruption) => {
    const ledger = {
      ...ledgerOf('a', 1),
      lanes: [{ slots: 2, steps: 2, replaced: [], aside: [], retired: [], ages: [] }],
      ...{ seen: ['a'], stale: 40, staleMsMax: 12_000, vanished: [{ name: 'a.0.1.0.dat', ms: 12_000, isElsewhere }] },
      lasting: { writers: [{ writer: 'a', reads: 40, ms: 12_000 }], otherMsMax: 0 },
    }
    const changes = { status: 'aborted', last: { aborted: 'cancelled' } } as const
    const { verdict, stages, checks } = summaryOf(planOf(), [gets(10, 1, { pauses: [], ledgers: [ledger] })], changes)
    const resultOf = (wanted: string) => checks.find(({ name }) => name === wanted)
    expect([verdict, stages[0]?.seenInLoad]).toMatchObject(['data_lost', seenInLoad])
    expect(resultOf('no_loss')).toMatchObject({
      result: 'broken',
      text: expect.stringMatching(/a\.0\.1\.0\.dat.*no object for 12.0 s/),
    })
    expect(resultOf('no_corruption')?.result).toBe(corruption)
  },
)

it('the terminal names the longest pause once', () => {
  const paused = gets(10, 1, { pauses: [{ op: 'get', fromMs: 0, ms: 2000 }], partialOutages: [] })
  expect(
    renderTable(summaryOf(planOf(), [paused, { seconds: 1, result: { ...audit().result, stats: [] } }])).match(
      /longest pause/gi,
    ),
  ).toEqual(['Longest pause'])
})
