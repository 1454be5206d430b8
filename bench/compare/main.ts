/**
 * How often `paceline report --compare --fail-above 10%` is right, on a server with a fixed service time.
 *
 *   npm run bench -- compare [--pairs 50] [--seconds 15] [--service 50] [--slower 20] [--together 10]
 *
 * Runs are stages of long plans, because starting Paceline takes longer than they do. Each is compared with the next equal one, and
 * with one on a server that needs `slower` percent longer. `service` is in ms, `together` the number of plans at the same time.
 * Prints the number of alarms in both cases.
 */

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseArgs, promisify } from 'node:util'
import { compareMany, measuredRun } from '../../src/report/mod.ts'
import { type RunSummary, readSummary, readTotals, type StageTotal } from '../../src/results/mod.ts'

const { values } = parseArgs({
  options: {
    pairs: { type: 'string', default: '50' },
    seconds: { type: 'string', default: '15' },
    service: { type: 'string', default: '50' },
    slower: { type: 'string', default: '20' },
    together: { type: 'string', default: '10' },
  },
})
const PROGRAM = path.join(import.meta.dirname, '../../src/cli/main.ts')
const CREDENTIALS = { AWS_ACCESS_KEY_ID: 'AKTEST', AWS_SECRET_ACCESS_KEY: 'a-secret', AWS_REGION: 'us-east-1' }
const LIMIT = 0.1
const folder = await mkdtemp(path.join(tmpdir(), 'paceline-compare-'))

/** An S3 server that serves one request after another. Others wait meanwhile, so it is busy even if the client pauses. */
async function startServer(): Promise<number> {
  let freeAt = 0
  const server = createServer({ noDelay: true }, (request, response) => {
    request.resume()
    const factor = request.url?.includes('slower') ? 1 + Number(values.slower) / 100 : 1
    freeAt = Math.max(freeAt, performance.now()) + Number(values.service) * factor
    const waitMs = Math.max(0, freeAt - performance.now())
    setTimeout(() => response.writeHead(200, { etag: '"tag"', 'content-length': 0 }).end(), waitMs)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  server.unref()
  return (server.address() as AddressInfo).port
}

/** Stages on the usual server and on the slower one in turn. */
function planOf(pairs: number): string {
  const stages = Array.from({ length: 2 * pairs + 1 }, (_, at) => {
    const workload = `[{ op: put, path: ${at % 2 === 0 ? 'usual' : 'slower'}/, size: 1KiB }]`
    return `    - { name: run-${at}, order: ${at + 1}, type: execute, duration: ${values.seconds}s, workload: ${workload} }`
  })
  return `target: s3://bench/
concurrency: 64
warmup_period: 5s
distributed:
  stages:
${stages.join('\n')}
`
}

interface Run {
  readonly summary: RunSummary
  readonly totals: readonly StageTotal[]
}

/** The results as if each stage were a run. */
async function runsIn(dir: string): Promise<Run[]> {
  const summary = await readSummary(dir)
  const totals = await readTotals(dir, summary)
  // A comparison pairs the stages of two runs by these names.
  const answers = summary.answers.map((answer) => ({
    ...answer,
    points: answer.points.map((point) => ({ ...point, part: 'write' })),
  }))
  return summary.stages.map((stage) => ({
    summary: { ...summary, answers, stages: [{ ...stage, name: 'write' }] },
    totals: totals.filter(({ sequence }) => sequence === stage.sequence),
  }))
}

const alarms = { equal: 0, slower: 0 }

function compare(kind: keyof typeof alarms, base: Run | undefined, other: Run | undefined): void {
  if (base === undefined || other === undefined) throw new Error('A run is missing')
  const runs = [base, other].map(({ summary, totals }) => measuredRun(summary, { totals }))
  const { table, exit } = compareMany(runs, { failAbove: LIMIT })
  const figures = table.rows.filter(({ name }) => name === 'IOPS' || name === 'p99')
  if (figures.length === 0) throw new Error('The comparison has no figures, so it could raise no alarm')

  const percent = (share: number | null = null) => (share === null ? 'unknown' : `${(100 * share).toFixed(1)} %`)
  const texts = figures.map(({ name, cells }) => `${name} ${percent(cells[1]?.difference?.change)}`)
  const isWorse = exit === 7
  console.log(`${kind}: ${texts.join(', ')}${isWorse ? ': alarm' : ''}`)
  if (isWorse) alarms[kind] += 1
}

async function comparePairs(name: string, pairs: number): Promise<void> {
  const out = path.join(folder, name)
  const plan = path.join(folder, `${name}.yaml`)
  await writeFile(plan, planOf(pairs))
  const endpoint = `http://127.0.0.1:${await startServer()}`
  const args = [PROGRAM, 'run', plan, '--agents', '1', '--endpoint', endpoint, '--out', out]
  await promisify(execFile)(process.execPath, args, { cwd: folder, env: { ...process.env, ...CREDENTIALS } })
  const runs = await runsIn(path.join(out, (await readdir(out))[0] ?? ''))
  for (let at = 0; at < 2 * pairs; at += 2) {
    compare('slower', runs[at], runs[at + 1])
    compare('equal', runs[at], runs[at + 2])
  }
}

try {
  const together = Number(values.together)
  const shares = Array.from({ length: together }, (_, at) => Math.floor((Number(values.pairs) + at) / together))
  await Promise.all(shares.map((pairs, at) => comparePairs(`plan-${at}`, pairs)))
  console.log(`${values.pairs} pairs of equal runs: ${alarms.equal} alarms`)
  console.log(`${values.pairs} runs on a server that is ${values.slower} % slower: ${alarms.slower} alarms`)
} finally {
  await rm(folder, { recursive: true, force: true })
}
