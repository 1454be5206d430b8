/** The table of the topics on which kinds send messages. The channel itself is src/io/engine/channel/channel.ts. */

import { z } from 'zod'
import { commandsTopic } from '../channel/commands.ts'
import { deviceTopic } from '../channel/devices.ts'
import { handoverTopic } from '../channel/handover.ts'
import { mountsTopic } from '../channel/mounts.ts'
import type { Post, Topic } from '../channel/topic.ts'
import { brokenTopic, roundsTopic, soleMountTopic } from './consistency/topic.ts'
import { fileEndsTopic, newFilesTopic } from './fio/topic.ts'
import { auditTopic } from './integrity/audit-topic.ts'
import { secondReadsTopic } from './integrity/second-reads-topic.ts'
import { checkedTopic, ledgerTopic } from './integrity/topic.ts'

export const TOPICS: readonly Topic[] = [
  secondReadsTopic,
  ledgerTopic,
  auditTopic,
  checkedTopic,
  handoverTopic,
  roundsTopic,
  brokenTopic,
  soleMountTopic,
  deviceTopic,
  commandsTopic,
  mountsTopic,
  newFilesTopic,
  fileEndsTopic,
]

/** The states that an agent gets when it comes back. Ledgers come last: if an answer is cut short, a run must not lack its evidence. */
export const HANDED_OVER: readonly Topic[] = [
  mountsTopic,
  newFilesTopic,
  fileEndsTopic,
  brokenTopic,
  checkedTopic,
  auditTopic,
  ledgerTopic,
]

/** Hundreds of messages arrive a second, so the first of each topic compiles its schema. */
const postSchemaOf = ({ name, schema }: Topic) =>
  z.object({ topic: z.literal(name), message: z.lazy(() => z.compile(schema)) })
type PostSchema = ReturnType<typeof postSchemaOf>

/** A post whose topic is in the table, and whose message fits that topic. */
export const postSchema: z.ZodType<Post> = z.lazy(() =>
  z.discriminatedUnion('topic', TOPICS.map(postSchemaOf) as [PostSchema]),
)

/** Looks up the topic that a post names. Undefined if no kind has it. */
export function topicOf(post: Post): Topic | undefined {
  return TOPICS.find(({ name }) => name === post.topic)
}

/** Returns the key of the state that a post describes; posts with the same key replace each other. Null for an event. */
export function stateKeyOf(post: Post): string | null {
  const state = topicOf(post)?.state
  return state === undefined ? null : `${post.topic} ${state.keyOf(post.message)}`
}
