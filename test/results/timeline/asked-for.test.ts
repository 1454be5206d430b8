/** Faults that the user asked for are results, and no others are. */

import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { renderTable } from '../../../src/report/mod.ts'
import { classOf } from '../../../src/shared/io-errors.ts'
import { ResultsSoFar } from '../outlined.ts'
import { sameInOtherWords } from '../reworded.ts'
import { gets, MS, planOf, summaryOf } from '../runs.ts'
import { madeUpRun, statsOf, type Work } from '../samples.ts'

const brokenIn = ({ checks }: RunSummary): string[] => [
  ...new Set(checks.filter(({ result }) => result === 'broken').map(({ name }) => name)),
]

describe('a pause of 3 s with failed operations', () => {
  const during = 'during: [{ at: 0s, name: away, command: x, on: a }]'
  const outage = (code: string): Work => ({
    seconds: 10,
    result: {
      stats: [statsOf('get', Array(100).fill(MS), 5)],
      failures: [{ op: 'get', code, class: classOf({ code }), reason: 'gone', count: 5 }],
      pauses: [{ op: 'get', fromMs: 1000, ms: 3000 }],
      failing: { bursts: [{ fromMs: 1000, ms: 3000, failed: 5, gaps: [0, 0, 0, 0, 0] }], succeededAfter: 60 },
      actions: [{ name: 'away', atMs: 0, ms: 1, exitCode: 0, reason: '' }],
    },
  })

  it.each([
    [`${during}, expect: { pause_below: 30s }`, 'ENOENT', 'passed', []],
    [`${during}, expect: { pause_below: 30s }`, 'CORRUPT', 'doubtful', ['no_errors']],
    [`${during}, expect: { pause_below: 2s }`, 'ENOENT', 'not_met', ['pause_below', 'no_pause']],
    [during, 'ENOENT', 'doubtful', ['no_pause']],
    ['expect: { pause_below: 30s }', 'ENOENT', 'doubtful', ['no_pause', 'no_errors']],
  ])('with %s and %s is %s', (keys, code, verdict, broken) => {
    const summary = summaryOf(planOf(`type: execute, duration: 10s, ${keys}`), [outage(code)])
    expect([summary.verdict, summary.answers[0]?.verdict, brokenIn(summary)]).toEqual([verdict, verdict, broken])
    expect(summary.stages[0]?.diagnostics.map(({ code }) => code)).toEqual(['PAUSED', 'OPERATIONS_FAILED'])
  })
})

it.each([
  [{}, ', without looking for outages'],
  [{ partialOutages: [] }, ''],
])('with %j, the check of pauses ends with "%s"', (outages, rest) => {
  const works = [gets(100, 1, { pauses: [], ...outages })]
  const { checks } = summaryOf(planOf('type: execute, expect: { pause_below: 5s }'), works)
  expect(checks.filter(({ name }) => name.includes('pause')).map(({ text }) => text)).toEqual([
    `longest pause below 5 s: 0 s`,
    `The agents saw no pause in 1 s${rest}`,
  ])
})

describe('the leader a dies at the second barrier', () => {
  function runWith(kill: string | undefined): RunSummary {
    const keys = 'type: execute, expect: { p99_below: 1s }'
    const rest = { leader: 'b', term: 2, works: { b: gets(10), c: gets(10) } }
    const { start, decisions } = madeUpRun({
      ...{ agents: ['a', 'b', 'c'], kill, yaml: planOf(...['x', 'y', 'z'].map((name) => `name: ${name}, ${keys}`)) },
      stages: [
        { name: 'x', leader: 'a', term: 1, works: { a: gets(10), ...rest.works } },
        { name: 'y', ...rest, works: { a: gets(10), ...rest.works }, excluded: [{ name: 'a', reason: 'dead' }] },
        { name: 'z', ...rest },
      ],
    })
    const results = new ResultsSoFar('made-up', start)
    for (const decision of decisions) results.add(decision, false, 0)
    return sameInOtherWords(() => results.summary({ status: 'completed', ending: null, unilateral: false }))
  }

  it.each(['leader@2', 'a@2', 'a@y'])('--kill %s passes, and says whose work is missing', (kill) => {
    const summary = runWith(kill)
    expect([summary.verdict, brokenIn(summary)]).toEqual(['passed', []])
    expect(summary.stages).toMatchObject([{}, { killed: ['a'], counted: ['a', 'b', 'c'] }, { absent: ['a'] }])
    expect(renderTable(summary)).toContain("a was killed by --kill in y. Later results don't include it (stage z)")
    expect(summary.disturbances).toMatchObject([{ kind: 'absence', sequence: 3 }])
  })

  it.each([undefined, 'b@2', 'leader@3'])('--kill %s does not explain it', (kill) => {
    const summary = runWith(kill)
    expect([summary.verdict, brokenIn(summary)]).toEqual(['doubtful', ['complete']])
  })
})

it.each([
  ['a command and a pause', 1, 1, false],
  ['only a command', 1, 0, true],
  ['only a pause', 0, 1, true],
])('with %s, an agent that did less is called slow unless the fault explains it', (_, commands, pauses, isSlow) => {
  const result = {
    actions: Array(commands).fill({ name: 'away', atMs: 0, ms: 1, exitCode: 0, reason: '' }),
    pauses: Array(pauses).fill({ op: 'get', fromMs: 1000, ms: 3000 }),
  }
  const plan = planOf(`type: execute${commands ? ', during: [{ at: 0s, name: away, command: x, on: a }]' : ''}`)
  const works = [gets(50, 1, result), gets(100), gets(100)].map((work) => ({ ...work, seconds: 10 }))
  const [stage] = summaryOf(plan, [works], { agents: ['a', 'b', 'c'] }).stages
  expect(stage?.diagnostics.some(({ code }) => code === 'SLOW_AGENT')).toBe(isSlow)
})
