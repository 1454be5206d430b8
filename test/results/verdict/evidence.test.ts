/** A measurement needs an operation, and the answer of a sweep needs all its agents. */

import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { besideTable } from '../../../src/report/load/beside.ts'
import { notesOf, partsOf } from '../../../src/report/shown-answers.ts'
import { causeOf, diagnosedWith } from '../../../src/work/results/causes.ts'
import { ResultsSoFar } from '../outlined.ts'
import { gets, planOf, summaryOf } from '../runs.ts'
import { madeUpRun, type Work } from '../samples.ts'

const NOTHING: Work = { seconds: 1, result: { stats: [] } }

describe('a measured stage without an operation', () => {
  const fio = (job: string): string => planOf(`type: fio, job: ${JSON.stringify(`[a]\nsize=1m\n${job}\n`)}`)
  const RAN_OUT = diagnosedWith([causeOf('OBJECTS_RAN_OUT', { op: 'get' })])

  it.each([
    ['a workload', planOf('type: execute'), [NOTHING]],
    ['one step of a list', planOf('type: execute, steps: { concurrency: [1, 2] }'), [gets(5), NOTHING]],
    ['a fio job that ends in its ramp time', fio('ramp_time=10'), [NOTHING, NOTHING]],
  ])('has failed: %s', (_, yaml, works) => {
    const { verdict, checks } = summaryOf(yaml, works)
    expect(verdict).toBe('failed')
    expect(JSON.stringify(checks)).toContain('NOTHING_MEASURED')
  })

  it.each([
    ['an optional stage', planOf('type: execute, optional: true'), [NOTHING]],
    ['a command', planOf('type: custom, command: sync'), [NOTHING]],
    ['a stage that sets up', planOf('type: execute, setup: true'), [NOTHING]],
    ['one of several runs', planOf('type: execute, repeat: 3'), [gets(5), NOTHING, gets(5)]],
    ['fio that only creates files', fio('create_only=1'), [NOTHING, NOTHING]],
    ['objects that ran out', planOf('type: execute'), [{ seconds: 1, result: { stats: [], ...RAN_OUT } }]],
    [
      'an overloaded step',
      planOf('type: execute, steps: { concurrency: [1, 2] }, stop_when: { p99_above: 5ms }'),
      [gets(5), NOTHING],
    ],
  ])("hasn't failed: %s", (_, yaml, works) => {
    expect(summaryOf(yaml, works).verdict).not.toBe('failed')
  })
})

/** The agents a, b and c each do `works`. From the iteration `lostIn` on, c is missing. */
function withLoss(yaml: string, works: readonly Work[], lostIn: number): RunSummary {
  const stages = parsePlan(yaml).stages.map(({ name }, at) => ({
    name,
    leader: 'a',
    term: 1,
    works: Object.fromEntries((at < lostIn ? ['a', 'b', 'c'] : ['a', 'b']).map((agent) => [agent, works[at] as Work])),
    ...(at === lostIn && { excluded: [{ name: 'c', reason: 'dead' as const }] }),
  }))
  const { start, decisions } = madeUpRun({ agents: ['a', 'b', 'c'], yaml, stages })
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) results.add(decision, false, 0)
  return results.summary({ status: 'completed', ending: null, unilateral: false })
}

describe('a sweep in which a step lacks an agent', () => {
  const SWEEP = 'type: execute, steps: { concurrency: [1, 2, 4, 8] }'
  const RISING = [gets(100), gets(200), gets(400), gets(500)]
  const LEVEL = [gets(100, 1), gets(200, 1), gets(190, 5), gets(190, 10)]
  const chosenIn = ({ answers }: RunSummary): string[] =>
    (answers.at(-1)?.points ?? []).flatMap(({ isChosen, isKnee, steps }) =>
      isChosen || isKnee ? (steps[0]?.value ?? '') : [],
    )
  const wordsOf = (summary: RunSummary): string =>
    partsOf(summary)
      .flatMap(notesOf)
      .map(({ text }) => text)
      .join('\n')

  it.each(['', ', answer: peak', ', stop_when: { p99_above: 1s }'])('names no step, and says why%s', (keys) => {
    const summary = withLoss(planOf(SWEEP + keys), RISING, 3)
    expect(chosenIn(summary)).toEqual([])
    expect(wordsOf(summary)).toBe("no best step: concurrency 8 lacks the work of c, so the steps can't be compared")
  })

  it('leaves its limits unchecked', () => {
    const { checks } = withLoss(planOf(`${SWEEP}, expect: { ops_above: 10 }`), RISING, 3)
    expect(checks.find(({ name }) => name === 'ops_above')).toMatchObject({ result: 'unchecked' })
    expect(JSON.stringify(checks)).toContain('LIMIT_LACKS_AGENTS')
  })

  it('names the knee that a complete later step confirms', () => {
    expect(chosenIn(withLoss(planOf(SWEEP), LEVEL, 3))).toEqual(['2'])
  })

  it.each(['', ', answer: peak', ', stop_when: { p99_above: 1s }'])(
    'names no step that fewer agents outdo%s',
    (keys) => {
      const summary = withLoss(planOf(SWEEP + keys), [gets(150), gets(110), gets(300), gets(400)], 2)
      expect(chosenIn(summary)).toEqual([])
      expect(wordsOf(summary)).toContain('no best step: concurrency 4 lacks the work of c')
    },
  )

  it('names the peak if fewer agents only get the same from a saturated storage', () => {
    const works = [gets(100), gets(200), gets(198), gets(303)]
    expect(chosenIn(withLoss(planOf(`${SWEEP}, answer: peak`), works, 3))).toEqual(['2'])
  })

  describe('that has a stage for each step', () => {
    const stages = [50, 100, 200].map((rate) => `name: at${rate}, type: execute, expect: { p99_below: 1s }`)
    const SERIES = planOf('type: execute', ...stages.map((keys) => `${keys}, sweep: get`))
    const limitsIn = ({ checks }: RunSummary): string[] =>
      checks.flatMap(({ name, result }) => (name === 'p99_below' ? result : []))

    it('leaves the limits of those steps unchecked', () => {
      expect(limitsIn(withLoss(SERIES, RISING, 2))).toEqual(['held', 'unchecked', 'unchecked'])
    })

    it("doesn't lack an agent that was lost before it", () => {
      expect(limitsIn(withLoss(SERIES, RISING, 0))).toEqual(['held', 'held', 'held'])
    })
  })

  it('compares steps that all have the same agents', () => {
    expect(chosenIn(withLoss(planOf('type: execute', SWEEP), [gets(1), ...RISING], 0))).toEqual(['8'])
  })

  it('lacks no agent that a step leaves out on purpose', () => {
    const summary = withLoss(planOf('type: execute, steps: { agents: [1, 2] }'), RISING, 1)
    expect(chosenIn(summary)).toEqual(['2'])
  })
})

it("a lost agent doesn't mean that the neighbour missed its rate", () => {
  const workload = 'workload: [{ op: get, path: o }, { op: get, path: p, neighbour: true, io_rate: 100 }]'
  const { checks } = withLoss(planOf(`type: execute, ${workload}`), [gets(100)], 0)
  expect(checks.filter(({ result }) => result === 'broken').map(({ name }) => name)).toEqual(['complete', 'complete'])
})

it.each([
  [2, false],
  [200, true],
])('the table of neighbours has a p99 only for enough operations: %i a second', (rate, hasP99) => {
  const workload = 'workload: [{ op: get, path: o }, { op: get, path: p, neighbour: true, io_rate: 100 }]'
  const [row] = besideTable(summaryOf(planOf(`type: execute, ${workload}`), [gets(rate)])).rows
  expect(row?.cells[2]?.value !== undefined).toBe(hasP99)
})
