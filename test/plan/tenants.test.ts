/** `credentials` in an entry: the lanes of tenants, the owners of folders, and bad values. */

import { expect, it } from 'vitest'
import { describePlan, parsePlan } from '../../src/plan/mod.ts'
import { laneGroups } from '../../src/work/lanes/lane-plan.ts'
import { credentialsIn } from '../../src/work/store-options.ts'
import type { ExecuteWork } from '../../src/work/types.ts'
import { read } from '../docs/pages.ts'

const planOf = (entries: readonly string[], more = '', target = 's3://bucket/'): string =>
  `target: ${target}\nworkload:\n${entries.map((entry) => `  - { ${entry} }\n`).join('')}${more}`

function loadOf(text: string): ExecuteWork {
  return parsePlan(text)
    .stages.find(({ type }) => type === 'execute')
    ?.workFor('a') as ExecuteWork
}

const GET = 'op: get, path: "data/*"'
const PUT = 'op: put, path: data/, size: 1'
const as = (profile: string, entry: string): string => `${entry}, credentials: [${profile}]`

it("the manual's tenants have the lanes and names that it says, and need no other credentials", () => {
  const [, plan = ''] =
    /```yaml\n(.*?)```/s.exec(read('docs/guide/tenants-and-ai.md#tenants-with-their-own-keys')) ?? []

  expect(laneGroups(loadOf(plan), null)).toMatchObject([
    { ops: [0, 1], lanes: 16 },
    { ops: [2], lanes: 4 },
  ])
  expect(loadOf(plan).ops.map(({ name }) => name)).toEqual(['shop', 'shop', 'backup'])
  expect(describePlan(parsePlan(plan)).needs).toEqual([
    expect.stringMatching(/ shop in/),
    expect.stringMatching(/ backup in/),
  ])
})

it("tenants divide the stage's rate by their weights, and an entry keeps its own", () => {
  const load = loadOf(planOf([as('a', `${GET}, weight: 3`), GET, as('a', `${PUT}, io_rate: 7`)], 'io_rate: 100'))
  expect(laneGroups(load, null).map(({ rate }) => rate.opsPerSecond)).toEqual([75, 25, 7])
})

it.each([
  ['the one that its set names', [as('a', PUT)], '', 'credentials: [ops]', ['ops']],
  ['the plan, if a plain entry writes', [as('a', PUT), PUT], 'credentials: [top]', '', ['top']],
  ['the first tenant that writes', [GET, as('a', GET), as('b', PUT), as('c', PUT)], 'credentials: [top]', '', ['b']],
  ['the plan, if it has credentials and all only read', [as('a', GET)], 'credentials: [top]', '', ['top']],
  ['the first tenant that reads', [as('a', GET), as('b', GET)], '', '', ['a']],
  ['a tenant that reads from above', [as('a', 'op: put, size: 1'), as('b', 'op: get, path: "**"')], '', '', ['b']],
  ['the agent, if a plain entry reads too', [as('a', GET), GET], '', '', undefined],
])('the owner of a folder is %s', (_, entries, top, ofSet, owner) => {
  const prepare = `prepare: { ensure_objects: [{ base_uri: data/, count: 1, ${ofSet} }] }`
  const { store } = loadOf(planOf(entries, `${top}\n${prepare}`))
  expect(credentialsIn(store, 's3://bucket/data/agent-1/')).toEqual(owner)
})

it('a tenant owns the sets of all steps over the size', () => {
  const more = 'prepare: { ensure_objects: [{ base_uri: data/, count: 1 }] }\nsteps: { size: [1KiB, 2KiB] }'
  const { store, prepared } = loadOf(planOf([as('a', GET)], more))
  expect(prepared.flatMap(({ baseUris }) => baseUris).map((uri) => credentialsIn(store, uri))).toEqual([['a'], ['a']])
})

it.each([
  ['alice', 's3://bb/', /must be a list .* such as \[alice\]/],
  ['[]', 's3://bb/', /at least 1 profile/],
  ['[""]', 's3://bb/', /must not be empty/],
  ['{ key: k }', 's3://bb/', /Keys never go into a plan/],
  [`[${'a'.repeat(101)}]`, 's3://bb/', /give the entry a name/],
  ['[a]', '/mnt/bench', /needs s3:\/\/ or gs:\/\//],
  ['[a]', 'az://account/container/', /needs s3:\/\/ or gs:\/\//],
])('credentials: %s on %s is refused with its line', (value, target, message) => {
  const parse = (): unknown => parsePlan(planOf([GET, `${GET}, credentials: ${value}`], '', target))
  expect(parse).toThrow(/:4:\d+: workload\[1\]\.credentials/)
  expect(parse).toThrow(message)
})
