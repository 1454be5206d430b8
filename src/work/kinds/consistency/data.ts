/** The work of a consistency stage, and what one agent has seen of each promise. */

import { z } from 'zod'
import { amount, count, type Data, text } from '../../results/result-values.ts'
import type { OnStores } from '../../store-options.ts'

export const PROMISES = [
  'exclusive_create',
  'compare_and_swap',
  'upload_in_parts',
  'flock',
  'range_lock',
  'append',
  'atomic_replace',
  'read_after_write',
  'list_after_write',
  'delete_stays',
] as const
export type PromiseName = (typeof PROMISES)[number]

const ONLY_ON: Partial<Record<PromiseName, 'files' | 'objects'>> = {
  compare_and_swap: 'objects',
  upload_in_parts: 'objects',
  flock: 'files',
  range_lock: 'files',
  append: 'files',
}

/** Returns the consistency guarantees, such as `read_after_write`, that can be tested on this kind of storage. */
export function promisesOn(storage: 'files' | 'objects'): PromiseName[] {
  return PROMISES.filter((name) => (ONLY_ON[name] ?? storage) === storage)
}

/** What a round does before the calls that it judges. A promise with only one kind of round has `plain`. */
export const ROUND_KINDS = [
  'plain',
  'new_name',
  'deleted_name',
  'folder',
  'early_look',
  'longer',
  'same_size',
  'in_parts',
  'large',
] as const
export type RoundKind = (typeof ROUND_KINDS)[number]

/** For each promise and agent. */
export const EXAMPLES_MAX = 3
export const TEXT_CHARS_MAX = 600

export interface ConsistencyWork extends OnStores {
  readonly type: 'consistency'
  /** URIs of the folder in which the stage makes a folder of its own, one for each endpoint or mount. They take turns. */
  readonly bases: readonly string[]
  readonly durationMs: number
  /** After the duration, the stage goes on for at most this long while a promise lacks rounds. Default: 0. */
  readonly extraMs?: number
  /** All are among `promisesOn` this storage. */
  readonly promises: readonly PromiseName[]
  /** The plan lists the promises. Reports repeat this, because findings can't see the plan. */
  readonly areNamed?: true
  /** The stage fails at once if all agents are on one host and share one mount of a network or FUSE file system. */
  readonly refusesOneMount?: true
  /** Calls to the storage by this agent. Null: as fast as possible. */
  readonly opsPerSecond: number | null
  readonly opTimeoutMs: number
}

/** Where one agent reaches the storage: an endpoint of object storage, or a mount. Results have them in the released field `ways`. */
export const endpointSchema = z.object({
  /** One of the agent's `bases`. */
  base: text(5000),
  host: text(256),
  /** Files: equal for all who share one mount of one kernel, and with it caches and locks. Objects: the server's URL. */
  through: text(1000),
  /** Files only. Empty if the system doesn't say. */
  fileSystem: text(100),
  /** The mount options that change what a network file system promises. */
  options: z.array(text(40)).max(16).exactOptional(),
})
export type Endpoint = Data<typeof endpointSchema>

/** Returns a key that is only equal for endpoints to one storage. An address alone doesn't say that: each host has its own localhost. */
export const keyOfEndpoint = ({ host, through, base }: Endpoint): string => `${host} ${through} ${base}`

const pairsSchema = z.array(z.tuple([endpointSchema, endpointSchema])).max(256)

/** One call to the storage, as a vendor can look it up. */
export const callSchema = z.object({
  agent: text(256),
  /** URI of the file or object, as this agent reached it. It names the endpoint. */
  uri: text(6000),
  /** The call and its answer, as in `create: done`. */
  what: text(200),
  /** When the call began: Unix time in ms, by the plan's clock. Up to format 11, by the agent's own. */
  at: amount,
  requestId: text(200).exactOptional(),
  /** The answer was that there is no such name. */
  isMiss: z.literal(true).exactOptional(),
  /** The read found what the name had before it was deleted and written again. Missing in formats 1 to 8. */
  isOfDeleted: z.literal(true).exactOptional(),
})
export type Call = Data<typeof callSchema>

export const violationSchema = z.object({
  /** A clause without a full stop, as in `a and b both created it`. */
  what: text(TEXT_CHARS_MAX),
  /** The calls that contradict each other. At least one. */
  calls: z.array(callSchema).max(8),
})
export type Violation = Data<typeof violationSchema>

const timesSchema = z.array(amount).max(100)

const kindCountSchema = z.object({
  kind: z.enum(ROUND_KINDS),
  contested: count,
  across: count,
  /** When the last rounds of each count began, ms after the start: as many as a promise needs. Only if the stage may have faults. */
  lastMs: z.object({ contested: timesSchema, across: timesSchema }).exactOptional(),
})
export type KindCount = Data<typeof kindCountSchema>

/** The rounds that one agent has led and judged. No round is in two tallies, so those of all agents add up. */
export const tallySchema = z.object({
  promise: z.enum(PROMISES),
  /** Rounds with a verdict. */
  rounds: count,
  /** Of `rounds`. In a race, attempts overlapped. For visibility, a reader looked at once after it had heard of the change. */
  contested: count,
  /** Of `contested`: the rivals differed in `Endpoint.through`. */
  across: count,
  /** The same two counts for each kind of round. They only prove something if `rounds` isn't 0. Missing in formats 1 to 5. */
  kinds: z.array(kindCountSchema).max(ROUND_KINDS.length).exactOptional(),
  /** When the last round of `contested` and of `across` began, ms after the start. Missing in formats 1 to 4. */
  latestMs: z.object({ contested: amount, across: amount }).exactOptional(),
  /** Rounds that broke the promise. */
  broken: count,
  examples: z.array(violationSchema).max(EXAMPLES_MAX),
  /** Rounds without a verdict, because of errors or silent agents. They aren't in `rounds`. */
  undecided: count,
  /** Why the first of them had none. Empty if there was none. */
  error: text(TEXT_CHARS_MAX),
  /** Why the promise can't be checked: the storage refuses it, or there is no rival. Empty otherwise. */
  refusal: text(TEXT_CHARS_MAX),
  /** Only promises about visibility: ms until readers saw the change, 0 if they did at once. */
  visible: z
    .object({
      /** The median. */
      typicalMs: amount,
      longestMs: amount,
      /** Of `broken`: the reader still didn't see it when it gave up, so the times are lower bounds. */
      never: count,
    })
    .exactOptional(),
})
export type Tally = Data<typeof tallySchema>

export const reportSchema = z.object({
  agent: text(256),
  /** Identifies one run of one stage. It is part of the folder's name. */
  run: z.string().regex(/^[0-9a-f]{12}$/),
  /** Of two reports with the same agent and run, the higher number counts. */
  serial: count,
  /** False: the last that was heard of an agent that didn't finish. */
  isFinal: z.boolean(),
  areNamed: z.literal(true).exactOptional(),
  ways: z.array(endpointSchema).max(256),
  /** Pairs of a writer's endpoint and a reader's: the reader never found what was written, so they may not lead to one storage. */
  apart: pairsSchema.exactOptional(),
  /** Pairs in which one has found a name of the other, so they lead to one storage. */
  shared: pairsSchema.exactOptional(),
  tallies: z.array(tallySchema).max(PROMISES.length),
})
export type Report = Data<typeof reportSchema>

export const consistencyResult = {
  /** This agent's report, and then the last ones of other agents that have seen a broken promise, in case they get lost. */
  consistency: z.array(reportSchema).exactOptional(),
}
