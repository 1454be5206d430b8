/** `run --before-each` adds its command to the measured stages of a plan. */

import { expect, it } from 'vitest'
import { type Plan, parsePlan, withBeforeEach } from '../../src/plan/mod.ts'
import { planOfJob } from '../../src/plan/stages/one-stage.ts'

const TOP = `target: file:///mnt/x/
prepare: { cleanup: true, ensure_objects: [{ count: 1, size: 4KiB }] }
workload: [{ op: get, path: '*' }]
`
const TEXT = 'sync; echo "3: $HOME" # [a]'

/** The iterations that have commands, with the arguments of each. They are read again from the YAML, as agents do. */
function commandsOf({ yaml }: Plan): [string, string[]][] {
  const { stages } = parsePlan(yaml)
  return stages.flatMap(({ name, before }) => (before ? [[name, before.map(({ args }) => args.at(-1) ?? '')]] : []))
}

it('runs before each step of a plan without stages', () => {
  const plan = withBeforeEach(parsePlan(`${TOP}steps: { concurrency: [1, 2] }`), TEXT)
  expect(commandsOf(plan)).toEqual([
    ['execute-1', [TEXT]],
    ['execute-2', [TEXT]],
  ])
})

it("runs after a stage's own commands, and not before stages that only set up or clean up", () => {
  const stages = `stages:
  - { type: prepare }
  - { name: fill, type: execute, setup: true }
  - name: own
    type: execute
    before:
      - { command: echo, args: [first] }
  - { name: nested, config: { type: execute } }
  - { type: cleanup }`
  expect(commandsOf(withBeforeEach(parsePlan(TOP + stages), TEXT))).toEqual([
    ['own', ['first', TEXT]],
    ['nested', [TEXT]],
  ])
})

it('finds the measured stages if they are numbered, and some are left out', () => {
  const listed = '{ order: 4, type: execute }, { order: 2, type: prepare }, { order: 3, type: execute, setup: true }'
  const plan = parsePlan(`${TOP}distributed: { stages: [${listed}] }`, 'plan.yaml', new Map(), ['prepare'])
  expect(withBeforeEach(plan, TEXT).stages.map(({ before }) => before?.length)).toEqual([undefined, 1])
})

it('runs before each stonewall group of a job file, after its files are laid out', () => {
  const job = '[global]\nsize=1m\n[w]\nrw=write\n[w2]\nrw=write\n[r]\nstonewall\nrw=read\n'
  const plan = withBeforeEach(parsePlan(planOfJob(job, 'job.fio', {})), TEXT)
  expect(commandsOf(plan)).toEqual([
    ['job-w', [TEXT]],
    ['job-r', [TEXT]],
  ])
})

it('is refused if no stage of the run measures', () => {
  const plan = parsePlan(TOP, 'plan.yaml', new Map(), ['execute', 'cleanup'])
  expect(() => withBeforeEach(plan, TEXT)).toThrow('nobody would run it')
})
