/** Runs real peers as processes and collects their events. Leaves no process or file behind. */

import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { z } from 'zod'
import { type LogEvent, logEventSchema, logLineFields } from '../../src/agent/events.ts'
import { userKey } from '../../src/mesh/transport/user-key.ts'
import { running } from './running.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
export const main = path.join(root, 'src/cli/main.ts')
/** The launcher that users start. */
export const launcher = path.join(root, 'bin/paceline.js')
const WAIT_MS = 30_000

export type Runtime = 'node' | 'deno'

/**
 * A line that a node logged. `at` is its arrival on this process's monotonic clock, ms; the field `at` of the event itself is
 * `ownAt`.
 */
export interface LoggedEvent {
  readonly event: string
  readonly peer: string
  readonly time: number
  readonly at: number
  /** Process ID: a restarted peer has the same name and another pid. */
  readonly pid: number
  readonly [field: string]: unknown
}

export interface Ended {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

process.on('exit', () => {
  for (const program of running) program.process.kill('SIGKILL')
})
// Vitest ends a worker this way after a test that hangs. Without a listener, 'exit' isn't emitted then.
process.once('SIGTERM', () => process.exit(1))

/** A running Paceline command and its output. */
export class Program {
  readonly process: ChildProcess
  readonly ended: Promise<Ended>
  stdout = ''
  stderr = ''
  end: Ended | null = null

  constructor(words: readonly string[], options: { cwd: string; env: NodeJS.ProcessEnv }) {
    const [program = '', ...args] = words
    this.process = spawn(program, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] })
    this.process.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text
    })
    this.process.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.stderr += text
    })
    running.add(this)
    this.ended = new Promise((resolve, reject) => {
      this.process.on('error', reject)
      this.process.on('close', (code, signal) => {
        running.delete(this)
        this.end = { code, signal }
        resolve(this.end)
      })
    })
  }

  /** Resolves when the words appear on standard error. */
  async says(words: string): Promise<void> {
    await new Promise<void>((resolve) => {
      const look = () => {
        if (this.stderr.includes(words)) resolve()
      }
      this.process.stderr?.on('data', look)
      look()
    })
  }

  kill(signal: NodeJS.Signals): void {
    const { pid, exitCode, signalCode } = this.process
    try {
      // `process.kill` of the child would send only one signal on Deno.
      if (pid !== undefined && exitCode === null && signalCode === null) process.kill(pid, signal)
    } catch (error) {
      // It has ended, and its event is still to come.
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
    }
  }
}

/** Starts the runtimes directly, because a wrapper would catch their signals. */
export function runtimeCommand({ runtime = 'node', denoFlags = ['-A'], script }: PeerOptions): string[] {
  if (runtime === 'node') return [process.execPath, script ?? launcher]
  return [path.join(root, 'node_modules/deno/deno'), 'run', ...denoFlags, script ?? main]
}

function noMdns({ mdns = false }: PeerOptions): string[] {
  return mdns ? [] : ['--no-mdns']
}

/** The flag with which a node may listen beyond loopback. It names the user's own key, so the test's commands need no flag. */
export function namedKey(): string[] {
  return ['--secret-file', userKey().file]
}

export const hasDeno = existsSync(path.join(root, 'node_modules/deno/deno'))

export interface PeerOptions {
  readonly runtime?: Runtime
  readonly args?: readonly string[]
  readonly env?: NodeJS.ProcessEnv
  /** Words before the command, such as those that run it on another host. */
  readonly prefix?: readonly string[]
  /** Enables multicast DNS, which is off by default in tests. */
  readonly mdns?: boolean
  /** Deno's permissions; all by default. */
  readonly denoFlags?: readonly string[]
  /** The script to start. Default: the launcher on Node, which uses the bundle if it is current, and the sources on Deno. */
  readonly script?: string
}

/** Throws if the line isn't a public event with exactly its fields. */
function parseLine(line: string): z.infer<typeof logFields> & LogEvent & { readonly at?: unknown } {
  const { level, time, run, peer, ...event } = JSON.parse(line)
  const fields = logFields.parse({ level, time, run, peer })
  return { ...fields, ...logEventSchema.parse(event) }
}

const logFields = z.strictObject(logLineFields)

/** The peers and clients of one run, in their own folder. */
export class Cluster implements AsyncDisposable {
  readonly runId = `e2e-${randomBytes(6).toString('hex')}`
  readonly folder: string
  readonly events: LoggedEvent[] = []
  readonly peers = new Map<string, Program>()
  readonly #clients: Program[] = []
  readonly #watchers = new Set<() => void>()

  constructor(folder: string) {
    this.folder = folder
  }

  static async create(): Promise<Cluster> {
    const folder = await mkdtemp(path.join(tmpdir(), 'paceline-e2e-'))
    await mkdir(path.join(folder, 'data'))
    return new Cluster(folder)
  }

  /** URI of storage that every peer may use. */
  get target(): string {
    return `file://${this.folder}/data/`
  }

  /** Peers that have met each other. */
  static async of(names: readonly string[], options: PeerOptions = {}): Promise<Cluster> {
    const cluster = await Cluster.create()
    for (const name of names) cluster.start(name, options)
    try {
      await cluster.met()
    } catch (error) {
      await cluster[Symbol.asyncDispose]()
      throw error
    }
    return cluster
  }

  start(name: string, { args = [], ...options }: PeerOptions = {}): Program {
    const flags = ['node', '--run-id', this.runId, '--name', name, '--log', 'json', '--allow-exec']
    const storage = ['--allow', this.target, '--allow', 'null://', '--out', this.outOf(name)]
    const program = this.#program([...flags, ...noMdns(options), ...storage, ...args], options)
    this.peers.set(name, program)
    this.#readEvents(program)
    return program
  }

  /** Runs any Paceline command in the cluster's folder. */
  command(args: readonly string[], options: PeerOptions = {}): Program {
    const program = this.#program(args, options)
    this.#clients.push(program)
    return program
  }

  async submit(plan: string, args: readonly string[] = [], options: PeerOptions = {}): Promise<Program> {
    const file = path.join(this.folder, `plan-${randomBytes(3).toString('hex')}.yaml`)
    await writeFile(file, plan)
    const flags = ['submit', file, '--run-id', this.runId, '--out', path.join(this.folder, 'submitter')]
    return this.command([...flags, ...noMdns(options), ...args], options)
  }

  outOf(name: string): string {
    return path.join(this.folder, 'out', name)
  }

  /** Peers whose processes are running. */
  living(): string[] {
    return [...this.peers].filter(([, program]) => program.end === null).map(([name]) => name)
  }

  /** Events with a name, from one peer or from all. */
  of(event: string, peer?: string): LoggedEvent[] {
    return this.events.filter((one) => one.event === event && (peer === undefined || one.peer === peer))
  }

  /** The leader, according to the running peers. */
  leader(): string {
    const living = new Set(this.living())
    const elected = this.of('leader.elected').filter(({ peer }) => living.has(peer))
    const newest = elected.reduce((best, one) => (Number(one.term) >= Number(best.term) ? one : best))
    return String(newest.leader)
  }

  /** Resolves when the condition holds. It is checked whenever a peer logs or ends. Rejects with the last events. */
  async until(what: string, holds: () => boolean, timeoutMs = WAIT_MS): Promise<void> {
    if (holds()) return
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const look = () => {
      if (holds()) resolve()
    }
    const timer = setTimeout(() => reject(new Error(`Waited in vain until ${what}\n${this.timeline()}`)), timeoutMs)
    this.#watchers.add(look)
    try {
      await promise
    } finally {
      clearTimeout(timer)
      this.#watchers.delete(look)
    }
  }

  async met(names: readonly string[] = this.living(), timeoutMs = WAIT_MS): Promise<void> {
    const others = (name: string) => new Set(this.of('peer.joined', name).map((event) => event.name))
    const haveMet = () => names.every((name) => names.every((other) => other === name || others(name).has(other)))
    await this.until('all have met', haveMet, timeoutMs)
    const haveLeader = () => names.every((name) => this.of('leader.elected', name).length > 0)
    await this.until('a leader is known to all', haveLeader, timeoutMs)
  }

  async kill(name: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<Ended> {
    const program = this.peers.get(name)
    if (program === undefined) throw new Error(`There is no peer ${name}`)
    program.kill(signal)
    return await program.ended
  }

  async ended(name: string): Promise<Ended> {
    const program = this.peers.get(name)
    if (program === undefined) throw new Error(`There is no peer ${name}`)
    await this.until(`${name} ends`, () => program.end !== null)
    return await program.ended
  }

  /** The newest result folder of a peer; without a name, of the submitter. */
  async results(name?: string): Promise<string> {
    const out = name === undefined ? path.join(this.folder, 'submitter') : this.outOf(name)
    const folders = (await readdir(out)).sort()
    const newest = folders.at(-1)
    if (newest === undefined) throw new Error(`There are no results in ${out}`)
    return path.join(out, newest)
  }

  async decisions(name?: string): Promise<Record<string, unknown>[]> {
    const text = await readFile(path.join(await this.results(name), 'decisions.jsonl'), 'utf8')
    return text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line))
  }

  async summary(name?: string): Promise<Record<string, unknown>> {
    return JSON.parse(await readFile(path.join(await this.results(name), 'summary.json'), 'utf8'))
  }

  /** The events of all peers in order of arrival, one per line. */
  timeline(last = 80): string {
    const lines = this.events
      .slice(-last)
      .map(({ event, peer, at, time: _, level: __, run: ___, pid: ____, ...rest }) => {
        return `${at.toFixed(0).padStart(8)} ${peer.padEnd(8)} ${event} ${JSON.stringify(rest)}`
      })
    const words = [...this.peers]
      .filter(([, { stderr }]) => stderr !== '')
      .map(([name, { stderr }]) => `${name}: ${stderr}`)
    return [...lines, ...words, ...this.#clients.map(({ stdout, stderr }) => `client: ${stdout}${stderr}`)].join('\n')
  }

  /** Kills the remaining processes and removes the folder. */
  async [Symbol.asyncDispose](): Promise<void> {
    const programs = [...this.peers.values(), ...this.#clients]
    for (const program of programs) program.kill('SIGKILL')
    await Promise.all(programs.map((program) => program.ended))
    await rm(this.folder, { recursive: true, force: true })
  }

  #program(args: readonly string[], options: PeerOptions): Program {
    const { env = {}, prefix = [] } = options
    const words = [...prefix, ...runtimeCommand(options), ...args]
    const program = new Program(words, { cwd: this.folder, env: { ...process.env, ...env } })
    void program.ended.then(() => this.#look())
    return program
  }

  #readEvents(program: Program): void {
    let rest = ''
    program.process.stdout?.on('data', (text: string) => {
      const lines = (rest + text).split('\n')
      rest = lines.pop() ?? ''
      const at = performance.now()
      for (const line of lines) {
        const logged = parseLine(line)
        this.events.push({ ...logged, at, ownAt: logged.at, pid: program.process.pid ?? 0 })
      }
      this.#look()
    })
  }

  #look(): void {
    for (const look of [...this.#watchers]) look()
  }
}
