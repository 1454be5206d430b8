/** The keys of stages and barriers. */

import { z } from 'zod'
import { lanesMax, objectsMax, prepareKeys, workload } from '../language/schema-storage.ts'
import {
  argument,
  count,
  duration,
  flag,
  ignored,
  name,
  notThis,
  oneOf,
  percentage,
  speed,
  text,
  typeIn,
  uri,
} from '../language/schema-values.ts'
import { checkpoint, kvCache, training } from './schema-ai.ts'
import { expectAny, expectFio, expectOps, repeat, untilSteady } from './schema-repeats.ts'

export const stageTypes = [
  'validation',
  'prepare',
  'execute',
  'hybrid',
  'cleanup',
  'custom',
  'fio',
  'replay',
  'checkpoint',
] as const
export type StageType = (typeof stageTypes)[number]

/** Defaults. */
const builtIn = {
  type: 'all_or_nothing',
  heartbeat_interval: '1s',
  missed_threshold: 3,
  query_timeout: '1s',
  query_retries: 2,
  agent_barrier_timeout: '2m',
  straggler_grace: '10s',
} as const

const settings = {
  type: oneOf(['all_or_nothing', 'majority', 'best_effort'])
    .optional()
    .meta({ description: 'When the next stage may start.', default: builtIn.type }),
  heartbeat_interval: duration({ min: 1 })
    .optional()
    .meta({ description: 'How often members send a sign of life.', default: builtIn.heartbeat_interval }),
  missed_threshold: count(1, 1000)
    .optional()
    .meta({ description: 'Query a member after this many intervals without one.', default: builtIn.missed_threshold }),
  query_timeout: duration({ min: 1 })
    .optional()
    .meta({ description: 'How long to wait for its answer.', default: builtIn.query_timeout }),
  query_retries: count(0, 100)
    .optional()
    .meta({ description: 'Unanswered queries after which the member counts as dead.', default: builtIn.query_retries }),
  agent_barrier_timeout: duration({ min: 1 }).optional().meta({
    description: 'How long to wait for the others after the first member has finished the stage.',
    default: builtIn.agent_barrier_timeout,
  }),
  timeout_seconds: duration({ min: 1 }).optional().describe('Older name of agent_barrier_timeout.'),
  straggler_grace: duration().optional().meta({
    description: 'Extra time for late members after a majority has finished. Used by majority.',
    default: builtIn.straggler_grace,
  }),
}

export const barrier = z.strictObject(settings)
export type WrittenBarrier = z.output<typeof barrier>
export const builtInBarrier: WrittenBarrier = barrier.parse(builtIn)

const { type: _type, timeout_seconds: _seconds, ...timings } = settings
const defaulted = Object.fromEntries(
  Object.entries(timings).map(([key, schema]) => [`default_${key}`, schema.describe(`Older name of ${key}.`)]),
) as { [K in keyof typeof timings as `default_${K}`]: (typeof timings)[K] }

/** Settings for all stages, and for all stages of one type. */
export const barrierSync = z.strictObject({
  enabled: flag().prefault(true).describe('Has no effect: there is always a barrier after each stage.'),
  ...settings,
  ...defaulted,
  validation: barrier.optional().describe('For validation stages.'),
  prepare: barrier.optional().describe('For prepare stages.'),
  execute: barrier.optional().describe('For execute stages.'),
  hybrid: barrier.optional().describe('For hybrid stages.'),
  cleanup: barrier.optional().describe('For cleanup stages.'),
  custom: barrier.optional().describe('For custom stages.'),
  fio: barrier.optional().describe('For fio stages.'),
  replay: barrier.optional().describe('For replay stages.'),
  checkpoint: barrier.optional().describe('For checkpoint stages.'),
})

const lanes = count(1, lanesMax).optional().describe('Lanes per agent. Default: those of the plan.')
const length = duration({ min: 1 })
const uncounted = ignored('the number of objects follows from prepare')

const stepsMax = 100

/** Keys of a load curve. */
export const stepped = {
  steps: z
    .record(
      z
        .string()
        .regex(
          /^(concurrency|io_rate|accelerators|env\.[A-Za-z_][A-Za-z0-9_]*)$/,
          'must be concurrency, io_rate or env.NAME; with a pace, also accelerators',
        ),
      z.union([oneOf(['auto']), z.array(argument()).min(1).max(stepsMax)], {
        error: ({ input }) => notThis('a list of values', input),
      }),
    )
    .optional()
    .describe('Run the stage once for each value of a setting, for a load curve; see "Load curves".'),
  stop_when: z
    .strictObject({
      p99_above: duration({ min: 0.001 }).optional().describe('The 99th percentile of the latency was above this.'),
      gain_below: percentage()
        .optional()
        .describe('Operations per second grew by less than this over the highest rate before.'),
    })
    .optional()
    .describe('Leave out the remaining steps after one for which this is true.'),
}

const cache = oneOf(['keep', 'drop'])
  .prefault('keep')
  .describe(
    "drop: forget the cached pages of the stage's files before it starts, so that their first reads come from the storage.",
  )

const loaded = {
  concurrency: lanes,
  warmup_period: duration()
    .optional()
    .describe('Run this long before the measurement starts. Default: that of the plan.'),
  workload: workload.optional().describe('Operations of this stage. Default: those of the plan.'),
  cache,
  ...stepped,
  ...repeat,
  ...expectOps,
}

const validation = {
  type: z
    .literal(['validation', 'preflight'])
    .describe(
      'Checks that every target can be reached, permissions, free space, that the agents share the objects, and that all run the same version.',
    ),
  expected_objects: uncounted,
}
const prepare = {
  type: z.literal('prepare').describe('Creates objects: those in its own ensure_objects, or else those of the plan.'),
  ...prepareKeys,
  concurrency: lanes,
  expected_objects: uncounted,
}
const execute = {
  type: z.literal('execute').describe('Runs the workload for a given time.'),
  duration: length.optional().describe('How long to measure. Default: that of the plan.'),
  ...loaded,
  ...untilSteady,
  ...training,
  expected_objects: uncounted,
}
const hybrid = {
  type: z
    .literal('hybrid')
    .describe('Runs the workload for a given time or number of operations, whichever ends first.'),
  max_duration: length.optional().describe('Longest time.'),
  duration: length.optional().describe('The same as max_duration.'),
  expected_tasks: count(1, objectsMax).optional().describe('Most operations per agent.'),
  ...loaded,
}
const cleanup = {
  type: z
    .literal('cleanup')
    .describe("Deletes the objects that the plan's prepare names, and those that this run has put."),
  concurrency: lanes,
  expected_objects: uncounted,
}
export const environment = z
  .record(z.string().regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'must be the name of an environment variable'), argument())
  .prefault({})

const custom = {
  type: z.literal('custom').describe('Runs a command on every agent. Nodes that you start yourself need --allow-exec.'),
  command: argument()
    .refine((value) => value !== '', 'must be a command, not an empty text')
    .describe('The program.'),
  args: z
    .array(argument())
    .max(1000)
    .prefault([])
    .describe('Its arguments. There is no shell, so nothing in them is expanded.'),
  env: environment.describe('Environment variables, in addition to PATH, HOME, TMPDIR and PACELINE_...'),
  timeout: length.optional().describe('Stop the command after this time and fail the stage.'),
  ...stepped,
  ...repeat,
  ...expectAny,
}

const fio = {
  type: z
    .literal('fio')
    .describe(
      'Runs a fio job on every member at the same time; needs fio there. Nodes that you start yourself need --allow-exec.',
    ),
  job: argument().optional().describe('Text of a fio job file. Sections after a stonewall get a barrier of their own.'),
  job_file: text('the name of a job file').optional().describe('A job file, relative to the plan, instead of job.'),
  env: environment.describe('Variables of the job. An agent can have values of its own.'),
  cache,
  ...stepped,
  ...repeat,
  ...untilSteady,
  ...expectFio,
}

const replay = {
  type: z.literal('replay').describe('Repeats the operations of a log. The agents share them, so each is done once.'),
  log: text('the path of an operation log').describe(
    'A log of Paceline, sai3-bench or warp, a result folder with the logs of all agents, or a trace of a KV cache. The same path on every host.',
  ),
  speed: speed()
    .prefault(1)
    .describe('2: twice as fast as it was. max or 0: as fast as possible. Latencies count from the planned start.'),
  target: uri().optional().describe('Another place for the objects. Default: where they were.'),
  from: text()
    .optional()
    .describe('What the target takes the place of. Default: the folder that all objects have in common.'),
  concurrency: lanes,
  ...kvCache,
  ...expectOps,
}

const common = {
  name: name().optional().describe('Name in results and events. Default: the type.'),
  order: count(0, 1_000_000_000).describe('Stages run in this order. Each needs its own number.'),
  completion: text().optional().describe('Checked only: the type decides when a stage ends.'),
  barrier: barrier.optional().describe('Barrier settings of this stage. Default: those in barrier_sync.'),
  optional: flag().prefault(false).describe('If the stage fails, continue and mark its results as degraded.'),
  timeout_secs: duration({ min: 1 })
    .optional()
    .describe('Fail an agent that works on the stage for longer than this. Waiting for others is not included.'),
}

const wrongType = ({ input }: { readonly input?: unknown }): string =>
  notThis(`one of ${stageTypes.join(', ')}, preflight`, typeIn(input))

const flat = z.discriminatedUnion(
  'type',
  [
    z.strictObject({ ...common, ...validation }),
    z.strictObject({ ...common, ...prepare }),
    z.strictObject({ ...common, ...execute }),
    z.strictObject({ ...common, ...hybrid }),
    z.strictObject({ ...common, ...cleanup }),
    z.strictObject({ ...common, ...custom }),
    z.strictObject({ ...common, ...fio }),
    z.strictObject({ ...common, ...replay }),
    z.strictObject({ ...common, ...checkpoint }),
  ],
  { error: wrongType },
)

const config = z.discriminatedUnion(
  'type',
  [
    z.strictObject({ ...validation, timeout_secs: common.timeout_secs }),
    z.strictObject(prepare),
    z.strictObject(execute),
    z.strictObject(hybrid),
    z.strictObject(cleanup),
    z.strictObject(custom),
    z.strictObject(fio),
    z.strictObject(replay),
    z.strictObject(checkpoint),
  ],
  { error: wrongType },
)

/** Both forms: `type` with its keys beside it, and `config: { type, ... }`. */
export const stage = z.union([flat, z.strictObject({ ...common, config })])

export type WrittenStage = z.output<typeof stage>
export type WrittenConfig = z.output<typeof config>
