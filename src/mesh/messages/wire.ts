/** The messages between peers. Each one is checked against these schemas and limits before anybody acts on it. */

import { multiaddr } from '@multiformats/multiaddr'
import { z } from 'zod'
import { type Message, namePattern, schemas } from '../../barrier/mod.ts'
import { MeshError } from '../errors.ts'
import { limits } from '../limits.ts'

/** Rises with every change of a message between releases, and the version of the package rises with it. */
export const wireVersion = 21

const id = z.string().min(1).max(128)
const count = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER)

/** Where a peer can be dialled. Overlong text isn't parsed, because that would take long. */
export const address = z.string().max(300, { abort: true }).refine(isMultiaddr, 'no multiaddr')

/** Who a peer is. */
export const identity = z.strictObject({
  wire: z.number().int(),
  run: z.string().max(128),
  // The same rule as for --name: it is shown, logged and used as a folder's name.
  name: z.string().regex(namePattern),
  incarnation: id,
  role: z.enum(['agent', 'client']),
  version: z.string().max(40),
  runtime: z.string().max(40),
})

/** The part of a hello that is the same in all releases. */
export const release = identity.pick({ wire: true, version: true }).loose()

export type Identity = z.infer<typeof identity>

const acquaintance = z.strictObject({ peer: id, addrs: z.array(address).max(limits.addressesMax) })

/** An agent that the sender knows. Its addresses lack its peer ID. */
const introduced = acquaintance.extend(
  identity.pick({ name: true, incarnation: true, version: true, runtime: true }).shape,
)

export type Introduced = z.infer<typeof introduced>

const hello = z.strictObject({
  type: z.literal('hello'),
  ...identity.shape,
  addrs: z.array(address).max(limits.addressesMax),
  /** Those of `addrs` on networks that the sender's --listen or --join has named. */
  named: z.array(address).max(limits.addressesMax).exactOptional(),
})

export type Hello = z.infer<typeof hello>

/** The end of a peer ID, which stands for it in lists. Two of 4,096 peers share one in about one run of ten million. */
export const SHORT_ID_CHARS = 8

/** What two linked peers tell each other about the mesh. */
const note = z.discriminatedUnion('type', [
  /** `peers` are checked one by one, because most are known already. `lost`: the sender has lost them, so the receiver should look. */
  z.strictObject({
    type: z.literal('introduction'),
    peers: z.array(z.looseObject({ peer: id })).max(limits.introducedMax),
    lost: z.array(id).max(limits.peersMax).exactOptional(),
  }),
  /** The sender wants gossip and introductions, except of the peers whose short IDs are in `known`. */
  z.strictObject({ type: z.literal('neighbour'), known: z.string().max(SHORT_ID_CHARS * limits.peersMax) }),
  z.strictObject({ type: z.literal('no_neighbour') }),
  /** The sender doesn't need the link any more. If the receiver doesn't either, it answers with `parting`, its last message. */
  z.strictObject({ type: z.literal('spare') }),
  z.strictObject({ type: z.literal('parting') }),
  /** The sender can't dial `peer`. The receiver then sends that one a `call_back`, which names the sender. */
  z.strictObject({ type: z.literal('call'), peer: id }),
  z.strictObject({ type: z.literal('call_back'), peer: id }),
])

export type Note = z.infer<typeof note>
export type Introduction = Extract<Note, { type: 'introduction' }>

const NOTE_TYPES: ReadonlySet<unknown> = new Set(note.options.map(({ shape }) => shape.type.value))

/** Tells whether the document has the type of a note about the mesh, such as an introduction. It checks nothing else. */
export function isNote(document: unknown): boolean {
  return typeof document === 'object' && document !== null && 'type' in document && NOTE_TYPES.has(document.type)
}

/** Sent by a peer that has had nothing else to send for a while. */
export const alive = { type: 'alive' } as const

/** Every peer answers it with `alive`. */
export const areYouThere = { type: 'are_you_there' } as const

/** Tells whether the document is an object with this `type`. It checks nothing else. */
export function isOfType(document: unknown, type: string): boolean {
  return typeof document === 'object' && document !== null && 'type' in document && document.type === type
}

/** `number` rises with each message of an incarnation, which exposes messages that others send again. */
const envelope = { run: z.string().max(128), incarnation: id, number: count }
const gossip = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('message'), ...envelope, message: schemas.message }),
  z.strictObject({ type: z.literal('progress'), ...envelope, data: z.unknown() }),
  z.strictObject({ type: z.literal('watching'), ...envelope }),
])

/** Progress that is sent directly, to a peer that is watching. */
const progress = z.strictObject({ type: z.literal('progress'), data: z.unknown() })

const posts = z.strictObject({
  type: z.literal('posts'),
  texts: z.array(z.string().max(limits.postCharsMax)).max(limits.postsMax),
})

export type Gossip = z.infer<typeof gossip>

function isMultiaddr(text: string): boolean {
  try {
    multiaddr(text)
    return true
  } catch {
    return false
  }
}

export type Checked<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly fault: string }

/** Validates a document as a message of the barrier core, and returns it or its first fault. */
export const checkMessage = (document: unknown): Checked<Message> => check(schemas.message, document)
/** Validates a document as a hello, in which a peer says who it is, and returns it or its first fault. */
export const checkHello = (document: unknown): Checked<Hello> => check(hello, document)
/** Validates a document as a note about the mesh, such as an introduction, and returns it or its first fault. */
export const checkNote = (document: unknown): Checked<Note> => check(note, document)
/** Validates one peer of an introduction (its ID, addresses and identity), and returns it or its first fault. */
export const checkIntroduced = (document: unknown): Checked<Introduced> => check(introduced, document)
/** Validates a peer ID with its addresses, and returns them or their first fault. */
export const checkAcquaintance = (document: unknown): Checked<unknown> => check(acquaintance, document)
/** Validates a document as an agent's directly sent progress, and returns it or its first fault. Its `data` isn't checked. */
export const checkProgress = (document: unknown): Checked<z.infer<typeof progress>> => check(progress, document)
/** Validates a document as a batch of texts from another agent, and returns it or its first fault. */
export const checkPosts = (document: unknown): Checked<z.infer<typeof posts>> => check(posts, document)
/** Validates a document that came by gossip, and returns it or its first fault. */
export const checkGossip = (document: unknown): Checked<Gossip> => check(gossip, document)

function check<T>(schema: z.ZodType<T>, document: unknown): Checked<T> {
  const result = schema.safeParse(document)
  if (result.success) return { ok: true, value: result.data }
  const issue = result.error.issues[0]
  const where = issue === undefined || issue.path.length === 0 ? 'message' : issue.path.join('.')
  return { ok: false, fault: `${where}: ${issue?.message ?? 'malformed'}`.slice(0, 300) }
}

/**
 * Validates a message that this peer is about to send. Throws `MESH_VALUE` if other peers would refuse it, because the caller would wait
 * for them in vain.
 */
export function checkOwn(message: Message): void {
  const checked = checkMessage(message)
  if (!checked.ok) throw new MeshError('MESH_VALUE', `Wrong value: ${checked.fault}`)
}
