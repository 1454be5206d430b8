/** A load of puts on a few real hosts, started by `paceline run` over SSH or by hand, for tests that then lose most of its agents. */

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import type { Policy } from '../../src/barrier/mod.ts'
import { type RunSummary, readSummary } from '../../src/results/mod.ts'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { PUTS_PER_SECOND, putStage } from '../e2e/counted-puts.ts'
import { buildExecutable } from '../e2e/executable.ts'
import { type Host, HostNetwork } from './netns.ts'
import { SshHosts } from './ssh-hosts.ts'

export const MESH_PORT = 4001

export interface LoadOptions {
  readonly policy: Policy
  readonly hasLauncher: boolean
  /** Of each stage. The stages are called s1, s2 and so on. */
  readonly seconds: readonly number[]
  readonly hosts?: number
}

/** A line of an agent's log. */
interface Logged {
  readonly event: string
  readonly time: number
  readonly [field: string]: unknown
}

/** How the agents were started. */
interface Agents {
  readonly net: HostNetwork
  /** Resolves to the command's exit code, and all that it has printed. */
  readonly ended: Promise<{ readonly code: number | null; readonly text: string }>
  logOf(name: string): Logged[]
  signal(name: string, signal: NodeJS.Signals): void
  interrupt(): void
  summary(): Promise<RunSummary>
}

export interface FewHosts extends Agents, AsyncDisposable {
  /** The number of files that a stage has written. */
  files(stage: string): number
  /** Resolves when each of this many agents has worked in the stage for about this long. */
  untilWorked(stage: string, seconds: number, agents: number): Promise<void>
  /** Returns the names of all agents, with the present leader first. */
  byRank(): string[]
}

/** Resolves when the command has been started. */
export async function startLoad({ policy, hasLauncher, seconds, hosts = 2 }: LoadOptions): Promise<FewHosts> {
  await using stack = new AsyncDisposableStack()
  // Each host has its own /tmp.
  const target = mkdtempSync('/var/tmp/pl-few-')
  stack.defer(() => rmSync(target, { recursive: true }))
  const stages = seconds.map((length, at) => putStage(`s${at + 1}`, `${length}s`))
  const plan = JSON.stringify({ target: `file://${target}/`, barrier: { type: policy }, stages })
  const agents = await (hasLauncher ? overSsh(stack, hosts, plan) : byHand(stack, hosts, plan, target))

  const files = (stage: string): number =>
    readdirSync(target, { recursive: true, withFileTypes: true }).filter(
      (one) => one.isFile() && !one.name.startsWith('.') && one.parentPath.startsWith(path.join(target, stage)),
    ).length
  const kept = stack.move()
  return {
    ...agents,
    files,
    untilWorked: (stage, worked, count) =>
      expect
        .poll(() => files(stage), { timeout: 240_000, interval: 100 })
        .toBeGreaterThan(worked * count * PUTS_PER_SECOND),
    byRank() {
      const names = agents.net.hosts.map(({ name }) => name)
      const leader = agents.logOf('h1').findLast(({ event }) => event === 'leader.elected')?.leader
      expect(names).toContain(leader)
      return names.toSorted((a, b) => Number(b === leader) - Number(a === leader))
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  }
}

async function byHand(stack: AsyncDisposableStack, hosts: number, plan: string, target: string): Promise<Agents> {
  const net = stack.use(HostNetwork.create({ hosts }))
  const cluster = stack.use(await Cluster.create())
  const on = ({ namespace }: Host) => ({ prefix: ['ip', 'netns', 'exec', namespace] })
  // Without the rendezvous folder, an agent can't see the other processes of this machine.
  const mesh = [...namedKey(), '--no-rendezvous', '--listen', `0.0.0.0:${MESH_PORT}`, '--join', `host1:${MESH_PORT}`]
  const nodes = new Map(
    net.hosts.map((host) => [host.name, cluster.start(host.name, { ...on(host), args: [...mesh, '--allow', target] })]),
  )
  await cluster.met()

  const flags = ['--peer', `${net.host(0).address}:${MESH_PORT}`, '--agents', `${hosts}`]
  const command = await cluster.submit(plan, flags, on(net.hub))
  return {
    net,
    ended: command.ended.then(({ code }) => ({ code, text: command.stderr + command.stdout })),
    logOf: (name) => linesOf(nodes.get(name)?.stdout ?? ''),
    signal: (name, signal) => nodes.get(name)?.kill(signal),
    interrupt: () => command.kill('SIGINT'),
    summary: async () => await readSummary(await cluster.results()),
  }
}

async function overSsh(stack: AsyncDisposableStack, hosts: number, plan: string): Promise<Agents> {
  const set = stack.use(await SshHosts.create(hosts))
  const { net, folder } = set
  const hostOf = (name: string): Host => net.host(net.hosts.findIndex((host) => host.name === name))
  const out = path.join(folder, 'out')
  const results = (): string => path.join(out, readdirSync(out)[0] ?? '')
  writeFileSync(path.join(folder, 'plan.json'), plan)

  const names = net.hosts.map(({ name }) => name).join()
  const command = set.start([buildExecutable()], ['run', 'plan.json', '--hosts', names, '--out', out])
  return {
    net,
    ended: command.ended,
    logOf(name) {
      // At its end, the command moves the logs into the result folder.
      const [run] = command.child.exitCode === null ? set.runsOn(hostOf(name)) : []
      const onHost = path.join(set.homeOf(hostOf(name)), '.cache/paceline/runs', run ?? '', 'log.jsonl')
      return linesOf(readFileSync(run ? onHost : path.join(results(), 'agents', name, 'events.jsonl'), 'utf8'))
    },
    signal(name, signal) {
      const isAgent = (pid: number): boolean =>
        readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('\0--stop-on-eof\0')
      for (const pid of set.processesOn(hostOf(name)).filter(isAgent)) process.kill(pid, signal)
    },
    interrupt: () => command.child.kill('SIGINT'),
    summary: () => readSummary(results()),
  }
}

/** The last line may not be complete yet. */
function linesOf(log: string): Logged[] {
  return log
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line))
}
