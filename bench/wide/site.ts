/** Where a job runs: its folders, its bucket, and the way to run and time its commands. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import process from 'node:process'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { childrenCpuMs } from '../cost.ts'
import { KEYS } from '../s3/servers.ts'
import { TreeCpu } from '../tree-cpu.ts'
import type { Installation } from './forms.ts'

/** A command that takes this long hangs. */
const COMMAND_MS_MAX = 180_000

export interface Ended {
  readonly stdout: string
  readonly seconds: number
  /** Of the command and all that it has started. */
  readonly cpuSeconds: number
  readonly overTime: TreeCpu
}

export interface SiteOptions {
  /** A folder for this installation alone. */
  readonly home: string
  readonly installation: Installation
  readonly endpoint: string
  /** Multiplies all counts and durations. */
  readonly scale: number
  readonly stop: AbortSignal
}

export class Site {
  /** Empty at the start of each job. */
  readonly scratch: string
  /** The target of loads on files, inside `scratch`. */
  readonly data: string
  readonly home: string
  readonly checkout: string
  readonly endpoint: string
  /** Whether this version knows the key `check_puts`. */
  readonly checksPuts: boolean
  readonly #options: SiteOptions
  readonly #kept = new Map<string, Promise<unknown>>()

  constructor(options: SiteOptions) {
    this.#options = options
    this.home = options.home
    this.checkout = options.installation.checkout
    this.endpoint = options.endpoint
    this.checksPuts = existsSync(path.join(this.checkout, 'src/work/results/put-check.ts'))
    this.scratch = path.join(options.home, 'job')
    this.data = path.join(this.scratch, 'data')
  }

  /** Removes what a job has left. */
  clear(): void {
    rmSync(this.scratch, { recursive: true, force: true })
    mkdirSync(this.data, { recursive: true })
  }

  scaled(count: number): number {
    return Math.ceil(count * this.#options.scale)
  }

  /** Returns a scaled duration as flags and plans have it. */
  duration(seconds: number): string {
    return `${this.scaled(1000 * seconds)}ms`
  }

  /** Writes a file for this job, and returns its path. */
  write(name: string, contents: string): string {
    const file = path.join(this.scratch, name)
    writeFileSync(file, contents)
    return file
  }

  /** Makes something that several jobs need only once. Its files belong into `home`. */
  keep<T>(name: string, make: () => Promise<T>): Promise<T> {
    return this.#kept.getOrInsertComputed(name, make) as Promise<T>
  }

  paceline(words: readonly string[], exitCodes?: readonly number[]): Promise<Ended> {
    return this.run([...this.#options.installation.words, ...words], exitCodes)
  }

  /** Runs one of the scripts beside this file, and returns what it has printed as JSON. */
  async script<T>(name: string, ...words: readonly (string | number)[]): Promise<T> {
    const { stdout } = await this.run([
      process.execPath,
      fileURLToPath(new URL(name, import.meta.url)),
      ...words.map(String),
    ])
    return JSON.parse(stdout)
  }

  /** Throws unless the command ends with one of `exitCodes`. It gets none of the user's settings and credentials. Run only one at a time. */
  async run([program = '', ...words]: readonly string[], exitCodes: readonly number[] = [0]): Promise<Ended> {
    const env = {
      ...KEYS,
      PATH: process.env.PATH,
      HOME: this.home,
      TMPDIR: this.home,
      AWS_EC2_METADATA_DISABLED: 'true',
      AZURE_STORAGE_KEY: btoa('nothing-secret'),
      STORAGE_EMULATOR_HOST: this.endpoint,
      DENO_NO_UPDATE_CHECK: '1',
    }
    const [beganAt, cpuMsBefore] = [performance.now(), childrenCpuMs()]
    const child = spawn(program, words, { cwd: this.scratch, env, stdio: ['ignore', 'pipe', 'pipe'] })
    await once(child, 'spawn')

    const overTime = new TreeCpu(child.pid ?? 0)
    const end = (): void => void child.kill('SIGINT')
    const timer = setTimeout(end, COMMAND_MS_MAX)
    this.#options.stop.addEventListener('abort', end)
    const [stdout, stderr, [code, signal]] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'exit'),
    ])
    const [seconds, cpuSeconds] = [(performance.now() - beganAt) / 1000, (childrenCpuMs() - cpuMsBefore) / 1000]
    overTime.stop()
    clearTimeout(timer)
    this.#options.stop.removeEventListener('abort', end)

    if (exitCodes.includes(code)) return { stdout, seconds, cpuSeconds, overTime }
    const lastWords = [stdout.trim().slice(-1200), stderr.trim().slice(-400)].filter(Boolean).join('\n')
    throw new Error(`${[program, ...words].join(' ')} ended with ${code ?? signal}:\n${lastWords}`)
  }
}
