/** A real Prometheus scrapes the command during a load on five SSH hosts, whatever happens to the followed agent and to the command. */

import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { putNames } from '../../src/work/objects/collections.ts'
import { launcher } from '../e2e/cluster.ts'
import { type Running, SshHosts, watch, whyNoSsh } from './ssh-hosts.ts'

const hasPrometheus = spawnSync('prometheus', ['--version']).status === 0
const WAIT = { timeout: 120_000, interval: 1000 }
const TOKEN = 'long-enough-for-anybody'
/** The user's machine has a network of its own, so these ports are free. */
const [COMMAND, PROMETHEUS] = ['127.0.0.1:9464', '127.0.0.1:9090']
const HTTP = ['--http', '0.0.0.0:9464', '--http-token-file', 'token']
/** Of each host. */
const RATE = 10
/** A killed agent may take the work of this time with it. */
const LOST_SECONDS = 2

interface Series {
  readonly metric: Readonly<Record<string, string>>
  readonly value: readonly [number, string]
}

describe.skipIf(whyNoSsh() !== null || !hasPrometheus)('Prometheus scrapes the command', { timeout: 400_000 }, () => {
  let set: SshHosts
  let storage: string
  let prometheus: Running

  const onLaptop = (program: string, ...words: string[]): Running =>
    watch(set.net.spawn(set.net.hub, program, words, { cwd: set.folder, stdio: ['ignore', 'pipe', 'pipe'] }))
  const curl = async (...words: string[]): Promise<string> => (await onLaptop('curl', '-s', ...words).ended).text
  const paceline = (...words: string[]): Running => set.start([process.execPath, launcher], [...words, ...HTTP])

  async function query(expression: string): Promise<Series[]> {
    const answer = JSON.parse(await curl(`${PROMETHEUS}/api/v1/query`, '--data-urlencode', `query=${expression}`))
    expect(answer.error, expression).toBeUndefined()
    return answer.data.result
  }
  const numberOf = async (expression: string): Promise<number> => Number((await query(expression))[0]?.value[1])

  /** Waits until Prometheus has seen this much more work than now. */
  async function untilCounted(more: number, run: Running): Promise<void> {
    const total = (): Promise<number> => numberOf('sum(paceline_operations_total)')
    const first = await vi.waitUntil(total, WAIT)
    await vi.waitFor(async () => expect(await total(), run.text()).toBeGreaterThan(first + more), WAIT)
  }
  const untilDown = (): Promise<void> => vi.waitFor(async () => expect(await numberOf('up')).toBe(0), WAIT)

  /** No process of the command can say goodbye. */
  function cutPowerOfLaptop(): void {
    const { stdout } = spawnSync('ip', ['netns', 'pids', set.net.hub.namespace], { encoding: 'utf8' })
    const pids = stdout.split('\n').filter((pid) => pid !== '' && Number(pid) !== prometheus.child.pid)
    for (const signal of ['STOP', 'KILL']) spawnSync('sh', ['-c', `kill -s ${signal} "$@"`, 'sh', ...pids])
  }

  beforeAll(async () => {
    set = await SshHosts.create(5)
    // Each host has its own /tmp.
    storage = mkdtempSync('/var/tmp/pl-watched-')

    const scraped = { static_configs: [{ targets: [COMMAND] }], authorization: { credentials_file: 'token' } }
    const config = { scrape_configs: [{ job_name: 'paceline', scrape_interval: '1s', ...scraped }] }
    writeFileSync(path.join(set.folder, 'token'), TOKEN)
    writeFileSync(path.join(set.folder, 'prometheus.yml'), JSON.stringify(config))
    const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=tsdb', `--web.listen-address=${PROMETHEUS}`]
    prometheus = onLaptop('prometheus', ...flags)
    await untilDown()
  }, 240_000)

  afterAll(async () => {
    prometheus?.child.kill('SIGKILL')
    await set?.[Symbol.asyncDispose]()
    if (storage !== undefined) rmSync(storage, { recursive: true, force: true })
  })

  it('no counter goes back, and they end at the count of the storage', async () => {
    const line = `put --size 4k --concurrency 1 --io-rate ${RATE} --duration 70s --no-cleanup --set barrier.type=majority`
    const load = paceline('load', `file://${storage}`, ...line.split(' '), '--hosts', 'h[1-5]')
    await untilCounted(10 * RATE, load)
    expect(await curl(`${COMMAND}/metrics`)).toContain('Token required')

    const status = JSON.parse(await curl('-H', `Authorization: Bearer ${TOKEN}`, `${COMMAND}/status`))
    const followed: string = status.core.self.name
    const host = set.net.hosts.find(({ name }) => name === followed)
    for (const pid of host === undefined ? [] : set.processesOn(host)) process.kill(pid, 'SIGKILL')
    const isDead = `paceline_agent_state{agent="${followed}",state="dead"}`
    await vi.waitFor(async () => expect(await numberOf(isDead), load.text()).toBe(1), WAIT)
    await untilCounted(5 * RATE, load)

    const runId = (await query('paceline_node_info'))[0]?.metric.run ?? ''
    cutPowerOfLaptop()
    await untilDown()
    const left = paceline('run', '--attach', runId)
    await untilCounted(5 * RATE, left)
    expect(await numberOf(`paceline_operations_total{agent="${followed}"}`)).toBeGreaterThan(0)
    left.child.kill('SIGINT')
    await left.ended
    await untilDown()

    // Without --linger, the command waits for one more scrape.
    const { code, text } = await paceline('run', '--attach', runId).ended
    expect(code, text).toBe(0)
    await untilDown()

    const counters = await query(
      'count by (__name__) (last_over_time({__name__=~"paceline_.*_(total|bucket|count|sum)"}[1h]))',
    )
    expect(counters.length).toBeGreaterThan(10)
    for (const { metric } of counters) expect(await query(`resets(${metric.__name__}[1h]) > 0`)).toEqual([])

    const entries = readdirSync(storage, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
    const ofAgents = await query('last_over_time(paceline_operations_total[1h])')
    expect(ofAgents).toHaveLength(5)
    for (const { metric, value } of ofAgents) {
      const { agentTag } = putNames({ run: runId }, metric.agent ?? '')
      const uncounted = entries.filter(({ name }) => name.startsWith(agentTag)).length - Number(value[1])
      expect(uncounted, metric.agent).toBeGreaterThanOrEqual(0)
      expect(uncounted, metric.agent).toBeLessThanOrEqual(metric.agent === followed ? LOST_SECONDS * RATE : 0)
    }
    expect(await numberOf('last_over_time(paceline_plans_finished_total{status="completed"}[1h])')).toBe(1)
    expect(existsSync(path.join(set.folder, 'laptop/paceline/counters', `${runId}.json`))).toBe(false)
  })
})
