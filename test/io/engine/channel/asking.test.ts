import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { z } from 'zod'
import { Asking, PING_MS } from '../../../../src/io/engine/channel/asking.ts'
import { Channel } from '../../../../src/io/engine/channel/channel.ts'
import { askingTopic } from '../../../../src/work/channel/asking.ts'

const topic = askingTopic('double', z.number(), z.object({ twice: z.number() }))
const clock = { now: () => Date.now(), sleep: (ms: number) => new Promise<void>((wake) => setTimeout(wake, ms)) }
const { signal } = new AbortController()

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** Agent b doubles numbers for agent a, which takes `ms`. `loses` gets the number of each message, from 0. */
function pair({ ms = 0, scope = '', loses = (_message: number): boolean => false } = {}) {
  let sent = 0
  const asked: number[] = []
  const channelOf = (name: string, other: () => Channel): Channel =>
    new Channel({
      id: 'plan',
      publish: () => {},
      send: ({ message }) => loses(sent++) || other().receive(topic, topic.schema.parse(message), name),
    })
  const ofA: Channel = channelOf('a', () => ofB)
  const ofB: Channel = channelOf('b', () => ofA)
  const answer = async (number: number) => {
    asked.push(number)
    await clock.sleep(ms)
    return { twice: 2 * number }
  }
  const b = new Asking({ channel: ofB, topic, clock, scope, answer })
  return { a: new Asking({ channel: ofA, topic, clock, self: 'a', answer }), b, asked }
}

/** Watches for a minute. */
async function outcomeOf<T>(outcome: Promise<T>, watched?: Pick<Asking<number, object>, 'watch'>): Promise<T> {
  const watching = setInterval(() => watched?.watch(), PING_MS)
  await vi.advanceTimersByTimeAsync(60_000)
  clearInterval(watching)
  return await outcome
}

it.each(['a', 'b'])('waits for %s as long as it works on the answer', async (agent) => {
  const { a, asked } = pair({ ms: 30_000 })
  expect([await outcomeOf(a.ask(agent, 4), a), asked]).toEqual([{ twice: 8 }, [4]])
})

it.each([
  ['question', 0, []],
  ['answer', 1, [4]],
])('notices a lost %s, and only asks again if it insists', async (_, lost, heard) => {
  const loses = (message: number): boolean => message === lost
  const { a, asked } = pair({ loses })
  expect([await outcomeOf(a.ask('b', 4), a), asked]).toEqual(['lost', heard])
  expect(await outcomeOf(pair({ loses }).a.insist('b', 4, signal))).toEqual({ twice: 8 })
})

it('gives up on a silent agent, and asks it again once it answers a ping', async () => {
  let isCutOff = true
  const { a } = pair({ loses: () => isCutOff })
  expect([await outcomeOf(a.ask('b', 4), a), await a.insist('b', 4, signal)]).toEqual(['silent', null])
  isCutOff = false
  await outcomeOf(Promise.resolve(), a)
  expect(await outcomeOf(a.ask('b', 4), a)).toEqual({ twice: 8 })
})

it('gets no answer from another scope', async () => {
  const { a, asked } = pair({ scope: 'other' })
  expect([await outcomeOf(a.insist('b', 4, signal)), asked]).toEqual([null, []])
})

it('ends a question at its deadline, at the signal, and when it is closed', async () => {
  const { a } = pair({ ms: 1e6 })
  expect(await outcomeOf(a.ask('b', 4, clock.now() + 1000), a)).toBe('over')
  const cancel = new AbortController()
  setTimeout(() => cancel.abort(), 1000)
  expect(await outcomeOf(a.insist('b', 4, cancel.signal))).toBeNull()
  const open = a.ask('b', 4)
  a.close()
  expect([await open, await a.ask('b', 4)]).toEqual(['over', 'over'])
})
