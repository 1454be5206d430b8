/** Plans that are easily misread: validation says what they mean. */

import { describe, expect, it } from 'vitest'
import { describePlan, parsePlan } from '../../src/plan/mod.ts'
import { notices, refusal } from './helpers.ts'

const HEAD = 'target: null://x/\n'

describe('sizes', () => {
  it('that are too small for their dedup_factor get a note', () => {
    const said = (size: string): string[] =>
      [
        `prepare: { ensure_objects: [{ count: 1, size: ${size}, dedup_factor: 4 }] }`,
        `workload: [{ op: put, path: a/, size: ${size}, dedup_factor: 4 }]`,
      ].flatMap((line) => notices(parsePlan(`${HEAD}${line}\n`)))
    const note = expect.stringContaining('with dedup_factor 4, objects of 8192 bytes reach only 2; ')
    expect([said('8KiB'), said('16KiB')]).toEqual([[note, note], []])
  })

  it('are shown in bytes for prepared and put objects', () => {
    const plan = parsePlan(`${HEAD}prepare: { ensure_objects: [{ count: 3, size: 4KB }, { count: 1, size: 64KiB }] }
workload: [{ op: get, path: a }, { op: put, path: b/, min_size: 1, max_size: 1MB }]
`)
    const [, prepare, execute] = describePlan(plan).stages
    expect(prepare?.work).toMatch(/^4 objects of 4,000 to 65,536 bytes, /)
    expect(execute?.work).toMatch(/^get 50%, put 50% of 1 to 1,000,000 bytes, /)
  })

  it.each(['4k', '1.5M', '4KiB', '4KB', '4096'])('%s needs no note', (size) => {
    expect(notices(parsePlan(`${HEAD}workload: [{ op: put, path: a/, size: ${size} }]\n`))).toEqual([])
  })
})

describe('characters that documents and chats insert', () => {
  it.each([
    ['“x/”', '“ (U+201C) and ” (U+201D)'],
    ['‘x/’', '‘ (U+2018) and ’ (U+2019)'],
    ['a\u00a0b', 'a no-break space (U+00A0)'],
    ['a\u200bb', 'an invisible character (U+200B)'],
  ])('%j in a path gives a note', (path, found) => {
    const plan = parsePlan(`${HEAD}workload: [{ op: get, path: ${path} }]\n`)
    expect(notices(plan)).toEqual([`2:23: workload[0].path contains ${found}, probably pasted from a document`])
  })

  it('give a note in arguments, where a long dash replaced two short ones', () => {
    const stage = '{ order: 1, type: custom, command: echo, args: [—json, "what’s up – really", a–b] }'
    expect(notices(parsePlan(`distributed: { stages: [${stage}] }\n`))).toEqual([
      '1:73: distributed.stages[0].args[0] contains — (U+2014), probably pasted from a document',
      '1:80: distributed.stages[0].args[1] contains – (U+2013), probably pasted from a document',
    ])
  })

  it('are named if they break the syntax', () => {
    const { message, problems } = refusal(`${HEAD}duration:\u00a02s\nworkload:\n  -\u00a0op: list\n`)
    expect(message).toMatch(/^p\.yaml:2:10: a no-break space \(U\+00A0\) instead of an ordinary one/)
    expect(problems.map(({ line, column }) => [line, column])).toEqual([
      [2, 10],
      [4, 4],
    ])
  })
})

it('a plan with old Mac line ends is read like any other', () => {
  const text = `${HEAD}workload:\n  - op: get\n    path: a\n`
  expect(parsePlan(text.replaceAll('\n', '\r')).stages.map(({ name }) => name)).toEqual(['validation', 'execute'])
  expect(refusal(`${text}    wait: 1\n`.replaceAll('\n', '\r')).message).toMatch(
    /^p\.yaml:5:5: .*\n {8}wait: 1\n {8}\^$/,
  )
})

it('a plan copied with its Markdown fence says so', () => {
  expect(refusal(`\`\`\`yaml\n${HEAD}\`\`\`\n`).problems).toEqual([
    { line: 1, column: 1, message: 'remove the Markdown fence (```) around the plan' },
  ])
})

it('a wrong indentation is called that', () => {
  expect(refusal('workload:\n  - op: put\n   path: "x/"\n').message).toMatch(/^p\.yaml:3:1: this line is not indented/)
})

it('a plan with nothing but a target says that it does nothing', () => {
  expect(notices(parsePlan(HEAD))).toEqual(['1:1: this plan does nothing: add a workload, or objects to prepare'])
})

it('a barrier setting under two names gives a note that names both', () => {
  const twice = '{ agent_barrier_timeout: 5s, timeout_seconds: 6 }'
  const plan = parsePlan(`distributed:
  barrier_sync: { timeout_seconds: 9, default_agent_barrier_timeout: 8, prepare: ${twice}, default_query_retries: 1, query_retries: 2 }
  stages: [{ order: 1, type: validation, barrier: ${twice} }, { order: 2, type: custom, command: x }]
`)
  const said = notices(plan).map((notice) => notice.replace(/^\S+ distributed\./, ''))
  expect(said.sort()).toEqual([
    'barrier_sync.prepare.timeout_seconds has no effect: agent_barrier_timeout is the same setting, and counts',
    'barrier_sync.query_retries has no effect: default_query_retries is the same setting, and counts',
    'barrier_sync.timeout_seconds has no effect: default_agent_barrier_timeout is the same setting, and counts',
    'stages[0].barrier.timeout_seconds has no effect: agent_barrier_timeout is the same setting, and counts',
  ])
  expect(plan.stages.map(({ spec }) => spec.barrier.barrierTimeoutMs)).toEqual([5000, 8000])
})

it('random writes to files with a dedup_factor get a note', () => {
  const said = (pattern: string): string[] =>
    notices(
      parsePlan(`target: file:///data/
prepare: { ensure_objects: [{ base_uri: a/, count: 1, size: 4MiB, dedup_factor: 2 }] }
workload: [{ op: write, path: "a/*", block_size: 4KiB, pattern: ${pattern} }]
`),
    )
  expect([said('random'), said('sequential')]).toEqual([[expect.stringContaining('below their dedup_factor')], []])
})
