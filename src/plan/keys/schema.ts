/**
 * Every key of a plan with its type, default, bounds and meaning. The parser, the plan reference and the schema for editors all
 * use this table. The syntax is that of sai3-bench.
 */

import { z } from 'zod'
import { barrierLimits } from '../../barrier/mod.ts'
import { MAKERS } from '../../criteria/mod.ts'
import { plainName } from '../../shared/names.ts'
import { acceleratorsMax, agentsMax, environment, execute, hybrid, stageTypes, threads } from '../kinds/mod.ts'
import { interfaceNames, storeKeys } from '../language/object-storage.ts'
import { safeguardKeys } from '../language/safeguards.ts'
import { ioRate, lanesMax, multiEndpoint, prepareSection, workload } from '../language/schema-storage.ts'
import {
  amount,
  count,
  duration,
  flag,
  ignored,
  oneOf,
  peerName,
  size,
  target,
  text,
} from '../language/schema-values.ts'
import { barrierSync, commonKeys, stage } from './schema-stages.ts'

const agent = z.strictObject({
  id: peerName().optional().describe('The --name of the agent that this item applies to. Default: any agent.'),
  target_override: target().optional().describe('Target for this agent: a URI or a full path.'),
  concurrency_override: count(1, lanesMax).optional().describe('Queue depth of this agent, in every stage.'),
  threads: threads.describe("Number of threads that send this agent's object storage requests, in every stage."),
  accelerators: count(1, acceleratorsMax)
    .optional()
    .describe('Number of GPUs that this agent simulates, in every stage and step that sets "pace".'),
  multi_endpoint: multiEndpoint.optional().describe('Endpoints for this agent.'),
  interfaces: interfaceNames.optional().describe("Network interfaces for this agent, in place of the plan's."),
  address: text('a host').optional().describe('Host of this agent, for paceline run --ssh.'),
  listen_port: ignored('use --listen when you start the node'),
  env: environment.describe(
    'Environment variables for the fio and custom stages of this agent, for example to pass a device path.',
  ),
  volumes: ignored('Paceline does not start containers'),
  path_template: ignored('use target_override'),
  kv_cache_dir: ignored('there is no such cache'),
})

const ssh = z.strictObject({
  user: text('a user name').optional().describe('Login name. Default: as in your SSH configuration.'),
  key_path: text('a file').optional().describe('File with the private key.'),
  known_hosts: text('a file').optional().describe('File with the keys of the hosts.'),
  enabled: ignored('use paceline run --ssh', true),
  timeout: ignored('connections time out after 10 s'),
})

const stages = z.array(stage).max(barrierLimits.stagesMax).optional()

const distributed = z.strictObject({
  agents: z
    .array(agent)
    .max(agentsMax)
    .prefault([])
    .describe(
      'The agents that take part. If every item has an id, agents are chosen by name. Otherwise the list only says how many agents are needed. Default: all that are present.',
    ),
  stages: stages.describe('The same as the top-level stages, for sai3-bench plans.'),
  barrier_sync: barrierSync.optional().describe('Barrier settings for all stages.'),
  agent_ready_timeout: duration({ min: 1 })
    .prefault('30s')
    .describe('How long to wait for the agents before the plan starts.'),
  tree_creation_mode: oneOf(['isolated', 'coordinator', 'concurrent'])
    .prefault('concurrent')
    .describe(
      'With isolated, each agent creates all objects in its own folder, named after the agent. With the other values, the agents create one shared set together.',
    ),
  path_selection: oneOf(['random', 'partitioned', 'exclusive', 'weighted'])
    .prefault('random')
    .describe(
      'With random, each agent uses all objects. With exclusive, the objects are divided among the agents. partitioned and weighted are identical: like exclusive, but some operations (partition_overlap) may use any object.',
    ),
  partition_overlap: amount(0, 1)
    .prefault(0.3)
    .describe(
      "With partitioned or weighted: fraction of operations that choose among all objects, not only the agent's own.",
    ),
  shared_filesystem: flag()
    .optional()
    .describe(
      'With true, agents share all objects, even through different endpoints or mounts. With false, each agent has its own. By default, agents share objects unless tree_creation_mode is isolated. Agents with different targets first test whether they see the same files; see "One storage or several" in plans.md.',
    ),
  path_template: ignored(
    "in isolated mode, each agent's folder is named after the agent; agents[].target_override chooses another folder",
  ),
  start_delay: ignored('all agents start together, at the start barrier'),
  ssh: ssh.optional().describe('How paceline run --ssh connects to the agents.'),
  deployment: ignored('Paceline does not start containers'),
  grpc_keepalive_interval: ignored('there is no gRPC; see heartbeat_interval in barrier_sync'),
  grpc_keepalive_timeout: ignored('there is no gRPC; see query_timeout in barrier_sync'),
  kv_cache_dir: ignored('there is no such cache'),
})

const perfLog = z.strictObject({
  interval: duration({ min: 100, max: 3_600_000 })
    .prefault('1s')
    .describe(
      'Time that each row of perf_log.tsv covers. If you write this key, every row is kept. Otherwise the interval doubles whenever a stage reaches 3,600 rows per agent, or 40,000 rows in all.',
    ),
  path: ignored('perf_log.tsv is always in the result folder'),
  enabled: ignored('perf_log.tsv is always written', true),
  interval_seconds: ignored('use perf_log.interval; without it, the log has one row per second'),
})

const retryDelayMsMax = 3_600_000

const errorHandling = z.strictObject({
  max_total_errors: count(1, 1_000_000_000)
    .optional()
    .describe('Fail an execute or hybrid stage after this many errors on one agent. Default: no limit.'),
  max_error_share: amount(0, 1)
    .prefault(0.1)
    .describe(
      "Fail an execute or hybrid stage if more than this fraction (0 to 1) of the operations on one agent failed. Errors during a fault that you inject (see failover.md) don't count. In a search for the highest load, overload errors are exempt from the default limit, but not from one that you set.",
    ),
  measure_throttling: flag()
    .prefault(false)
    .describe(
      'Show the percentage of requests that object storage throttles. Throttled requests become exempt from the default max_error_share, but not from one that you set.',
    ),
  error_rate_threshold: amount(0.001, 1_000_000)
    .optional()
    .describe(
      'If an agent has more errors per second than this, its lanes pause after each error. Default: no pauses.',
    ),
  error_rate_window: amount(0.1, 3600)
    .prefault(1)
    .describe('Number of seconds over which errors are counted for error_rate_threshold.'),
  backoff_duration: duration().prefault('5s').describe('How long a lane pauses when error_rate_threshold is exceeded.'),
  retry_on_error: flag()
    .prefault(false)
    .describe(
      'Retry failed operations of a workload. All attempts count as one operation with one latency. Even without this key, object storage requests are retried after transient errors: by default up to 3 attempts on S3, and 4 on Azure and Google.',
    ),
  max_retries: count(0, 1000).prefault(3).describe('Maximum number of retries with retry_on_error.'),
  initial_retry_delay_ms: count(0, retryDelayMsMax).prefault(100).describe('Delay before the first retry.'),
  max_retry_delay_ms: count(0, retryDelayMsMax).prefault(5000).describe('Maximum delay between retries.'),
  retry_backoff_multiplier: amount(1, 1000).prefault(2).describe('Factor by which the delay grows with each retry.'),
  retry_jitter_factor: amount(0, 1).prefault(0.25).describe('Fraction by which each retry delay varies at random.'),
})

/** Returns a copy of `keys` without those that belong to the plan and that its stages inherit, such as `duration` and `workload`. */
export function withoutInherited<
  Keys extends Record<'duration' | 'concurrency' | 'warmup_period' | 'workload', unknown> & {
    io_rate?: unknown
    threads?: unknown
  },
>(keys: Keys) {
  const { duration, concurrency, threads, warmup_period, workload, io_rate, ...own } = keys
  return own
}

/** A plan without stages has no later stage to set up. */
const { setup: _setup, ...loadKeys } = { ...execute.keys, ...hybrid.keys }

/**
 * The keys of a stage that may also stand at the top of a plan. In a plan without stages, they belong to the stage that runs the workload.
 */
export const stageKeys = { ...withoutInherited(loadKeys), ...commonKeys }

export const planSchema = z.strictObject({
  name: text('a name', 100).optional().describe('Name of the plan, for the title of its report.'),
  made_by: z
    .enum(MAKERS)
    .optional()
    .describe(
      'The command that has generated this plan. The results get the advice of that command, or its diagnosis.',
    ),
  source: text('a text', 1000)
    .optional()
    .describe('Where the limits in expect come from, such as a contract. Acceptance records quote this text.'),
  target: target()
    .optional()
    .describe(
      'The storage to test: a full path, a URI such as s3://bucket/prefix/, or a raw device; see "Targets" in plans.md.',
    ),
  offset: size().prefault(0).describe('Raw devices: the first byte that the plan uses.'),
  size: size(1).optional().describe('Raw devices: number of bytes to use, starting at offset. Default: up to the end.'),
  max_size: size(2 ** 20)
    .optional()
    .describe('Raw devices: like size, but if the device is smaller, use all of it, rounded down to whole MiB.'),
  duration: duration().prefault('60s').describe('How long execute stages run, unless they have their own duration.'),
  concurrency: count(1, lanesMax)
    .prefault(16)
    .describe('Queue depth of each agent: its number of lanes (operations in flight).'),
  threads: threads.describe(
    'Object storage: number of threads per agent that send requests. Default: as many as the load needs and the CPUs allow.',
  ),
  warmup_period: duration().prefault(0).describe('Unmeasured warm-up time before the duration starts.'),
  prepare: prepareSection.optional().describe('Objects to create before the workload.'),
  workload: workload.prefault([]).describe('Operations of execute stages.'),
  io_rate: ioRate
    .optional()
    .describe('Rate limit per agent, such as 500 (operations per second) or 200MiB/s. Default: no limit.'),
  stages: stages.describe('The stages to run, in order. Each ends at a barrier.'),
  ...stageKeys,
  barrier: commonKeys.barrier.describe('The policy, or barrier settings, for all stages; see "Stages" in plans.md.'),
  multi_endpoint: multiEndpoint
    .optional()
    .describe('Several endpoints of the same storage. Results also have totals per endpoint.'),
  interfaces: interfaceNames
    .optional()
    .describe(
      'Object storage: network interfaces, such as [eth0, eth1], over which each agent spreads the connections of workloads and prepares. Default: the one that the routes choose.',
    ),
  verify: flag().prefault(false).describe('Check that reads return the data that was written.'),
  checksum: oneOf(['crc32', 'md5', 'none'])
    .optional()
    .describe('Checksum that S3 puts are sent with: crc32 like AWS clients, md5 for older servers, or none.'),
  ...storeKeys,
  check_puts: flag()
    .prefault(true)
    .describe(
      'Check that the storage still has what the run has put; see plans.md#lost-and-truncated-objects. Set false for a server that discards data on purpose.',
    ),
  ...safeguardKeys,
  huge_pages: flag()
    .prefault(true)
    .describe('Use huge pages for the buffers of direct I/O. Set false to use normal pages, as fio does.'),
  dynamic_put_pool: flag()
    .prefault(false)
    .describe(
      'Let gets and stats use not only prepared objects, but also new ones that match their path. Each lane only sees its own puts.',
    ),
  op_timeout: duration({ min: 1 })
    .optional()
    .describe(
      'A measured operation that takes longer counts as an error. By default, an operation only times out after 60 s without progress. This key also affects the timeouts of prepare, cleanup and other stages; see load.md#timeouts.',
    ),
  op_timeout_secs: duration({ min: 1 }).optional().describe('Another name of op_timeout, for sai3-bench plans.'),
  error_handling: errorHandling.prefault({}).describe('How to handle failed operations of a workload.'),
  perf_log: perfLog.prefault({}).describe('Settings of perf_log.tsv, which has one row per second.'),
  op_log: flag().prefault(false).describe('Log every operation to agents/<name>/op_log.tsv.zst in the result folder.'),
  op_log_path: text('a file name')
    .optional()
    .describe('Like op_log, but with this file name. Folders in the path are ignored.'),
  skip: z
    .array(oneOf(stageTypes))
    .max(stageTypes.length)
    .prefault([])
    .describe('Types of stages to leave out. If you skip prepare, its objects must already exist.'),
  cleanup_run: text('the ID of a run')
    .refine((id) => plainName.pattern.test(id), `must be ${plainName.words}`)
    .optional()
    .describe(
      "Only clean up: delete the plan's prepared objects and the objects that the run with this ID has put, as --cleanup-run does.",
    ),
  left_behind: z
    .string()
    .optional()
    .describe(
      "Additional files and folders of an earlier run that the cleanup should delete. --cleanup-run sets this key from that run's result folder.",
    ),
  agent_names: z
    .array(peerName())
    .min(1)
    .max(agentsMax)
    .optional()
    .describe('Names of the agents. "paceline run" sets this key for you.'),
  distributed: distributed.prefault({}).describe('Agents, stages and barriers.'),
  force_overwrite: ignored('use prepare.force_overwrite'),
  backend: ignored('use target'),
  objects: ignored('use prepare.ensure_objects'),
  data_size: ignored('use prepare.ensure_objects'),
  record_count: ignored('use prepare.ensure_objects'),
  cleanup: ignored('use prepare.cleanup, or a cleanup stage'),
  version: ignored('plans have no version'),
  processes: ignored('each agent is one process with worker threads'),
  processing_mode: ignored('each agent is one process with worker threads'),
  page_cache_mode: ignored('the system manages the page cache; use direct:// to bypass it'),
  enable_metadata_cache: ignored('there is no metadata cache', false),
  cache_checkpoint_interval_secs: ignored('there is no metadata cache'),
  range_engine: ignored('gets are not split; for ranged reads, use range_size'),
  s3dlio_optimization: ignored('Paceline has its own S3 client'),
  autotune: ignored('use steps'),
  distributed_env: ignored('nodes keep the environment they were started in'),
  live_stats_tracker: ignored('Paceline always shows progress'),
})

export type WrittenPlan = z.output<typeof planSchema>
export type WrittenErrorHandling = z.output<typeof errorHandling>
export type WrittenDistributed = z.output<typeof distributed>
export type WrittenAgent = z.output<typeof agent>
