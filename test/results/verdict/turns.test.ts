/** Steps of a variable for the commands of `during`: one stage restarts every host in turn. */

import { expect, it } from 'vitest'
import { describePlan, parsePlan } from '../../../src/plan/mod.ts'
import { overviewOf } from '../../../src/report/overview.ts'
import { gets, planOf, summaryOf } from '../runs.ts'

const STEPS = 'steps: { env.HOST: [a, b, c] }'
const DURING = `during: [{ at: 0s, command: sh, args: [-c, 'reboot $HOST'], env: { HOST: x, MODE: hard } }]`

const planWith = (keys: string) => parsePlan(planOf(`name: s, ${keys}`).replace('null://x/', 'file:///tmp/x/'))

it.each([
  'type: execute',
  'type: integrity',
  'type: consistency',
  'type: replay, log: /tmp/log.tsv',
  'type: custom, command: "true"',
  'type: fio, job: "[j]\\nfilename=/tmp/x/f\\nsize=1m"',
])('gives the commands the variable of their step: %s', (keys) => {
  const plan = planWith(`${keys}, ${STEPS}, ${DURING}`)
  const commands = plan.stages.flatMap(({ name, during = [] }) => during.map(({ env }) => [name, env]))
  expect(commands).toEqual(['a', 'b', 'c'].map((HOST) => [`s-${HOST}`, { HOST, MODE: 'hard' }]))
  expect(describePlan(plan).curves).toEqual([])
})

it.each([`type: fio, job: "[j]\\nfilename=/tmp/x/\${HOST}\\nsize=1m", ${DURING}`, 'type: custom, command: "true"'])(
  'stays a load curve if the work may use the variable: %s',
  (keys) => {
    expect(describePlan(planWith(`${keys}, ${STEPS}`)).curves).toEqual(['s: env.HOST a, b, c'])
  },
)

it.each([
  [`type: integrity, ${STEPS}`, 'add commands that use the variable under during or before'],
  [`type: integrity, steps: { concurrency: [2] }, ${DURING}`, 'stages of this type have no load curves'],
  [`type: execute, ${STEPS}, ${DURING}, stop_when: { p99_above: 1s }`, 'must run for every value'],
])('refuses %s', (keys, message) => {
  expect(() => planWith(keys)).toThrow(message)
})

it('audits the objects of all steps and runs at the end', () => {
  const works = planWith(`type: integrity, repeat: 2, ${STEPS}, ${DURING}`).stages.map((one) => one.workFor('a'))
  const earlier = works.flatMap((work) =>
    work.type === 'integrity' && work.phase === 'audit' ? [work.earlierRuns ?? 0] : [],
  )
  expect(earlier).toEqual([0, 0, 0, 0, 0, 5])
})

it('judges every step, and answers with the worst value of each metric', () => {
  const yaml = planOf(`name: s, type: execute, ${STEPS}, ${DURING}, expect: { p99_below: 5ms, pause_below: 9s }`)
  const pause = (ms: number) => ({ partialOutages: [], pauses: [{ op: 'get', fromMs: 0, ms }] })
  const summary = summaryOf(yaml, [gets(100, 1, pause(1500)), gets(900, 8, pause(2000)), gets(1000, 2, pause(3000))])
  const [answer] = summary.answers
  const worst = (name: string) => answer?.metrics.find((one) => one.name === name)?.value
  expect([worst('ops'), worst('pause'), Math.round(Number(worst('p99')) / 1000)]).toEqual([100, 3, 8])
  expect(answer?.points.map(({ isKnee }) => isKnee)).toEqual([false, false, false])
  const limits = summary.checks.filter(({ name }) => name.endsWith('_below'))
  expect(limits.map(({ result, text }) => `${result} ${/ at (env\S+ \w+)/.exec(text)?.[1]}`)).toEqual([
    'broken env.HOST b',
    'held env.HOST c',
  ])
  expect(overviewOf(summary).headlines[0]?.notes[0]?.text).toBe('worst of 3 steps, at env.HOST b')
})
