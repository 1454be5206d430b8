/** The work of an integrity stage, what its writers acknowledge, and what its audit finds. */

import { z } from 'zod'
import type { ByteRate } from '../../../shared/quantities.ts'
import type { Data } from '../../results/result-values.ts'
import type { OnStores } from '../../store-options.ts'
import { SECTOR_BYTES } from './sector.ts'

export const INTEGRITY_LANES_MAX = 64
export const EXAMPLES_MAX = 20
/** Exceptions in the ledger of one writer. At this number it stops writing: a ledger must fit into one message. */
export const EXCEPTIONS_MAX = 3000
/** Damaged objects, and vanished ones, that one agent remembers by name until the audit. */
export const DAMAGED_MAX = 500
/** Times of acknowledgements in a writer's last ledger. */
export const TIMES_MAX = 4096
/** Marks of earlier steps in that ledger. */
export const MARKS_MAX = 1024
/** The last ledgers of all agents travel in one decision, and a time takes about 3 bytes there. */
const TIMES_OF_ALL_MAX = 512_000

/**
 * Returns for how many of its last writes each agent reports the exact time: 4,096, or fewer if there are many agents. Older writes are
 * dated less exactly.
 */
export function timesMax(agents: number): number {
  return Math.min(TIMES_MAX, TIMES_OF_ALL_MAX / agents)
}

/** An integrity stage has two iterations: `load` writes and reads, and `audit` follows it. */
export interface IntegrityWork extends OnStores {
  readonly type: 'integrity'
  readonly phase: 'load' | 'audit'
  /** URIs of the folder in which the stage makes a folder of its own, one for each endpoint. They take turns. */
  readonly bases: readonly string[]
  readonly durationMs: number
  /** Hot objects of this agent. It writes the same number of cold ones. */
  readonly objects: number
  /** A multiple of SECTOR_BYTES. */
  readonly size: number
  /** Half of the lanes write, the others read. At least 2. */
  readonly concurrency: number
  /** Writes and reads together. Null: as fast as possible. */
  readonly opsPerSecond: number | null
  /** The same rate, if the plan has written it in bytes. */
  readonly throughput?: ByteRate
  /** Files: a write is acknowledged after fsync. */
  readonly syncs: boolean
  /** See TimeLimits. */
  readonly opTimeoutMs?: number | undefined
  /** How long the audit waits for storage that doesn't answer. */
  readonly patienceMs: number
  /** How long the whole audit may take. Default: as long as the storage answers. */
  readonly limitMs?: number
  /** The audit also covers this many runs of the stage before its own. Default: 0. */
  readonly earlierRuns?: number
  /** Set if the only base is a raw device: the part of it that the plan uses. `bytes` null: up to its end. */
  readonly device?: { readonly offset: number; readonly bytes: number | null; readonly endMax?: number }
  /** How long an object must stay old before the audit calls it lost. */
  readonly settleMs: number
}

const count = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER)
const time = z.number().min(0).max(8e15)
const agent = z.string().max(256)
const objectName = z.string().max(400)

export const FINDING_KINDS = ['lost', 'corrupt', 'diverged', 'unchecked', 'stale'] as const

/** Stale reads of one writer's objects that were missing, or weren't read right afterwards, and the highest age of their data. */
const lastingSchema = z.array(z.object({ writer: agent, reads: count, ms: z.number().min(0) })).max(1024)

const findingSchema = z.object({
  kind: z.enum(FINDING_KINDS),
  /** URI, as the reader reached it. */
  object: z.string().max(5000),
  /** Of the first wrong sector. */
  offset: count,
  expected: count,
  /** Null if there was no version: the object is missing, empty or damaged. */
  found: count.nullable(),
  /** What was there, in words. */
  detail: z.string().max(600),
  writer: agent,
  /** Unix time in ms. Unless `isTimeExact`, the acknowledgement was at this time or before. */
  acknowledgedAt: time,
  isTimeExact: z.boolean(),
})
export type Finding = Data<typeof findingSchema>

/** A lane writes its slots in turn: step n writes version floor(n / slots) + 1 to slot n % slots. The lists are the exceptions. */
const laneLedgerSchema = z.object({
  slots: count.min(1).max(1_000_000),
  /** Steps that are complete. */
  steps: count,
  /** [slot, generation, first version]: a fresh object has taken the place of one whose write failed. */
  replaced: z.array(z.tuple([count, count, count])).max(2 * EXCEPTIONS_MAX),
  /** [slot, version, time]: the object read wrong, so later steps skipped it. */
  aside: z.array(z.tuple([count, count, time])).max(2 * EXCEPTIONS_MAX),
  /** [slot, generation, version, time, attempted version]: objects with a write of unknown outcome. */
  retired: z.array(z.tuple([count, count, count, time, count])).max(2 * EXCEPTIONS_MAX),
  /** When the last steps were completed, in ms before the ledger's time; only in the last ledger. */
  ages: z.array(count).max(TIMES_MAX),
})
export type LaneLedger = Data<typeof laneLedgerSchema>

/** A file system that only one host can mount, or a raw device. `boot` changes when that host restarts. */
const diskSchema = z.object({
  host: agent,
  boot: z.string().max(64),
  mountPoint: z.string().max(5000),
  fileSystem: z.string().max(64),
  blocks: count,
  /** Of a raw device: its size, model and serial number. Its name may change in a restart. */
  identity: z.string().max(1000).exactOptional(),
  /** What it contained before the load. */
  signatures: z.array(z.string().max(1000)).max(1000).exactOptional(),
})
export type Disk = Data<typeof diskSchema>

/** Signs that the storage is there, so that a missing folder means missing objects. */
export interface Witness {
  /** The folder of a later run exists. */
  readonly folder?: string | undefined
  /** This disk is mounted again. */
  readonly disk?: Disk | undefined
}

/** On a raw device, the object in a slot of a lane begins at the byte `offset + (slot * lanes + lane) * stride`. */
const regionSchema = z.object({ offset: count, stride: count, lanes: count })
export type Region = Data<typeof regionSchema>

/** Where a writer's objects are. Writers with the same `id` have the same storage; others may or may not. */
const homeSchema = z.object({
  id: z.string().max(200),
  disk: diskSchema.exactOptional(),
  region: regionSchema.exactOptional(),
})
export type Home = Data<typeof homeSchema>

/** What one writer's storage has acknowledged, and what this agent has seen as a reader. */
export const ledgerSchema = z.object({
  /** Identifies one run of one stage. It is part of the folder's name and of every sector. */
  run: z.string().regex(/^[0-9a-f]{12}$/),
  /** Of the load in its plan. */
  sequence: count,
  /** The agent's name, with a number if the process has entered the running load: see work/writers.ts. */
  writer: agent.regex(/^[^/\0]+$/),
  /** One of the writer's `bases`. */
  base: z.string().max(5000),
  home: homeSchema.exactOptional(),
  size: count
    .min(SECTOR_BYTES)
    .max(2 ** 26)
    .multipleOf(SECTOR_BYTES),
  /** A ledger with a higher number replaces this one. */
  serial: count,
  /** Unix time in ms, by the plan's clock as the writer knows it. Up to format 11, by the writer's own. */
  at: time,
  /** When the writer began, by the same clock. */
  since: time.exactOptional(),
  /** How long after the start of the stage the writer's load began, ms. Missing before that, and for a writer that came later. */
  loadAfterMs: count.exactOptional(),
  /** The writer has stopped. Otherwise it may have written more since. */
  isFinal: z.boolean(),
  /** Until then: how soon a newer ledger would have followed this one, and the most writes that one ledger has added. */
  told: z.object({ everyMs: count, writesMax: count }).exactOptional(),
  acknowledged: count,
  unknown: count,
  lanes: z.array(laneLedgerSchema).max(INTEGRITY_LANES_MAX),
  /** The lanes from this index on hold cold objects: they write each slot once. */
  coldFrom: count.exactOptional(),
  /** For each lane, [steps, age]: it had no more steps this many ms before `at`. Only in the last ledger; older marks are sparser. */
  marks: z
    .array(z.array(z.tuple([count, count])).max(MARKS_MAX))
    .max(INTEGRITY_LANES_MAX)
    .exactOptional(),
  stale: count,
  staleMsMax: z.number().min(0),
  /** The part of `stale` that a loss may explain, and the highest age of the other stale reads. */
  lasting: z.object({ writers: lastingSchema, otherMsMax: z.number().min(0) }).exactOptional(),
  /** Writers of whose objects this agent has found at least one. */
  seen: z.array(agent).max(1024),
  damaged: z.array(objectName).max(DAMAGED_MAX),
  /** Objects that were missing for `ms`, longer than `settleMs`. `isElsewhere`: another endpoint had the object meanwhile. */
  vanished: z
    .array(z.object({ name: objectName, ms: count, isElsewhere: z.boolean() }))
    .max(DAMAGED_MAX)
    .exactOptional(),
  examples: z.array(findingSchema).max(EXAMPLES_MAX + 1),
})
export type Ledger = Data<typeof ledgerSchema>

/** What an auditor knows of one writer. */
export const auditedSchema = z.object({
  writer: agent,
  acknowledged: count,
  unknown: count,
  stale: count,
  staleMsMax: z.number().min(0),
  /** Not in `stale`: these reads only count if their writer has lost nothing. */
  lasting: lastingSchema.exactOptional(),
  /** Set if this entry is about an earlier run of the stage. It then only has what that run's own audit didn't find. */
  earlierRun: z.string().max(12).exactOptional(),
  /** Objects with an acknowledged write. */
  objects: count,
  /** If the writer didn't finish: Unix time in ms of the last that was heard of it; 0 if nothing was. */
  heardUntil: time.nullable(),
  /** The writer may have gone on for more than a few ms after that. */
  isBehind: z.literal(true).exactOptional(),
  /** The writer's process ended during the load, and a new one takes part in the audit. Only that process says so. */
  hasReturned: z.literal(true).exactOptional(),
  /** Other agents took part in the load, and none of them reaches the writer's objects. */
  isApart: z.literal(true).exactOptional(),
  /** Missing if another agent audits this writer. */
  found: z
    .object({
      lost: count,
      corrupt: count,
      diverged: count.exactOptional(),
      unchecked: count,
      /** The writes that the lost objects lack, and the Unix times in ms between which they were acknowledged. `from` is 0 if unknown. */
      lostWrites: z.object({ count, from: time, until: time }).exactOptional(),
      /** Some lost objects were only missing for a while, so more may have been. */
      hasVanished: z.literal(true).exactOptional(),
      /** Each object was read through this many. */
      endpoints: count.exactOptional(),
      /** Why objects are unchecked. */
      reason: z.string().max(1000),
      examples: z.array(findingSchema).max(EXAMPLES_MAX),
    })
    .exactOptional(),
})
export type Audited = Data<typeof auditedSchema>
export type LostWrites = NonNullable<NonNullable<Audited['found']>['lostWrites']>

export const integrityResult = {
  /** After the load: this agent's ledger, and the last ones of writers that fell silent. */
  ledgers: z.array(ledgerSchema).exactOptional(),
  /** After the audit: one entry for each writer. */
  audit: z.array(auditedSchema).exactOptional(),
}

/** The stage makes its claims for the planned load. */
const missedRate = {
  severity: 'warning',
  checks: ['rate_reached'],
  result: 'broken',
  voidsLimits: 'rate',
  tells: 'slow',
  explainedBy: ['PAUSED', 'OUTAGE'],
} as const

export const integrityCauses = {
  WRITING_STOPPED: {
    severity: 'warning',
    effect: 'degraded',
    checks: ['complete'],
    result: 'broken',
    when: 'A failover test stopped writing early, because too many objects ({count}) were in an unknown state or held wrong data. All acknowledged writes are still audited',
    text: 'Writing stopped early, because {count} objects had failed writes or read wrong. All acknowledged writes are audited',
  },
  ENDPOINT_SILENT: {
    severity: 'warning',
    effect: 'degraded',
    checks: ['complete'],
    result: 'broken',
    text: 'No operation of the load succeeded through {uri}, so the test ran without this endpoint',
    advice: 'Make sure that it works before the stage begins',
  },
  ENDPOINT_READ_ONLY: { severity: 'note', text: '{uri} answered reads, but acknowledged no write' },
  FEW_COLD_OBJECTS: {
    severity: 'note',
    when: 'There was only time to write {count} of {wanted} [cold objects](../guide/failover.md#the-integrity-stage)',
    text: 'Only {count} of {wanted} cold objects were written in the time that they get',
    advice: 'Raise duration, or lower objects',
  },
  INTEGRITY_RATE_MISSED: {
    ...missedRate,
    text: 'Only {reached} of {planned} ops/s were reached. The latencies include the wait for a free lane',
  },
  INTEGRITY_BYTE_RATE_MISSED: {
    ...missedRate,
    text: 'Only {moved} of {wanted} {unit} were reached. The latencies include the wait for a free lane',
  },
  FEWER_OBJECTS: {
    severity: 'note',
    when: "An agent's region of the device is too small for {wanted} objects. The agent uses {count} objects for overwrites, plus {count} [write-once objects](../guide/failover.md#the-integrity-stage)",
    text: "An agent's region of the device only has room for {count} of {wanted} objects, and as many cold ones",
    advice: 'Use more of the device, or lower objects',
  },
  NO_ROOM_FOR_WRITER: {
    severity: 'warning',
    effect: 'degraded',
    checks: ['complete'],
    result: 'broken',
    when: "A restarted agent couldn't write, because its part of the device was already full",
    text: "After its restart, this agent wrote nothing: its region of the device has no room beside its former process's objects",
    advice: 'Use more of the device, or lower objects',
  },
  READS_CACHED: {
    severity: 'warning',
    checks: ['no_loss', 'no_corruption'],
    result: 'unchecked',
    verdict: 'doubtful',
    text: '{uri} has no direct I/O, so reads may have come from the page cache and hidden a loss',
  },
  AUDITOR_LOST: {
    severity: 'note',
    when: 'Objects may remain in {folder}, because the agent {auditor} was lost before it finished auditing them',
    text: 'Objects that the lost agent {auditor} had to audit may stay in {folder}: they may be evidence, or are out of reach',
  },
  EVIDENCE_KEPT: {
    severity: 'note',
    when: 'The cleanup kept {count} lost, corrupt, diverged or unchecked objects in {folder} as evidence',
    text: 'The cleanup left {count:object} in {folder} untouched, as evidence: lost, corrupt, diverged or unchecked',
  },
} as const

export interface Wrong {
  /** `old`: missing, incomplete, or older than acknowledged. */
  readonly kind: 'old' | 'corrupt'
  readonly offset: number
  readonly found: number | null
  readonly detail: string
  /** Old data lacks all versions after this one. Missing if it lacks all. */
  readonly behind?: number
}
