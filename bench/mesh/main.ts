/**
 * Starts many peers on this machine. They meet, run ten stages, and lose some peers at once. Measures the time and CPU time of each part.
 *
 *   npm run bench -- mesh [--peers 128] [--lose 20] [--seconds 1] [--runtime node] [--results reports] [--events FILE]
 */

import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import os from 'node:os'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Cluster, type LoggedEvent, launcher } from '../../test/e2e/cluster.ts'
import { costOf } from '../cost.ts'
import { median, sum } from '../statistics.ts'

const { values } = parseArgs({
  options: {
    peers: { type: 'string', default: '128' },
    lose: { type: 'string' },
    seconds: { type: 'string', default: '1' },
    runtime: { type: 'string', default: 'node' },
    results: { type: 'string', default: 'reports' },
    events: { type: 'string' },
  },
})

const WAIT_MS = 600_000
const STAGES = 10
/** Peers are killed during this stage. */
const LOSS_STAGE = 6

const { runtime } = values
const peers = Number(values.peers)
const lose = Number(values.lose ?? Math.round((peers * 20) / 128))
if (runtime !== 'node' && runtime !== 'deno') throw new Error('--runtime: node or deno')
if (!Number.isInteger(peers) || peers < 2) throw new Error('--peers: a whole number, at least 2')
if (!Number.isInteger(lose) || lose < 0 || 2 * lose >= peers) throw new Error('--lose: fewer than half of the peers')
if (!(Number(values.seconds) > 0)) throw new Error('--seconds: the duration of a stage')

const sequences = Array.from({ length: STAGES }, (_, at) => at + 1)
// A light load leaves the processors to the mesh. Peers wait for a processor for seconds, so they get more time than by default.
const PLAN = `
target: null://bench/
concurrency: 1
io_rate: { iops: 10 }
workload:
  - { op: get, path: "*", weight: 1 }
distributed:
  agent_ready_timeout: ${WAIT_MS / 1000}s
  barrier_sync: { type: majority, straggler_grace: 120s, agent_barrier_timeout: ${WAIT_MS / 1000}s }
  stages:
${sequences.map((at) => `    - { name: read-${at}, order: ${at}, type: execute, duration: ${values.seconds}s }`).join('\n')}
`

// Without a current bundle, each peer would compile all sources.
const bundler = JSON.stringify(new URL('../../scripts/warm-up.js', import.meta.url))
execFileSync(process.execPath, ['-e', `import(${bundler}).then(({ speedUp }) => speedUp())`], {
  stdio: 'inherit',
})
const options = { runtime, script: launcher } as const
// The cluster ends its peers as this process exits.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130))
await using cluster = await Cluster.create()
process.on('exit', () => {
  if (values.events !== undefined)
    writeFileSync(values.events, cluster.events.map((one) => `${JSON.stringify(one)}\n`).join(''))
})
let lap = { at: performance.now(), cpuMs: 0 }
const names = Array.from({ length: peers }, (_, at) => `p${at + 1}`)
const alive = new Map(
  names.map((name) => [name, cluster.start(name, { ...options, args: ['--results', values.results] })]),
)
const cpuMs = new Map<string, number>()

const seconds = (ms: number): string => `${(ms / 1000).toFixed(2)} s`
const eventsOf = (event: string, sequence?: number): LoggedEvent[] =>
  cluster.of(event).filter((one) => alive.has(one.peer) && (sequence === undefined || one.sequence === sequence))
const last = (events: readonly LoggedEvent[]): number => Math.max(...events.map(({ time }) => time))

/** Looks a few times per second: a look at each of tens of thousands of events would slow the peers down. */
async function untilAll(event: string, sequence?: number, times = 1): Promise<LoggedEvent[]> {
  for (const end = performance.now() + WAIT_MS; performance.now() < end; await sleep(200)) {
    for (const [name, { end, stderr }] of alive) if (end !== null) throw new Error(`${name} has ended: ${stderr}`)
    const failed = cluster.of('run.finished').find(({ status }) => status !== 'completed')
    if (failed !== undefined) throw new Error(`The plan ended for ${failed.peer}: ${failed.reason}`)
    const events = eventsOf(event, sequence)
    if (events.length >= alive.size * times && new Set(events.map(({ peer }) => peer)).size === alive.size)
      return events
  }
  throw new Error(`Not all peers logged ${event}\n${cluster.timeline(20)}`)
}

/** Prints what the time since the last call has cost. Returns the CPU time of one peer, ms. */
function tell(what: string, more = ''): number {
  const memory = [...alive].map(([name, program]) => {
    const cost = costOf(program.process)
    cpuMs.set(name, cost.cpuMs)
    return cost.residentMiB
  })
  const before = lap
  lap = { at: performance.now(), cpuMs: sum([...cpuMs.values()]) }
  const costs = `${seconds(lap.at - before.at)}, CPU time ${seconds(lap.cpuMs - before.cpuMs)}`
  console.log(`${what.padEnd(18)} ${costs}, ${median(memory).toFixed(0)} MiB per peer${more}`)
  return (lap.cpuMs - before.cpuMs) / alive.size
}

/** Kills the leader, and peers from all over the roster. */
function kill(): void {
  const leader = String(cluster.of('leader.elected').at(-1)?.leader)
  for (let at = 0; at < lose; at += 1) {
    const name = `p${1 + ((names.indexOf(leader) + Math.floor((at * peers) / lose)) % peers)}`
    alive.get(name)?.kill('SIGKILL')
    alive.delete(name)
  }
  console.log(`killed ${lose} peers at once, including the leader, ${leader}`)
}

console.log(`${peers} peers on ${os.availableParallelism()} cores`)
await untilAll('node.listening')
tell('all have started')
await untilAll('peer.joined', undefined, peers - 1)
await untilAll('leader.elected')
tell('all have a leader')
const submit = await cluster.submit(PLAN, ['--agents', `${peers}`], options)
const refused = submit.ended.then(() => Promise.reject(new Error(`The plan didn't start: ${submit.stderr}`)))
await Promise.race([untilAll('plan.accepted'), refused])
tell('the plan starts')

const stageCosts: number[] = []
for (const sequence of sequences) {
  const starts = (await untilAll('stage.started', sequence)).map(({ ownAt }) => Number(ownAt))
  if (sequence === LOSS_STAGE && lose > 0) kill()
  const barrierMs = last(await untilAll('barrier.released', sequence)) - last(eventsOf('barrier.waiting', sequence))
  const cost = tell(
    `stage ${sequence}`,
    `; start skew ${seconds(Math.max(...starts) - Math.min(...starts))}, barrier ${seconds(barrierMs)}`,
  )
  stageCosts.push(cost)
}
// The median leaves out the first stages, in which code is compiled, and the one with the loss.
console.log(`CPU time of one agent for a stage and its barrier: ${median(stageCosts).toFixed(1)} ms (median)`)

await untilAll('run.finished')
const { code } = await submit.ended
tell('results written')
const term = Math.max(...cluster.of('leader.elected').map((one) => Number(one.term)))
const rejected = Map.groupBy(cluster.of('message.rejected'), ({ reason }) => reason)
console.log(`all ${alive.size} survivors completed; exit code of submit ${code}; highest term ${term}`)
console.log(`rejected messages: ${[...rejected].map(([why, list]) => `${list.length} ${why}`).join(', ') || 'none'}`)
if (code !== 0) console.log(submit.stderr)
process.exitCode = code === 0 ? 0 : 1
