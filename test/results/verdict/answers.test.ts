/** Each stage has one answer, and each run has one verdict. */

import { describe, expect, it } from 'vitest'
import { exitOf, type RunSummary, summarySchema, verdictWords } from '../../../src/criteria/mod.ts'
import { causeOf, withCauses } from '../../../src/work/results/causes.ts'
import { type Changes, gets, MS, planOf, summaryOf } from '../runs.ts'
import { statsOf, type Work } from '../samples.ts'

const READ = 'name: read, type: execute'

describe('the answer', () => {
  it('is the median of the runs, with its headline first; set-up stages have none', () => {
    const summary = summaryOf(planOf('type: validation', `${READ}, repeat: 3`), [
      { seconds: 1 },
      gets(30),
      gets(10),
      gets(20),
    ])
    expect(summary.stages.map(({ type }) => type)).toEqual(['validation', 'execute', 'execute', 'execute'])
    expect(summary.answers).toMatchObject([{ name: 'read', type: 'execute', sequences: [2, 3, 4], verdict: 'passed' }])
    expect(summary.answers[0]?.metrics[0]).toEqual({
      name: 'ops',
      op: 'get',
      value: 20,
      unit: 'ops/s',
      lowest: 10,
      highest: 30,
    })
    expect(summarySchema.parse(JSON.parse(JSON.stringify(summary)))).toEqual(summary)
  })

  it('is made from the steady rounds', () => {
    const plan = planOf(`${READ}, until_steady: { window: 2, at_most: 3 }`)
    const [answer] = summaryOf(plan, [gets(900), gets(100), gets(102)]).answers
    expect(answer?.metrics[0]?.value).toBe(101)
    expect(answer?.points).toMatchObject([{ counted: [2, 3], steady: { isSteady: true, rounds: 3 } }])
  })

  it('is made from the runs that follow the rounds', () => {
    const plan = planOf(`${READ}, until_steady: { window: 2, at_most: 2 }, repeat: 1`)
    expect(summaryOf(plan, [gets(100), gets(100), gets(70)]).answers[0]?.metrics[0]?.value).toBe(70)
  })

  it('is the knee of a curve, and expectations are judged there', () => {
    const plan = planOf(`${READ}, steps: { concurrency: [1, 8, 64] }, expect: { ops_above: 500 }`)
    const [answer] = summaryOf(plan, [gets(100, 10), gets(700, 11), gets(720, 90)]).answers
    expect(answer?.points.map(({ isKnee }) => isKnee)).toEqual([false, true, false])
    expect(answer?.expectations).toEqual([{ text: 'ops/s above 500', value: '700 at concurrency 8', isMet: true }])
  })

  it('of steps over block sizes is chosen by throughput', () => {
    const plan = planOf(`${READ}, workload: [{ op: read }], steps: { block_size: [4KiB, 64KiB, 1MiB] }`)
    const reads = (count: number, ms: number, size: number): Work => {
      const stats = statsOf('read', Array(count).fill(ms * 1e6))
      return { seconds: 1, result: { stats: [{ ...stats, bytes: count * size }] } }
    }
    const [answer] = summaryOf(plan, [reads(900, 1, 4096), reads(500, 2, 65_536), reads(32, 31, 2 ** 20)]).answers
    expect(answer?.points.map(({ isChosen }) => isChosen)).toEqual([false, true, false])
    expect(answer?.metrics[0]).toMatchObject({ name: 'throughput', value: 31.25, unit: 'MiB/s' })
  })

  it('leaves out a run that was cut short', () => {
    const changes = { status: 'aborted', last: { aborted: 'by hand' } } as const
    const [answer] = summaryOf(
      planOf(`${READ}, repeat: 3`),
      [gets(100), { ...gets(5), stopped: true }],
      changes,
    ).answers
    expect(answer).toMatchObject({ verdict: 'unfinished', points: [{ sequences: [1, 2], counted: [1] }] })
  })
})

describe('the verdict', () => {
  const told = (found: ReturnType<typeof causeOf>): Work =>
    gets(10, 1, withCauses({ warnings: [], limits: [] }, [found]))
  const starved = gets(10, 1, { accelerators: { count: 2, busy: 0.5, needed: 0.9 } })
  const failed = { ...gets(10), failed: 'no luck' }
  const cases: readonly (readonly [string, RunSummary['verdict'], number, string, readonly Work[], Changes?])[] = [
    ['completed', 'passed', 0, '', [gets(10)]],
    ['completed', 'passed', 0, '', [told(causeOf('RETRIED', { count: 1 }))]],
    ['completed with problems', 'doubtful', 0, '', [told(causeOf('STALLED', { seconds: 3 }))]],
    ['completed with problems', 'doubtful', 0, '', [told({ code: 'OF_A_LATER_RELEASE', values: {} })]],
    ['completed with problems', 'doubtful', 0, '', [{ seconds: 1, latenciesNs: [1], failures: { gone: 1 } }]],
    ['completed with problems', 'doubtful', 0, ', until_steady: { window: 2, at_most: 2 }', [gets(100), gets(76)]],
    ['completed with problems', 'doubtful', 0, ', pace: { batch: 1, compute: 1ms }', [starved]],
    ["completed, but an expectation isn't met", 'not_met', 7, ', expect: { ops_above: 99 }', [gets(10)]],
    ['completed, but a stage failed', 'failed', 1, ', expect: { ops_above: 99 }', [failed]],
    ['aborted', 'failed', 1, '', [failed], { status: 'aborted', last: { aborted: 'a failed' } }],
    [
      'aborted',
      'unfinished',
      1,
      '',
      [{ ...gets(1), stopped: true }],
      { status: 'aborted', last: { aborted: 'by hand' } },
    ],
    ['quorum_lost', 'failed', 3, ', expect: { ops_above: 99 }', [gets(10)], { status: 'quorum_lost' }],
  ]

  it.each(cases.map((row) => ({ row })))('"$row.0" is $row.1, with exit code $row.2 (%#)', ({ row }) => {
    const [words, verdict, exit, keys, works, changes = {}] = row
    const summary = summaryOf(planOf(READ + keys), works, changes)
    const status = changes.status === 'aborted' || changes.status === 'quorum_lost' ? changes.status : 'completed'
    expect([verdictWords(summary), summary.verdict, exitOf(status, summary.verdict)]).toEqual([words, verdict, exit])
  })

  it('of a run that was killed is unfinished', () => {
    const summary = summaryOf(planOf(READ, 'type: cleanup'), [gets(10)], { status: 'running' })
    expect([summary.verdict, verdictWords(summary)]).toEqual(['unfinished', 'unfinished'])
  })

  it('says why a stage is not steady', () => {
    const { stages } = summaryOf(planOf(`${READ}, until_steady: { window: 2, at_most: 2 }`), [gets(112), gets(88)])
    expect(stages.flatMap(({ diagnostics }) => diagnostics)).toMatchObject([
      {
        code: 'NOT_STEADY',
        severity: 'warning',
        agents: [],
        text: 'Not steady after 2 rounds: range 24 %, allowed 20 %',
      },
    ])
  })

  it('is the exit code if data is lost, however the plan ended', () => {
    expect([exitOf('completed', 'data_lost'), exitOf('quorum_lost', 'data_lost')]).toEqual([8, 8])
  })
})

it('the time to first byte of ranged reads belongs to the operation `read`', () => {
  const stats = statsOf('read', [2 * MS])
  const firstByte = [{ ...statsOf('get', [MS]), op: 'get' as const }]
  const { stages } = summaryOf(planOf('name: blocks, type: execute'), [
    { seconds: 1, result: { stats: [stats], firstByte } },
  ])
  expect(stages[0]?.firstByte.map(({ op }) => op)).toEqual(['read'])
  expect(stages[0]?.metrics).toContainEqual(expect.objectContaining({ name: 'first_byte', op: 'read' }))
})
