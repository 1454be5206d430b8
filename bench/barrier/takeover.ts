/**
 * Measures the time from the death of the leader to the release of the open barrier, for Paceline and for a 3-member etcd.
 *
 *   npm run bench -- takeover [--members 8] [--turns 5]
 *
 * All members but one wait at a barrier. Then the leader gets a signal, and the last member arrives. Each trial has new processes.
 */

import type { ChildProcess } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { median } from '../statistics.ts'
import { ratiosOf, takeTurns } from '../turns.ts'
import { now } from './clock.ts'
import { Fleet } from './fleet.ts'
import { isInstalled, startEtcd } from './servers.ts'

const { values } = parseArgs({
  options: { members: { type: 'string', default: '8' }, turns: { type: 'string', default: '5' } },
})
const members = Number(values.members)

const WARMUP_ROUNDS = 5
/** Long enough for the early members to arrive. */
const ARRIVING_MS = 300
/** A stopped process is as silent as a host without power. */
const DEATHS = { killed: 'SIGKILL', silent: 'SIGSTOP' } as const
/** Tuned, both systems miss their leader after a quarter of a second. */
const TIMERS = {
  default: { paceline: {}, etcd: [] },
  tuned: { paceline: { HEARTBEAT_MS: '83' }, etcd: ['--heartbeat-interval', '50', '--election-timeout', '250'] },
}

/** Returns the time from the leader's signal until all other members were released, ms. */
async function timeTakeover(fleet: Fleet, leader: ChildProcess, signal: NodeJS.Signals): Promise<number> {
  const others = fleet.processes.filter((one) => one !== leader)
  // A leader of Paceline is a member, and dies while it waits.
  if (others.length < members) fleet.run(1, [leader]).catch(() => {})
  const early = fleet.run(1, others.slice(1))
  await sleep(ARRIVING_MS)

  const diedAt = now()
  leader.kill(signal)
  try {
    const rounds = await Promise.all([early, fleet.run(1, others.slice(0, 1))])
    return Math.max(...rounds.flat(2).map(({ releasedAt }) => releasedAt)) - diedAt
  } finally {
    leader.kill('SIGKILL')
  }
}

async function ofPaceline(environment: Readonly<Record<string, string>>, signal: NodeJS.Signals): Promise<number> {
  const fleet = new Fleet('paceline')
  try {
    await fleet.start(members, WARMUP_ROUNDS + 1, { ...environment, POLICY: 'majority' })
    const rows = await fleet.run(WARMUP_ROUNDS)
    const leader = fleet.processes.find((_, at) => rows[at]?.at(-1)?.isLeader)
    if (leader === undefined) throw new Error('No member of Paceline leads')
    return await timeTakeover(fleet, leader, signal)
  } finally {
    await fleet.stop()
  }
}

/** This is etcd's best case: the members only talk to its followers, and repeat each call quickly. */
async function ofEtcd(flags: readonly string[], signal: NodeJS.Signals): Promise<number> {
  const servers = await startEtcd(flags)
  const fleet = new Fleet('etcd')
  try {
    const hosts = servers?.environment.ETCD_HOSTS?.split(',') ?? []
    const at = (await Promise.all(hosts.map(isEtcdLeader))).indexOf(true)
    const leader = servers?.processes[at]
    if (leader === undefined) throw new Error('No server of etcd leads')

    await fleet.start(members, WARMUP_ROUNDS + 1, { ETCD_HOSTS: hosts.toSpliced(at, 1).join(','), AGAIN_MS: '25' })
    await fleet.run(WARMUP_ROUNDS)
    if (!(await isEtcdLeader(hosts[at] ?? ''))) throw new Error('etcd has changed its leader. Use an idle machine')
    return await timeTakeover(fleet, leader, signal)
  } finally {
    await fleet.stop()
    await servers?.stop()
  }
}

async function isEtcdLeader(host: string): Promise<boolean> {
  const metrics = await fetch(`${host}/metrics`)
  return /^etcd_server_is_leader 1$/m.test(await metrics.text())
}

function describe(times: readonly number[]): string {
  const [middle, least, most] = [median(times), Math.min(...times), Math.max(...times)].map(Math.round)
  return `${middle} ms (${least} to ${most})`.padEnd(26)
}

const hasEtcd = isInstalled('etcd')
for (const [death, signal] of Object.entries(DEATHS)) {
  for (const [timers, { paceline, etcd }] of Object.entries(TIMERS)) {
    const systems = [() => ofPaceline(paceline, signal), ...(hasEtcd ? [() => ofEtcd(etcd, signal)] : [])]
    const [ours = [], theirs] = await takeTurns(systems, Number(values.turns))

    const beside = theirs && `etcd ${describe(theirs)} paceline / etcd ${median(ratiosOf(ours, theirs)).toFixed(2)}`
    console.log(`leader ${death}, ${`${timers} timers:`.padEnd(15)} paceline ${describe(ours)} ${beside ?? ''}`)
  }
}
