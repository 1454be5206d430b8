/** Plans in the syntax of sai3-bench. */

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { agentsNotice, describePlan, localPeerNames, parsePlan, readPlanFile, toPlanSpec } from '../../src/plan/mod.ts'
import { outsideFiles } from '../outside-files.ts'
import { notices } from './helpers.ts'

describe.skipIf(outsideFiles === null)('plans of sai3-bench', () => {
  const folder = `${outsideFiles}/plans/sai3-bench`
  const files = outsideFiles === null ? [] : readdirSync(folder).filter((name) => name.endsWith('.yaml'))

  it.each(files)('%s', (name) => {
    const plan = parsePlan(readFileSync(path.join(folder, name), 'utf8'), name)
    const description = describePlan(plan)
    expect(description.stages.length).toBeGreaterThan(0)
    expect(description.stages.every(({ memoryBytes }) => memoryBytes > 0)).toBe(true)
    for (const notice of notices(plan)) expect(notice).toMatch(/^\d+:\d+: \S/)
  })
})

/** All forms that its documentation shows. */
const DOCUMENTED = `
target: "file:///tmp/paceline/x/"
duration: "5m"
concurrency: 32
page_cache_mode: auto
op_log_path: /data/oplog.tsv.zst
error_handling: { max_total_errors: 200, error_rate_threshold: 10.0, max_retries: 5, retry_on_error: false }
dynamic_put_pool: false
warmup_period: 10s
perf_log: { path: /tmp/perf.tsv, interval: 1s }
io_rate: { iops: 1000, distribution: deterministic }
prepare:
  prepare_strategy: parallel
  post_prepare_delay: 5
  cleanup_mode: besteffort
  skip_verification: true
  force_overwrite: true
  key_prefix_shards: 256
  ensure_objects:
    - { base_uri: "file:///tmp/paceline/x/data/", count: "1,000", min_size: "1,048,576", max_size: 2_097_152, fill: prand }
    - { base_uri: "file:///tmp/paceline/x/kilo/", count: 250 000, size_spec: { fixed: 32KB } }
    - { base_uri: "file:///tmp/paceline/x/even/", count: 10, size_spec: { uniform: { min: 1KB, max: 1k } } }
    - base_uri: "file:///tmp/paceline/x/log/"
      count: 10
      size_distribution: { type: lognormal, mean: 8MB, std_dev: 1MB, min: 1MiB, max: 16MiB }
  cleanup: true
workload:
  - { op: get, path: "data/prepared-*.dat", weight: 60, concurrency: 64 }
  - { op: put, path: "data/new-", object_size: 1048576, weight: 25, dedup_factor: 2, compress_factor: 3 }
  - { op: mkdir, path: "dirs/", weight: 1 }
distributed:
  shared_filesystem: true
  tree_creation_mode: coordinator
  path_selection: weighted
  partition_overlap: 0.5
  start_delay: 2
  grpc_keepalive_interval: 30
  agent_ready_timeout: "2m"
  barrier_sync:
    enabled: true
    default_heartbeat_interval: 30
    default_missed_threshold: 5
    prepare: { type: majority, agent_barrier_timeout: 600 }
  agents:
    - { address: "host1:7167", id: node-1, concurrency_override: 64, target_override: "file:///tmp/paceline/y/" }
    - { address: "host2:7167", id: node-2, multi_endpoint: { strategy: least_connections, endpoints: ["file:///tmp/paceline/z/"] } }
  stages:
    - { name: cleanup, order: 4, completion: tasks_done, optional: true, config: { type: cleanup, expected_objects: 10 } }
    - { name: preflight, order: 1, completion: validation_passed, timeout_secs: 300, config: { type: validation, timeout_secs: 300 } }
    - { name: prepare, order: 2, completion: tasks_done, barrier: { type: all_or_nothing }, config: { type: prepare } }
    - { name: execute, order: 3, completion: duration, timeout_secs: 1h, config: { type: execute, duration: 30m } }
`

describe('a plan as in the documentation of sai3-bench', () => {
  const plan = parsePlan(DOCUMENTED, 'p.yaml')

  it('runs its stages by order, not as listed', () => {
    expect(plan.stages.map(({ name, timeoutMs }) => [name, timeoutMs])).toEqual([
      ['preflight', 300_000],
      ['prepare', null],
      ['execute', 3_600_000],
      ['cleanup', null],
    ])
  })

  it('takes barrier settings from the stage, then its type, then the defaults', () => {
    const barriers = plan.stages.map(({ spec }) => spec.barrier)
    expect(barriers.map(({ policy }) => policy)).toEqual([
      'all_or_nothing',
      'all_or_nothing',
      'all_or_nothing',
      'all_or_nothing',
    ])
    expect(barriers.map(({ barrierTimeoutMs }) => barrierTimeoutMs)).toEqual([120_000, 600_000, 120_000, 120_000])
    expect(
      barriers.every(
        ({ heartbeatIntervalMs, missedThreshold }) => heartbeatIntervalMs === 30_000 && missedThreshold === 5,
      ),
    ).toBe(true)
  })

  it('reads sizes and counts in every form', () => {
    const work = plan.stages[1]?.workFor('node-1')
    expect(work).toMatchObject({
      strategy: 'parallel',
      forceOverwrite: true,
      skipVerification: true,
      postDelayMs: 5000,
      objects: [
        { count: 1000, size: { kind: 'uniform', min: 1_048_576, max: 2_097_152 }, prefixShards: 256 },
        { count: 250_000, size: { kind: 'fixed', bytes: 32_000 } },
        { count: 10, size: { kind: 'uniform', min: 1000, max: 1024 } },
        { count: 10, size: { kind: 'lognormal', mean: 8_000_000, stdDev: 1_000_000, min: 1_048_576, max: 16_777_216 } },
      ],
    })
  })

  it('gives each agent its own target, endpoints and lanes', () => {
    const execute = (name: string) => plan.stages[2]?.workFor(name)
    expect(execute('node-1')).toMatchObject({
      concurrency: 64,
      endpointStrategy: 'round_robin',
      durationMs: 1_800_000,
      warmupMs: 10_000,
      rate: { opsPerSecond: 1000, arrivals: 'fixed' },
      pathSelection: 'weighted',
      partitionOverlap: 0.5,
      errorLimits: { total: 200, perSecond: 10, windowMs: 1000, backoffMs: 5000 },
      ops: [
        { op: 'get', uris: ['file:///tmp/paceline/y/data/prepared-*.dat'], concurrency: 64 },
        {
          op: 'put',
          uris: ['file:///tmp/paceline/y/data/new-'],
          prefixShards: 256,
          data: { dedupFactor: 2, compressFactor: 3 },
        },
        { op: 'mkdir', uris: ['file:///tmp/paceline/y/dirs/'] },
      ],
    })
    expect(execute('node-2')).toMatchObject({ concurrency: 32, endpointStrategy: 'least_connections' })
    expect(plan.wanted).toEqual({ kind: 'names', names: ['node-1', 'node-2'] })
    expect(plan.agentReadyTimeoutMs).toBe(120_000)
  })

  it('waits for the agents that it names; --agents only counts if it names none', () => {
    expect(toPlanSpec(plan, 'one', 7).wanted).toEqual(plan.wanted)
    expect(describePlan(plan, 7).agents).toBe('node-1, node-2')
    expect(agentsNotice(plan, 7)).toMatch(/^the plan names its agents \(node-1, node-2\), so --agents 7 has no effect/)
    expect([agentsNotice(plan, 2), agentsNotice(plan, null)]).toEqual([null, null])
    const unnamed = parsePlan(DOCUMENTED.replaceAll(/ id: node-\d,/g, ''))
    expect([unnamed.wanted, toPlanSpec(unnamed, 'two', 7).wanted, agentsNotice(unnamed, 7)]).toEqual([
      { kind: 'count', count: 2 },
      { kind: 'count', count: 7 },
      null,
    ])
    expect(notices(unnamed).filter((notice) => notice.includes('needs an id'))).toHaveLength(2)
    const half = parsePlan(DOCUMENTED.replace(' id: node-2,', ''))
    expect(half.wanted).toEqual({ kind: 'count', count: 2 })
    expect(notices(half).join()).toContain('only 1 of 2 agents have an id')
  })

  it('gives local peers its names, and new names to additional ones', () => {
    expect(localPeerNames(plan, null)).toEqual(['node-1', 'node-2'])
    const third = parsePlan('target: null:///x/\nworkload: [{ op: list }]\ndistributed: { agents: [{ id: agent-3 }] }')
    expect(localPeerNames(third, 4)).toEqual(['agent-3', 'agent-2', 'agent-4', 'agent-5'])
    const unnamed = parsePlan('target: null:///x/\nworkload: [{ op: list }]')
    expect(localPeerNames(unnamed, null)).toEqual(['agent-1'])
  })

  it('expects a stage to take its warm-up and duration, if it has one', () => {
    const stages = '[{ order: 1, type: execute }, { order: 2, type: hybrid, expected_tasks: 300 }]'
    const head = 'target: null:///x/\nduration: 60s\nwarmup_period: 5s\nworkload: [{ op: list }]'
    const timed = parsePlan(`${head}\ndistributed: { stages: ${stages} }`)
    expect(timed.stages.map(({ expectedSeconds }) => expectedSeconds)).toEqual([65, null])
    expect(describePlan(timed).stages.map(({ seconds }) => seconds)).toEqual([60, null])
  })

  it('warns about every key that has no effect', () => {
    const said = notices(plan).map((notice) => /^\d+:\d+: (?:distributed\.)?([\w.[\]]+)/.exec(notice)?.[1])
    expect(said.filter((key) => key !== undefined).sort()).toEqual([
      'agents[1].multi_endpoint.strategy',
      'error_handling.max_retries',
      'grpc_keepalive_interval',
      'op_log_path',
      'page_cache_mode',
      'perf_log.path',
      'stages[0].config.expected_objects',
      'start_delay',
      'warmup_period',
    ])
  })
})

it.each([
  ['op_log: true', 'op_log.tsv.zst'],
  ['op_log: false', null],
  ['op_log_path: trace.tsv.zst', 'trace.tsv.zst'],
  ['op_log_path: /data/trace.tsv', 'trace.tsv.zst'],
  ['op_log_path: ../../summary.json', 'summary.json.tsv.zst'],
  ['op_log_path: ..', 'op_log.tsv.zst'],
  ['op_log_path: .tsv.zst', 'op_log.tsv.zst'],
])('%s logs operations to %s in the result folder', (key, name) => {
  const plan = parsePlan(`target: null://x/\n${key}\nworkload: [{ op: get, path: a }]\n`, 'p.yaml')
  expect(plan.opLog).toBe(name)
  const said = name !== null && !key.endsWith('true') && !key.endsWith(` ${name}`)
  expect(notices(plan).map((notice) => /op_log_path: (.*) in the/.exec(notice)?.[1])).toEqual(
    said ? [`the log is written to agents/<name>/${name}`] : [],
  )
})

it.each([
  ['1 minute', 60_000],
  ['2 hours', 7_200_000],
  ['1hr 5mins', 3_900_000],
  ['3 seconds', 3000],
  ['10secs', 10_000],
  ['1day', 86_400_000],
  ['1week', 604_800_000],
  ['5min', 300_000],
  ['500ms', 500],
  ['2500 usec', 2.5],
  ['90', 90_000],
])('a duration of %s means what it means to sai3-bench', (written, durationMs) => {
  const plan = parsePlan(`target: null://x/\nduration: ${written}\nworkload: [{ op: get, path: a }]\n`)
  expect(plan.stages.at(-1)?.workFor('a')).toMatchObject({ type: 'execute', durationMs })
})

it.each([
  ['execute', /this stage ends after its duration/],
  ['prepare', /this stage ends when all objects exist/],
  ['cleanup', /this stage ends when all objects are deleted/],
  ['custom, command: x', /this stage ends with its command/],
])('a stage of type %s accepts duration_or_tasks, and says what ends it', (type, said) => {
  const stage = `{ order: 1, completion: duration_or_tasks, type: ${type} }`
  const plan = parsePlan(`target: null://x/
prepare: { ensure_objects: [{ count: 1 }] }
workload: [{ op: get, path: a }]
distributed: { stages: [${stage}] }
`)
  expect(notices(plan)).toContainEqual(expect.stringMatching(said))
})

it('a uniform distribution has the default bounds of sai3-bench', () => {
  const plan = parsePlan('target: null://x/\nworkload: [{ op: put, path: a/, size_spec: { type: uniform } }]\n')
  const size = { kind: 'uniform', min: 1024, max: 1_048_576 }
  expect(plan.stages.at(-1)?.workFor('a')).toMatchObject({ ops: [{ size }] })
})

it.each(['utf-8', 'utf-16le', 'utf-16be'])('a plan in %s with a byte-order mark is readable', async (encoding) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-read-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const text = 'target: null://ü/\nworkload: [{ op: get, path: a }]\n'
  const bytes = Buffer.from(`\ufeff${text}`, encoding === 'utf-8' ? 'utf8' : 'utf16le')
  writeFileSync(`${folder}/p.yaml`, encoding === 'utf-16be' ? bytes.swap16() : bytes)
  expect((await readPlanFile(`${folder}/p.yaml`)).yaml).toBe(text)
})

describe('prepare stages with objects of their own', () => {
  const tree = (base: string) =>
    `{ directory_structure: { width: 2, depth: 1, files_per_dir: 3 }, ensure_objects: [{ base_uri: ${base}, count: 0 }] }`
  const plan = (own: string) =>
    parsePlan(`target: null://x/
prepare: ${tree('top/')}
workload: [{ op: get, path: 'one/**/*' }]
distributed:
  barrier_sync: { type: majority }
  stages:
    - { name: one, order: 1, type: prepare, ${tree('one/').slice(1)}
    - { name: two, order: 2, type: prepare${own} }
    - { name: read, order: 3, type: execute, duration: 1s }
    - { name: end, order: 4, type: cleanup }
    - { name: check, order: 5, type: validation }
`)
  const basesOf = (trees: readonly { readonly baseUris: readonly string[] }[]) => trees.flatMap((one) => one.baseUris)

  it('are checked, used and cleaned up; those of the prepare section only if a stage creates them', () => {
    for (const [own, second] of [
      [`, ${tree('two/').slice(2, -2)}`, 'null://x/two/'],
      ['', 'null://x/top/'],
    ] as const) {
      const { stages, notices } = plan(own)
      const made = ['null://x/one/', second]
      const works = stages.map(({ workFor }) => workFor('a'))
      const trees = works.map((work) => ('trees' in work ? basesOf(work.trees) : []))
      expect(trees).toEqual([made.slice(0, 1), made.slice(1), made, made, []])
      expect(works[4]).toMatchObject({ targets: made.map((uri) => ({ uri, writes: true })) })
      expect(notices.map(({ message }) => message)).toEqual(
        own === '' ? [] : [expect.stringContaining('prepare has no effect: each prepare stage has its own objects')],
      )
    }
  })
})

describe('settings outside of the stages', () => {
  const objects = 'ensure_objects: [{ base_uri: b/, count: 3 }]'
  const plan = (prepare: string, ...stages: readonly string[]) =>
    parsePlan(`
target: null://x/
workload: [{ op: put, path: a/, size: 1KiB }]
prepare: { ${prepare}, ${objects} }
distributed: { stages: [${stages.map((stage, at) => `{ order: ${at}, ${stage} }`).join(', ')}] }
`)
  const said = (prepare: string, ...stages: readonly string[]) =>
    notices(plan(prepare, ...stages)).map((notice) => notice.replace(/^\d+:\d+: /, ''))

  it('give a warning if no stage uses them', () => {
    const work = 'type: execute, duration: 1s'
    expect(said('cleanup: true', 'type: prepare', work, 'type: cleanup')).toEqual([])
    expect(said('cleanup: true', 'type: prepare', work)).toEqual([
      'prepare.cleanup has no effect: the plan has stages, but no cleanup stage',
    ])
    expect(said('cleanup_only: true', 'type: prepare', work, 'type: cleanup')).toEqual([
      'prepare.cleanup_only has no effect: the plan has stages, and all of them run',
    ])
    expect(said('cleanup: false', 'type: prepare')).toEqual(['workload has no effect: no stage runs it'])
    expect(said('cleanup: false', `type: prepare, cleanup: true, ${objects}`, work)).toContain(
      'distributed.stages[0].cleanup has no effect: the plan has stages, but no cleanup stage',
    )
    expect(said('cleanup: false', 'type: prepare', 'type: hybrid, duration: 1s, max_duration: 2s')).toEqual([
      'distributed.stages[1].duration contradicts max_duration, which is the same setting. Remove one',
    ])
  })

  it('cleanup_mode also counts in a prepare stage', () => {
    const own = `type: prepare, cleanup_mode: strict, ${objects}`
    expect(plan('cleanup: false', own, 'type: cleanup').stages[1]?.workFor('a')).toMatchObject({ mode: 'strict' })
    for (const stage of ['type: prepare', `type: prepare, ${objects}`]) {
      const section = plan('cleanup_mode: besteffort', stage, 'type: cleanup')
      expect(section.stages[1]?.workFor('a')).toMatchObject({ mode: 'best_effort' })
    }
  })
})

describe('error_handling', () => {
  const text = 'target: null://x/\nworkload: [{ op: get, path: a }]\nerror_handling: '
  const workOf = (handling: string) => parsePlan(`${text}${handling}`, 'p.yaml').stages[1]?.workFor('a')

  it('has no effect without limits and retries', () => {
    expect(workOf('{ retry_on_error: false }')).toMatchObject({ errorLimits: null, retries: null })
  })

  it('sets limits, and retries with the defaults of sai3-bench', () => {
    expect(workOf('{ max_total_errors: 7, retry_on_error: true }')).toMatchObject({
      errorLimits: { total: 7, perSecond: null, windowMs: 1000, backoffMs: 5000 },
      retries: { max: 3, firstMs: 100, longestMs: 5000, factor: 2, jitter: 0.25 },
    })
    const keys =
      'initial_retry_delay_ms: 10, max_retry_delay_ms: 20, retry_backoff_multiplier: 1.5, retry_jitter_factor: 0'
    expect(workOf(`{ retry_on_error: true, max_retries: 9, ${keys} }`)).toMatchObject({
      errorLimits: null,
      retries: { max: 9, firstMs: 10, longestMs: 20, factor: 1.5, jitter: 0 },
    })
  })
})
