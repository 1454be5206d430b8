/**
 * Measures what `--servers` costs the command, and a server that is read over SSH. It fails over the budget. SSH needs root.
 *
 *   npm run bench -- servers [--servers 100] [--seconds 30] [--routes ssh,url]
 */

import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { SERVERS_FILE } from '../../src/results/mod.ts'
import { orElse } from '../../src/shared/io-errors.ts'
import { sum } from '../../src/shared/numbers.ts'
import { startMock } from '../../test/cli/launch/servers/mock-exporter.ts'
import { RealServers } from '../../test/cli/launch/servers/real-servers.ts'
import { Cluster } from '../../test/e2e/cluster.ts'
import { costOf } from '../cost.ts'

const { values } = parseArgs({
  options: {
    servers: { type: 'string', default: '100' },
    seconds: { type: 'string', default: '30' },
    routes: { type: 'string', default: 'ssh,url' },
  },
})
const [count, seconds] = [Number(values.servers), Number(values.seconds)]

/** In percent of a core. */
const BUDGET = { command: 20, server: 1 }
/** The runtime compiles the hot code in this time. */
const SETTLE_MS = 5000
const TICK_MS = 10
const PLAN = `target: null://x/
stages: [{ type: execute, duration: 24h, io_rate: { iops: 10 }, workload: [{ op: put, size: 1KiB }] }]`

// The cluster ends its processes as this one exits.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130))
for (const route of values.routes.split(',')) {
  if (route !== 'ssh' && route !== 'url') throw new Error('--routes: ssh, url, or both with a comma')
  await measure(route)
}

async function measure(route: 'ssh' | 'url'): Promise<void> {
  await using real = new RealServers()
  await using cluster = await Cluster.create()
  const names = Array.from({ length: count }, (_, at) => `s${at + 1}`)
  const sshd = route === 'ssh' ? await real.ssh(names.join(' '), null) : null
  // One real node_exporter would take four cores for all requests, so its text is served with a clock that goes on.
  const text = route === 'url' ? await (await fetch((await real.exporter(null)).address)).text() : ''
  await using mock = await startMock((response) => void response.end(withTime(text)))
  const list = route === 'ssh' ? names : names.map((name) => `${mock.address}/${name}`)

  await writeFile(path.join(cluster.folder, 'plan.yaml'), PLAN)
  const words = ['run', 'plan.yaml', '--agents', '1', '--out', 'submitter', '--servers', list.join(',')]
  const command = cluster.command(words, { env: real.env })
  if ((await Promise.race([command.says('stage 1 of'), command.ended])) !== undefined) throw new Error(command.stderr)
  await sleep(SETTLE_MS)

  const file = path.join(await cluster.results(), SERVERS_FILE)
  const look = () => ({
    ownMs: costOf(command.process).cpuMs,
    sshMs: sum(sshChildrenOf(command.process.pid), cpuMsWithChildren),
    serversMs: sum(sshd?.processes() ?? [], ({ pid }) => cpuMsWithChildren(pid)),
    rows: readFileSync(file, 'utf8').split('"type":"row"').length,
  })
  const before = look()
  await sleep(seconds * 1000)
  const after = look()
  const { residentMiB } = costOf(command.process)
  command.kill('SIGINT')
  await command.ended

  const percent = (key: keyof typeof before): number => (after[key] - before[key]) / (seconds * 10)
  const [ofCommand, ofServer] = [percent('ownMs') + percent('sshMs'), percent('serversMs') / count]
  const ofRoute =
    route === 'ssh'
      ? `, of which ssh ${percent('sshMs').toFixed(1)} %; each server ${ofServer.toFixed(2)} %`
      : `; replies of ${Math.round(text.length / 1024)} KiB`
  const rate = ((after.rows - before.rows) / seconds).toFixed(0)
  console.log(
    `${route} ${count} servers, ${rate} rows a second, ${residentMiB.toFixed(0)} MiB: command ${ofCommand.toFixed(1)} % of a core${ofRoute}`,
  )
  if (ofCommand >= BUDGET.command || ofServer >= BUDGET.server) process.exitCode = 1
}

function withTime(text: string): string {
  return text.replace(/^node_time_seconds .*/m, `node_time_seconds ${Date.now() / 1000}`)
}

function sshChildrenOf(pid: number | undefined): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean).map(Number)
  return children.filter((child) => orElse(() => readFileSync(`/proc/${child}/comm`, 'utf8'), '') === 'ssh\n')
}

/** The process's own time is exact. That of its ended children is only told in ticks. */
function cpuMsWithChildren(pid: number): number {
  const read = (name: string): string => orElse(() => readFileSync(`/proc/${pid}/${name}`, 'utf8'), '')
  const fields = read('stat')
    .replace(/^.*\) /, '')
    .split(' ')
  return Number(read('schedstat').split(' ')[0]) / 1e6 + (Number(fields[13] ?? 0) + Number(fields[14] ?? 0)) * TICK_MS
}
