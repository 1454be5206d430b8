/** Keys of sai3-bench mean what they mean there. The expected values follow from its source. */

import { describe, expect, it } from 'vitest'
import { describePlan, parsePlan } from '../../src/plan/mod.ts'
import { planOfText } from '../../src/plan/read.ts'
import type { StageWork } from '../../src/work/types.ts'
import { notices, refusal } from './helpers.ts'

function worksOf(yaml: string, agent = 'a', members: readonly string[] = [agent]): StageWork[] {
  return parsePlan(yaml).stages.map(({ workFor }) => workFor(agent, members))
}

describe('shared_filesystem', () => {
  const planFor = (keys: string) => `target: null://x/
prepare: { ensure_objects: [{ count: 800 }] }
distributed: { ${keys}, agents: [{ id: a }, { id: b }, { id: c }] }
`

  it.each([
    ['shared_filesystem: true, tree_creation_mode: coordinator', 'concurrent', 800],
    ['shared_filesystem: true, tree_creation_mode: concurrent', 'concurrent', 800],
    ['shared_filesystem: true, tree_creation_mode: isolated', 'concurrent', 800],
    ['shared_filesystem: false, tree_creation_mode: isolated', 'isolated', 2400],
    ['shared_filesystem: false, tree_creation_mode: coordinator', 'isolated', 2400],
    ['tree_creation_mode: coordinator', 'concurrent', 800],
    ['tree_creation_mode: isolated', 'isolated', 2400],
  ])('%s: agents are %s and create %i objects', (keys, sharing, objects) => {
    expect(worksOf(planFor(keys))[1]).toMatchObject({ type: 'prepare', sharing })
    expect(describePlan(parsePlan(planFor(keys))).objects).toBe(objects)
  })
})

describe('multi_endpoint', () => {
  const endpoints = 'multi_endpoint: { endpoints: [file:///m1/bench/, file:///m2/bench] }\n'
  const urisOf = (work: StageWork | undefined) =>
    work !== undefined && 'ops' in work ? work.ops.map(({ uris, pattern }) => [...uris, pattern]) : undefined

  it('spreads every operation and object if the target is below an endpoint', () => {
    const [, prepare, execute] = worksOf(`target: file:///m1/bench/run/
${endpoints}prepare: { ensure_objects: [{ base_uri: d/, count: 4 }, { count: 1 }] }
workload: [{ op: get, path: 'd/*' }, { op: put, path: n/, size: 1 }, { op: list }]
`)
    expect(prepare).toMatchObject({
      objects: [
        { baseUris: ['file:///m1/bench/run/d/', 'file:///m2/bench/run/d/'] },
        { baseUris: ['file:///m1/bench/run/', 'file:///m2/bench/run/'] },
      ],
    })
    expect(urisOf(execute)).toEqual([
      ['file:///m1/bench/run/d/*', 'file:///m2/bench/run/d/*', 'd/*'],
      ['file:///m1/bench/run/n/', 'file:///m2/bench/run/n/', 'n/'],
      ['file:///m1/bench/run/', 'file:///m2/bench/run/', ''],
    ])
  })

  it('replaces only the endpoint in absolute URIs, and leaves other URIs alone', () => {
    const [, prepare, execute] = worksOf(`${endpoints}prepare:
  ensure_objects: [{ base_uri: file:///m2/bench/deep/d/, count: 4 }, { base_uri: file:///other/, count: 1 }]
workload: [{ op: get, path: 'file:///m1/bench/deep/d/*' }, { op: get, path: 'file:///m1/benches/*' }]
`)
    expect(prepare).toMatchObject({
      objects: [
        { baseUris: ['file:///m1/bench/deep/d/', 'file:///m2/bench/deep/d/'] },
        { baseUris: ['file:///other/'] },
      ],
    })
    expect(urisOf(execute)).toEqual([
      ['file:///m1/bench/deep/d/*', 'file:///m2/bench/deep/d/*', 'deep/d/*'],
      ['file:///m1/benches/*', 'file:///m1/benches/*'],
    ])
  })

  it('has no effect on a target elsewhere, which gives a note', () => {
    const yaml = `target: file:///m3/\n${endpoints}workload: [{ op: list }]\n`
    expect(urisOf(worksOf(yaml)[1])).toEqual([['file:///m3/', '']])
    expect(notices(parsePlan(yaml)).join()).toMatch(/^2:1: multi_endpoint has no effect on paths below the target/)
  })

  const ASKS = 'use_multi_endpoint: true'
  const elsewhere = (keys: string) => planOfText(`target: file:///m3/\n${endpoints}${keys}`, 'p.yaml', [], null, [])

  it.each([
    [`workload: [{ op: list, path: d/, ${ASKS} }]`],
    [`prepare: { ensure_objects: [{ base_uri: d/, count: 1, ${ASKS} }] }`],
    [
      `prepare:
  directory_structure: { width: 2, depth: 1, files_per_dir: 1 }
  ensure_objects: [{ base_uri: d/, count: 2, ${ASKS} }]`,
    ],
  ])('replaces a target elsewhere for an entry that asks for it: %s', async (keys) => {
    const plan = await elsewhere(keys)
    expect(notices(plan)).toEqual([expect.stringContaining(`only applies below the target with ${ASKS}`)])

    const targets = ['file:///m1/bench/d/', 'file:///m2/bench/d/'].map((uri) => ({ uri }))
    expect(plan.stages[0]?.workFor('a')).toMatchObject({ targets })
  })

  it('is refused if the entry that asks for it has a URI elsewhere', async () => {
    const plan = elsewhere(`workload: [{ op: list, path: 'file:///m3/d/', ${ASKS} }]`)
    await expect(plan).rejects.toThrow('multi_endpoint has no effect')
  })

  it('expects a folder on all endpoints once it is prepared through one of them', () => {
    const [validation] = worksOf(`${endpoints}prepare:
  ensure_objects: [{ base_uri: file:///m1/bench/d/, count: 4, use_multi_endpoint: false }]
workload: [{ op: get, path: 'd/*' }]
`)
    const targets = ['file:///m1/bench/d/', 'file:///m2/bench/d/'].map((uri) => ({ uri, writes: true }))
    expect(validation).toMatchObject({ targets })
  })

  it('can be switched off for a set of objects or an operation', () => {
    const yaml = `target: file:///m1/bench/\n${endpoints}workload: [{ op: list, use_multi_endpoint: false }]\n`
    expect(urisOf(worksOf(yaml)[1])).toEqual([['file:///m1/bench/', '']])
  })
})

it('a warm-up comes on top of the duration, which gives a note', () => {
  const yaml = 'target: null://x/\nduration: 10s\nwarmup_period: 2s\nworkload: [{ op: list }]\n'
  expect(worksOf(yaml)[1]).toMatchObject({ durationMs: 10_000, warmupMs: 2000 })
  expect(notices(parsePlan(yaml))).toEqual([
    '3:1: warmup_period: the warm-up comes before the duration and is not measured; in sai3-bench it is a part of both',
  ])
})

it('force_overwrite outside of prepare is ignored', () => {
  const yaml = 'target: null://x/\nforce_overwrite: true\nprepare: { ensure_objects: [{ count: 1 }] }\n'
  expect(worksOf(yaml)[1]).toMatchObject({ forceOverwrite: false })
  expect(notices(parsePlan(yaml))).toEqual(['2:1: force_overwrite is ignored: use prepare.force_overwrite'])
})

describe('op_timeout_secs', () => {
  const planWith = (keys: string) => `${keys}
target: null://x/
prepare: { ensure_objects: [{ count: 1 }], cleanup: true }
workload: [{ op: get }]
`

  it('is op_timeout in every stage', () => {
    const yaml = planWith('op_timeout_secs: 90')
    expect(worksOf(yaml)).toMatchObject(Array(4).fill({ opTimeoutMs: 90_000 }))
    expect(worksOf(yaml)).toEqual(worksOf(planWith('op_timeout: 90s')))
    expect(notices(parsePlan(yaml))).toEqual([])
  })

  it('may be null, as if it were missing', () => {
    expect(worksOf(planWith('op_timeout_secs: null'))).toEqual(worksOf(planWith('')))
  })

  it('refuses 0, which is a limit of no time in sai3-bench', () => {
    expect(refusal(planWith('op_timeout_secs: 0')).message).toMatch(/must be at least .*, or remove the key/)
  })

  it('yields to op_timeout, with a note', () => {
    const yaml = planWith('op_timeout_secs: 90\nop_timeout: 5s')
    expect(worksOf(yaml)[2]).toMatchObject({ opTimeoutMs: 5000 })
    expect(notices(parsePlan(yaml))).toEqual([expect.stringMatching(/^1:1: op_timeout_secs has no effect: op_timeout/)])
  })

  it.each([
    ['op_timeout_secs: 90', 'op_timeout=5s', 5000],
    ['op_timeout: 90s', 'op_timeout_secs=5', 5000],
    ['op_timeout_secs: 90', 'op_timeout=null', undefined],
  ])('%s is replaced by --set %s', async (keys, set, opTimeoutMs) => {
    const plan = await planOfText(planWith(keys), 'p.yaml', [], null, [set])
    expect(plan.stages[2]?.workFor('a')).toMatchObject({ opTimeoutMs })
    expect(plan.notices).toEqual([])
  })
})

describe('what Paceline lacks is refused with the way to do it', () => {
  const ENGINES = 'type: engine_replay, op_log: /t.tsv, target: "direct:///kv", engines: 2, op_timeout_secs: 9'

  it.each([
    `distributed: { stages: [{ name: kv, order: 1, completion: tasks_done, ${ENGINES} }] }`,
    `distributed: { stages: [{ name: kv, order: 1, config: { ${ENGINES} } }] }`,
    'stages: [{ type: engine_replay }]',
  ])('%s', (yaml) => {
    expect(refusal(yaml).problems.map(({ message }) => message)).toEqual([
      expect.stringMatching(/not "engine_replay"; use "type: replay" .* KV cache .* See "Engine replays"/),
    ])
  })

  it.each([
    ['replay: { max_pending: 5 }', 'unknown key "replay"; use a stage with "type: replay"'],
    ['max_pending: 5', 'use "paceline replay LOG"'],
    ['max_concurrent: 5', 'use "concurrency"'],
  ])('the settings of a replay: %s', (yaml, advice) => {
    expect(refusal(yaml).message).toContain(advice)
  })
})
