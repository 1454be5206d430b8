import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { Channel } from '../../../../src/io/engine/channel/channel.ts'
import { Handover } from '../../../../src/io/engine/channel/handover.ts'
import { announce, hasNeverWritten } from '../../../../src/io/kinds/integrity/announce.ts'
import { handoverTopic } from '../../../../src/work/channel/handover.ts'
import type { Post } from '../../../../src/work/channel/topic.ts'
import type { Ledger } from '../../../../src/work/kinds/integrity/data.ts'
import { ledgerTopic } from '../../../../src/work/kinds/integrity/topic.ts'

const AGENTS = ['a', 'b', 'c', 'd', 'e']
const clock = { now: () => Date.now(), sleep: (ms: number) => new Promise<void>((done) => setTimeout(done, ms)) }

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** Agent a announces itself. Only the agents in `reached` get its messages. */
function announcing(reached: ReadonlySet<string>, lost: readonly string[] = []) {
  const ends = AGENTS.map((name) => {
    const send = ({ topic, message }: Post, to: readonly string[] = []): void => {
      for (const other of ends.filter((one) => to.includes(one.name) && (name !== 'a' || reached.has(one.name)))) {
        other.channel.receive<unknown>(topic === ledgerTopic.name ? ledgerTopic : handoverTopic, message, name)
      }
    }
    const channel: Channel = new Channel({
      id: 'plan',
      publish: () => {},
      send,
      isLost: (agent) => lost.includes(agent),
    })
    return { name, channel, handover: new Handover(channel, clock, []) }
  })

  const outcome = vi.fn()
  const ledger = { run: 'run', writer: 'a', serial: 1 } as Ledger
  for (const own of ends.slice(0, 1)) {
    announce(ledger, { agent: 'a', agents: AGENTS }, own, new AbortController().signal).then(
      () => outcome('may write'),
      outcome,
    )
  }
  const holders = () => ends.filter(({ channel }) => channel.snapshot(ledgerTopic).length > 0).map(({ name }) => name)
  return { outcome, holders }
}

it('a writer waits through an outage until half of its witnesses have its ledger', async () => {
  const reached = new Set(['b'])
  const { outcome, holders } = announcing(reached)
  await vi.advanceTimersByTimeAsync(30_000)
  expect(outcome).not.toHaveBeenCalled()

  reached.add('d')
  await vi.advanceTimersByTimeAsync(1000)
  expect(outcome).toHaveBeenCalledWith('may write')
  expect(holders()).toEqual(['a', 'b', 'd'])
})

it('a writer waits for no witness that is lost', async () => {
  const lost = ['c', 'd']
  const { outcome } = announcing(new Set(['b']), lost)
  await vi.advanceTimersByTimeAsync(1000)
  expect(outcome).not.toHaveBeenCalled()

  lost.push('e')
  await vi.advanceTimersByTimeAsync(1000)
  expect(outcome).toHaveBeenCalledWith('may write')
})

it('a writer gives up after two minutes', async () => {
  const { outcome } = announcing(new Set())
  await vi.advanceTimersByTimeAsync(121_000)
  expect(outcome).toHaveBeenCalledWith(expect.objectContaining({ code: 'NOT_REACHABLE' }))
})

it('an audit only trusts that a writer never wrote if no half of its witnesses is gone', () => {
  expect(hasNeverWritten('a', AGENTS, ['c', 'd', 'e'])).toBe(true)
  expect(hasNeverWritten('a', AGENTS, ['a', 'c', 'e'])).toBe(false)
  expect(hasNeverWritten('a', ['a'], ['a'])).toBe(false)
})
