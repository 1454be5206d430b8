/** A load on many separate hosts over SSH, which lose their leader and five others. PACELINE_TEST_HOSTS sets their number, from 10 to 99. */

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it, vi } from 'vitest'
import { BUCKET_ENVIRONMENT } from '../../bench/calibration/storage/bucket.ts'
import type { RunSummary } from '../../src/cli/mod.ts'
import { sum } from '../../src/shared/numbers.ts'
import { startBucketProcess } from '../bucket/process.ts'
import { isBookkeeping } from '../bucket/request.ts'
import { buildExecutable } from '../e2e/executable.ts'
import { Site } from './site.ts'
import { whyNoSsh } from './ssh-hosts.ts'

const HOSTS = Number(process.env.PACELINE_TEST_HOSTS ?? 12)
const ENDPOINT = 'http://10.1.0.250:9000'
const WITHIN_MS = 300_000 + 20_000 * HOSTS
/** All hosts share this machine's cores, so their timers grow with their number. */
const HEARTBEAT_SECONDS = Math.ceil(HOSTS / 8)
/** Three at each barrier leave a majority of ten hosts too. */
const KILLS = ['leader@put', 'random@put', 'random@put', 'random@get', 'random@get', 'random@get']
/** The command, the keeper of its connections, and the watcher that stops the agents if it is killed. */
const OTHER_PROCESSES = 3
/** In the cleanup, each remaining agent reads 16 objects to check their contents. No row has these gets. */
const SAMPLED_GETS = 16 * (HOSTS - KILLS.length)

/** The processes on the laptop that were started by the command, or are it. */
async function processesOfCommand(site: Site): Promise<number> {
  const { text } = await site.run('laptop', 'cat /run/started /proc/[0-9]*/stat 2> /dev/null')
  const parents = [...text.matchAll(/^(\d+) \(.*\) [^Z] (\d+)/gm)]
  const family = new Set([text.split('\n')[0]])
  for (const _ of parents) for (const [, pid, parent] of parents) if (family.has(parent)) family.add(pid)
  return family.size
}

it.skipIf(whyNoSsh() !== null)(
  `${HOSTS} hosts lose their leader and five others, and end with exact counts and a clean bucket`,
  { timeout: WITHIN_MS },
  async () => {
    const executable = buildExecutable()
    const others = Array.from({ length: HOSTS - 1 }, (_, at) => `h${at + 2}`)
    await using site = await Site.create(HOSTS, [`home=shared@${others.join(',')}`])
    const { log } = await startBucketProcess(
      { address: '0.0.0.0', ports: [9000], habit: { is: 'steady', ms: 5 } },
      (...args) => site.startOn('store', [process.execPath, ...args]).child,
    )
    const variables = Object.entries(BUCKET_ENVIRONMENT).map(([name, value]) => `${name}=${value}\n`)
    writeFileSync(path.join(site.folder, 'bucket.env'), variables.join(''))

    const load = `load s3://bucket put get --size 4k --duration 10s --concurrency 1 --io-rate 5`
    const settings = [
      'barrier.type=majority',
      `barrier.heartbeat_interval=${HEARTBEAT_SECONDS}s`,
      `distributed.agent_ready_timeout=${30 * HEARTBEAT_SECONDS}s`,
    ]
    const running = site.start([
      ...['sh', '-c', 'exec "$@" > end.json', 'sh', executable, ...load.split(' '), '--json'],
      ...['--hosts', `h[1-${HOSTS}]`, '--endpoint', ENDPOINT, '--env-file', 'bucket.env'],
      ...settings.flatMap((setting) => ['--set', setting]),
      ...KILLS.flatMap((kill) => ['--kill', kill]),
    ])
    const clients = (): number => new Set(log.map(({ from }) => from)).size

    // Once all hosts use the bucket, the start is over, and only the lasting processes are left.
    const haveAllBegun = (): boolean => running.child.exitCode !== null || clients() >= HOSTS
    await vi.waitUntil(haveAllBegun, { timeout: WITHIN_MS, interval: 2000 })
    const processes = await processesOfCommand(site)
    const { code, text } = await running.ended

    expect(code, text).toBe(0)
    expect(processes).toBeGreaterThan(HOSTS)
    expect(processes).toBeLessThanOrEqual(2 * HOSTS + OTHER_PROCESSES)
    expect(text.match(/^Copying the program to /gm)).toHaveLength(1)
    expect(text).toMatch(new RegExp(`^Copying the program to h\\d+, and so to ${HOSTS - 1} more hosts`, 'm'))

    const summary: RunSummary = JSON.parse((await site.run('laptop', 'cat end.json')).text).summary
    const [check, put] = summary.stages
    expect(put?.members).toHaveLength(HOSTS)
    expect(put?.killed).toContain(check?.leader)
    expect(summary.stages.flatMap(({ excluded }) => excluded)).toHaveLength(KILLS.length)
    expect(summary.stages.at(-1)?.members).toHaveLength(HOSTS - KILLS.length)

    const served = (op: string) => log.filter((one) => one.op === op && one.found && !isBookkeeping(one.name))
    const rowsOf = (op: string) => summary.stages.flatMap(({ ops }) => ops.filter((row) => row.op === op))
    for (const op of ['put', 'get']) {
      const measured = op === 'get' ? served(op).slice(0, -SAMPLED_GETS) : served(op)
      expect(measured.length, op).toBeGreaterThan(HOSTS)
      expect(
        sum(rowsOf(op), ({ count }) => count),
        op,
      ).toBe(measured.length)
      expect(
        sum(rowsOf(op), ({ bytes }) => bytes),
        op,
      ).toBe(sum(measured, ({ size }) => size))
    }
    expect(sum(rowsOf('delete'), ({ count }) => count)).toBe(served('put').length)
    expect(clients()).toBe(HOSTS)
    expect([log.at(-1)?.stored, served('part')]).toEqual([0, []])
  },
)
