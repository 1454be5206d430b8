/** A decision carries all results in one message, so their size is limited. */

import { expect, it } from 'vitest'
import { BarrierCore, barrierLimits, type Output } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from './plans.ts'

/** A run with one peer and results of the given size. */
function decideWith(chars: number, char = 'x'): Output[] {
  let now = 0
  const core = new BarrierCore({ self: { peer: 'a', name: 'a', incarnation: '1' }, now, dice: 0.5 })
  const barrier = barrierSpec('all_or_nothing')
  core.step({ type: 'submit', spec: planOf({ submission: 's', stages: 2, barrier, agents: 1 }) }, now, 0.5)
  for (;;) {
    now = Math.max(now, core.nextWakeAt() ?? now)
    const started = core.step({ type: 'tick' }, now, 0.5).find(({ type }) => type === 'run_stage')
    if (started?.type !== 'run_stage') continue
    const { plan, sequence } = started
    return core.step({ type: 'ready', plan, sequence, status: 'ok', payload: char.repeat(chars) }, now, 0.5)
  }
}

it('a barrier is released with results that fit into one message', () => {
  const decided = decideWith(barrierLimits.reportsCharsMax).find(({ type }) => type === 'decided')
  expect(decided).toMatchObject({ decision: { kind: 'release', reports: [{ peer: 'a' }] } })
})

it("results that don't fit into one message abort the plan, and the reason says so", () => {
  const outputs = decideWith(barrierLimits.reportsCharsMax + 1)
  const decided = outputs.find(({ type }) => type === 'decided')
  expect(decided).toMatchObject({
    decision: { kind: 'abort', reports: [], ending: { code: 'results_too_large', stage: 's1' } },
  })
  // The peer that measured them still has them.
  const finished = outputs.find(({ type }) => type === 'plan_finished')
  expect(finished).toMatchObject({ status: 'aborted', reports: [{ peer: 'a', sequence: 1, status: 'ok' }] })
})

it.each(['語', '"'])('the size of results counts in encoded bytes, of which %s has several', (char) => {
  const decided = decideWith(barrierLimits.reportsCharsMax / 2 + 1, char).find(({ type }) => type === 'decided')
  expect(decided).toMatchObject({ decision: { kind: 'abort', ending: { code: 'results_too_large' } } })
})

/** What `b` answers to a vote request while it waits at the first barrier with results of the given size. */
function promiseWith(chars: number): Output | undefined {
  const [a, b] = ['a', 'b'].map((name) => ({ peer: name, name, incarnation: '1' }))
  if (a === undefined || b === undefined) throw new Error('two members')
  const core = new BarrierCore({ self: b, now: 0, dice: 0.5 })
  const from = { type: 'message', from: 'a', incarnation: '1' } as const
  const plan = { number: 1, uid: 'plan1' }
  const ballot = { term: 1, peer: 'a' }
  const barrier = barrierSpec('all_or_nothing')
  const spec = planOf({ submission: 's', stages: 2, barrier, agents: 2 })
  const base = { plan, sequence: 0, ballot, leader: 'a' }
  const start = { kind: 'start', ...base, spec, members: [a, b], armMs: 0, startAt: 0 } as const
  const vote = { type: 'vote', ballot: { term: 2, peer: 'a' }, plan, sequence: 1, inFull: false } as const
  core.step({ type: 'peer_up', member: a }, 0, 0.5)
  core.step({ ...from, message: { type: 'propose', ballot, decision: start } }, 1, 0.5)
  core.step({ ...from, message: { type: 'decided', ballot, plan, sequence: 0, startAt: null } }, 2, 0.5)
  core.step({ type: 'ready', plan, sequence: 1, status: 'ok', payload: 'x'.repeat(chars) }, 3, 0.5)
  return core
    .step({ ...from, message: vote }, 4, 0.5)
    .find((output) => output.type === 'send' && output.message.type === 'promise')
}

it('small results are sent with the vote, large ones to the elected leader', () => {
  const { promisedReadyCharsMax: max } = barrierLimits
  expect(promiseWith(max)).toMatchObject({ message: { ready: { sequence: 1, status: 'ok' } } })
  expect(promiseWith(max + 1)).toMatchObject({ message: { ready: null } })
})
