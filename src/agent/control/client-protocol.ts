/**
 * The protocol between clients (submit, status, abort) and nodes: JSON documents on one stream. The client sends one
 * request (`requestSchema`); the node answers with documents (`documentSchema`) until it closes the stream.
 *
 * A `submit` gets its `outcome`, and then the same as a `follow`: each `decision`, with news such as `progress` between them, and `finished`.
 */

import { deflateSync, inflateSync } from 'node:zlib'
import { z } from 'zod'
import { barrierLimits, schemas } from '../../barrier/mod.ts'
import type { PathTrial, PeerInfo } from '../../mesh/mod.ts'
import { observationSchema, toldEditionSchema } from '../../results/mod.ts'
import { postSchema, stateKeyOf } from '../../work/kinds/topics.ts'
import { SAMPLE_LINE_CHARS_MAX } from '../../work/limits.ts'
import { progressSchema } from '../../work/results/progress.ts'
import { commandNewsSchema } from '../../work/timed-command.ts'
import { gatheringSchema } from './gathering.ts'
import { turnedAwaySchema } from './turned-away.ts'

/** A node with nothing else to send sends `alive` this often. After SILENCE_MAX_MS without a document the client gives up. */
export const ALIVE_INTERVAL_MS = 1000
export const SILENCE_MAX_MS = 4000
/** During a stage with commands of its own, the submitter repeats what it knows about them this often. */
export const COMMAND_NEWS_MS = 1000
/** Length of a queue, on either side, from which on a slow reader misses digests (see `enqueue`). Progress doesn't count. */
export const BACKLOG_MAX = 64

const sequence = z.number().int().min(-1).max(barrierLimits.stagesMax)
const name = z.string().max(256)

const requestSchema = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('submit'),
    yaml: z.string().max(barrierLimits.planCharsMax),
    /** See results/reports/plan-note.ts. */
    note: z.string().max(barrierLimits.noteCharsMax).optional(),
    /** Overrides the number of agents that the plan wants. */
    agents: z.number().int().min(1).max(barrierLimits.membersMax).nullable(),
    /** Unique. Submitting it again after a lost connection doesn't start a second plan. */
    submission: z.string().min(8).max(128),
    /** Last sequence whose decision the client knows; -1 for none. */
    after: sequence,
  }),
  /** Follow the plan of a submission, or the current one (null). */
  z.object({ type: z.literal('follow'), submission: z.string().max(128).nullable(), after: sequence }),
  z.object({ type: z.literal('status') }),
  /** The node answers with its `clock`. */
  z.object({ type: z.literal('clock') }),
  /** The node answers with the `editions` that it holds of this agent's processes in a stage, each with all its samples. */
  z.object({ type: z.literal('editions'), uid: name, sequence, name }),
  /** The node tries the port of each of these peers with a large message, and answers with `paths`. */
  z.object({
    type: z.literal('try_paths'),
    peers: z.array(z.object({ peer: name, addrs: z.array(z.string()) })).max(barrierLimits.membersMax),
  }),
  /** The peer closes the stream when the submission's plan has ended there. Before, it answers `written` if its own results are. */
  z.object({ type: z.literal('written'), submission: z.string().max(128) }),
  /** The node asks these peers for `written`, because the client has no route to them. It answers `releasing`, and then `left`. */
  z.object({
    type: z.literal('left_by'),
    submission: z.string().max(128),
    peers: z.array(name).max(barrierLimits.membersMax),
  }),
  /** The launcher of this agent's process has seen it end. `msAgo`: when it exited, if that is known. */
  z.object({ type: z.literal('ended'), peer: name, msAgo: z.number().nonnegative().optional() }),
  /** On a separate stream, or on the stream that submitted or follows the plan. With a plan's `submission` or `uid`, it concerns no other plan. */
  z.object({
    type: z.literal('abort'),
    ending: schemas.stopRequest,
    submission: z.string().max(128).optional(),
    uid: z.string().max(1000).optional(),
  }),
  /** Only on the stream that submitted or follows the plan. */
  z.object({ type: z.literal('commands'), news: commandNewsSchema }),
])

export type ClientRequest = z.infer<typeof requestSchema>

/** Returns a document from a client as a checked request, or null if it isn't one. */
export function parseRequest(document: unknown): ClientRequest | null {
  return requestSchema.safeParse(document).data ?? null
}

/** Kinds of operations in one stage. */
export const OPS_MAX = 16

const count = z.number().min(0)
/** A histogram of one operation's latencies. `counts` begins at the bin with the number `first`. */
const bins = z.object({
  op: z.string().max(20),
  totalNs: count,
  first: count.int(),
  counts: z.array(count).max(100).readonly(),
})
/** Of all operations of an agent's process in the running stage, after the warm-up. */
export const latenciesSchema = z.array(bins).max(OPS_MAX).readonly()

/** The fields of an agent's report about its running stage. */
export const progressFields = {
  progress: progressSchema,
  latencies: latenciesSchema.optional(),
  /** From `sampleLine`: what the agent has done since its last report. */
  row: z.string().max(SAMPLE_LINE_CHARS_MAX).optional(),
  /** What the agent's host has done since its last report, up to `ageMs` ago. `sample`: from `machineText`. */
  host: z.object({ name, ageMs: count, sample: z.string().max(4096) }).optional(),
}

type UnreachedKind = NonNullable<PeerInfo['unreachable']>[number]['kind']
const unreachedKind = z.custom<UnreachedKind>((kind) => typeof kind === 'string')
const failedAddresses = z.array(z.object({ address: z.string(), reason: z.string(), kind: unreachedKind })).readonly()

const peerInfo = z.object({
  peerId: z.string(),
  name,
  incarnation: z.string(),
  role: z.enum(['agent', 'client']),
  version: z.string(),
  runtime: z.string(),
  addrs: z.array(z.string()).readonly(),
  connected: z.boolean(),
  dropouts: z.number().int().exactOptional(),
  unreachable: failedAddresses.exactOptional(),
})

/** The time from the first to the last start of a released stage. */
export type StageStarts = z.infer<typeof stageStarts>
const stageStarts = z.object({
  sequence,
  stage: z.string(),
  /** Null for fewer than two starts. */
  spreadMs: z.number().nullable(),
  /** The most by which `spreadMs` can be wrong; null if a clock wasn't compared. */
  errorMs: z.number().nullish(),
})

export type PeerStatus = Readonly<z.infer<typeof peerStatus>>
const peerStatus = z.object({
  core: schemas.status,
  peers: z.array(peerInfo),
  version: z.string(),
  runtime: z.string(),
  /** The current plan, or the last one. */
  plan: z
    .object({ number: z.number(), stages: z.array(z.string()), status: z.string(), starts: z.array(stageStarts) })
    .nullable(),
  /** What this peer does in the running stage; absent while it does nothing, or has not reported yet. */
  work: z.object({ sequence, progress: progressSchema }).exactOptional(),
  /** Some addresses that it can't reach: those of `--join`, and those of peers that only others have met. Absent if there are none. */
  unreached: failedAddresses.exactOptional(),
  /** The processes that it has lately kept out of the run. Absent if there are none. */
  turnedAway: z.array(turnedAwaySchema).exactOptional(),
})

const pathTrial: z.ZodType<PathTrial> = z.union([
  z.object({ peer: name, result: z.enum(['passed', 'unknown']) }),
  z.object({
    peer: name,
    result: z.literal('failed'),
    address: z.string(),
    problem: z.enum(['refused', 'no_answer', 'no_route', 'large_packets', 'other_peer', 'unknown']).catch('unknown'),
  }),
])

/** An agent names the lock files that stay in at most this many folders. */
export const LEFT_FOLDERS_MAX = 20

const leftFiles = z.object({ folder: z.string(), names: z.array(z.string()).readonly(), reason: z.string() })

/** The answers to `written`. */
const closing = z.discriminatedUnion('type', [
  /** The agent is still removing its lock files, and the storage answers. */
  z.object({ type: z.literal('releasing') }),
  /** The plan has ended on this agent. `isWhole`: its result folder is complete. `left`: the lock files that stay. */
  z.object({
    type: z.literal('written'),
    isWhole: z.boolean(),
    left: z.array(leftFiles).max(LEFT_FOLDERS_MAX),
  }),
])
export type Closing = z.infer<typeof closing>

/** All that a node sends to a client. */
const documentSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('outcome'), outcome: schemas.outcome }),
  z.object({ type: z.literal('decision'), decision: schemas.decision, unilateral: z.boolean(), waitedMs: z.number() }),
  /** The members of the running stage, after a change has admitted some of them. */
  z.object({ type: z.literal('members'), sequence, members: schemas.members }),
  /** A process with the name of an agent can't come back, because it has this version. */
  z.object({ type: z.literal('other_release'), name, version: name }),
  /** The leader's summary of the open barrier: who is ready, and who isn't. */
  z.object({ type: z.literal('digest'), digest: schemas.digest }),
  /** Those that follow each other may travel as one document: see `severalOf`. */
  z.object({ type: z.literal('progress'), peer: z.string(), sequence, ...progressFields }),
  /** A state that an agent has told the others during a stage. It travels as `{ type: 'packed', packed }`; see shared/system/differences.ts. */
  z.object({ type: z.literal('post'), post: postSchema }),
  /** Editions that the node holds, each with the samples that this stream hasn't brought yet. */
  z.object({ type: z.literal('editions'), editions: z.array(toldEditionSchema) }),
  z.object({ type: z.literal('leader'), name }),
  z.object({ type: z.literal('observed'), observation: observationSchema }),
  z.object({
    type: z.literal('alive'),
    /** Null if the node has a leader, or lost it only a moment ago. */
    leaderless: schemas.leaderless.nullable(),
    /** While a submitted plan waits for its agents. */
    gathering: gatheringSchema.exactOptional(),
  }),
  z.object({
    type: z.literal('finished'),
    plan: schemas.plan,
    status: schemas.planStatus,
    ending: schemas.ending.nullable(),
    unilateral: z.boolean(),
    /** After an abort: the members that this node doesn't know to have stopped. All others have. */
    stillWorking: schemas.unreported.optional(),
  }),
  /** The node doesn't know the plan (follow), or runs none (abort). */
  z.object({ type: z.literal('no_plan') }),
  z.object({ type: z.literal('aborting'), plan: schemas.plan }),
  /** Answer to an abort while plans are only waiting for agents: they are cancelled. */
  z.object({ type: z.literal('withdrawn') }),
  ...closing.options,
  /** The answer to `left_by`: the lock files that stay, with the agent that has left them. */
  z.object({ type: z.literal('left'), left: z.array(leftFiles.extend({ names: z.array(z.string()), agent: name })) }),
  z.object({ type: z.literal('status'), status: peerStatus }),
  /** The node's time in Unix ms, and the leader's clock minus its own, if it knows that. */
  z.object({ type: z.literal('clock'), now: z.number().min(0).max(1e15), leaderOffsetMs: z.number().nullable() }),
  z.object({ type: z.literal('paths'), trials: z.array(pathTrial) }),
  /** The request failed; the stream ends. */
  z.object({ type: z.literal('error'), code: z.string(), message: z.string(), exit: z.number().int() }),
])

export type NodeDocument = Readonly<z.infer<typeof documentSchema>>

/**
 * Adds a document for a client to `queue`, and keeps the queue of a slow reader short. A long queue drops new heartbeats (`alive`) and
 * barrier summaries (`digest`), and a state or an agent's progress replaces an older one that still waits.
 */
export function enqueue(queue: NodeDocument[], document: NodeDocument): void {
  const isRepeated = document.type === 'alive' || document.type === 'digest'
  if (isRepeated && queue.filter(({ type }) => type !== 'progress').length >= BACKLOG_MAX) return

  const older = placeOfOlder(queue, document)
  queue[older === -1 ? queue.length : older] = document
}

/** Returns the index of the waiting document that this one replaces, or -1. */
function placeOfOlder(queue: readonly NodeDocument[], document: NodeDocument): number {
  if (document.type === 'progress') {
    const { peer, sequence } = document
    return queue.findIndex((one) => one.type === 'progress' && one.peer === peer && one.sequence === sequence)
  }
  const key = document.type === 'post' ? stateKeyOf(document.post) : null
  return key === null ? -1 : queue.findIndex((one) => one.type === 'post' && stateKeyOf(one.post) === key)
}

/** Returns a document from a node as a checked one, or null if this version doesn't know it. Clients ignore those. */
export function parseNodeDocument(document: unknown): NodeDocument | null {
  return documentSchema.safeParse(document).data ?? null
}

/** Reports of progress in one document. */
export const SEVERAL_MAX = 256
/** Each report has less than 32 KB. */
const SEVERAL_BYTES_MAX = SEVERAL_MAX * 32 * 1024

/** Makes one document of several. It is compressed, because the progress of hundreds of agents is most of a followed agent's traffic. */
export function severalOf(documents: readonly NodeDocument[]): { readonly type: 'several'; readonly several: string } {
  return { type: 'several', several: deflateSync(JSON.stringify(documents), { level: 1 }).toString('base64') }
}

/** Returns the documents in the text of `severalOf`, without checking them. Throws if it is damaged. */
export function documentsInSeveral(text: string): unknown[] {
  const json = inflateSync(Buffer.from(text, 'base64'), { maxOutputLength: SEVERAL_BYTES_MAX }).toString()
  return [JSON.parse(json)].flat()
}
