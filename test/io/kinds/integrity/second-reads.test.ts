/** An agent answers its neighbour until the plan ends, so what it keeps for that must be small. */

import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, it } from 'vitest'
import { Channel } from '../../../../src/io/engine/channel/channel.ts'
import { auditTwice } from '../../../../src/io/kinds/integrity/second-reads.ts'
import type { Post } from '../../../../src/work/channel/topic.ts'
import { secondReadsTopic } from '../../../../src/work/kinds/integrity/second-reads-topic.ts'

const AGENTS = ['a', 'b']

function connectedChannels(): Channel[] {
  const channels: Channel[] = AGENTS.map((agent, at) => {
    const send = ({ message }: Post): void =>
      channels[1 - at]?.receive(secondReadsTopic, secondReadsTopic.schema.parse(message), agent)
    return new Channel({ id: 'plan', publish: send, send })
  })
  return channels
}

/** Returns everything that the audit was given. In a real one, each of these leads to its meter, its load and its ledgers. */
async function audit(channel: Channel, agent: string): Promise<WeakRef<object>[]> {
  const given = {
    ledgers: [],
    // Answers come at once here, so no question waits for a ping.
    clock: { now: () => 0, sleep: () => new Promise<void>(() => {}) },
    signal: new AbortController().signal,
    audit: async () => new Map(),
    read: async () => new Map(),
  }
  await auditTwice({ channel, run: 'run', agent, agents: AGENTS, ...given })
  return Object.values(given).map((one) => new WeakRef(one))
}

it('keeps nothing of an audit that has ended', async () => {
  setFlagsFromString('--expose-gc')
  const collectGarbage: () => void = runInNewContext('gc')
  const channels = connectedChannels()

  const given = await Promise.all(channels.map((channel, at) => audit(channel, AGENTS[at] ?? '')))
  // A weak reference holds its object until the next turn of the event loop.
  await setImmediate()
  collectGarbage()

  expect(given.flat().flatMap((one) => one.deref() ?? [])).toEqual([])
  // The channels must outlive the collection, as they do in a plan.
  expect(channels).toHaveLength(2)
})
