/** What results need to know about the stages of a plan. It is stored in the result folder, so that no reader parses the plan. */

import { z } from 'zod'
import { depthSchema, entrySchema, loadSchema } from './load.ts'

const text = z.string().max(100_000)
const number = z.number()

const expectationSchema = z.object({
  metric: text,
  /** Null: all operations together. */
  op: text.nullable(),
  side: z.enum(['above', 'below']),
  /** In the unit of the metric. */
  limit: number,
  /** The plan has it first, but this list doesn't. */
  isFirst: z.boolean().optional(),
  /** It is about the workload entry or fio section with this name. */
  entry: text.optional(),
  /** Each agent must meet it with its own figures. */
  isOfEachAgent: z.boolean().optional(),
})

/** The values of the settings that `steps` changes. The first setting is the x axis of the curve. */
export const stepsSchema = z.array(
  z.object({
    setting: text,
    value: text,
    /** It only says whose turn it is: an agent, an endpoint, or a variable for the commands of `during`. The load stays the same, and the worst step counts. */
    isTurn: z.boolean().optional(),
  }),
)

/**
 * Tells whether an iteration is a step of a load curve: its first setting in `steps` changes the load. False without steps, and if they
 * only choose the agent, endpoint or fault whose turn it is; such settings come last.
 */
export function isCurve([first]: IterationOutline['steps']): boolean {
  return first !== undefined && first.isTurn !== true
}

/** Returns the steps that only say whose turn it is, such as the agent or the endpoint that works alone. */
export function turnsIn(steps: IterationOutline['steps']): IterationOutline['steps'] {
  return steps.filter(({ isTurn }) => isTurn)
}

/** One pass of a stage. It ends at a barrier, and has one entry in `stages` of summary.json. */
const iterationSchema = z.object({
  sequence: number,
  name: text,
  optional: z.boolean(),
  policy: z.enum(['all_or_nothing', 'majority', 'best_effort']),
  /** The name of the stage, or of its part if it measures several things. */
  part: text,
  steps: stepsSchema,
  /** Which one it is of several with the same settings. `word`: run, round, or a word of its kind, such as epoch. */
  repeat: z.object({ word: text, number }).nullable(),
  /** `setup` isn't measured. `measured` is shown and compared, but isn't part of the answer: rounds before runs. */
  role: z.enum(['setup', 'measured', 'answer']),
  /** The commands of `during`. `on`: an agent; null: where the plan was submitted. */
  actions: z.array(z.object({ name: text, on: text.nullable(), atMs: number })).optional(),
  /** With the warm-up; null if no duration ends it. */
  expectedSeconds: number.nullable().default(null),
  /** A time ends it, but only its program knows which. Since format 7. */
  timesItself: z.boolean().optional(),
  /** Agents get different amounts of work, so their rates can't be compared. */
  isUneven: z.boolean().default(false),
  /** What the agents do, as `paceline validate` says it. */
  description: text.default(''),
  /** For a turn: the description if all agents worked, by which turns are matched with other stages. Missing if it is the same. */
  descriptionOfAll: text.optional(),
  /** Groups of agents with other entries, lanes or settings than the rest. Missing if all have the same work. */
  otherWork: z.array(z.array(text)).optional(),
  /** For limits on each agent: which operations the plan gives to which agents. Missing if no entry names its agents. */
  onlyOps: z.array(z.object({ agents: z.array(text), ops: z.array(text) })).optional(),
  /** Only with `--prepare-only`: the objects that must exist afterwards, for each group of agents that shares them. */
  dueObjects: z.array(z.object({ agents: z.array(text), objects: z.number() })).optional(),
  /** What the plan asks of each agent. Missing if it only sets up, if its kind doesn't say, and before format 9. */
  load: loadSchema.optional(),
  /** One for each load. Missing if the `concurrency` of `load` says it all, and before format 11. */
  depths: z.array(depthSchema).optional(),
  /** Missing with one target and one block size, and before format 13. */
  entries: z.array(entrySchema).optional(),
})

const stageOutlineSchema = z.object({
  name: text,
  type: text,
  /** The metrics by which this kind of stage is judged, its headline first. Empty for stages that set up or clean up. */
  metrics: z.array(text),
  /** The last `window` rounds are steady if they differ by at most `range` and drift by at most `slope` of their mean. */
  steady: z.object({ window: number, range: number, slope: number }).nullable(),
  /** What its steps are. Missing without steps, and before format 7. */
  stepKind: z.enum(['turns', 'search', 'list']).optional(),
  /** `answer: peak`: the highest rate answers, not the knee. */
  isPeak: z.boolean().optional(),
  /** In a set-up, and a peak without a limit on latency, "busy" answers are no failure as long as some operations succeed. */
  acceptsBusy: z.boolean().optional(),
  /** Only in a search, or with `acceptsBusy`: the plan writes a `max_error_share`, so overload doesn't excuse more errors than that. */
  hasErrorShare: z.boolean().optional(),
  /** From `stop_when.p99_above`. `isSearch`: with `io_rate: auto`, the values of the first setting only number its steps: results have their rates, in `rateUnit` or ops/s. */
  limit: z.object({ p99Us: number, isSearch: z.boolean(), rateUnit: text.optional() }).optional(),
  /** `stop_when` or `auto` may end its steps, although it has no `limit`. Missing before format 6. */
  mayStopEarly: z.boolean().optional(),
  /** The limits on the figures of the whole stage. */
  expect: z.array(expectationSchema),
  /** All limits in the plan's order, with those for entries and each agent. Missing if `expect` says the same. */
  limits: z.array(expectationSchema).optional(),
  /** Names of the checks that its kind makes without `expect`, such as `flock`. */
  promises: z.array(text).optional(),
  /** Its name in an acceptance record. */
  requirement: text.optional(),
  /** The first stage with its workload, if agents or endpoints take turns in one of these stages. They are judged together. */
  sameWorkloadAs: text.optional(),
  /** Stages with the same name here are one sweep, and those with equal loads are repeats. */
  sweep: text.optional(),
  iterations: z.array(iterationSchema),
})

/** The commands that generate their own plans. */
export const MAKERS = ['load', 'profile', 'check', 'diagnose'] as const

export const outlineSchema = z.object({
  /** The title of the plan; empty if it has none. */
  name: text,
  /** The command that has generated the plan; null if a person wrote it. Missing before format 13, unless a migration adds it. */
  madeBy: z.enum(MAKERS).nullable().optional(),
  /** Where the plan's limits come from. */
  source: text.optional(),
  /** URIs of the storage under test. */
  targets: z.array(text).optional(),
  /** What the plan adds to all requests to object storage, such as encryption=sse-kms. Since format 7. */
  requests: z.array(z.string()).optional(),
  stages: z.array(stageOutlineSchema),
  /** The plan has `verify: true`, so the run is doubtful unless it verifies a read. */
  mustVerify: z.boolean().optional(),
  /** The plan only deletes: the data of an earlier run, or data sets. */
  removal: z
    .object({
      /** The ID of that run. If no result folder has it, `otherRuns` has the IDs that they have. */
      run: z.string().optional(),
      otherRuns: z.array(z.string()).optional(),
      /** Data may be left unless these agents take part. */
      needs: z.array(z.string()).optional(),
      /** The agents of that run in their order, if it has written to their hosts' own disks. */
      onOwnDisks: z.array(z.object({ name: z.string(), host: z.string() })).optional(),
      /** Each agent of that run had its own prepared objects, in a folder with its name. */
      hasAgentFolders: z.boolean().optional(),
      /** The hosts whose own disks have the data sets that it deletes. */
      hostsWithData: z.array(z.string()).optional(),
      /** The run's own plan file, if it has other objects than this plan. */
      otherPlan: z.string().optional(),
      /** Where that run may have created files whose names nobody has recorded. */
      untold: z.array(z.string()).optional(),
      /** The types of the stages whose data it can't find. */
      unnamed: z.array(z.string()).optional(),
    })
    .optional(),
  /** Up to format 9: the logs of the peers show that `--kill` killed nobody. */
  isKillMissed: z.boolean().optional(),
  /** The decision logs of `one` and `other` differ at this barrier. Only the command that started the peers knows that. */
  disagreement: z.object({ sequence: number, one: text, other: text }).optional(),
  /** What the run couldn't remove after its last barrier: lock files, or its own folder. Only the command knows that. */
  left: z
    .array(z.object({ folder: text, names: z.array(text), reason: text.optional(), agent: text.optional() }))
    .optional(),
})

export type Outline = z.infer<typeof outlineSchema>
export type Leftover = NonNullable<Outline['left']>[number]
export type StageOutline = z.infer<typeof stageOutlineSchema>
export type StepKind = NonNullable<StageOutline['stepKind']>
export type IterationOutline = z.infer<typeof iterationSchema>
export type MetricExpectation = z.infer<typeof expectationSchema>

/**
 * Returns a number that is the same for agents with the same work in an iteration: the index of the agent's group in `otherWork`, or -1 if
 * it has the usual work.
 */
export function workGroupOf(agent: string, otherWork: readonly (readonly string[])[] = []): number {
  return otherWork.findIndex((names) => names.includes(agent))
}

/**
 * Returns the keys that lead from `expect` to a limit, such as ["each_agent", "get", "p99_below"]. Joined by dots, they are the name of its
 * check.
 */
export function pathOfLimit({ entry, isOfEachAgent, op, metric, side }: MetricExpectation): string[] {
  const scope = isOfEachAgent ? ['each_agent'] : entry === undefined ? [] : ['entries', entry]
  return [...scope, ...(op === null ? [] : [op]), `${metric}_${side}`]
}

/** Tells whether a limit of `expect` is about one named workload entry or about each agent alone, and not about the whole stage. */
export function isNarrow({ entry, isOfEachAgent }: MetricExpectation): boolean {
  return entry !== undefined || isOfEachAgent === true
}

/**
 * Tells whether a limit asks for a minimum rate: `ops_above` or `throughput_above`, of any operation, workload entry or agent. In a sweep
 * or a search, one step that reaches the rate meets such a limit.
 */
export function demandsRate({ metric, side }: MetricExpectation): boolean {
  return side === 'above' && (metric === 'ops' || metric === 'throughput')
}

/** Stands for a plan that this version can't read. Its results still open. */
export const NO_OUTLINE: Outline = { name: '', stages: [] }
