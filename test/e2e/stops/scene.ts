/** One command with a storage, a temp folder and a process group of its own, so that all it leaves behind can be found. */

import {
  existsSync,
  type FSWatcher,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  watch,
} from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { orElse } from '../../../src/shared/io-errors.ts'
import { Program } from '../cluster.ts'

const POLL_MS = 5
const WAIT_MS = 60_000
/** A command only heeds SIGHUP if it has a terminal. The master side of a new one is enough. */
const WITH_TERMINAL = ['sh', '-c', 'exec setsid "$@" <> /dev/ptmx', 'sh']

export class Scene implements AsyncDisposable {
  readonly top = mkdtempSync(path.join(tmpdir(), 'paceline-stop-'))
  /** The names that have ever been in `data` and `tmp`, also for an instant. */
  readonly #seen = new Set<string>()
  readonly #watchers: FSWatcher[] = []
  readonly #form: readonly string[]
  readonly #env: NodeJS.ProcessEnv
  #program: Program | null = null

  /** `form`: the words that start Paceline. */
  constructor(form: readonly string[], env: NodeJS.ProcessEnv = {}) {
    this.#form = form
    this.#env = { ...process.env, ...env, TMPDIR: path.join(this.top, 'tmp') }
    for (const folder of ['data', 'tmp']) {
      mkdirSync(path.join(this.top, folder))
      this.#watchers.push(watch(path.join(this.top, folder), (_, name) => this.#seen.add(`${folder}/${name}`)))
    }
  }

  start(words: readonly string[]): Program {
    this.#program = new Program([...WITH_TERMINAL, ...this.#form, ...words], { cwd: this.top, env: this.#env })
    return this.#program
  }

  get program(): Program {
    if (this.#program === null) throw new Error('No command was started')
    return this.#program
  }

  get pid(): number {
    return this.program.process.pid ?? Number.NaN
  }

  get output(): string {
    return this.program.stderr + this.program.stdout
  }

  /** Resolves as soon as `holds` is true. Rejects if the command ends before. */
  async until(holds: (scene: Scene) => boolean): Promise<void> {
    const giveUpAt = performance.now() + WAIT_MS
    for (let hasEnded = false; !holds(this); await sleep(POLL_MS)) {
      if (hasEnded) throw new Error(`The command has ended before that moment:\n${this.output}`)
      if (performance.now() > giveUpAt) throw new Error(`That moment hasn't come:\n${this.output}`)
      hasEnded = this.program.end !== null
    }
  }

  /** Sends a signal to the command, or to all processes of its group. Has no effect once they have ended. */
  send(signal: NodeJS.Signals, to: 'command' | 'group'): void {
    if (to === 'command') this.program.kill(signal)
    else orElse(() => process.kill(-this.pid, signal), false)
  }

  hasSeen(start: string): boolean {
    return [...this.#seen].some((name) => name.startsWith(start))
  }

  /** Returns the paths that match, relative to the scene's folder. */
  find(pattern: string): string[] {
    return orElse(() => globSync(pattern, { cwd: this.top }), [])
  }

  /** Returns the contents of the files that match. */
  read(pattern: string): string {
    return this.find(pattern)
      .map((file) => orElse(() => readFileSync(path.join(this.top, file), 'utf8'), ''))
      .join('')
  }

  /** What is in `data` or `tmp`, with hidden names. The user's own folder for peers and keys is shared by all runs, and stays. */
  left(folder: 'data' | 'tmp'): string[] {
    return readdirSync(path.join(this.top, folder)).filter((name) => !/^paceline-(peers-)?\d+$/.test(name))
  }

  /** Node itself catches SIGINT and SIGTERM, to reset the terminal. Only Paceline catches SIGHUP. */
  catchesSignals(): boolean {
    const status = fileOf(this.pid, 'status')
    const isRuntime = !/^Name:\s+(sh|setsid)$/m.test(status)
    return isRuntime && /^SigCgt:\s+\w*[13579bdf]$/m.test(status)
  }

  /** The process IDs of the command's own agents. */
  agents(): number[] {
    const children = globSync(`/proc/${this.pid}/task/*/children`).map((file) =>
      orElse(() => readFileSync(file, 'utf8'), ''),
    )
    const pids = children.join(' ').split(' ').filter(Boolean).map(Number)
    return pids.filter((pid) => fileOf(pid, 'cmdline').includes('--await-start'))
  }

  /** All living processes that have inherited the scene's environment. */
  processes(): { readonly pid: number; readonly line: string }[] {
    const pids = readdirSync('/proc').map(Number).filter(Number.isInteger)
    return pids
      .filter((pid) => fileOf(pid, 'environ').includes(`TMPDIR=${this.#env.TMPDIR}\0`))
      .map((pid) => ({ pid, line: fileOf(pid, 'cmdline').replaceAll('\0', ' ') }))
  }

  exists(file: string): boolean {
    return existsSync(path.join(this.top, file))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const watcher of this.#watchers) watcher.close()
    for (const { pid } of this.processes()) orElse(() => process.kill(pid, 'SIGKILL'), false)
    await this.#program?.ended
    rmSync(this.top, { recursive: true, force: true, maxRetries: 5 })
  }
}

/** Empty if the process has ended. */
function fileOf(pid: number, name: string): string {
  return orElse(() => readFileSync(`/proc/${pid}/${name}`, 'utf8'), '')
}
