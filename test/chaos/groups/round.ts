/**
 * One history of a group on five hosts of their own. Its processes leave, are killed, restarted and suspended, and splits of the
 * network move. Then everything is repaired, and all five must meet.
 */

import type { ChildProcess } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { generateSecret } from '../../../src/mesh/mod.ts'
import type { GroupOptions } from '../../../src/mod.ts'
import { type Runtime, runtimeCommand } from '../../e2e/cluster.ts'
import { type Host, HostNetwork } from '../../hosts/netns.ts'
import { Prng } from '../../sim/prng.ts'
import { checkMeetings, type Logged } from './rules.ts'

const HOSTS = 5
const TROUBLES = 7
/** Far more than it takes to give up a group, to find the others again and to found a new one. */
const HANG_MS = 120_000
const script = path.join(import.meta.dirname ?? 'test/chaos/groups', 'member.ts')

export interface GroupRound {
  readonly broken: readonly string[]
  readonly meetings: number
  /** The troubles, the errors, and each change of members, with their times. */
  readonly timeline: readonly string[]
}

export async function playGroupRound(seed: number, runtimes: readonly Runtime[]): Promise<GroupRound> {
  const folder = await mkdtemp(path.join(tmpdir(), 'paceline-chaos-group-'))
  try {
    await using network = HostNetwork.create({ hosts: HOSTS })
    return await new Round(network, folder, new Prng(seed), runtimes).play()
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

class Round {
  readonly #network: HostNetwork
  readonly #folder: string
  readonly #prng: Prng
  readonly #runtimes: readonly Runtime[]
  readonly #secret = generateSecret()
  readonly #processes = new Map<Host, ChildProcess>()
  readonly #logs: Logged[] = []
  readonly #timeline: string[] = []
  readonly #broken: string[] = []
  readonly #events = new EventEmitter()
  readonly #began = performance.now()
  #side: readonly Host[] = []

  constructor(network: HostNetwork, folder: string, prng: Prng, runtimes: readonly Runtime[]) {
    this.#network = network
    this.#folder = folder
    this.#prng = prng
    this.#runtimes = runtimes
  }

  async play(): Promise<GroupRound> {
    for (const host of this.#network.hosts) await this.#start(host)
    await this.#allMeet('at the start')
    for (let left = TROUBLES; left > 0 && this.#broken.length === 0; left -= 1) {
      await this.#trouble(this.#prng.pick(this.#network.hosts))
      await sleep(this.#prng.between(0, this.#prng.pick([200, 4000, 10_000])))
    }
    this.#note('everything is repaired')
    this.#network.heal()
    for (const child of this.#processes.values()) child.kill('SIGCONT')
    await this.#allMeet('after the repair')
    const meetings = new Set(this.#logs.flatMap((one) => (one.type === 'meeting' ? [JSON.stringify(one.meeting)] : [])))
    return {
      broken: [...this.#broken, ...checkMeetings(this.#logs)],
      meetings: meetings.size,
      timeline: [...this.#timeline],
    }
  }

  async #allMeet(when: string): Promise<void> {
    const signal = AbortSignal.timeout(HANG_MS)
    // The first of these meetings may have been decided earlier, and only logged now.
    for (let left = 2 * HOSTS; left > 0 && !signal.aborted; left -= 1) {
      await once(this.#events, 'all met', { signal }).catch(() => this.#broken.push(`the hosts don't meet ${when}`))
    }
  }

  async #trouble(host: Host): Promise<void> {
    const child = this.#processes.get(host)
    const trouble = this.#prng.pick(['leave', 'kill', 'suspend', 'split', 'split', 'split', 'heal'] as const)
    if (trouble === 'split') return this.#split(host)
    this.#note(trouble === 'heal' ? trouble : `${trouble} ${host.name}`)
    if (trouble === 'heal') this.#network.heal()
    else if (trouble === 'leave') child?.stdin?.write('leave\n')
    else if (trouble === 'suspend') {
      child?.kill('SIGSTOP')
      setTimeout(() => child?.kill('SIGCONT'), this.#prng.between(1000, 8000)).unref()
    } else if (child?.kill('SIGKILL') === true) {
      await once(child, 'exit')
      await this.#start(host)
    }
  }

  /** Splits two hosts off, or moves `host` to the other side of the last split. */
  #split(host: Host): void {
    const { hosts } = this.#network
    if (this.#side.length === 0) this.#side = this.#prng.shuffled(hosts).slice(0, 2)
    else this.#side = this.#side.includes(host) ? this.#side.filter((one) => one !== host) : [...this.#side, host]
    this.#note(`split off ${this.#side.map(({ name }) => name).join(',')}`)
    this.#network.heal()
    this.#network.split(
      this.#side,
      hosts.filter((one) => !this.#side.includes(one)),
    )
  }

  async #start(host: Host): Promise<void> {
    const { hosts } = this.#network
    const runtime = this.#runtimes[hosts.indexOf(host) % this.#runtimes.length] ?? 'node'
    const peers = hosts.map(({ address }) => `${address}:4001`)
    const options: GroupOptions = {
      name: host.name,
      size: 3,
      listen: '0.0.0.0:4001',
      peers,
      secret: this.#secret,
      timeoutMs: 15_000,
    }
    // A folder of its own, so that the hosts find each other only over the network.
    const env = { ...process.env, TMPDIR: path.join(this.#folder, host.name) }
    await mkdir(env.TMPDIR, { recursive: true })
    const [program = '', ...args] = runtimeCommand({ runtime, script })
    const child = this.#network.spawn(host, program, [...args, JSON.stringify(options)], { env })
    this.#processes.set(host, child)
    child.stdin?.on('error', () => {})
    child.stderr?.on('data', (text) => this.#note(`${host.name} prints ${text}`))
    child.on('exit', (code) => {
      if (code !== null) this.#broken.push(`${host.name} (${runtime}) ended by itself, with ${code}`)
    })
    if (child.stdout !== null) createInterface(child.stdout).on('line', (line) => this.#take(host, JSON.parse(line)))
  }

  #take({ name }: Host, entry: Logged): void {
    this.#logs.push(entry)
    if (entry.type === 'out') return this.#note(`${name} is out: ${entry.code}: ${entry.message}`)
    const { number, members, joined, lost } = entry.meeting
    if (joined.length + lost.length > 0 && members[0] === name) {
      this.#note(`meeting ${number}: ${members.join(',')}; joined ${joined.join(',')}; lost ${JSON.stringify(lost)}`)
    }
    if (members.length === HOSTS) this.#events.emit('all met')
  }

  #note(text: string): void {
    this.#timeline.push(`${((performance.now() - this.#began) / 1000).toFixed(1).padStart(6)} s  ${text}`)
  }
}
