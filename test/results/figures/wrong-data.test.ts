/** With `verify`, wrong data is lost data if Paceline knows that the object once had the right contents. */

import { expect, it } from 'vitest'
import { causeOf, exitAfterSignal, exitOf, interruptedName, type RunSummary } from '../../../src/criteria/mod.ts'
import { stageNames } from '../../../src/report/warnings.ts'
import type { ReadReport } from '../../../src/results/reports/plan-record.ts'
import { decodeReport } from '../../../src/results/reports/stage-report.ts'
import type { Failure } from '../../../src/work/results/result-schema.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { ResultsSoFar } from '../outlined.ts'
import { planOf, summaryOf } from '../runs.ts'
import { madeUpRun, type StageSketch, statsOf } from '../samples.ts'

function verdictAfter(existed: number, result: Partial<StageResult>, format?: 7) {
  const objects = { created: 4, existed, deleted: 0, missing: 0 }
  const stages = [{ objects }, result].map((one, at) => ({
    ...{ name: `stage${at}`, leader: 'a', term: 1 },
    works: { a: { seconds: 1, latenciesNs: [1000], result: one } },
  }))
  const { start, decisions } = madeUpRun({ agents: ['a'], stages })
  const results = new ResultsSoFar('made-up', start)
  const read: ReadReport = (payload) => ({ ...decodeReport(payload), ...(format && { format }) })
  for (const decision of decisions) results.add(decision, false, 0, read)
  return results.summary({ status: 'completed', ending: null, unilateral: false }).verdict
}

it.each<readonly [NonNullable<Failure['origin']>, number, string]>([
  ['prepared', 0, 'data_lost'],
  ['prepared', 1, 'data_lost'],
  ['recognized', 1, 'data_lost'],
  ['written', 1, 'data_lost'],
  ['unknown', 0, 'failed'],
])('one wrong read in the warm-up, of origin %s, after a prepare that kept %i objects: %s', (origin, kept, verdict) => {
  const failures = [{ op: 'get', code: 'CORRUPT', class: 'wrong_data', reason: 'odd', origin, count: 1 }] as const
  expect(verdictAfter(kept, { failures, warmup: { ops: 9, bytes: 9, errors: 1 } })).toBe(verdict)
})

const WRONG = { op: 'get', code: 'CORRUPT', class: 'wrong_data', reason: 'odd', origin: 'written', count: 1 } as const

it("after the loss of a lock, wrong data may be another run's", () => {
  expect(verdictAfter(0, { failures: [WRONG], warmup: { ops: 9, bytes: 9, errors: 1 }, wasExposed: true })).toBe(
    'failed',
  )
})

it("in format 7, a prepared object may be another run's if a prepare has kept any", () => {
  const result = { failures: [{ ...WRONG, origin: 'prepared' }], warmup: { ops: 9, bytes: 9, errors: 1 } } as const
  expect([0, 1].map((kept) => verdictAfter(kept, result, 7))).toEqual(['data_lost', 'failed'])
})

/** In format 5. `told`: the failures that the first process of c has told a and b. `ofC`: the result of c, if it has reported. */
function stageWith(end: Partial<StageSketch>, told: readonly Failure[], ofC?: Partial<StageResult>) {
  const work = { seconds: 1, latenciesNs: [1000], result: { pauses: [] } }
  const works = { a: work, b: work, ...(ofC && { c: { ...work, result: ofC } }) }
  const stages = [{ name: 'read', leader: 'a', term: 1, works, ...end }]
  const { start, decisions } = madeUpRun({ agents: ['a', 'b', 'c'], stages })
  const times = { lateByMs: 0, fromMs: 0, ms: 500, waitingMs: 0, unsureMs: 0, hasStalled: false }
  const seen = { pauses: [], partialOutages: [], failures: told, stats: [] }
  const witnessed = { openedAt: 0, lateByMs: 0, heard: [{ agent: 'c', sequence: 1, serial: 1, ...times, ...seen }] }
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) {
    const reports = (decision.kind === 'start' ? [] : decision.reports).map((one) =>
      one.name === 'c'
        ? one
        : { ...one, payload: JSON.stringify({ ...JSON.parse(one.payload), format: undefined, witnessed }) },
    )
    results.add(decision.kind === 'start' ? decision : { ...decision, reports }, false, 0)
  }
  const summary = results.summary({ status: end.aborted ? 'aborted' : 'completed', ending: null, unilateral: false })
  const found = summary.stages[0]?.diagnostics.find(({ code }) => code.startsWith('WRONG_DATA'))
  return { verdict: summary.verdict, count: found?.values.count }
}

it.each<[string, Partial<StageSketch>, Partial<StageResult> | undefined]>([
  ['never came back', { excluded: [{ name: 'c', reason: 'dead', lostAt: 0 }] }, undefined],
  ['was replaced before Ctrl-C', { aborted: 'cancelled by a signal' }, { lateByMs: 700 }],
  ['has reported it too', {}, { failures: [WRONG] }],
])('counts one read of wrong data by a process that %s', (_, end, ofC) => {
  expect(stageWith(end, [WRONG], ofC)).toEqual({ verdict: 'data_lost', count: 1 })
})

it("doesn't blame the storage for a short file that a replaced process may have left, also after Ctrl-C", () => {
  const ofC = { lateByMs: 700, failures: [{ ...WRONG, code: 'TRUNCATED' }] }
  expect(stageWith({ aborted: 'cancelled by a signal' }, [], ofC).verdict).toBe('failed')
})

it('a stage that verified nothing has not passed', () => {
  expect([1, 0].map((reads) => verdictAfter(0, { verified: { reads, bytes: reads } }))).toEqual(['passed', 'doubtful'])
})

it('only lost data keeps its exit code after a signal', () => {
  expect((['data_lost', 'failed'] as const).map((one) => exitAfterSignal(exitOf('aborted', one)))).toEqual([8, 130])
})

it.each([
  [7, 'a: 7 reads returned wrong data'],
  [8, 'a: At least 7 reads returned wrong data'],
])('an edition with 7 wrong reads among %i errors: %s', (errors, words) => {
  const result = { stats: [statsOf('get', [1000], errors)], failures: [{ ...WRONG, count: 7 }] }
  const last: Partial<StageSketch> = {
    works: { b: { seconds: 1 } },
    lost: [['a', { seconds: 1, result }]],
    excluded: [{ name: 'a', reason: 'dead' }],
  }
  const { checks } = summaryOf(planOf('type: execute'), [{ seconds: 1 }], { agents: ['a', 'b'], last })

  expect(checks.find(({ name }) => name === 'no_corruption')?.text).toContain(words)
})

it("doesn't blame the repetition for the wrong data of an interrupted iteration", () => {
  const cause = { ...causeOf('WRONG_DATA', { count: 1, example: 'x' }), iterations: [interruptedName('read')] }
  const resumed = [{ interrupted: [{ name: 'read' }] }] as RunSummary['resumed']

  expect(stageNames([cause], { stages: [], agents: [], answers: [], resumed })).toEqual([
    'read before the interruption',
  ])
})
