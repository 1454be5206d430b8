/** A plan that a run wouldn't do as it is written is refused. The plans of earlier runs stay readable, and their data deletable. */

import { expect, it } from 'vitest'
import { parsePlan, planOfText } from '../../src/plan/mod.ts'
import { skippedTypes } from '../../src/plan/stages/skip.ts'

const HEAD = 'target: file:///mnt/test/\nprepare: { ensure_objects: [{ base_uri: data/, count: 10, size: 10KiB }] }\n'
const READ = 'op: read, path: "data/*"'
const PUT = 'op: put, path: new/, size: 1MiB'
const read = (keys: string, cleanupRun: string | null = null) =>
  planOfText(HEAD + keys, 'plan.yaml', [], cleanupRun, [])

it.each([
  [`workload: [{ ${READ}, block_size: 1MiB }]`, 'is larger than the prepared objects'],
  ['workload: [{ op: get, path: "data/*", skew: { hot: 1%, share: 90% } }]', 'Prepare more objects'],
  [`workload: [{ ${PUT}, compress_factor: 100 }]`, 'would become 64'],
  [`workload: [{ ${PUT} }]\nduration: 1s\nio_rate: { throughput: 100KiB/s }`, 'put is due less than once'],
  [`workload: [{ ${PUT} }]\nverify: true`, 'no stage reads data'],
  [`workload: [{ ${READ}, range_size: 1KiB }]`, 'has no effect on read'],
  [`workload: [{ ${READ} }]\nexpect: { pause_below: 10ms }`, "can't be met"],
  [`workload: [{ ${READ} }]\nduration: 0s\nexpect: { p99_below: 1us }`, 'the plan measures nothing'],
  ['expect: { each_agent: { ops_above: 5 } }', 'the plan measures nothing'],
  [`workload: [{ ${READ} }]\nskip: [execute]\nexpect: { p99_below: 1us }`, 'every stage that has limits'],
  [`workload: [{ ${READ} }]\nstages: [{ type: prepare }]`, 'no stage runs it'],
  [`workload: [{ ${READ} }]\nstages: [{ type: execute }]\nexpect: { p99_below: 1ms }`, 'put it into a stage'],
  [`stages: [{ type: execute, concurrency: 10, depth: 4, workload: [{ ${READ} }] }]`, "isn't a multiple of depth"],
  [`workload: [{ ${READ} }]\nmulti_endpoint: { endpoints: [file:///mnt/a/, file:///mnt/b/] }`, 'Remove the target'],
  [`stages: [{ type: execute, epochs: 1, duration: 1s, workload: [{ ${READ} }] }]`, 'max_duration limits its time'],
  ['stages: [{ type: prepare, ensure_objects: [{ base_uri: own/, count: 1, size: 1KiB }] }]', 'has its own objects'],
  ['workload: [{ op: get, path: "s3://bucket/a?X-Amz-Signature=abc" }]', 'a login or a query'],
  ['workload: [{ op: get, path: "s3://key:word@host:9000/bucket/a" }]', 'a login or a query'],
  [`workload: [{ ${PUT}, object_size: 2MiB }]`, 'which sets the size too'],
  [`workload: [{ ${PUT}, max_size: 2MiB }]`, 'which sets the size too'],
  [`workload: [{ ${READ} }, { op: rmdir, path: data/ }]`, 'Add a mkdir'],
  [`workload: [{ ${READ} }]\nconcurrency: 4096`, 'needs 4,096 lanes'],
  [`workload: [{ ${READ} }]\nerror_handling: { max_retries: 5 }`, 'without retry_on_error: true'],
  [`workload: [{ ${READ} }]\nerror_handling: { backoff_duration: 2s }`, 'without error_rate_threshold'],
  [`workload: [{ ${PUT}, fill: zero, compress_factor: 2 }]`, 'not by compress_factor 2'],
  [`workload: [{ ${READ} }]\nduration: 1s\nuntil_steady: {}`, 'until_steady.round'],
  [
    `workload: [{ ${READ} }]\nsteps: { io_rate: auto }\nstop_when: { p99_above: 5ms, gain_below: 5% }`,
    'with io_rate: auto',
  ],
  [
    `workload: [{ ${READ} }]\ndistributed: { shared_filesystem: true, tree_creation_mode: isolated }`,
    'contradicts shared_filesystem',
  ],
  [`workload: [{ ${READ} }]\nstages: [{ type: hybrid, duration: 1s, max_duration: 2s }]`, 'contradicts max_duration'],
])('%s is refused, except in a cleanup', async (keys, why) => {
  await expect(read(keys)).rejects.toMatchObject({ code: 'PLAN_INVALID', message: expect.stringContaining(why) })
  expect(parsePlan(HEAD + keys).stages).not.toEqual([])
  expect((await read(keys, 'earlier')).cleanupRun).toBe('earlier')
  // `run` gives its agents the earlier run's ID, so its plan only leaves out stages.
  const skipped = skippedTypes({ prepareOnly: false, skipPrepare: false, noCleanup: false, cleanupRun: 'earlier' })
  expect((await planOfText(HEAD + keys, 'plan.yaml', skipped, null, [])).stages).toMatchObject([{ cleans: true }])
})

it.each([
  ['objects that the plan puts', `workload: [{ op: put, path: data/, size: 1MiB }, { ${READ}, block_size: 1MiB }]`],
  [
    'a rare entry of a mix',
    `workload: [{ ${READ}, weight: 999 }, { op: stat, path: "data/*", weight: 1 }]\nio_rate: 1`,
  ],
  ['a plan without limits that only prepares', `workload: [{ ${READ} }]\nduration: 0s`],
  ['one size under two names', `workload: [{ ${PUT}, object_size: 1024KiB }]`],
  ['retries that are turned off', `workload: [{ ${READ} }]\nerror_handling: { retry_on_error: false, max_retries: 5 }`],
  [
    'a search beyond the lanes of an agent',
    `workload: [{ ${READ} }]\nsteps: { concurrency: [1, 4096] }\nstop_when: { gain_below: 5% }`,
  ],
  ["a key that sai3-bench's plans have", `workload: [{ ${READ} }]\npage_cache_mode: auto`],
])('%s still runs', async (_, keys) => {
  expect((await read(keys)).stages).not.toEqual([])
})

it('a plan with limits runs with --prepare-only, and so does the plan in its results', async () => {
  const skipped = skippedTypes({ prepareOnly: true, skipPrepare: false, noCleanup: false })
  const text = `${HEAD}workload: [{ ${READ} }]\nexpect: { p99_below: 1us }`
  const { yaml } = await planOfText(text, 'plan.yaml', skipped, null, [])
  expect((await planOfText(yaml, 'plan.yaml', [], null, [])).stages).not.toEqual([])
})

it('--set can remove a key for which the plan would be refused', async () => {
  const withSet = (...set: string[]) =>
    planOfText(`${HEAD}workload: [{ ${READ} }]\nduration: 5s`, 'plan.yaml', [], null, set)

  await expect(withSet('until_steady=true')).rejects.toThrow('Remove it')
  expect((await withSet('until_steady=true', 'duration=null')).notices).toEqual([])
})

it('a block operation may have a size on a device that only other hosts have', async () => {
  const planOn = (target: string, more = '') =>
    planOfText(
      `{ target: "${target}", duration: 1s, workload: [{ op: read, size: 8MiB${more} }] }`,
      'a.yaml',
      [],
      null,
      [],
    )

  expect((await planOn('direct:///only/on/hosts')).notices).toEqual([])
  await expect(planOn('direct:///only/on/hosts', ', path: "data/*"')).rejects.toThrow('size has no effect on read')
})

it("a block operation may have a size on such a device that is an agent's own", async () => {
  const agents = 'distributed: { agents: [{ id: a, target_override: "direct:///only/on/hosts" }] }'
  const text = `{ ${agents}, duration: 1s, workload: [{ op: read, size: 8MiB }] }`
  expect((await planOfText(text, 'a.yaml', [], null, [])).stages).not.toEqual([])
})
