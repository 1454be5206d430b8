/** What every kind of stage provides. The table of kinds is in table.ts; EXTENDING.md shows how to add one. */

import type { z } from 'zod'
import type { Depth, Load, MetricName, StageSummary } from '../../criteria/mod.ts'
import type { LeftBehind } from '../../work/kinds/table.ts'
import type { DirectUnits } from '../../work/paths.ts'
import type { DeviceRegion, ExecuteWork, FioWork, ObjectSet, StageWork, TreeSpec } from '../../work/types.ts'
import type { JobFiles } from '../language/job-files.ts'
import type { AgentPlace, PlacesContext } from '../language/places.ts'
import type { Path } from '../language/schema-walk.ts'
import type { PlanSource } from '../language/source.ts'
import type { OpTemplate, PrepareTemplate } from '../language/storage.ts'
import type { EarlierPuts } from './earlier-puts.ts'

export type Written<Keys extends z.ZodRawShape> = z.output<z.ZodObject<Keys>>

export interface StageKind<Keys extends z.ZodRawShape = z.ZodRawShape, Work extends StageWork = StageWork> {
  /** What it does, for the plan reference. */
  readonly about: string
  /** Other names that `type` accepts for it. */
  readonly aliases?: readonly string[]
  /** Its own keys. The parser handles those from keys.ts: `steps`, `repeat`, `until_steady` and `expect`. */
  readonly keys: Keys
  /** The value of `completion` that describes it. */
  readonly completion: string
  /** Arming may take long, as with a listing or a drop of caches, so the agents wait for each other before the load. */
  readonly waitsUntilArmed?: boolean
  /** Another program does its work, so no lease can hold it. */
  readonly isExternal?: boolean
  /** The others finish the share of an agent that is lost in it. Its runner then gets a context with `makeUp`. */
  readonly isMadeUp?: boolean
  /** What ends it, for plans from sai3-bench that say `completion: duration_or_tasks`. */
  readonly ends?: string
  /** Settings that `steps` may change. `env` stands for every `env.NAME`, and `agents` also allows `agent`. */
  readonly varies?: readonly string[]
  /** It only runs a command of the user. Default: false. */
  readonly isCommand?: boolean
  /** A run that has ended in it can't be resumed, because a repetition would hide what it should find. Default: false. */
  readonly isUnrepeatable?: boolean
  /** Programs that must be installed on every host. */
  readonly programs?: readonly string[]
  /** True if the plan doesn't own what this iteration has written, so that no cleanup deletes it. Default: false. */
  keepsWrites?(iteration: StageSummary): boolean
  /** Reports problems to `at.source`. */
  read(written: Written<Keys>, at: Reading): StageDraft<Work>
  /** Its line in `paceline validate` and in results, without private texts. `shares`: the work of all agents in this iteration. */
  describe(work: Work, shares: Shares<Work>): string
  /** Its line in `paceline validate`, if that has private texts. */
  describeWhole?(work: Work, shares: Shares<Work>): string
  /**
   * What makes its measurements equal or different, besides the agents and `steps`. `earlierPuts`: those of the stages before it.
   * Default: nothing.
   */
  load?(work: Work, earlierPuts: EarlierPuts): Load
  /** What the agents in `names` can have in flight: for each of their roles, the depth of each load. Default: as many requests as its `concurrency`. */
  depths?(
    work: Work,
    agents: { readonly names: readonly string[]; readonly members: readonly string[] },
    earlierPuts: EarlierPuts,
  ): Depth[][]
  /** What a validation stage checks for one iteration, besides the folders of the stage's `ops`. */
  needs?(work: Work, place: AgentPlace): Needs
  /**
   * Data whose names `--cleanup-run` can only learn from the result folder. If some may be left, the last lines name its places.
   * `what` starts that sentence.
   */
  readonly leaves?: {
    readonly what: string
    /** Default: for every work. */
    appliesTo?(work: Work): boolean
    places(work: Work): readonly string[]
    /** The folder that an iteration makes for itself below each of its places. */
    folder?(planId: string, sequence: number): string
    /** The causes with which a cleanup says that it has left some. Default: each agent deletes all that is on its storage. */
    readonly causes?: readonly string[]
    /** `paceline verify` can check it, and a cleanup only deletes what was checked. */
    readonly isEvidence?: boolean
  }
  /** The most memory that an agent needs for one iteration, if the kind doesn't use the engine's lanes. Default: none. */
  memoryBytes?(work: Work, agents: number): number
  /** The seconds that an iteration without a duration takes on a slow storage. Default: null, the plan doesn't say how much work it is. */
  estimate?(work: Work, agents: number): number | null
  /** Everything that the stage writes, deletes and runs. A run announces it before it starts. */
  effects(stage: StageWorks<Work>): Effects
}

/** Declares a kind of stage. It returns its argument, and only exists so that the compiler infers the types of the keys and the work. */
export function stageKind<Keys extends z.ZodRawShape, Work extends StageWork>(
  kind: StageKind<Keys, Work>,
): StageKind<Keys, Work> {
  return kind
}

/** The settings of a plan outside its stages. */
export interface PlanContext extends PlacesContext {
  /** Empty unless an agent has found that a load may not be able to use direct I/O in its paths. */
  readonly directUnits: DirectUnits
  /** `offset` and `size`: the part of a raw device that stages may use. */
  readonly region: DeviceRegion
  /** From `agent_names`; null until a launcher has set it. */
  readonly agentNames: readonly string[] | null
  /** From `left_behind`. */
  readonly leftBehind?: LeftBehind | undefined
  readonly durationMs: number
  readonly concurrency: number
  /** Null: each agent chooses. */
  readonly threads: number | null
  /** Null: the routes choose. */
  readonly interfaces: readonly string[] | null
  readonly warmupMs: number
  /** The same for all workloads. */
  readonly settings: Pick<
    ExecuteWork,
    | 'rate'
    | 'pathSelection'
    | 'partitionOverlap'
    | 'sharing'
    | 'verify'
    | 'checksPuts'
    | 'dynamicPutPool'
    | 'hugePages'
    | 'opTimeoutMs'
    | 'errorLimits'
    | 'errorShareMax'
    | 'throttling'
    | 'retries'
    | 'perfLogIntervalMs'
    | 'checksum'
    | 'store'
  >
  readonly prepare: PrepareTemplate | null
  readonly workload: readonly OpTemplate[]
}

/** A stage while it is read. */
export interface Reading {
  readonly source: PlanSource
  readonly plan: PlanContext
  readonly name: string
  /** The stage's place in the plan, and that of the mapping with the kind's keys. They differ if the stage has a `config`. */
  readonly path: Path
  readonly keys: Path
  /** From `timeout_secs`. */
  readonly timeoutMs: number | null
  readonly jobFiles: JobFiles
  /** The settings that its `steps` change. */
  readonly varied: readonly string[]
}

/** A stage before `steps`, `repeat` and `until_steady` multiply its parts. */
export interface StageDraft<Work extends StageWork = StageWork> {
  /** Names of the checks that it makes without `expect`. Each has a row in an acceptance record, also if the stage never runs. */
  readonly promises?: readonly string[]
  /** Its own metrics, headline first. None: the stage only sets up or cleans up. */
  readonly metrics: readonly MetricName[]
  readonly parts: readonly StagePart<Work>[]
  /** Objects with fixed names that it creates. Workloads find them without a listing, and a cleanup deletes them. */
  readonly prepares?: PrepareTemplate | null
  /** Its operations. A validation stage checks their folders, and a cleanup deletes what they put. */
  readonly ops?: readonly OpTemplate[]
  /** Those of them whose prepared objects must have the size of each step, if it has `steps: { size }`. */
  readonly sizedReads?: readonly OpTemplate[]
  /** Puts that it may turn out to do. A cleanup looks for their objects too. */
  readonly mayPut?: readonly OpTemplate[]
  /** It reads those objects back, so `verify` has something to compare. */
  readonly readsItsPuts?: boolean
  /** What it has that makes no sense with one agent, such as "shift". */
  readonly needsSeveral?: string | undefined
  /** The variables that its work reads, if the kind can tell. */
  readonly variables?: readonly string[]
  /** It deletes what the other stages create. */
  readonly cleans?: boolean
  /** It checks the other stages, and that all agents run the same version. */
  readonly validates?: boolean
}

/** Most stages have one part. A stage that measures several things, such as writing and then reading, has one for each. */
export interface StagePart<Work extends StageWork = StageWork> {
  /** Default: the stage's name. */
  readonly name?: string
  /** How often the part itself runs in a row, and what each time is called. `isImplied`: names leave the word out, as in "save-1". */
  readonly times?: { readonly word: string; readonly count: number; readonly isImplied?: true }
  /** An iteration that isn't measured comes before each measured one. Its name ends with this text. */
  readonly setup?: string
  /** It isn't measured, and only sets up or tidies for another part. */
  readonly isSetup?: boolean
  /** The operations whose expectations it is judged by. Default: all. None: it only prepares a later part. */
  readonly judged?: readonly string[]
  /** Missing if no duration ends it. `extraMs`: it may go on for this long after its duration. */
  readonly time?: { readonly durationMs: number; readonly warmupMs: number; readonly extraMs?: number }
  /** A number of operations may end it before its `time`. */
  readonly isCounted?: boolean
  /** Agents may finish far apart, so the barrier waits for them unless the plan sets a time. */
  readonly isUneven?: boolean
  /** Its program works for a time of its own, which isn't a duration of the plan. */
  readonly timesItself?: boolean
  /**
   * Its load begins later than the stage, so commands wait until an agent reports progress. Like any load, it gets a common start: an agent
   * that was cut off while it waited at the barrier would miss it otherwise.
   */
  readonly isDelayed?: boolean
  readonly dropsCache?: boolean
  /** Default: the stage's `timeout_secs`. `number` counts the part's own `times` from 1. */
  timeoutMs?(number: number): number | null
  work(on: Scene): Work
}

/** One agent in one iteration. */
export interface Scene {
  readonly plan: PlanContext
  readonly whole: Whole
  /** `whole.prepared`, with the sets of other steps marked as repeats. */
  readonly prepared: readonly PrepareTemplate[]
  /** Whether earlier stages, or an earlier run, have prepared objects of this set since the last cleanup. */
  exists(set: ObjectSet | TreeSpec): boolean
  readonly place: AgentPlace
  /** The value of each setting that `steps` changes. */
  readonly steps: Readonly<Record<string, string>>
  /** Only in a search: the rate of this step, per agent, in the unit of the search. Null while it isn't known. */
  readonly searched?: number | null
  /** The step may be too much for the storage on purpose. */
  readonly mayOverload: boolean
  /** The stage has `answer: peak`. */
  readonly isPeak: boolean
  /** Counts runs, rounds or the part's own `times` from 1. */
  readonly number: number
  readonly isSetup: boolean
  /** The part's duration, or that of a round. */
  readonly durationMs: number | null
}

/** What all stages of a plan do together. */
export interface Whole {
  /** Objects with fixed names, also those of skipped stages: an earlier run has created them. */
  readonly prepared: readonly PrepareTemplate[]
  /** The operations of the stages that run. */
  readonly ops: readonly OpTemplate[]
  /** The same with those of skipped stages. */
  readonly entries: readonly OpTemplate[]
  /** Operations that create objects, also those of skipped stages. */
  readonly puts: readonly OpTemplate[]
  readonly mayPut: readonly OpTemplate[]
  readonly cleans: boolean
  /** No stage of this run creates objects, as with `--cleanup-run`. */
  readonly cleansEarlierRun: boolean
  /** The part of `prepared` that the stages of this run create. */
  readonly prepares: readonly PrepareTemplate[]
  /** What the `prepares` of a stage create, with the sets for steps over the size. */
  createdBy(prepare: PrepareTemplate): readonly PrepareTemplate[]
  /** For each iteration that needs something, in order. */
  needs(place: AgentPlace): readonly IterationNeeds[]
}

interface IterationNeeds extends Needs {
  readonly optional: boolean
  /** The commands of `during`. `on`: the agent that runs it; null: the process that submitted the plan. */
  readonly timed: readonly { readonly command: string; readonly on: string | null }[]
}

export interface Needs {
  /** Folders that it writes to. */
  readonly folders?: readonly string[]
  /** Bytes that it stores on this agent's storage, spread over these folders. */
  readonly stores?: { readonly uris: readonly string[]; readonly bytes: number }
  readonly commands?: readonly string[]
  readonly jobs?: readonly FioWork[]
  readonly logs?: readonly string[]
}

/** Agents with equal settings. They get the same work, in which some entries may be for some of them only. */
export interface WorkShare<Work extends StageWork = StageWork> {
  readonly work: Work
  readonly agents: number
  /** The names by which entries know them. While the number of agents is open, entries may name more than `agents`. */
  readonly names: readonly string[]
  /** It isn't known yet which agent this is, so it may get any entry. */
  readonly hasAnyRole?: boolean
}

/** The work of all agents in one iteration. */
export type Shares<Work extends StageWork = StageWork> = readonly WorkShare<Work>[]

export interface StageWorks<Work extends StageWork = StageWork> {
  readonly iterations: readonly Shares<Work>[]
  /** Only if the plan has several measured stages, which a sentence must tell apart. */
  readonly name?: string | undefined
  /** A rule may leave out the last iterations. */
  readonly mayEndEarly: boolean
  /** The plan has a cleanup stage after this one. */
  readonly isCleaned: boolean
  /** The ID of an earlier run, if this one only cleans up after it. */
  readonly cleanupRun?: string | undefined
}

export interface Amount {
  readonly objects: number
  readonly bytes: number
}

export interface Effects {
  /** New objects. If their number isn't known, `amount` says what limits it: "as much as it can in 5 s". */
  readonly writes?: readonly { readonly amount: Amount | string; readonly places: readonly string[] }[]
  /** Whole sentences about everything else. */
  readonly sentences?: readonly string[]
}
