/** A launcher whose hosts are folders of this machine. It runs the real scripts and the real helper, and deletes what it releases, as with pods. */

import { type ChildProcess, spawn } from 'node:child_process'
import { EventEmitter } from 'node:events'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { PassThrough, Transform } from 'node:stream'
import { START_HELPER } from '../../../src/cli/launch/remote/helper/connection.ts'
import { serveRequests } from '../../../src/cli/launch/remote/helper/serve.ts'
import { Host, type Script } from '../../../src/cli/launch/remote/host.ts'
import type { HostFlags, Launcher } from '../../../src/cli/launch/remote/launcher.ts'
import { ownVersion } from '../../../src/shared/system/version.ts'

export const TARGETS = ['agent-1', 'agent-2']

/** `lost`: one script or request runs, but most of its answer is lost. `silent`: nothing answers from that step on. */
export interface Fault {
  readonly kind: 'lost' | 'silent'
  /** Counts from 1 what the launcher and its second host are asked. */
  readonly step: number
}

export class FakeLauncher implements Launcher {
  readonly site = { kind: 'kubernetes', context: null, namespace: 'bench' } as const
  readonly #folder: string
  readonly #fault: Fault | null
  readonly #hosts: FakeHost[] = []
  readonly #cutOff = new Set<string>()
  steps = 0
  gone: readonly string[] = []
  why: string | null = null
  /** Null until `release` is called. */
  kept: readonly string[] | null = null

  constructor(folder: string, fault: Fault | null = null) {
    this.#folder = folder
    this.#fault = fault
  }

  /** The fault of the next step, if it has one. */
  #step(): Fault['kind'] | null {
    const { kind, step } = this.#fault ?? { kind: null, step: 0 }
    this.steps += 1
    return this.steps === step || (kind === 'silent' && this.steps > step) ? kind : null
  }

  #answer<T>(answer: T): T {
    if (this.#step() !== null) throw new Error('the scheduler does not answer')
    return answer
  }

  async acquire(): Promise<readonly string[]> {
    return this.#answer(TARGETS)
  }

  async find(): Promise<readonly string[]> {
    return this.#answer(TARGETS)
  }

  async connect(target: string): Promise<Host> {
    const home = path.join(this.#folder, target)
    if (this.gone.includes(target)) throw new Error(`${target} is gone`)
    mkdirSync(home, { recursive: true })
    if (target === TARGETS[0]) return new FakeHost(target, home, () => null)
    const host = new FakeHost(target, home, () => (this.#cutOff.has(target) ? 'silent' : this.#step()))
    this.#hosts.push(host)
    return this.#answer(host)
  }

  /** Breaks the connections to the second host, which answers no more. */
  cutOff(target: string): void {
    this.#cutOff.add(target)
    for (const host of this.#hosts) if (host.target === target) host.breakConnections()
  }

  async goneOf(targets: readonly string[]): Promise<readonly string[]> {
    return targets.filter((target) => this.gone.includes(target))
  }

  async whyEnded(): Promise<string | null> {
    return this.#answer(this.why)
  }

  async release(kept: readonly string[]): Promise<void> {
    this.kept = kept
    for (const target of TARGETS.filter((one) => !kept.includes(one))) {
      rmSync(path.join(this.#folder, target), { recursive: true, force: true })
    }
  }

  flagsFor(): HostFlags {
    return { kubernetes: true, namespace: 'bench' }
  }
}

const SHELLS = { whole: 'umask 022; exec "$@"', lost: '"$@" | head -c 12; exit 255', silent: 'exit 255' }

export class FakeHost extends Host {
  readonly #children: Script[] = []
  readonly #env: NodeJS.ProcessEnv
  readonly #fault: () => Fault['kind'] | null

  constructor(target: string, home: string, fault: () => Fault['kind'] | null, env: NodeJS.ProcessEnv = {}) {
    super(target, ['127.0.0.1'])
    this.#env = { PATH: process.env.PATH, XDG_CACHE_HOME: home, ...env }
    this.#fault = fault
  }

  /** A process for each helper would make the suites slow. helper.mocks.gate.test.ts starts real ones. */
  override start(script: string, args?: readonly string[]): Script {
    if (script !== START_HELPER) return super.start(script, args)
    void this.idle?.end()
    const helper = new HelperInThisProcess(this.#fault, this.#env.every_host !== undefined)
    this.#children.push(helper)
    return helper
  }

  protected spawn(words: readonly string[]): ChildProcess {
    const child = spawn('sh', ['-c', SHELLS[this.#fault() ?? 'whole'], 'sh', ...words], { env: this.#env })
    this.#children.push(child)
    return child
  }

  /** Ends all scripts without an exit code. */
  breakConnections(): void {
    for (const child of this.#children) child.kill('SIGKILL')
  }

  isDisconnect(code: number): boolean {
    return code === 255
  }

  async reach(): Promise<string> {
    return ''
  }
}

/** Each request is a step that may have a fault. After one, the connection is broken. */
class HelperInThisProcess extends EventEmitter implements Script {
  readonly stdin: Transform
  readonly stdout = new PassThrough()
  readonly stderr = null
  exitCode: number | null = null
  readonly #input = new PassThrough()

  constructor(nextFault: () => Fault['kind'] | null, isElsewhere: boolean) {
    super()
    let fault: Fault['kind'] | null = null
    this.stdin = new Transform({
      transform: (request, _, done) => {
        fault = nextFault()
        if (fault === 'silent') this.kill()
        else this.#input.write(request)
        done()
      },
    }).on('finish', () => this.kill())

    const output = new PassThrough().on('data', (chunk: Buffer) => {
      if (this.exitCode === null) this.stdout.write(fault === null ? chunk : chunk.subarray(0, 2))
      if (fault !== null) this.kill()
    })
    this.stdout.write('\u0002paceline\u0003')
    serveRequests(this.#input, output, isElsewhere).catch(() => this.kill())
  }

  kill(): void {
    if (this.exitCode !== null) return
    this.exitCode = 255
    this.#input.end()
    this.stdout.end()
    setImmediate(() => this.emit('close', this.exitCode))
  }
}

/** A script that runs this checkout, in the place of the executable. */
export const OWN_PROGRAM = `#!/bin/sh\nexec '${process.execPath}' '${path.resolve(import.meta.dirname, '../../../bin/paceline.js')}' "$@"\n`

/** Puts a program into the folder that a host with this XDG_CACHE_HOME uses. Returns its folder for runs. */
export function putProgram(cache: string, build = `${ownVersion()}-checkout`, text = OWN_PROGRAM): string {
  const home = path.join(cache, 'paceline')
  for (const folder of [build, 'runs']) mkdirSync(path.join(home, folder), { recursive: true, mode: 0o700 })
  writeFileSync(path.join(home, build, 'paceline'), text, { mode: 0o700 })
  return path.join(home, 'runs')
}
