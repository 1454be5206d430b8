/** Plans that repeat an operation log, and the command that makes one. */

import { expect, it } from 'vitest'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import { describePlan, PlanError, parsePlan, planOfLog } from '../../../src/plan/mod.ts'

function planWith(stage: string): string {
  return `distributed: { stages: [{ name: again, order: 1, type: replay, ${stage} }] }`
}

it.each([
  ['', 1, 'repeats /l at its own speed, 16 lanes per agent'],
  ['speed: 0.5, concurrency: 3', 0.5, 'repeats /l at 0.5 times its speed, 3 lanes per agent'],
  ['speed: max, target: s3://bb/', null, 'repeats /l as fast as possible on s3://bb/, 16 lanes per agent'],
  ['speed: 0', null, 'repeats /l as fast as possible, 16 lanes per agent'],
])('a stage with "%s" has speed %s', (more, speed, text) => {
  const plan = parsePlan(planWith(`log: /l${more === '' ? '' : `, ${more}`}`))
  expect(plan.stages[0]?.workFor('a')).toMatchObject({ type: 'hybrid', ops: [], loggedOps: { log: '/l', speed } })
  expect(describePlan(plan).stages[0]?.work).toBe(text)
})

it.each([
  ['log: op_log.tsv.zst', 'log must be a full path, such as /data/op_log.tsv.zst'],
  ['log: /l, from: file:///x/', 'from needs a target'],
  ['log: /l, speed: fast', 'speed must be max, or a factor such as 2, not "fast"'],
  ['speed: 2', 'log is missing'],
])('%s is refused', (stage, message) => {
  const problem = (): unknown => parsePlan(planWith(stage))
  expect(problem).toThrow(PlanError)
  expect(problem).toThrow(message)
})

it("a stage gets the plan's verify, so that it can't pass without having verified", () => {
  expect(parsePlan(`verify: true\n${planWith('log: /l')}`).stages[0]?.workFor('a')).toMatchObject({ verify: true })
})

it('the command makes a plan that checks the log first', () => {
  const command = parseCommandLine(
    ['replay', '/a b/l', '--speed', 'max', '--target', '/new/', '--concurrency', '4'],
    {},
  )
  if (command.name !== 'replay') throw new Error('This is another command')
  const { log, speed, target, from, concurrency } = command.options
  const plan = parsePlan(planOfLog(log, { speed, target, from, concurrency }))
  expect(plan.stages.map((stage) => stage.workFor('a'))).toMatchObject([
    { type: 'validation', logs: ['/a b/l'], targets: [{ uri: 'direct:///new/', writes: true }] },
    { concurrency: 4, loggedOps: { log: '/a b/l', speed: null, target: 'direct:///new/', from: null } },
  ])
})

it('a target without a last slash is checked as a folder, and not as a file in its parent', () => {
  const plan = parsePlan(planOfLog('/l', { target: 'file:///mnt/new' }))
  expect(plan.stages[0]?.workFor('a')).toMatchObject({ targets: [{ uri: 'file:///mnt/new/' }] })
})
