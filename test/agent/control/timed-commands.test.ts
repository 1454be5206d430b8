import { setImmediate, setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { AgentView } from '../../../src/agent/control/progress.ts'
import { TimedCommands } from '../../../src/agent/control/timed-commands.ts'
import { NOT_BEGUN, now } from '../../../src/io/mod.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import type { CommandNews } from '../../../src/work/timed-command.ts'
import { planOf, sketchOf } from '../../results/runs.ts'

const AT_MS = 500

type Answer = 'yes' | 'no' | 'unknown'

function contactThatSays(answer: Answer, isCurrent = true) {
  return { isCurrent, confirm: vi.fn(async () => answer) }
}

/** The commands of a stage that begins now. */
function begun(at: string, command = "'true'", contact = contactThatSays('yes'), earlier = '') {
  const yaml = planOf(`type: execute, during: [${earlier}{ at: ${at}, name: fault, command: ${command} }]`)
  const onNotice = vi.fn()
  const commands = new TimedCommands(parsePlan(yaml), 'run', contact, onNotice)
  onTestFinished(() => commands.cancel())
  const news: CommandNews[] = []
  commands.watch((one) => news.push(one))
  commands.decided({ ...sketchOf(yaml, [{ seconds: 1 }]).start, startAt: now() })
  const last = () => news.at(-1)?.actions.find(({ name }) => name === 'fault')
  const outcome = () => vi.waitUntil(() => last()?.hasEnded && last(), { timeout: 20_000, interval: 5 })
  return { commands, onNotice, news, last, outcome }
}

it('counts the time of a command from the start of the load, if the agents start late', async () => {
  const { commands, outcome } = begun(`${AT_MS}ms`)
  // No timer fires meanwhile, however slow the machine is.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, AT_MS)
  const loadStart = now() - 1
  commands.progressed(1, { seconds: 0.001 })
  const { atMs, exitCode } = await outcome()
  expect(exitCode).toBe(0)
  expect(atMs).toBeGreaterThanOrEqual(AT_MS)
  expect(atMs).toBeLessThanOrEqual(Math.ceil(now() - loadStart))
})

it('runs a command as soon as it hears that the load has begun, also if the stage ends right afterwards', async () => {
  const { commands, last, outcome } = begun('0s')
  await sleep(10)
  expect(last()).toBeUndefined()
  commands.progressed(1, { seconds: 0.2 })
  await setImmediate()
  commands.viewed({ sequence: 1, agents: [] })
  expect(await outcome()).toMatchObject({ exitCode: 0 })
})

it('tells a new peer the outcome at once, with the time that later progress has corrected', async () => {
  const { commands, outcome } = begun('0s')
  commands.progressed(1, { seconds: 0.001 })
  await outcome()
  commands.progressed(1, { seconds: 3600 })
  const tell = vi.fn()
  commands.watch(tell)
  expect(tell.mock.lastCall?.[0].actions[0].atMs).toBeGreaterThan(3_500_000)
})

it.each([
  ['runs if an agent still works on its iteration', 'yes', 0],
  ['never runs if the agents have gone on', 'no', null],
  ['never runs if nobody answers', 'unknown', null],
] as const)('after old news of its start, a command %s', async (_, answer, exitCode) => {
  const contact = contactThatSays(answer, false)
  const { commands, outcome } = begun('0s', "'true'", contact)
  commands.progressed(1, { seconds: 0.2 })
  await vi.waitFor(() => expect(contact.confirm).toHaveBeenCalledWith(1))
  await setImmediate()
  commands.viewed({ sequence: 1, agents: [] })
  expect(await outcome()).toMatchObject({ exitCode })
})

const POWER_OFF = '{ at: 0s, name: off, on: a, command: poweroff }, '

it.each([
  ['that may end a fault runs within the duration of its stage', POWER_OFF, 0, 0],
  ['never runs after a sleep of a day', POWER_OFF, 86_400_000, null],
  ['never ends a fault that has not begun', "{ at: 0s, name: off, command: 'true' }, ", 0, null],
  ['never begins a fault, because the plan may have been aborted', '', 0, null],
])('while no agent answers, a command %s', async (_, earlier, sleptMs, exitCode) => {
  const contact = contactThatSays('unknown')
  const { commands, outcome, onNotice } = begun('100ms', "'true'", contact, earlier)
  commands.progressed(1, { seconds: 0.2 })
  contact.isCurrent = false
  vi.setSystemTime(Date.now() + sleptMs)
  onTestFinished(() => void vi.useRealTimers())
  await setImmediate()
  commands.viewed({ sequence: 1, agents: [] })
  expect(await outcome()).toMatchObject({ exitCode })
  const notices = exitCode === null ? [] : [[expect.stringContaining('the plan may have been aborted')]]
  expect(onNotice.mock.calls).toEqual(notices)
})

it('starts no command after its duration if a nap was too short to break the contact', async () => {
  const { commands, outcome } = begun('100ms', "'true'", contactThatSays('unknown'), POWER_OFF)
  const duration = parsePlan(planOf('type: execute')).stages[0]?.expectedSeconds ?? 0
  commands.progressed(1, { seconds: duration - 2 })
  vi.setSystemTime(Date.now() + 5000)
  onTestFinished(() => void vi.useRealTimers())
  // This report has waited in the socket.
  commands.progressed(1, { seconds: duration - 1 })
  await setImmediate()
  commands.viewed({ sequence: 1, agents: [] })
  expect(await outcome()).toMatchObject({ exitCode: null })
})

it('gives up a command only when no agent works any more', async () => {
  const { commands, last, outcome } = begun('20s')
  const agent = (state: AgentView['state'], isOver = false): AgentView => {
    return { peer: '', name: '', state, progress: { ...NOT_BEGUN, isOver } }
  }
  commands.viewed({ sequence: 1, agents: [agent('working', true), agent('working')] })
  await setImmediate()
  expect(last()).toBeUndefined()
  commands.viewed({ sequence: 1, agents: [agent('working', true), agent('dead'), agent('failed')] })
  expect(await outcome()).toMatchObject({ exitCode: null, reason: 'it never ran, because the stage ended first' })
})

it("doesn't report a command as failed that Ctrl-C has ended", async () => {
  const { commands, last } = begun('0s', 'sleep, args: ["60"]')
  commands.progressed(1, { seconds: 0.001 })
  await vi.waitUntil(last, { timeout: 20_000, interval: 5 })
  commands.cancel()
  await commands.finish()
  expect(last()).toMatchObject({ hasEnded: false })
})

it.each([
  ['no agent seems to work any more', '1h', true],
  ['the agents have no leader for longer than the barrier waits', '1s', false],
])('the agents hear that a command of before will not run if %s', async (_, timeout, isDeserted) => {
  const barrier = `barrier: { type: best_effort, agent_barrier_timeout: ${timeout}, missed_threshold: 1, query_retries: 1 }`
  const yaml = planOf(`type: execute, ${barrier}, before: [{ name: drop, command: 'true' }]`)
  const commands = new TimedCommands(parsePlan(yaml), 'run', contactThatSays('unknown', false), () => {})
  onTestFinished(() => commands.cancel())
  const told = Promise.withResolvers<CommandNews['actions']>()
  commands.watch(({ actions }) => actions.length > 0 && told.resolve(actions))
  commands.decided({ ...sketchOf(yaml, [{ seconds: 1 }]).start, startAt: now() })

  if (isDeserted) commands.viewed({ sequence: 1, agents: [] })
  commands.progressed(1, { seconds: 0, command: 'drop' })
  expect(await told.promise).toMatchObject([{ hasEnded: true, reason: expect.stringContaining("didn't begin") }])
})
