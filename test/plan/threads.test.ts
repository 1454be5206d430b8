import { expect, it } from 'vitest'
import { describePlan, parsePlan } from '../../src/plan/mod.ts'

const planOf = (more: string, target = 's3://bench/') =>
  parsePlan(`target: ${target}
prepare: { ensure_objects: [{ count: 10, size: 1MiB }], cleanup: true }
workload: [{ op: get, path: "prepared-*" }]
${more}`)

const threadsIn = (more: string, agent = 'a'): unknown[] =>
  planOf(more).stages.map(({ workFor }) => (workFor(agent) as { threads?: number }).threads)

const notesOn = (more: string, target?: string): string[] =>
  planOf(more, target).notices.flatMap(({ message }) => (message.includes('threads') ? message : []))

it('agents choose their threads unless the plan sets them', () => {
  expect(threadsIn('')).toEqual([undefined, undefined, undefined, undefined])
  expect(threadsIn('threads: 3')).toEqual([undefined, 3, 3, 3])
  expect(describePlan(planOf('threads: 3')).stages[2]?.work).toContain('16 lanes on 3 threads per agent')
})

it('steps win over an agent, which wins over the stage, which wins over the plan', () => {
  const plan = `threads: 2
distributed: { agents: [{ id: a }, { id: b, threads: 5 }] }
stages:
  - { type: prepare, threads: 3 }
  - { type: execute }
  - { type: hybrid, expected_tasks: 10, threads: 4 }
  - { type: execute, steps: { threads: [1, 8] } }
  - { type: cleanup, threads: 6 }`
  expect(threadsIn(plan)).toEqual([3, 2, 4, 1, 8, 6])
  expect(threadsIn(plan, 'b')).toEqual([5, 5, 5, 1, 8, 5])
  expect(notesOn(plan)).toEqual([])
})

it.each(['threads: 0', 'threads: 1025', 'threads: 1.5', 'steps: { threads: [2000] }', 'steps: { threads: auto }'])(
  '%s is refused',
  (line) => expect(() => planOf(line)).toThrow(/threads.* must/),
)

it.each([
  'threads: 8',
  'steps: { threads: [1, 2] }',
  'stages: [{ type: execute, threads: 8 }]',
  'distributed: { agents: [{ id: a, threads: 8 }] }',
])('%s has no effect on files, and the note leads to concurrency', (line) => {
  expect(notesOn(line, 'file:///data/')).toEqual([expect.stringMatching(/has no effect: .* use concurrency$/)])
  expect(notesOn(line)).toEqual([])
})

it('a note says if there are more threads than lanes, or if steps replace them', () => {
  expect(notesOn('threads: 64')).toEqual([expect.stringContaining('only 16 lanes, so it uses 16 and not 64')])
  expect(notesOn('stages: [{ type: execute, threads: 2, steps: { threads: [1] } }]')).toEqual([
    expect.stringContaining('has no effect: steps sets it'),
  ])
})
