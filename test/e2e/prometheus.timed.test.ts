/** What a real Prometheus computes from the metrics agrees with summary.json. Skipped if it isn't installed. */

import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import path from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { BIN_BOUNDS_NS } from '../../src/work/results/latency-bins.ts'
import { Cluster, launcher, Program } from './cluster.ts'
import { hold, letGo } from './plans.ts'

const NAMES = ['agent-1', 'agent-2', 'agent-3']
const SECONDS = 20

/** The first stage waits until Prometheus scrapes. */
const planOf = ({ folder }: Cluster) => `
target: null://x/
concurrency: 2
io_rate: { iops: 400, distribution: deterministic }
distributed:
  stages:
    - { name: hold, order: 1, type: custom, command: sh, args: ['-c', 'while [ -e ${folder}/hold-all ]; do sleep 0.1; done'] }
    - { name: write, order: 2, type: execute, duration: ${SECONDS}s, workload: [{ op: put, path: d/, size: 4KiB }] }
`

/** The values of an expression at a time, in seconds since 1970. */
type Query = (expression: string, time?: number) => Promise<number[]>

/** Older versions of Prometheus don't say which port they have got for port 0. */
async function freeAddress(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return `127.0.0.1:${port}`
}

async function startPrometheus({ folder }: Cluster, urls: readonly string[]): Promise<Query> {
  const targets = urls.map((url) => new URL(url).host)
  const job = { job_name: 'paceline', scrape_interval: '1s', static_configs: [{ targets }] }
  await writeFile(path.join(folder, 'prometheus.yml'), JSON.stringify({ scrape_configs: [job] }))
  const address = await freeAddress()
  const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=tsdb', `--web.listen-address=${address}`]
  const server = new Program(['prometheus', ...flags], { cwd: folder, env: process.env })
  onTestFinished(() => server.kill('SIGKILL'))
  const query: Query = async (expression, time = Date.now() / 1000) => {
    const answer = await fetch(`http://${address}/api/v1/query?time=${time}&query=${encodeURIComponent(expression)}`)
    const { data, error } = JSON.parse(await answer.text())
    expect(error, expression).toBeUndefined()
    return data.result.map(({ value }: { value: [number, string] }) => Number(value[1]))
  }
  await vi.waitFor(async () => expect(await query('sum(up)')).toEqual([urls.length]), {
    timeout: 60_000,
    interval: 300,
  })
  return query
}

async function compare(query: Query, { stages }: RunSummary): Promise<void> {
  const [figures] = stages[1]?.ops ?? []
  const startedAt = stages[1]?.agents[0]?.startedAt
  if (figures === undefined || startedAt === undefined) throw new Error('The stage has no results')
  const nearEnd = startedAt / 1000 + SECONDS - 0.5
  for (const counter of ['paceline_operations_total', 'paceline_latency_seconds_count{stage="write",op="put"}']) {
    const [rate = 0] = await query(`sum(rate(${counter}[${SECONDS - 3}s]))`, nearEnd)
    expect(Math.abs(rate / figures.opsPerSecond - 1), counter).toBeLessThan(0.05)
  }
  const latencies = figures.count + (figures.unanswered ?? 0)
  const counted = async () => expect(await query('sum(paceline_latency_seconds_count)')).toEqual([latencies])
  await vi.waitFor(counted, 30_000)
  const [p99 = 0] = await query('histogram_quantile(0.99, sum by (le) (paceline_latency_seconds_bucket))')
  const bin = BIN_BOUNDS_NS.findIndex((bound) => figures.p99Us * 1000 < bound)
  expect(Math.round(p99 * 1e9)).toBeGreaterThanOrEqual(BIN_BOUNDS_NS[bin - 1] ?? 0)
  expect(Math.round(p99 * 1e9)).toBeLessThanOrEqual(BIN_BOUNDS_NS[bin] ?? 0)

  const dashboard = await readFile(new URL('../../examples/grafana-dashboard.json', import.meta.url), 'utf8')
  for (const { title, targets } of JSON.parse(dashboard).panels) {
    for (const { expr } of targets) {
      const values = await query(`last_over_time((${expr.replaceAll('$__rate_interval', '1m')})[5s:1s])`, nearEnd)
      expect(values.filter(Number.isFinite).length, title).toBeGreaterThanOrEqual(title.endsWith('by agent') ? 3 : 1)
    }
  }
}

const hasPrometheus = spawnSync('prometheus', ['--version']).status === 0

describe.runIf(hasPrometheus)('rates, p99 and the dashboard', { timeout: 180_000 }, () => {
  it('are right for three nodes', async () => {
    await using cluster = await Cluster.of(NAMES, { script: launcher, args: ['--http', '127.0.0.1:0'] })
    const urls = cluster.of('node.listening').map(({ http }) => String(http))
    const query = await startPrometheus(cluster, urls)
    const submit = await cluster.submit(planOf(cluster), ['--agents', '3', '--json'])
    expect((await submit.ended).code, submit.stderr).toBe(0)
    await compare(query, JSON.parse(submit.stdout).summary)
  })

  it('are right for `run --http`', { tags: ['soak'] }, async () => {
    await using cluster = await Cluster.create()
    await writeFile(path.join(cluster.folder, 'plan.yaml'), planOf(cluster))
    await hold(cluster, 'all')
    const flags = ['--agents', '3', '--http', '127.0.0.1:0', '--linger', '600', '--json']
    const run = cluster.command(['run', 'plan.yaml', ...flags])
    await run.says('live view: ')
    const query = await startPrometheus(cluster, [/^live view: (\S+)/m.exec(run.stderr)?.[1] ?? ''])
    await letGo(cluster, 'all')
    await run.says('The live view stays open')
    await compare(query, JSON.parse(run.stdout).summary)
    run.kill('SIGINT')
    await run.ended
  })
})
