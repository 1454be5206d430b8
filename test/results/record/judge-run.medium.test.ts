/** The rules of acceptance records at their edges. test/verdicts/records crosses them with each other. */

import { describe, expect, it } from 'vitest'
import { CAUSES, checkRuleOf, isRequirement } from '../../../src/criteria/mod.ts'
import { recordOf } from '../../../src/report/mod.ts'
import type { CacheEvidence } from '../../../src/work/results/evidence.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { contractOf } from '../../verdicts/records/contract.ts'
import { recordOfContract } from '../../verdicts/records/reports.ts'
import { mistakeIn } from '../../verdicts/records/truth.ts'
import { gets, MS, planOf, summaryOf } from '../runs.ts'
import { statsOf, type Work } from '../samples.ts'

function recordFor(keys: string, ...works: readonly Work[]) {
  const summary = summaryOf(planOf(`type: execute, ${keys}`), works)
  return recordOf([{ name: 'plan', outline: summary.outline, summary, folder: null, reason: '' }])
}

it('gives 30 generated contracts their true record', () => {
  const contracts = Array.from({ length: 30 }, (_, at) => contractOf(at + 1))
  expect(contracts.flatMap((one) => mistakeIn(recordOfContract(one), one) ?? [])).toEqual([])
})

describe('the table of causes', () => {
  const doubts = Object.entries(CAUSES)
    .flatMap(([code, { checks = [], result = 'held', verdict, direction }]) =>
      result === 'held'
        ? []
        : checks.map((name) => ({ code, name, direction, weight: verdict ?? checkRuleOf(name)[result] })),
    )
    .filter((one) => !isRequirement(one))

  it('names the direction of each doubt that lets the run pass, or that is about what was measured', () => {
    const checks = ['reached_storage', 'client_had_room', 'in_step']
    const concerned = doubts.filter(({ name, weight }) => weight === 'passed' || checks.includes(name))
    expect(concerned.filter(({ direction }) => direction === undefined)).toEqual([])
  })

  it('ignores nothing that makes a run doubtful', () => {
    expect(doubts.filter(({ direction, weight }) => direction === 'none' && weight !== 'passed')).toEqual([])
  })
})

describe('writes', () => {
  const never = { isDirect: false, sync: 'never' } as const
  const each = { isDirect: false, sync: 'each' } as const
  const later = { isDirect: false, sync: 'later' } as const

  it.each<[string, Partial<CacheEvidence>, ('put' | 'write' | 'sync')[], boolean]>([
    ['synced', { syncs: 'each', writes: [each] }, ['put'], true],
    ['with one entry that never syncs', { syncs: 'some', writes: [each, never] }, ['put'], false],
    ['of whole files on NFS', { fileSystems: ['nfs4'], writes: [never] }, ['put'], true],
    ['of blocks on NFS', { fileSystems: ['nfs4'], writes: [never] }, ['write'], false],
    ['whose later sync is in no latency', { syncs: 'some', writes: [later] }, ['write'], false],
    ['whose later syncs are judged too', { syncs: 'some', writes: [later] }, ['write', 'sync'], true],
    ['without a sync in format 5', {}, ['put'], false],
    ['on object storage', { on: 'objects' }, ['put'], true],
  ])('%s', (_, own, ops, isAccepted) => {
    const clean = { inMemory: null, missingMount: null, hollowFile: null }
    const reach: CacheEvidence = {
      on: 'files',
      reads: 'direct',
      syncs: 'none',
      fileSystems: ['ext4'],
      ...clean,
      ...own,
    }
    const stats = ops.map((op) => statsOf(op, Array(100).fill(MS)))
    const traffic = { devices: [{ id: 'disk', read: 0, written: 2 ** 30 }], ownRead: 0 }

    const record = recordFor('expect: { p99_below: 5ms }', { seconds: 1, result: { stats, reach, traffic } })
    expect(record.runs[0]?.tested[0]?.lines.join().includes('sync')).toBe(reach.on === 'files')
    expect(record).toMatchObject({ isAccepted, runs: [{ verdict: 'passed' }] })
  })
})

describe('with errors_below: 5%, 1 % of errors', () => {
  const span = { op: 'get', fromMs: 1000, ms: 6000 } as const
  const withSlowest = (ms: number) => [statsOf('get', [...Array(989).fill(MS), ms * MS], 10)]

  it.each<[string, Partial<StageResult>, boolean]>([
    ['alone', {}, true],
    ['and a few in the warm-up', { warmup: { ops: 18, bytes: 0, errors: 2 } }, true],
    ['and many in the warm-up', { warmup: { ops: 18, bytes: 0, errors: 200 } }, false],
    ['as an outage of some objects', { pauses: [], partialOutages: [span] }, true],
    ['with a hang in that outage', { pauses: [], partialOutages: [span], stats: withSlowest(5500) }, false],
    ['in a pause', { pauses: [span] }, false],
    ['with wrong data', { failures: [{ op: 'get', reason: 'differs', code: 'CORRUPT', count: 10 }] }, false],
  ])('%s', (_, more, isAccepted) => {
    const work = { seconds: 10, result: { stats: withSlowest(1), ...more } }
    expect(recordFor('duration: 10s, expect: { errors_below: 5% }', work).isAccepted).toBe(isAccepted)
  })
})

describe('curves', () => {
  const works = [gets(100), gets(400), gets(410, 20), gets(100, 30)]

  it('with two settings, the row has the worst of all steps', () => {
    const keys = 'steps: { concurrency: [1, 4], io_rate: [100, 400] }, expect: { p99_below: 5ms }'
    const { rows, runs } = recordFor(keys, ...works)

    expect(rows).toMatchObject([{ result: 'broken', measured: '30 ms at io_rate 400, concurrency 4' }])
    expect(runs[0]?.steps.map(({ limits }) => limits[0]?.result)).toEqual(['held', 'held', 'broken', 'broken'])
  })

  it.each(['p99_above: 10ms', 'gain_below: 1%'])('a search with %s shows all steps, and judges the best', (rule) => {
    const keys = `steps: { concurrency: [1, 4, 8, 16] }, stop_when: { ${rule} }, expect: { p99_below: 5ms }`
    const { isAccepted, runs } = recordFor(keys, ...works)

    expect([isAccepted, runs[0]?.steps.length]).toEqual([true, 4])
  })
})

describe('notes on limits that held', () => {
  function notesFor(keys: string, ...works: readonly Work[]) {
    const { isAccepted, runs } = recordFor(keys, ...works)
    expect(isAccepted).toBe(true)
    return runs[0]?.notes.join('\n')
  }

  it('name the runs that the median hides', () => {
    const keys = 'repeat: 3, expect: { p99_below: 5ms }'

    expect(notesFor(keys, gets(400), gets(400, 20), gets(400))).toContain('1 of 3 runs missed "p99 below 5 ms"')
    expect(notesFor(keys, gets(400), gets(400), gets(400))).not.toContain('missed')
    expect(recordFor(keys, gets(400), gets(400), gets(400)).runs[0]?.tested[0]?.lines.join()).toContain('3 runs')
  })

  it.each([
    ['p99_below: 5ms', 99, true],
    ['p99_below: 5ms', 100, false],
    ['errors_below: 0.1%', 999, true],
    ['errors_below: 0%', 10, false],
    ['ops_above: 1', 10, false],
  ])('say whether %s needs more than %i operations', (limit, count, isNoted) => {
    const work = { seconds: 1, result: { stats: [statsOf('get', Array(count).fill(MS))] } }
    expect(notesFor(`expect: { ${limit} }`, work)?.includes(`on only ${count}`)).toBe(isNoted)
  })

  it('count the operations of each run, and of each agent that is judged alone', () => {
    expect(notesFor('repeat: 3, expect: { p99_below: 5ms }', gets(60), gets(50), gets(60))).toContain('on only 50')

    const ofTwoAgents = (limits: string) => {
      const plan = planOf(`type: execute, expect: { ${limits} }`)
      const summary = summaryOf(plan, [[gets(60), gets(70)]], { agents: ['a', 'b'] })
      const { runs } = recordOf([{ name: 'plan', outline: summary.outline, summary, folder: null, reason: '' }])
      return runs[0]?.notes.join()
    }
    expect(ofTwoAgents('each_agent: { p99_below: 5ms }')).toContain('on only 60')
    expect(ofTwoAgents('p99_below: 5ms')).not.toContain('on only')
  })
})

it.each([
  ['stat', 'files', 'cached', false],
  ['get', 'files', 'dropped', false],
  ['get', 'files', 'direct', true],
  ['stat', 'objects', 'cached', true],
] as const)('results without touches or counters: %s on %s, %s', (op, on, reads, isAccepted) => {
  const clean = { inMemory: null, missingMount: null, hollowFile: null }
  const reach: CacheEvidence = { on, reads, syncs: 'none', fileSystems: ['lustre'], ...clean }
  const work = { seconds: 1, result: { stats: [statsOf(op, Array(200).fill(MS))], reach } }

  expect(recordFor('expect: { ops_above: 100 }', work).isAccepted).toBe(isAccepted)
})

it("doesn't accept a step that broke its limit before a resume, although it isn't the best one", () => {
  const yaml = planOf('type: execute, steps: { concurrency: [1, 4] }, expect: { p99_below: 5ms }')
  const slow = summaryOf(yaml, [gets(100, 20), gets(400, 20)]).checks.find(({ name }) => name === 'p99_below')
  const causes = slow?.causes.map((cause) => ({ ...cause, check: 'p99_below', sequence: 1 })) ?? []
  const ended = { folder: 'old', plan: 1, id: 'id', status: 'aborted', reason: '', isClean: true } as const
  const resumed = [{ ...ended, sequence: 1, mayHaveGoneOn: false, interrupted: [], causes }]
  const summary = { ...summaryOf(yaml, [gets(100), gets(400)]), resumed }

  const { isAccepted, runs } = recordOf([{ name: 'plan', outline: summary.outline, summary, folder: null, reason: '' }])
  expect([isAccepted, runs[0]?.steps.map(({ limits }) => limits[0]?.result)]).toEqual([false, ['broken', 'held']])
})
