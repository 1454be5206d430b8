import { expect, it, vi } from 'vitest'
import { z } from 'zod'
import { ChannelEnd } from '../../src/agent/channel-end.ts'
import { enqueue, type NodeDocument, parseNodeDocument } from '../../src/agent/control/client-protocol.ts'
import type { StartDecision } from '../../src/barrier/mod.ts'
import type { Topic } from '../../src/work/channel/topic.ts'
import { ledgerTopic } from '../../src/work/kinds/integrity/topic.ts'
import { ledgerOf } from '../io/kinds/integrity/sample-ledger.ts'
import { NO_WIRES } from './test-runtime.ts'

const rounds: Topic<number> = { name: 'round', schema: z.number(), authorOf: () => 'b' }

vi.mock('../../src/work/kinds/topics.ts', async (original) => {
  const topics = await original<typeof import('../../src/work/kinds/topics.ts')>()
  const { z } = await import('zod')
  return {
    ...topics,
    postSchema: topics.postSchema.or(z.object({ topic: z.literal('round'), message: z.number() })),
    topicOf: (post: { topic: string; message: unknown }) => (post.topic === 'round' ? rounds : topics.topicOf(post)),
  }
})

const members = ['a', 'b', 'c'].map((name) => ({ peer: `peer-${name}`, name, incarnation: '1' }))
const start = { plan: { number: 1, uid: 'plan' }, members } as unknown as StartDecision
const message = ledgerOf('b', 1)
const post = { topic: 'ledger', message }

/** Agent b, and what it has sent to each peer. */
function sender() {
  const sent: Record<string, string[]> = { 'peer-a': [], 'peer-c': [] }
  const spread: unknown[] = []
  const wires = {
    ...NO_WIRES,
    send: (peer: string, text: string) => void sent[peer]?.push(text),
    spread: (data: unknown) => void spread.push(data),
  }
  return {
    channel: new ChannelEnd(start, 'peer-b', wires).channel,
    toA: sent['peer-a'] ?? [],
    toC: sent['peer-c'],
    spread,
  }
}

it('states reach the channel and the result folder of the named members, whether they are sent or spread', () => {
  const { channel, toA, toC, spread } = sender()
  const a = new ChannelEnd(start, 'peer-a', NO_WIRES)
  const recorded: unknown[] = []
  a.onPost = (one) => recorded.push(one.message)
  for (const serial of [1, 2, 3]) channel.send(ledgerTopic, ledgerOf('b', serial), ['a'])
  channel.spread(ledgerTopic, ledgerOf('b', 4))
  for (const data of [toA[0], toA[2], ...spread]) a.receive('peer-b', data)
  expect(recorded).toEqual([1, 3, 4].map((serial) => ledgerOf('b', serial)))
  expect(a.channel.snapshot(ledgerTopic)).toEqual([ledgerOf('b', 4)])
  expect(toC).toEqual([])
})

it('states go to the result folder together: when there is one for each member, after 2 ms, or before a decision', ({
  onTestFinished,
}) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const a = new ChannelEnd(start, 'peer-a', NO_WIRES)
  a.onPost = vi.fn()
  const hear = (writer: string, serial: number) =>
    a.receive(`peer-${writer}`, { uid: 'plan', post: { ...post, message: ledgerOf(writer, serial) } })
  a.channel.send(ledgerTopic, ledgerOf('a', 1))
  hear('b', 1)
  expect(a.onPost).toHaveBeenCalledTimes(0)
  hear('c', 1)
  expect(a.onPost).toHaveBeenCalledTimes(3)
  hear('b', 2)
  vi.advanceTimersByTime(2)
  expect(a.onPost).toHaveBeenCalledTimes(4)
  hear('b', 3)
  a.note(start)
  expect(a.onPost).toHaveBeenCalledTimes(5)
})

it('a listener gets the events that are sent to its agent, with their sender', () => {
  const { channel, toA } = sender()
  const a = new ChannelEnd(start, 'peer-a', NO_WIRES)
  const heard: string[] = []
  a.channel.listen(rounds, (round, from) => heard.push(`${round} from ${from}`))
  channel.send(rounds, 1)
  channel.send(rounds, 2, ['c'])
  channel.send(rounds, 3, ['a'])
  for (const text of toA) a.receive('peer-b', text)
  expect(heard).toEqual(['1 from b', '3 from b'])
})

it.each([
  ['another plan', 'peer-b', { uid: 'other', post }],
  ["a peer that isn't a member", 'peer-x', { uid: 'plan', post }],
  ["a member that isn't its author", 'peer-c', { uid: 'plan', post }],
  ['an unknown topic', 'peer-b', { uid: 'plan', post: { ...post, topic: 'other' } }],
  ['text that is no JSON', 'peer-b', '{'],
  ['the wrong shape', 'peer-b', { uid: 'plan', post: { ...post, message: { ...message, serial: -1 } } }],
])('drops a post of %s', (_, from, data) => {
  const a = new ChannelEnd(start, 'peer-a', NO_WIRES)
  a.receive(from, data)
  expect(a.channel.snapshot(ledgerTopic)).toEqual([])
})

it('the submitter checks each post, and gets the newest state of each writer if it is slow', () => {
  expect(parseNodeDocument({ type: 'post', post })).toEqual({ type: 'post', post })
  expect(parseNodeDocument({ type: 'post', post: { ...post, message: {} } })).toBeNull()
  const queue: NodeDocument[] = []
  const told = (writer: string, serial: number) =>
    ({ type: 'post', post: { ...post, message: ledgerOf(writer, serial) } }) as const
  for (let serial = 1; serial <= 500; serial++) for (const writer of ['a', 'b']) enqueue(queue, told(writer, serial))
  expect(queue).toEqual([told('a', 500), told('b', 500)])
})

it('after a return, only the new process speaks for its name', () => {
  const a = new ChannelEnd(start, 'peer-a', NO_WIRES)
  const heard: number[] = []
  a.channel.listen(rounds, (round) => heard.push(round))
  const [former, next] = [sender(), sender()]
  for (const round of [1, 2]) former.channel.send(rounds, round)
  next.channel.send(rounds, 3)
  a.receive('peer-b', former.toA[0])
  const returned = [{ peer: 'new-b', name: 'b', incarnation: '2' }]
  a.admit(returned)
  a.receive('peer-b', former.toA[1])
  a.receive('new-b', next.toA[0])
  expect(heard).toEqual([1, 3])
})
