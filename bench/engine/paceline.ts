/** The same case as a plan for `paceline run`, with one agent. */

import { execFile } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { readSummary } from '../../src/results/mod.ts'
import { sum } from '../statistics.ts'
import { type Case, FIXED_RATE, FOLDERS, MIB, READ_FILES, WRITE_BYTES, WRITE_OBJECT_BYTES } from './cases.ts'
import { type Figures, figuresSchema, type Timing } from './figures.ts'

const root = path.join(import.meta.dirname ?? 'bench/engine', '../..')

/** `runtime`: the program, with its arguments before the script. */
export async function runPaceline(
  runtime: readonly string[],
  one: Case,
  folder: string,
  timing: Timing,
  checkout = root,
): Promise<Figures> {
  const [program = '', ...flags] = runtime
  const run = (...args: string[]) =>
    promisify(execFile)(program, [...flags, ...args], { maxBuffer: 16 * MIB, cwd: checkout })
  if (one.kind === 'start') {
    const { stdout } = await run(path.join(checkout, 'bench/engine/start.ts'), String(one.threads))
    return figuresSchema.parse(JSON.parse(stdout))
  }
  const scratch = mkdtempSync(path.join(os.tmpdir(), 'paceline-bench-'))
  try {
    writeFileSync(`${scratch}/plan.yaml`, JSON.stringify(planOf(one, folder, timing)))
    await run(
      path.join(checkout, 'bin/paceline.js'),
      'run',
      `${scratch}/plan.yaml`,
      '--agents',
      '1',
      '--out',
      `${scratch}/out`,
    )
    return await figuresIn(`${scratch}/out/${readdirSync(`${scratch}/out`)[0]}`)
  } finally {
    rmSync(scratch, { recursive: true })
  }
}

/** Of the last stage. The CPU time is that of the whole agent. */
async function figuresIn(results: string): Promise<Figures> {
  const agent = (await readSummary(results)).stages.at(-1)?.agents[0]
  if (agent === undefined || agent.ops.some(({ errors }) => errors > 0)) throw new Error('The stage had errors')
  const [ops, bytes] = [sum(agent.ops.map(({ count }) => count)), sum(agent.ops.map(({ bytes }) => bytes))]
  const cpuMs = (agent.cpu.process ?? 0) * os.availableParallelism() * (agent.endedAt - agent.startedAt)
  return {
    ops,
    bytes,
    seconds: agent.seconds,
    cpuUsPerOp: (1000 * cpuMs) / Math.max(1, ops + (agent.warmup?.ops ?? 0)),
  }
}

export function planOf(
  one: Exclude<Case, { kind: 'start' }>,
  folder: string,
  { seconds, warmupSeconds }: Timing,
): object {
  const timed = (workload: object[], more = {}): object => ({
    ...{ type: 'execute', duration: `${1000 * seconds}ms`, warmup_period: `${1000 * warmupSeconds}ms` },
    ...{ workload, ...more },
  })
  const create = (count: number, size: number): object => ({ type: 'prepare', ensure_objects: [{ count, size }] })
  const blocks = (writePercent: number, skew?: object): object[] =>
    [
      { op: 'read', path: '*', weight: 100 - writePercent, skew },
      { op: 'write', path: '*', weight: writePercent },
    ].filter(({ weight }) => weight > 0)
  const stagesOf = (): object[] => {
    if (one.kind === 'write') {
      const write = create(WRITE_BYTES / WRITE_OBJECT_BYTES, WRITE_OBJECT_BYTES)
      // The plan does what pages.ts does for the others: the second that it takes to start would undo that.
      return one.direct ? [write] : [write, { type: 'cleanup' }, write]
    }
    if (one.kind === 'folders') return [{ type: 'hybrid', expected_tasks: FOLDERS, workload: [{ op: 'mkdir' }] }]
    if (one.kind === 'null')
      return [
        timed([
          { op: 'read', weight: 70 },
          { op: 'stat', weight: 30 },
        ]),
      ]
    if (one.kind === 'read') {
      const rate = one.hasRate ? { io_rate: { iops: FIXED_RATE, distribution: 'fixed' } } : {}
      const measured = timed(one.random ? blocks(one.writePercent ?? 0, one.skew) : [{ op: 'get', path: '*' }], rate)
      // The prepare finds the files, and keeps them.
      return one.isListed ? [measured] : [create(READ_FILES.count, READ_FILES.bytes), measured]
    }
    const made = create(one.files.count, one.step === 'create-empty' ? 0 : one.files.bytes)
    if (one.step === 'create' || one.step === 'create-empty') return [made]
    return [
      made,
      one.step === 'delete' ? { type: 'cleanup' } : timed([{ op: one.step === 'stat' ? 'stat' : 'get', path: '*' }]),
    ]
  }
  return {
    target: one.kind === 'null' ? 'null://bench/' : `${one.direct ? 'direct' : 'file'}://${folder}`,
    concurrency: one.threads,
    distributed: { stages: stagesOf().map((stage, at) => ({ name: `stage-${at}`, order: at + 1, ...stage })) },
  }
}
