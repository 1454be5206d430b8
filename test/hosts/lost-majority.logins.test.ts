/** Real hosts lose their majority. Nobody waits for a process that has ended, its work stays, and a living one is waited for. */

import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import type { Policy } from '../../src/barrier/mod.ts'
import { PUTS_PER_SECOND } from '../e2e/counted-puts.ts'
import { type FewHosts, type LoadOptions, MESH_PORT, startLoad } from './few-hosts.ts'
import { whyNoSsh } from './ssh-hosts.ts'

const POLICIES = ['all_or_nothing', 'majority', 'best_effort'] as const
const RANKS = { leader: 0, follower: 1 } as const
const SOAK = { tags: ['soak'] }

function timeOf(load: FewHosts, name: string, event: string): number {
  return load.logOf(name).findLast((one) => one.event === event)?.time ?? Number.NaN
}

/** Kills these agents in the last stage, and checks the end of the plan. */
async function kill(load: FewHosts, options: LoadOptions, victims: readonly string[], survivor: string): Promise<void> {
  const { policy, hasLauncher, seconds } = options
  for (const name of victims) load.signal(name, 'SIGKILL')
  const killedAt = Date.now()
  const { code, text } = await load.ended

  // An agent that may go on alone first finishes its stage.
  const isAlone = policy === 'best_effort'
  const dueAt = Math.max(
    killedAt + (hasLauncher ? 5000 : 25_000),
    isAlone ? timeOf(load, survivor, 'stage.finished') + 3000 : 0,
  )
  expect(timeOf(load, survivor, 'run.finished'), text).toBeLessThan(dueAt)
  expect(text).not.toContain(`no news from ${survivor}`)

  const { status, unilateral, stages } = await load.summary()
  expect([status, unilateral], text).toEqual(isAlone ? ['completed', true] : ['quorum_lost', false])
  expect(code).toBe(isAlone ? 0 : 3)
  expectWork(load.files(`s${seconds.length}`) - (stages.at(-1)?.ops[0]?.count ?? 0), victims.length)
}

/** `lost`: the number of agents, each of which may take two seconds of its work with it. */
function expectWork(missing: number, lost: number): void {
  expect(missing).toBeGreaterThanOrEqual(0)
  expect(missing).toBeLessThanOrEqual(2 * lost * PUTS_PER_SECOND)
}

/** The run has completed with both agents and all their work. */
async function expectWhole(load: FewHosts): Promise<string> {
  const { text } = await load.ended
  const { status, unilateral, stages } = await load.summary()
  expect([status, unilateral, stages[0]?.excluded], text).toEqual(['completed', false, []])
  expect(stages[0]?.ops[0]?.count).toBe(load.files('s1'))
  return text
}

const lengthOf = (policy: Policy): number => (policy === 'best_effort' ? 10 : 120)

describe.skipIf(whyNoSsh() !== null).each(POLICIES)('under %s', { timeout: 400_000 }, (policy) => {
  describe.each([
    ['with a launcher', true],
    ['without a launcher', false],
  ])('%s', (_, hasLauncher) => {
    describe.each(['leader', 'follower'] as const)('the %s of two', (role) => {
      const isInGate = policy === 'all_or_nothing' && hasLauncher && role === 'follower'

      it('is killed within a stage', isInGate ? {} : SOAK, async () => {
        const options = { policy, hasLauncher, seconds: [lengthOf(policy)] }
        await using load = await startLoad(options)
        await load.untilWorked('s1', 5, 2)
        const names = load.byRank()
        await kill(load, options, names.splice(RANKS[role], 1), names[0] ?? '')
      })

      it('is killed while the other waits at the barrier', SOAK, async () => {
        const options = { policy, hasLauncher, seconds: [6] }
        await using load = await startLoad(options)
        await load.untilWorked('s1', 4, 2)
        const names = load.byRank()
        const [[victim = ''], [survivor = '']] = [names.splice(RANKS[role], 1), names]
        load.signal(victim, 'SIGSTOP')
        await expect.poll(() => timeOf(load, survivor, 'stage.finished'), { timeout: 60_000 }).toBeGreaterThan(0)
        await kill(load, options, [victim], survivor)
      })
    })

    it('two of four are killed', SOAK, async () => {
      const options = { policy, hasLauncher, seconds: [lengthOf(policy)], hosts: 4 }
      await using load = await startLoad(options)
      await load.untilWorked('s1', 5, 4)
      const names = load.byRank()
      await kill(load, options, names.slice(0, 2), names[2] ?? '')
    })

    it.skipIf(policy === 'all_or_nothing')('one of the last two is killed', SOAK, async () => {
      const options = { policy, hasLauncher, seconds: [6, lengthOf(policy)], hosts: 3 }
      await using load = await startLoad(options)
      await load.untilWorked('s1', 2, 3)
      load.signal('h3', 'SIGKILL')
      await load.untilWorked('s2', 5, 2)
      await kill(load, options, ['h2'], 'h1')
    })
  })

  it.each(['leader', 'follower'] as const)(
    "the %s of two is frozen for 7 s, and the other isn't blamed",
    SOAK,
    async (role) => {
      await using load = await startLoad({ policy, hasLauncher: false, seconds: [16] })
      await load.untilWorked('s1', 2, 2)
      const frozen = load.byRank()[RANKS[role]] ?? ''
      load.signal(frozen, 'SIGSTOP')
      await sleep(7000)
      load.signal(frozen, 'SIGCONT')

      await expectWhole(load)
      const { causes = [], outages } = (await load.summary()).stages[0] ?? {}
      const blamed = causes.flatMap(({ code, agents }) =>
        ['AGENT_CUT_OFF', 'AGENT_SILENT'].includes(code) ? agents : [],
      )
      expect([blamed.filter((name) => name !== frozen), outages]).toEqual([[], []])
    },
  )

  it('two hosts find each other again after a firewall has rejected for 10 s', SOAK, async () => {
    await using load = await startLoad({ policy, hasLauncher: false, seconds: [6] })
    await load.untilWorked('s1', 2, 2)
    load.net.reset(load.net.host(0), load.net.host(1), MESH_PORT)
    await sleep(10_000)
    load.net.heal()

    const text = await expectWhole(load)
    expect(text).toContain('in case a firewall is the cause')
    expect(text).not.toContain('died')
  })

  it('the survivor of two has the work of the other after Ctrl-C', SOAK, async () => {
    await using load = await startLoad({ policy, hasLauncher: false, seconds: [120] })
    await load.untilWorked('s1', 5, 2)
    load.signal('h2', 'SIGKILL')
    load.interrupt()

    const { text } = await load.ended
    const { status, stages } = await load.summary()
    expect(status, text).toBe('aborted')
    expectWork(load.files('s1') - (stages[0]?.ops[0]?.count ?? 0), 1)
  })
})
