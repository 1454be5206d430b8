/** Runs one job with its tool, or with Paceline. */

import { execFile } from 'node:child_process'
import { globSync } from 'node:fs'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { RunSummary } from '../../src/criteria/mod.ts'
import type { Request } from '../calibration/storage/remote-folder.ts'
import { type Job, LANES, textsOf } from './jobs.ts'

export interface Setting {
  readonly folder: string
  /** It stays empty unless the folder is on the reference storage. */
  readonly log: readonly Request[]
  /** For each lane. */
  readonly names: number
  readonly signal?: AbortSignal
}

/** One phase. */
export interface Measured {
  readonly opsPerSecond: number
  /** For each operation, by their kind. */
  readonly requests: Readonly<Record<string, number>>
}

const PACELINE = fileURLToPath(new URL('../../bin/paceline.js', import.meta.url))
/** Open MPI refuses root, and more ranks than cores. */
const MPI_ENVIRONMENT = {
  OMPI_ALLOW_RUN_AS_ROOT: '1',
  OMPI_ALLOW_RUN_AS_ROOT_CONFIRM: '1',
  OMPI_MCA_rmaps_base_oversubscribe: '1',
}

export async function measureTool(job: Job, { folder, log, names, signal }: Setting): Promise<Measured[]> {
  const measured: Measured[] = []
  for (const [at, words] of textsOf(job, names, folder).commands.entries()) {
    const before = log.length
    const output = await outputOf(words, signal)
    const left = log.slice(before).filter((request) => job.items.test(request.path))

    for (const { stage, rate, endsWith } of job.phases.filter(({ command = 0 }) => command === at)) {
      const opsPerSecond = Number(rate.exec(output)?.[1])
      if (!(opsPerSecond > 0)) throw new Error(`${words.join(' ')} has printed no rate for ${stage}:\n${output}`)

      // The tools don't say when a phase ends, but their last operation shows it.
      const ends = left.filter(({ kind }) => kind === endsWith).slice(0, job.isOnNames ? LANES * names : undefined)
      const own = left.splice(0, left.indexOf(ends.at(-1) as Request) + 1)
      measured.push({ opsPerSecond, requests: perOperation(own, ends.length) })
    }
  }
  return measured
}

export async function measurePaceline(job: Job, { folder, log, names, signal }: Setting): Promise<Measured[]> {
  const { stages } = await summaryOf(textsOf(job, names, folder).plan, signal)

  return job.phases.map((phase) => {
    const stage = stages.find(({ name }) => name === phase.stage || name === `${phase.stage}-epoch-1`)
    const agent = stage?.agents[0]
    const figures = stage?.ops[0]
    if (agent === undefined || figures === undefined) throw new Error(`The results have no stage ${phase.stage}.`)
    if (figures.errors > 0) throw new Error(`${figures.errors} operations have failed in ${phase.stage}.`)

    const endedAt = agent.startedAt + 1000 * agent.seconds
    const own = log.filter(({ arrivedAt }) => agent.startedAt <= arrivedAt && arrivedAt < endedAt)
    return { opsPerSecond: figures.opsPerSecond, requests: perOperation(own, figures.count) }
  })
}

async function summaryOf(plan: string, signal?: AbortSignal): Promise<RunSummary> {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-peers-'))
  try {
    const planFile = path.join(out, 'plan.yaml')
    await writeFile(planFile, plan)
    await outputOf([process.execPath, PACELINE, 'run', planFile, '--agents', '1', '--out', out], signal)

    const [file = 'summary.json'] = globSync('*/summary.json', { cwd: out })
    return JSON.parse(await readFile(path.join(out, file), 'utf8'))
  } finally {
    await rm(out, { recursive: true })
  }
}

/** After a stop it still waits for the program, whose folder is removed next. */
async function outputOf([program = '', ...args]: readonly string[], signal?: AbortSignal): Promise<string> {
  signal?.throwIfAborted()
  const running = promisify(execFile)(program, args, { env: { ...process.env, ...MPI_ENVIRONMENT } })
  const stop = (): boolean => running.child.kill()
  signal?.addEventListener('abort', stop)

  try {
    return (await running).stdout
  } catch (error) {
    const { message, stdout = '' } = error as Error & { stdout?: string }
    throw new Error(message + stdout)
  } finally {
    signal?.removeEventListener('abort', stop)
  }
}

function perOperation(requests: readonly Request[], operations: number): Measured['requests'] {
  const byKind = Map.groupBy(requests, ({ kind }) => kind)
  return Object.fromEntries([...byKind].map(([kind, same]) => [kind, same.length / operations]))
}
