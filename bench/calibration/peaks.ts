/**
 * Compares the peaks of `paceline profile` with the known limits of the reference storage. Each case takes under a minute.
 *
 *   npm run bench -- peaks [--only PATTERN] [--size 512MiB] [--agents 1] [--out DIR]
 */

import { execFile } from 'node:child_process'
import console from 'node:console'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { fileURLToPath } from 'node:url'
import { parseArgs, promisify } from 'node:util'
import { type RunSummary, readingIn } from '../../src/criteria/mod.ts'
import { BUCKET_ENVIRONMENT, startBucket, warmUpBucket } from './storage/bucket.ts'
import { Service } from './storage/service.ts'
import type { Behavior } from './storage/timetable.ts'

const MIB = 2 ** 20
const TOLERANCE = 0.15
const DEPTH_MAX = 256
const SECONDS_MAX = 60
/** Of one operation. */
const PEAK_BYTES = { 'peak-read': MIB, 'peak-iops': 16 * 1024, 'peak-write': MIB }

const STORAGES: Readonly<Record<string, Behavior>> = {
  '8 slots': { ms: 200, slots: 8 },
  '32 slots': { ms: 200, slots: 32 },
  '128 slots': { ms: 200, slots: 128 },
  '1,024 slots': { ms: 200, slots: 1024 },
  '20 MiB/s': { ms: 50, bytesPerSecond: 20 * MIB },
  'busy above 32': { ms: 200, slots: 32, refuses: true, failStatus: 503 },
}

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    size: { type: 'string', default: '512MiB' },
    agents: { type: 'string', default: '1' },
    out: { type: 'string' },
  },
})

async function profile(behavior: Behavior): Promise<RunSummary> {
  const folder = await mkdtemp(path.join(tmpdir(), 'paceline-peaks-'))
  const { endpoint, close } = await startBucket(new Service({ ...behavior, forgets: '/peak/' }))
  const program = fileURLToPath(new URL('../../bin/paceline.js', import.meta.url))
  const flags = ['--size', values.size, '--agents', values.agents, '--out', values.out ?? folder, '--json']
  const env = { PATH: process.env.PATH, HOME: folder, ...BUCKET_ENVIRONMENT }

  try {
    const args = [program, 'profile', 's3://bucket/', '--endpoint', endpoint, '--set', 'check_puts=false', ...flags]
    const { stdout } = await promisify(execFile)(process.execPath, args, { env, maxBuffer: 64 * MIB })
    return JSON.parse(stdout).summary
  } finally {
    close()
    await rm(folder, { recursive: true })
  }
}

/** Prints a row for each peak. Returns whether all are right. */
async function compare(name: string, behavior: Behavior): Promise<boolean> {
  const { ms, slots = Number.POSITIVE_INFINITY, bytesPerSecond = Number.POSITIVE_INFINITY } = behavior
  const startedAt = performance.now()
  const { answers, verdict } = await profile(behavior)
  const seconds = Math.round((performance.now() - startedAt) / 1000)

  const results = Object.entries(PEAK_BYTES).map(([stage, bytes]) => {
    const peak = answers.find((one) => one.name === stage)?.points.find(({ isChosen }) => isChosen)
    const rate = readingIn(peak?.metrics ?? [], 'ops')?.value ?? Number.NaN
    const limit = Math.min((1000 * slots) / ms, bytesPerSecond / bytes)
    const error = rate / limit - 1

    const isOutOfReach = limit > (1000 * DEPTH_MAX * Number(values.agents)) / ms
    const mayHaveMore = peak?.limitedBy === 'depth' || peak?.limitedBy === 'client'
    const isFound = Math.abs(error) <= TOLERANCE && peak?.limitedBy === 'storage'
    const isRight = (isOutOfReach ? mayHaveMore : isFound) && seconds <= SECONDS_MAX

    const figures = [limit, rate.toFixed(1), `${(100 * error).toFixed(1)} %`, peak?.steps[0]?.value, peak?.limitedBy]
    printRow([name, stage, ...figures, `${seconds} s, ${verdict}`, isRight ? 'right' : 'WRONG'])
    return isRight
  })
  return results.every(Boolean)
}

function printRow(cells: readonly (string | number | undefined)[]): void {
  console.log(`| ${cells.join(' | ')} |`)
}

const cases = Object.entries(STORAGES).filter(([name]) => new RegExp(values.only).test(name))
if (cases.length === 0) throw new Error(`--only matches none of these: ${Object.keys(STORAGES).join('; ')}`)

const titles = ['storage', 'stage', 'true ops/s', 'measured', 'error', 'depth', 'limited by', 'profile', 'result']
printRow(titles)
printRow(titles.map(() => '---'))

await warmUpBucket()
for (const [name, behavior] of cases) {
  if (!(await compare(name, behavior))) process.exitCode = 1
}
