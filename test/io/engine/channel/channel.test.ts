import { describe, expect, it } from 'vitest'
import { z } from 'zod'
import { Channel } from '../../../../src/io/engine/channel/channel.ts'
import type { Post, Topic } from '../../../../src/work/channel/topic.ts'
import type { StageResult } from '../../../../src/work/types.ts'

const schema = z.object({ agent: z.string(), count: z.number() })
type Counted = z.infer<typeof schema>

const events: Topic<Counted> = { name: 'round', schema, authorOf: ({ agent }) => agent }
const states: Topic<Counted> = {
  ...events,
  name: 'total',
  state: {
    keyOf: ({ agent }) => agent,
    serialOf: ({ count }) => count,
    inResult: ({ output }) => [schema.parse(JSON.parse(output))],
  },
}

function open(topic: Topic<Counted>, inResults: readonly Counted[] = []) {
  const seen = { published: [] as Post[], recorded: [] as Post[], heard: [] as number[], decoded: 0 }
  const channel = new Channel({
    id: 'plan',
    publish: (post) => seen.published.push(post),
    send: (post) => seen.published.push(post),
    record: (post) => seen.recorded.push(post),
    lastResults: () => {
      seen.decoded++
      return inResults.map((one) => ({ output: JSON.stringify(one) }) as StageResult)
    },
  })
  const listening = channel.listen(topic, ({ count }) => seen.heard.push(count))
  const stop = (): void => listening[Symbol.dispose]()
  const hear = (agent: string, ...counts: number[]): void => {
    for (const count of counts) channel.receive(topic, { agent, count }, agent)
  }
  return { channel, seen, stop, hear }
}

describe('a topic of events', () => {
  it('passes on every message in the order of arrival, and stores none', () => {
    const { channel, seen, hear } = open(events)
    hear('b', 2, 1, 1, 3)
    expect(seen.heard).toEqual([2, 1, 1, 3])
    expect(seen.recorded).toEqual([])
    expect(channel.snapshot(events)).toEqual([])
    expect(seen.decoded).toBe(0)
  })

  it('reaches neither the listeners of another topic nor those that have stopped', () => {
    const { channel, seen, stop, hear } = open(events)
    channel.receive(states, { agent: 'b', count: 1 }, 'b')
    stop()
    hear('b', 2)
    expect(seen.heard).toEqual([])
  })
})

describe('a topic of states', () => {
  it('drops messages that are late or repeated', () => {
    const { channel, seen, hear } = open(states)
    hear('b', 2, 1, 2, 3)
    hear('c', 1)
    expect(seen.heard).toEqual([2, 3, 1])
    expect(seen.recorded).toHaveLength(3)
    expect(channel.snapshot(states)).toEqual([
      { agent: 'b', count: 3 },
      { agent: 'c', count: 1 },
    ])
  })

  it('takes a newer state from the results of the last barrier, but not an older one', () => {
    const { channel, hear } = open(states, [
      { agent: 'b', count: 9 },
      { agent: 'c', count: 1 },
    ])
    hear('b', 2)
    hear('c', 5)
    expect(channel.snapshot(states).map(({ count }) => count)).toEqual([9, 5])
  })

  it("publishes, records and stores this agent's own state, but doesn't echo it", () => {
    const { channel, seen } = open(states)
    const message = { agent: 'a', count: 1 }
    channel.send(states, message)
    const posts = [{ topic: 'total', message }]
    expect(seen).toMatchObject({ published: posts, recorded: posts, heard: [] })
    expect(channel.snapshot(states)).toEqual([message])
  })
})

it.each([events, states])("drops a message of $name that was sent in another agent's name", (topic) => {
  const { channel, seen } = open(topic)
  channel.receive(topic, { agent: 'b', count: 1 }, 'c')
  expect(seen).toMatchObject({ recorded: [], heard: [] })
})
