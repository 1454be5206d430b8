/** An agent is suspended across the start of a load that has no lanes. Its data must not look lost, and its load ends with the others. */

import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { Cluster } from './cluster.ts'

const NAMES = ['a', 'b', 'c']

it.each([
  ['integrity', 10],
  ['integrity', 2],
  ['consistency', 10],
])(
  '%s of %i s: the agent is absent until it wakes',
  async (type, seconds) => {
    await using cluster = await Cluster.create()
    for (const name of NAMES) cluster.start(name)
    await cluster.met()
    await cluster.until('one leads', () => cluster.of('leader.elected').length >= NAMES.length)
    const leader = cluster.leader()
    const [late = '', slow = ''] = NAMES.filter((name) => name !== leader)

    const workload = [{ op: 'put', path: 'first/', size: 16, agents: [leader] }]
    const stages = [
      { name: 'first', type: 'execute', duration: '5s', io_rate: 5, workload },
      { name: 'load', type, duration: `${seconds}s`, ...(type === 'integrity' && { objects: 8 }) },
    ]
    const plan = { target: cluster.target, concurrency: 1, barrier: { type: 'majority', missed_threshold: 30 }, stages }
    const submitter = await cluster.submit(JSON.stringify(plan), ['--agents', '3'])

    const logged = (event: string, name: string): Promise<void> =>
      cluster.until(`${name} logs ${event}`, () => cluster.of(event, name).some(({ sequence }) => sequence === 1))

    // The start waits for an agent that isn't armed. So a slow one holds it up until the late one is armed and suspended.
    await logged('barrier.waiting', slow)
    await sleep(200)
    cluster.peers.get(slow)?.kill('SIGSTOP')
    await logged('barrier.released', late)
    await sleep(2000)
    expect(cluster.of('stage.started').filter(({ sequence }) => sequence === 2)).toEqual([])
    cluster.peers.get(late)?.kill('SIGSTOP')
    cluster.peers.get(slow)?.kill('SIGCONT')
    await cluster.until('the load runs', () => cluster.of('stage.started').some(({ sequence }) => sequence === 2))
    await sleep(7000)
    cluster.peers.get(late)?.kill('SIGCONT')
    await submitter.ended

    const run = (await cluster.summary()) as unknown as RunSummary
    expect(run.stages[1]?.agents.find(({ name }) => name === late)?.lateByMs).toBeGreaterThan(2000)
    expect(run.stages[1]?.causes.map(({ code }) => code)).not.toContain('STARTS_APART')
    expect(run).toMatchObject({ status: 'completed', verdict: 'doubtful' })
  },
  120_000,
)
