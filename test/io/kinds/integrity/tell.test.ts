import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { Channel } from '../../../../src/io/engine/channel/channel.ts'
import { keepTelling } from '../../../../src/io/kinds/integrity/tell.ts'
import { now } from '../../../../src/io/system/clock.ts'
import type { Post } from '../../../../src/work/channel/topic.ts'
import type { Ledger } from '../../../../src/work/kinds/integrity/data.ts'
import { isPrompt } from '../../../../src/work/kinds/integrity/ledger.ts'
import { ledgerOf } from './sample-ledger.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** The writer is the last but one of the agents. */
function writer(count: number, startAt = now()) {
  const agents = Array.from({ length: count }, (_, at) => `${at}`)
  const state = { acknowledged: 0, stale: 0, serial: 0 }
  const told: { ledger: Ledger; to: readonly string[] | undefined | 'spread' }[] = []
  const note = ({ message }: Post, to: (typeof told)[number]['to']) => void told.push({ ledger: message as Ledger, to })
  const channel = new Channel({ id: 'p', publish: (post) => note(post, 'spread'), send: note })
  const ledger = (): Ledger => ({ ...ledgerOf('w', 1), ...state, serial: ++state.serial, at: Date.now() })
  return { state, told, end: keepTelling(channel, { agents, agentIndex: count - 2 }, startAt, ledger) }
}

it.each(['acknowledged', 'stale'] as const)('a change of %s goes to all others within 10 ms', (field) => {
  const { state, told } = writer(3)
  for (let count = 1; count <= 50; count++) {
    state[field] = count
    vi.advanceTimersByTime(9)
    expect(told.at(-1)).toMatchObject({ ledger: { [field]: count }, to: ['2', '0'] })
  }
})

it('writers that began at different times tell at the same moments', () => {
  const startAt = now()
  const early = writer(3, startAt)
  vi.advanceTimersByTime(3)
  const writers = [early, writer(3, startAt)]
  for (let ms = 0; ms < 40; ms++) {
    for (const { state } of writers) state.acknowledged++
    vi.advanceTimersByTime(1)
  }
  const [first, second] = writers.map(({ told }) => told.map(({ ledger }) => ledger.at))
  expect(first).toHaveLength(5)
  expect(second).toEqual(first)
})

it('an idle writer only says that it is alive, and nothing after its last ledger', () => {
  const { told, end } = writer(3)
  vi.advanceTimersByTime(1000)
  expect(told).toHaveLength(5)
  end(ledgerOf('w', 999))
  vi.advanceTimersByTime(1000)
  expect(told.slice(5).map(({ ledger }) => ledger.serial)).toEqual([999])
})

it('with many agents three are told at once, and the ledger for the others says that it may be old', () => {
  const { told } = writer(50)
  vi.advanceTimersByTime(1000)
  expect(told.slice(-2).map(({ ledger, to }) => [isPrompt(ledger), to])).toEqual([
    [false, 'spread'],
    [true, ['49', '0', '1']],
  ])
})
