/** A real Slurm or Kubernetes on this machine, started by the scripts in this folder, and Paceline commands in its network. */

import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { chmodSync, copyFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, vi } from 'vitest'
import { sum } from '../../src/shared/numbers.ts'
import { Program } from '../e2e/cluster.ts'
import { buildExecutable } from '../e2e/executable.ts'
import { whyNoNamespaces } from '../hosts/netns.ts'

export const noLab = whyNoNamespaces()
export const UP_MS = 900_000
export const WAIT = { timeout: 120_000, interval: 200 }

export function planOn(target: string, duration: string, policy = 'all_or_nothing'): string {
  return `
target: ${target}
concurrency: 1
io_rate: { iops: 50 }
distributed:
  barrier_sync: { type: ${policy} }
  stages:
    - { name: first, order: 1, type: execute, duration: ${duration}, workload: [{ op: put, path: a/, size: 4KiB }] }
    - { name: second, order: 2, type: execute, duration: 1s, workload: [{ op: put, path: a/, size: 4KiB }] }
`
}

export const WORK_ADDED = 'missed the end of the plan, and was added'

/** Returns a command that sends a signal to the agent of the node or pod in which it runs. Each has its own process numbers. */
export function signalToAgent(signal: string): string[] {
  return ['sh', '-c', `kill -${signal} $(grep -ls -e "--stop-on-e[o]f" /proc/[0-9]*/cmdline | cut -d / -f 3)`]
}

function filesIn(folder: string): number {
  return readdirSync(folder, { recursive: true, withFileTypes: true }).filter((one) => one.isFile()).length
}

export class Lab {
  /** Not in the temp folder of the user, which each host may replace with its own. */
  readonly folder = mkdtempSync('/tmp/pl-lab-')
  /** A copy, because the hosts have their own /var/tmp, where the checkout may be. */
  readonly executable = path.join(this.folder, 'paceline')
  readonly #script: string
  readonly #env: NodeJS.ProcessEnv

  constructor(kind: 'slurm' | 'kubernetes') {
    chmodSync(this.folder, 0o755)
    copyFileSync(buildExecutable(), this.executable)
    this.#script = path.join(import.meta.dirname ?? 'test/clusters', `${kind}.sh`)
    const cache = path.join(this.folder, 'cache')
    this.#env = { ...process.env, LAB: `pl${randomBytes(2).toString('hex')}`, XDG_CACHE_HOME: cache }
  }

  /** Runs a command of the lab's script, and returns what it prints. */
  async do(...args: readonly string[]): Promise<string> {
    return (await promisify(execFile)(this.#script, [...args], { cwd: this.folder, env: this.#env })).stdout.trim()
  }

  async down(): Promise<void> {
    await this.do('down')
    rmSync(this.folder, { recursive: true, force: true })
  }

  /** Starts a command on the login host, with `plan` as plan.yaml and an empty result folder. */
  start(plan: string, words: readonly string[]): Program {
    writeFileSync(path.join(this.folder, 'plan.yaml'), plan)
    rmSync(path.join(this.folder, 'results'), { recursive: true, force: true })
    const writesPid = ['sh', '-c', 'echo $$ > pid; exec "$@"', 'sh']
    return new Program([this.#script, 'run', ...writesPid, ...words], { cwd: this.folder, env: this.#env })
  }

  /** Forgets a detached run, as another machine wouldn't know it. Then asks for a wrong ID, and types the lines that stop and fetch the run. */
  async stopForgotten(runId: string, flags: readonly string[]): Promise<void> {
    rmSync(path.join(this.folder, 'cache/paceline/detached'), { recursive: true })
    const asked = this.start('', [this.executable, 'run', '--attach', 'wrong', ...flags])
    await endsWith(asked, 4)
    const printed = (name: string) => new RegExp(`"paceline (${name} [^"]+)"`).exec(asked.stderr)?.[1]?.split(' ') ?? []

    expect(await this.do('run', this.executable, ...printed('abort')), asked.stderr).toBe(
      `run ${runId}: plan 1 aborted: aborted by hand`,
    )
    await endsWith(this.start('', [this.executable, ...printed('run')]), 1)
    expect(this.summary().status).toBe('aborted')
  }

  /** Runs a plan with `--http`, and reads the page and the metrics on the login host. `flags`: those of the launcher. */
  async expectServed(flags: readonly string[]): Promise<void> {
    const http = ['--http', '127.0.0.1:0', '--linger', '10m']
    const started = this.start(planOn('null://x/', '15s'), [this.executable, 'run', 'plan.yaml', ...flags, ...http])
    await hasStarted(started)
    const url = /^live view: (\S+)$/m.exec(started.stderr)?.[1]
    const read = (page: string): Promise<string> => this.do('run', 'curl', '-sf', `${url}${page}`)
    const counts = async (): Promise<number[]> =>
      [...(await read('/metrics')).matchAll(/^paceline_operations_total\S+ (\d+)$/gm)].map(([, count]) => Number(count))

    await vi.waitFor(async () => expect((await counts()).filter((count) => count > 0)).toHaveLength(3), WAIT)
    expect(await read('/metrics')).toContain('paceline_plan_running 1')
    expect(await read('/')).toContain('host-grid')

    await started.says('The live view stays open')
    const figures = this.summary().stages.flatMap(({ ops }) => ops)
    expect(sum(await counts())).toBe(sum(figures, ({ count }) => count))
    await this.interrupt()
    await endsWith(started, 0)
  }

  /** Presses Ctrl-C for the last command, which has its own process numbers. */
  async interrupt(): Promise<void> {
    await this.do('run', 'sh', '-c', 'kill -INT "$(cat pid)"')
  }

  /** Presses Ctrl-C while an agent is frozen, and lets it go on once the command has written its results. `data`: the folder of the puts. */
  async interruptWithout(run: Program, data: string, signalAgent: (signal: string) => Promise<unknown>): Promise<void> {
    await hasStarted(run)
    await vi.waitFor(() => expect(filesIn(data)).toBeGreaterThan(300), WAIT)

    await signalAgent('STOP')
    try {
      await this.interrupt()
      await vi.waitFor(() => expect(this.summary().status, run.stderr).toBe('aborted'), WAIT)
    } finally {
      await signalAgent('CONT')
    }
  }

  /** The results of an aborted plan count each file in `data` once, and know that all agents have stopped. */
  expectAllPuts(data: string): void {
    const { status, stages, mayStillWork } = this.summary()
    expect([status, mayStillWork, stages.at(-1)?.ops[0]?.count]).toEqual(['aborted', [], filesIn(data)])
  }

  /** The summary of the only result folder. */
  summary(): {
    status: string
    agents: string[]
    stages: { counted: string[]; ops: { count: number }[] }[]
    checks?: object[]
    mayStillWork?: object[]
  } {
    return JSON.parse(readFileSync(path.join(this.results(), 'summary.json'), 'utf8'))
  }

  results(): string {
    const folders = readdirSync(path.join(this.folder, 'results'))
    expect(folders).toHaveLength(1)
    return path.join(this.folder, 'results', folders[0] ?? '')
  }
}

export async function hasStarted(run: Program): Promise<void> {
  const hasSaid = () => expect(run.stderr).toContain('(first): started')
  await vi.waitFor(() => run.end ?? hasSaid(), WAIT)
  hasSaid()
}

export async function endsWith(run: Program, code: number): Promise<void> {
  expect((await run.ended).code, run.stdout + run.stderr).toBe(code)
}
