import { setImmediate } from 'node:timers/promises'
import { expect, it, vi } from 'vitest'
import { HeardCommands } from '../../src/agent/heard-commands.ts'
import { TestPlan } from '../io/test-plan.ts'

const HOUR_MS = 3_600_000
const running = { name: 'fault', atMs: 5, ms: 0, exitCode: null, reason: '', hasEnded: false }
const ended = { ...running, ms: 7, exitCode: 0, hasEnded: true }

function waitOn(commands: HeardCommands, sequence: number, signal = new AbortController().signal) {
  const [onWaiting, onEnd] = [vi.fn(), vi.fn()]
  const done = commands.untilEnded(sequence, ['fault'], { signal, onWaiting, crowdedMs: 0 }).then(onEnd)
  return { done, onWaiting, onEnd }
}

it('waits for the outcome, and keeps it if older news arrives later', async () => {
  const commands = new HeardCommands(new TestPlan().newChannel(), 'a', HOUR_MS)
  commands.passOn({ sequence: 1, actions: [ended] })
  const { done, onWaiting, onEnd } = waitOn(commands, 2)
  commands.passOn({ sequence: 2, actions: [running] })
  commands.passOn({ sequence: 1, actions: [ended] })
  await setImmediate()
  expect([onWaiting.mock.calls.length > 0, onEnd.mock.calls.length]).toEqual([true, 0])
  commands.passOn({ sequence: 2, actions: [ended] })
  commands.passOn({ sequence: 2, actions: [running] })
  await done
  expect(commands.known(2, ['fault'])).toEqual([ended])
})

it('stops waiting if the stage is cancelled, or the plan has moved on', async () => {
  const commands = new HeardCommands(new TestPlan().newChannel(), 'a', HOUR_MS)
  const cancel = new AbortController()
  const cancelled = waitOn(commands, 1, cancel.signal)
  cancel.abort()
  await cancelled.done
  const late = waitOn(commands, 1)
  commands.passOn({ sequence: 2, actions: [ended] })
  await late.done
  expect(commands.known(1, ['fault'])).toEqual([])
})

it('gives up a silent submitter, and does not wait for it in later stages', async () => {
  const commands = new HeardCommands(new TestPlan().newChannel(), 'a', 50)
  await waitOn(commands, 1).done
  commands.stageBegins()
  const { done, onWaiting } = waitOn(commands, 2)
  await done
  expect(onWaiting).not.toHaveBeenCalled()
})

it('being cut off excuses the silence of a command only for a limited time', async () => {
  const commands = new HeardCommands(new TestPlan().newChannel(), 'a', 50)
  const options = { signal: new AbortController().signal, crowdedMs: 0, patienceMs: 0, isCutOff: () => true }
  const outcomeWithin = (cutOffMaxMs: number) =>
    commands.outcomeOf(1, { name: 'fault', on: 'b' }, { ...options, cutOffMaxMs })

  const patient = outcomeWithin(HOUR_MS)
  expect(await outcomeWithin(300)).toBeNull()
  commands.passOn({ sequence: 1, actions: [ended] })
  expect(await patient).toEqual(ended)
})
