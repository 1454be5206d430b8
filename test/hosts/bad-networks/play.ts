/** Runs a story on hosts of its own. Outages cut a host off from the other hosts, and not from the bucket. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { RunSummary } from '../../../src/cli/mod.ts'
import { startBucketOnHub } from '../../bucket/process.ts'
import type { Served } from '../../bucket/service.ts'
import { Cluster, namedKey, type PeerOptions, type Program } from '../../e2e/cluster.ts'
import { KEYS } from '../../e2e/resume/runs.ts'
import { layCable } from '../cables.ts'
import { type Host, HostNetwork } from '../netns.ts'
import { Probe } from './machine.ts'
import { capture, type Request, repeatsIn, requestsIn, type Segment } from './packets.ts'
import type { Reading } from './probe.ts'
import type { Span } from './spans.ts'
import type { Outage, Story } from './story.ts'

/** For a run that hangs. */
const WAIT_MS = 300_000

export interface Cut extends Span {
  readonly host: string
}

/** TCP had to send data from one agent to another again. It lasts from the first attempt to a later one. */
export interface Repeat extends Span {
  readonly sender: string
  readonly receiver: string
}

/** All that a run leaves for the judge. It is plain JSON, so it can be kept and judged again. */
export interface Played {
  readonly summary: RunSummary
  /** By agent, and for the submitter. */
  readonly exits: Readonly<Record<string, number | null>>
  readonly decisions: Readonly<Record<string, unknown>>
  readonly served: readonly Pick<Served, 'op' | 'name' | 'size' | 'stored'>[]
  readonly cuts: readonly Cut[]
  /** How the machine has treated the agents and the bucket. */
  readonly readings: readonly Reading[]
  /** Each agent's requests to the bucket, as its packets show them. */
  readonly requests: Readonly<Record<string, readonly Request[]>>
  readonly repeats: readonly Repeat[]
  /** When any agent learned of a leader. */
  readonly elections: readonly { readonly at: number; readonly leader: string }[]
  /** When each agent began a stage. An integrity stage begins with its cold writes, before its load. */
  readonly starts: readonly { readonly at: number; readonly stage: string }[]
  /** What the submitter has printed, and the agents' events. */
  readonly screen: string
  readonly timeline: string
}

const on = ({ namespace }: Host): PeerOptions => ({ prefix: ['ip', 'netns', 'exec', namespace] })

export async function play(story: Story): Promise<Played> {
  await using network = HostNetwork.create({ hosts: story.cables.length + 1 })
  await using cluster = await Cluster.create()
  using probe = new Probe()
  const agents = network.hosts.slice(0, -1)
  for (const [at, cable] of story.cables.entries()) await layCable(network, network.host(at), cable, cluster.folder)
  network.setLoss(story.lossShare)

  const bucket = await startBucketOnHub(network, { folder: 'bench/' })

  probe.watch('bucket', { process: bucket.child })
  const captures = new Map<Host, () => Segment[]>()
  for (const host of agents) captures.set(host, await capture(network, host, cluster.folder))

  const storage = ['--allow', 's3://bucket/', '--endpoint', bucket.endpoint]
  const args = [
    ...storage,
    '--once',
    ...namedKey(),
    '--no-rendezvous',
    '--listen',
    '0.0.0.0:4001',
    '--join',
    'host1:4001',
  ]
  for (const [at, host] of agents.entries()) {
    const runtime = story.hasDeno && at === 0 ? 'deno' : 'node'
    probe.watch(host.name, cluster.start(host.name, { ...on(host), env: KEYS, args, runtime }))
  }
  await cluster.met(undefined, WAIT_MS)

  const peers = agents.flatMap(({ address }) => ['--peer', `${address}:4001`])
  const flags = [...peers, '--agents', `${agents.length}`]
  const submitter = await cluster.submit(JSON.stringify(story.plan), flags, on(network.host(agents.length)))
  const programs = new Map([...cluster.peers, ['submitter', submitter]])
  const haveEnded = (): boolean => [...programs.values()].every(({ end }) => end !== null)

  const cuts: Cut[] = []
  for (const outage of story.outages) cuts.push(...(await cutOff(outage, network, cluster, submitter)))
  await cluster.until('all have ended', haveEnded, WAIT_MS)

  const decisions: Record<string, unknown> = {}
  for (const { name } of agents) decisions[name] = await cluster.decisions(name).catch(() => null)
  return {
    summary: (await cluster.summary().catch((error) => {
      throw new Error(`${error.message}\n${cluster.timeline()}`)
    })) as unknown as RunSummary,
    exits: Object.fromEntries([...programs].map(([name, { end }]) => [name, end?.code ?? null])),
    decisions,
    served: bucket.log,
    cuts,
    readings: await probe.finish(),
    ...trafficOf(captures, network.hub),
    elections: cluster.of('leader.elected').map(({ time, leader }) => ({ at: time, leader: String(leader) })),
    starts: cluster.of('stage.started').map(({ ownAt, stage }) => ({ at: Number(ownAt), stage: String(stage) })),
    screen: submitter.stderr + submitter.stdout,
    timeline: cluster.timeline(1000).replace(/\nclient: .*/s, ''),
  }
}

/** Reads the agents' captures. The bucket runs on the `hub`. */
function trafficOf(captures: ReadonlyMap<Host, () => Segment[]>, hub: Host): Pick<Played, 'requests' | 'repeats'> {
  const requests: Record<string, Request[]> = {}
  const repeats: Repeat[] = []
  for (const [host, segmentsSoFar] of captures) {
    const segments = segmentsSoFar()
    requests[host.name] = requestsIn(segments, hub.address)
    for (const sender of captures.keys()) {
      if (sender === host) continue
      const spans = repeatsIn(segments, sender.address)
      repeats.push(...spans.map((span) => ({ ...span, sender: sender.name, receiver: host.name })))
    }
  }
  return { requests, repeats }
}

/** Nothing if the plan has ended first. If the event has passed during an earlier outage, this one follows at once. */
async function cutOff(outage: Outage, network: HostNetwork, cluster: Cluster, submitter: Program): Promise<Cut[]> {
  const eventOf = () => cluster.of(outage.on).find(({ sequence }) => sequence === outage.sequence)
  await cluster.until(
    `${outage.on} ${outage.sequence}`,
    () => eventOf() !== undefined || submitter.end !== null,
    WAIT_MS,
  )
  await sleep(outage.afterMs)
  if (submitter.end !== null || cluster.living().length === 0) return []

  const leader = cluster.leader()
  const names = {
    leader,
    follower: cluster.living().find((name) => name !== leader),
    sender: eventOf()?.peer,
    submitter: network.hosts.at(-1)?.name,
  }
  const victim = network.hosts.find(({ name }) => name === names[outage.victim])
  if (victim === undefined) return []

  const from = Date.now()
  network.cutOff(victim)
  await sleep(outage.lastsMs)
  network.heal(victim)
  const until = Date.now()
  // Otherwise two outages could be one silence of over a minute.
  await sleep(4000)
  return [{ host: victim.name, from, until }]
}
