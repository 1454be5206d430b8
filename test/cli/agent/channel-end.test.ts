import { expect, it } from 'vitest'
import type { StartDecision } from '../../../src/barrier/mod.ts'
import { ChannelEnd } from '../../../src/cli/agent/channel-end.ts'
import { isPassing, parseNodeDocument } from '../../../src/cli/control/client-protocol.ts'
import { ledgerTopic } from '../../../src/io/mod.ts'
import { ledgerOf } from '../../io/kinds/integrity/sample-ledger.ts'

const members = ['a', 'b', 'c'].map((name) => ({ peer: `peer-${name}`, name, incarnation: '1' }))
const start = { plan: { number: 1, uid: 'plan' }, members } as unknown as StartDecision
const message = ledgerOf('b', 1)
const post = { topic: 'ledger', message }

it('what one member sends reaches the channel and the result folder of another', () => {
  const a = new ChannelEnd(start, () => {})
  const b = new ChannelEnd(start, (sent) => a.receive('peer-b', JSON.parse(JSON.stringify(sent))))
  const recorded: unknown[] = []
  a.onPost = (one) => recorded.push(one)
  b.channel.send(ledgerTopic, message)
  expect(a.channel.snapshot(ledgerTopic)).toEqual([message])
  expect(recorded).toEqual([post])
})

it.each([
  ['another plan', 'peer-b', { uid: 'other', post }],
  ["a peer that isn't a member", 'peer-x', { uid: 'plan', post }],
  ["a member that isn't its author", 'peer-c', { uid: 'plan', post }],
  ['an unknown topic', 'peer-b', { uid: 'plan', post: { ...post, topic: 'other' } }],
  ['the wrong shape', 'peer-b', { uid: 'plan', post: { ...post, message: { ...message, serial: -1 } } }],
])('drops a post of %s', (_, from, data) => {
  const a = new ChannelEnd(start, () => {})
  a.receive(from, data)
  expect(a.channel.snapshot(ledgerTopic)).toEqual([])
})

it('the submitter checks each post, and may miss a state if it is slow', () => {
  expect(parseNodeDocument({ type: 'post', post })).toEqual({ type: 'post', post })
  expect(parseNodeDocument({ type: 'post', post: { ...post, message: {} } })).toBeNull()
  expect(isPassing({ type: 'post', post })).toBe(true)
})
