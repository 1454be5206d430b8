/** Local runs that are interrupted and resumed. */

import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, vi } from 'vitest'
import { type ReadAttempt, type RunSummary, readAttempt, readSummary } from '../../../src/results/mod.ts'
import { BUCKET_ENVIRONMENT, Bucket } from '../../bucket/bucket.ts'
import type { Served } from '../../bucket/service.ts'
import { Cluster, type PeerOptions, type Program } from '../cluster.ts'

export const TARGET = 's3://bucket/bench/'
export const KEYS = { ...BUCKET_ENVIRONMENT, AWS_REGION: 'us-east-1' }

export const FILL = '{ name: fill, type: prepare, ensure_objects: [{ base_uri: data/, count: 20, size: 4KiB }] }'
export const CLEAN = '{ name: clean, type: cleanup }'

export function planOf(stages: readonly string[], target = TARGET): string {
  // A plan that reads nothing can't have verify.
  const verify = stages.some((stage) => /op: (get|read)|type: checkpoint/.test(stage))
  const head = `target: ${target}\nverify: ${verify}\nconcurrency: 2\nstages:\n  - { name: check, type: validation }\n`
  return head + stages.map((stage) => `  - ${stage}\n`).join('')
}

/** Step N puts objects of N KiB, so a bucket's log tells the steps apart. */
export const CURVE = planOf([
  FILL,
  `{ name: curve, type: hybrid, expected_tasks: 6, io_rate: { iops: 40, distribution: fixed }, workload: [{ op: put, path: new/, size: 1KiB }],
      steps: { size: [1KiB, 2KiB, 3KiB, 4KiB, 5KiB, 6KiB, 7KiB, 8KiB, 9KiB, 10KiB] } }`,
  '{ name: back, type: execute, epochs: 1, workload: [{ op: get, path: "new/*" }, { op: get, path: "data/*" }] }',
  CLEAN,
])

export const isInStep = (step: number, { op, name, size }: Served): boolean =>
  op === 'put' && name.startsWith('new/obj_') && size === step * 1024

/** `before`, `after`: what the bucket has served up to the interruption in step 7, and since. */
export function expectWholeCurve(run: RunSummary, before: readonly Served[], after: readonly Served[]): void {
  const steps = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
  const putsIn = (log: readonly Served[]): number[] =>
    steps.map((step) => log.filter((one) => isInStep(step, one)).length)
  const all = 6 * run.agents.length

  expect(putsIn(before).slice(0, 6)).toEqual(Array(6).fill(all))
  expect(putsIn(after)).toEqual([0, 0, 0, 0, 0, 0, all, all, all, all])
  expect(after.filter(({ op, name }) => op === 'put' && name.startsWith('data/prepared'))).toEqual([])
  const names = [...before, ...after].filter((one) => isInStep(7, one)).map(({ name }) => name)
  expect(new Set(names).size).toBe(names.length)

  expect(run.stages.slice(2, 12).map(({ ops }) => ops[0]?.count)).toEqual(Array(10).fill(all))
  expect(run.answers[0]?.points).toHaveLength(10)
  expect([run.status, run.resumed?.at(-1)?.sequence]).toEqual(['completed', 9])
  expect(objections(run)).toEqual([])
  expect(after.at(-1)?.stored).toBe(0)
}

/** These judge the machine, which is busy. */
const MACHINE_CHECKS = ['reached_storage', 'client_had_room', 'rate_reached', 'in_step', 'no_pause']

export function objections({ checks }: RunSummary): string[] {
  const lowering = checks.filter(({ name, verdict }) => verdict !== 'passed' && !MACHINE_CHECKS.includes(name))
  return [...new Set(lowering.flatMap(({ causes }) => causes.map(({ code }) => code)))]
}

/** A checksum for each file. */
export function filesIn(dir: string): Record<string, string> {
  const names = readdirSync(dir, { recursive: true, encoding: 'utf8' })
  const files = names.filter((name) => statSync(path.join(dir, name)).isFile())
  const hashOf = (name: string) =>
    createHash('sha256')
      .update(readFileSync(path.join(dir, name)))
      .digest('hex')
  return Object.fromEntries(files.map((name) => [name, hashOf(name)]))
}

/** The words of the printed command, without the program. */
export function offeredIn(text: string): string[] {
  const words = /^ {2}paceline (\w+ --resume .*)$/m.exec(text)?.[1]
  expect(words, text).toBeDefined()
  return words?.split(' ') ?? []
}

export async function expectRefusal(command: Program, exit: number, words: string): Promise<void> {
  expect((await command.ended).code, command.stderr).toBe(exit)
  expect(command.stderr.replace(/\s+/g, ' ')).toContain(words)
}

export async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
  await vi.waitUntil(holds, { timeout: 60_000, interval: 20 })
}

/** None of the processes may notice the end of another. */
export function killAll({ process: { pid = 0 } }: Program): void {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean).map(Number)
  for (const signal of ['SIGSTOP', 'SIGKILL']) for (const one of [...children, pid]) process.kill(one, signal)
}

export class Runs implements AsyncDisposable {
  readonly cluster: Cluster
  readonly bucket: Bucket
  /** The environment names this one, so a resumed run that forgets its endpoint goes there. */
  readonly other: Bucket

  private constructor(cluster: Cluster, bucket: Bucket, other: Bucket) {
    this.other = other
    this.cluster = cluster
    this.bucket = bucket
    mkdirSync(path.join(cluster.folder, 'temp'))
  }

  static async create(): Promise<Runs> {
    return new Runs(
      await Cluster.create(),
      await Bucket.start({ folder: 'bench/' }),
      await Bucket.start({ folder: 'bench/' }),
    )
  }

  command(words: readonly string[], options: PeerOptions = {}): Program {
    const env = { ...KEYS, AWS_ENDPOINT_URL: this.other.endpoint, TMPDIR: path.join(this.cluster.folder, 'temp') }
    return this.cluster.command(words, { ...options, env: { ...env, ...options.env } })
  }

  start(plan: string, ...flags: readonly string[]): Program {
    writeFileSync(path.join(this.cluster.folder, 'plan.yaml'), plan)
    return this.command(['run', 'plan.yaml', '--agents', '2', '--endpoint', this.bucket.endpoint, ...flags])
  }

  resume(...flags: readonly string[]): Program {
    return this.command(['run', '--resume', this.newest, ...flags])
  }

  /** Kills all processes when the bucket has served such a request, and before it answers. */
  async killAt(run: Program, matches: (served: Served) => boolean): Promise<void> {
    this.bucket.onServed = (served) => {
      if (!matches(served)) return
      this.bucket.onServed = () => {}
      killAll(run)
    }
    expect((await run.ended).signal, run.stderr).toBe('SIGKILL')
  }

  get newest(): string {
    const out = path.join(this.cluster.folder, 'results')
    return path.join(out, readdirSync(out).sort().at(-1) ?? '')
  }

  /** What the newest folder knows; null if it can't be read yet. */
  async soFar(): Promise<ReadAttempt | null> {
    try {
      return await readAttempt(this.newest)
    } catch {
      return null
    }
  }

  /** Waits for its end with this exit code, and gives the newest results. */
  async end(run: Program, exit: number): Promise<RunSummary> {
    expect((await run.ended).code, run.stdout + run.stderr).toBe(exit)
    return await readSummary(this.newest)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]()
    await this.bucket[Symbol.asyncDispose]()
    await this.other[Symbol.asyncDispose]()
  }
}
