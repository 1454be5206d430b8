/**
 * How much of what a server has acknowledged `paceline verify` doesn't know after all processes of a run were killed.
 *
 *   npm run bench -- journal [--turns 20] [--agents 2] [--writes 1000]
 */

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import os from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { readHeard } from '../../src/results/mod.ts'
import { ledgerTopic } from '../../src/work/kinds/integrity/topic.ts'
import { median, sum } from '../statistics.ts'

const { values } = parseArgs({
  options: {
    turns: { type: 'string', default: '20' },
    agents: { type: 'string', default: '2' },
    writes: { type: 'string', default: '1000' },
  },
})
const HERE = fileURLToPath(new URL('../..', import.meta.url))
const folder = mkdtempSync(path.join(os.tmpdir(), 'paceline-journal-'))
process.on('exit', () => rmSync(folder, { recursive: true, force: true }))

const objects = new Map<string, Buffer>()
/** When the server acknowledged each write, by writer. */
const acknowledged = new Map<string, number[]>()
const allTimes = (): number[] => [...acknowledged.values()].flat().sort((a, b) => a - b)
const server = createServer((request, response) => {
  const chunks: Buffer[] = []
  request.on('data', (chunk) => chunks.push(chunk))
  request.on('end', () => {
    const [name = '', query = ''] = (request.url ?? '').split('?')
    if (query.includes('list-type')) return response.end('<ListBucketResult></ListBucketResult>')
    if (request.method === 'DELETE') return response.writeHead(204).end()
    if (request.method !== 'PUT') {
      const data = objects.get(name)
      return data ? response.end(data) : response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>')
    }
    objects.set(name, Buffer.concat(chunks))
    const writer = /\/(agent-\d+)\.[^/]*\.dat$/.exec(name)?.[1]
    if (writer !== undefined && !acknowledged.has(writer)) acknowledged.set(writer, [])
    acknowledged.get(writer ?? '')?.push(performance.now())
    return response.setHeader('etag', '"tag"').end()
  })
})
await once(server.listen(0, '127.0.0.1'), 'listening')
const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`

function paceline(...args: readonly string[]) {
  const env = { ...process.env, AWS_ACCESS_KEY_ID: 'bench', AWS_SECRET_ACCESS_KEY: 'bench-secret', TMPDIR: folder }
  const words = [path.join(HERE, 'bin/paceline.js'), ...args, '--endpoint', endpoint, '--json']
  const child = spawn(process.execPath, words, { env, stdio: ['ignore', 'pipe', 'ignore'] })
  return { child, printed: text(child.stdout) }
}

function start(keys: object) {
  objects.clear()
  acknowledged.clear()
  const out = mkdtempSync(path.join(folder, 'results-'))
  const stage = { name: 'failover', order: 1, type: 'integrity', objects: 100, size: '4KiB', ...keys }
  writeFileSync(`${out}.yaml`, JSON.stringify({ target: 's3://bucket/bench/', distributed: { stages: [stage] } }))
  return { out, ...paceline('run', `${out}.yaml`, '--agents', values.agents, '--out', out) }
}

/** The process and all below it. */
function familyOf(pid: number): number[] {
  const rows = execFileSync('ps', ['-eo', 'pid=,ppid='], { encoding: 'utf8' }).trim().split('\n')
  const pairs = rows.map((row) => row.trim().split(/\s+/).map(Number))
  const below = (parent: number): number[] => [
    parent,
    ...pairs.flatMap(([one = 0, of]) => (of === parent ? below(one) : [])),
  ]
  return below(pid)
}

/** Returns how long before the kill the oldest write that is unknown was acknowledged, ms. */
async function killOnce(): Promise<number> {
  // A write comes with a read before it and two reads of other lanes.
  const iops = Math.ceil((4 * Number(values.writes)) / Number(values.agents))
  const { out, child, printed } = start({ duration: '60s', io_rate: { iops } })
  while (acknowledged.size < Number(values.agents)) {
    if (child.exitCode !== null) throw new Error(`The run ended early: ${await printed}`)
    await sleep(50)
  }
  const family = child.pid === undefined ? [] : familyOf(child.pid)
  await sleep(2000 + 1000 * Math.random())
  const killedAt = performance.now()
  for (const pid of family) process.kill(pid, 'SIGKILL')
  await printed
  const dir = path.join(out, readdirSync(out)[0] ?? '')
  const { verdict, stages } = JSON.parse(await paceline('verify', dir).printed)
  const ledgers = (await readHeard(dir)).statesOf(ledgerTopic)
  if (stages?.[0].integrity.acknowledged !== sum(ledgers.map((one) => one.acknowledged))) {
    throw new Error(`verify does not know what ${dir} has`)
  }
  const unknown = [...acknowledged].flatMap(([writer, times]) =>
    times.slice(ledgers.find((one) => one.writer === writer)?.acknowledged ?? 0),
  )
  const ms = killedAt - Math.min(killedAt, ...unknown)
  const rate = allTimes().filter((at) => at > killedAt - 1000).length
  console.log(`${rate} writes a second: ${unknown.length} writes of the last ${ms.toFixed(1)} ms unknown, ${verdict}`)
  return ms
}

const lags: number[] = []
for (let turn = 0; turn < Number(values.turns); turn++) lags.push(await killOnce())
if (lags.length > 0)
  console.log(`unknown: median ${median(lags).toFixed(1)} ms, most ${Math.max(...lags).toFixed(1)} ms`)

server.close().closeAllConnections()
