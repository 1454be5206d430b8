/** The keys that all stages have, and those of barriers. The keys of each kind are in src/plan/kinds. */

import { z } from 'zod'
import { kinds, type StageType, stageTypes, timeoutSecs, turns, type WrittenRepeats } from '../kinds/mod.ts'
import { count, duration, flag, name, oneOf, text, typeIn, wrongValueMessage } from '../language/schema-values.ts'
import { before, during } from '../stages/commands.ts'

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

const policy = oneOf(['all_or_nothing', 'majority', 'best_effort'])

const settings = {
  type: policy
    .optional()
    .meta({ description: 'The policy for slow, failed and lost agents; see lost-agents.md.', default: builtIn.type }),
  policy: policy.optional().describe('Another name of type.'),
  heartbeat_interval: duration({ min: 1 })
    .optional()
    .meta({ description: "Time between an agent's heartbeats.", default: builtIn.heartbeat_interval }),
  missed_threshold: count(1, 1000).optional().meta({
    description: 'Number of missed heartbeats after which an agent is queried directly.',
    default: builtIn.missed_threshold,
  }),
  query_timeout: duration({ min: 1 })
    .optional()
    .meta({ description: 'Timeout of each query to a silent agent.', default: builtIn.query_timeout }),
  query_retries: count(0, 100).optional().meta({
    description: 'Number of unanswered queries after which an agent counts as dead.',
    default: builtIn.query_retries,
  }),
  wait_for_silent: flag()
    .optional()
    .describe(
      'Wait 60 s for an agent that has [stopped answering](../guide/lost-agents.md#when-an-agent-is-lost). Default: true with all_or_nothing. No effect with majority, or if you set one of the four keys above.',
    ),
  agent_barrier_timeout: duration({ min: 1 }).optional().meta({
    description:
      'How long to wait for the other agents after the first has finished the stage. An explicit value is a hard limit; the default [can be extended](../guide/lost-agents.md#barrier-policies) for working agents.',
    default: builtIn.agent_barrier_timeout,
  }),
  timeout_seconds: duration({ min: 1 }).optional().describe('Older name of agent_barrier_timeout.'),
  straggler_grace: duration().optional().meta({
    description:
      'With type majority: how long to wait for late agents after a majority has finished. An explicit value is a hard limit; the default [can be extended](../guide/lost-agents.md#barrier-policies) for working agents.',
    default: builtIn.straggler_grace,
  }),
  rejoin: duration({ min: 1 })
    .optional()
    .describe("With majority or best_effort: how long to wait for a lost agent to come back. Default: don't wait."),
}

const barrier = z.strictObject(settings)
export type WrittenBarrier = z.output<typeof barrier>
const ownBarrier = z
  .union([barrier, policy.transform((type): WrittenBarrier => ({ type }))], {
    error: ({ input }) => wrongValueMessage('all_or_nothing, majority, best_effort, or a mapping of settings', input),
  })
  .optional()
  .meta({ shortFor: 'type' })
export const builtInBarrier: WrittenBarrier = barrier.parse(builtIn)

const {
  type: _type,
  policy: _policy,
  timeout_seconds: _seconds,
  rejoin: _rejoin,
  wait_for_silent: _wait,
  ...timings
} = settings
const defaulted = Object.fromEntries(
  Object.entries(timings).map(([key, schema]) => [`default_${key}`, schema.describe(`Older name of ${key}.`)]),
) as { [K in keyof typeof timings as `default_${K}`]: (typeof timings)[K] }

/** Settings for all stages, and for all stages of one type. */
export const barrierSync = z.strictObject({
  enabled: flag().prefault(true).describe('Has no effect: there is always a barrier after each stage.'),
  ...settings,
  ...defaulted,
  ...(Object.fromEntries(stageTypes.map((type) => [type, ownBarrier.describe(`For ${type} stages.`)])) as Record<
    StageType,
    typeof ownBarrier
  >),
})

/** In a plan without stages, these keys are at the top, and belong to the stage that runs the workload. */
export const commonKeys = {
  requirement: text('a text', 200)
    .optional()
    .describe('Heading under which an acceptance record lists the limits in expect.'),
  barrier: ownBarrier.describe('The policy of the stage, or its barrier settings. Default: those of the plan.'),
  optional: flag().prefault(false).describe('If the stage fails, continue and mark its results as degraded.'),
  timeout_secs: timeoutSecs,
  before,
  during,
}

const listedKeys = {
  name: name()
    .optional()
    .describe('Name in results and events. Default: the type, numbered if it repeats (execute, execute-2, ...).'),
  sweep: name()
    .optional()
    .describe(
      '[Reports](../guide/compare.md#rows) show stages with the same sweep name as one series, such as over queue depths. Identical loads in a series count as repeats.',
    ),
  order: count(0, 1_000_000_000)
    .optional()
    .describe(
      'Position of the stage. If you use this key, give every stage a different number. Default: the order of the list.',
    ),
  completion: text()
    .optional()
    .describe("Has no effect: the stage's type decides when it ends. A value that contradicts the type is refused."),
  ...commonKeys,
}

export type WrittenCommon = z.output<z.ZodObject<typeof commonKeys>>
/** Only the kind knows the types of its other keys. */
export type WrittenConfig = WrittenRepeats & { readonly type: string; readonly timeout_secs?: number | undefined }
export type WrittenStage = z.output<z.ZodObject<typeof listedKeys>> &
  (WrittenConfig | { readonly config: WrittenConfig })

const typeNames = [...stageTypes, ...stageTypes.flatMap((type) => kinds[type].aliases ?? [])]

/** One mapping for each kind, chosen by `type`. */
function byType(more: z.ZodRawShape): z.ZodType {
  const options = stageTypes.map((type): z.ZodObject => {
    const { about, aliases = [], keys } = kinds[type]
    return z.strictObject({
      ...more,
      type: z.literal([type, ...aliases]).describe(about),
      ...keys,
      ...('steps' in keys ? {} : turns),
    })
  })
  return z.discriminatedUnion('type', options as [z.ZodObject], {
    error: ({ input }) => wrongValueMessage(`one of ${typeNames.join(', ')}`, typeIn(input)),
  })
}

/** Both forms: `type` with its keys beside it, and `config: { type, ... }`. */
export const stage = z.union([
  byType(listedKeys),
  z.strictObject({ ...listedKeys, config: byType({}) }),
]) as z.ZodType<WrittenStage>

/** Returns the default values of the keys of one type of stage, as if the plan wrote none of them. */
export function defaultsOf(type: StageType): WrittenRepeats {
  return z.object(kinds[type].keys).parse({})
}
