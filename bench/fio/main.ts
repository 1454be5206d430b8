/**
 * Measures how far apart hosts begin the I/O of one fio job, with Paceline and with `fio --client`. Each has eight
 * agents on this machine, one of which creates more files first. Both write the same log, whose first line tells when
 * the first read ended.
 */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'

const AGENTS = 8
const ROUNDS = Number(process.argv[2] ?? 5)
const root = path.resolve(import.meta.dirname, '../..')
const folder = mkdtempSync(path.join(tmpdir(), 'paceline-bench-fio-'))

/** Few reads, so that the agents don't compete for CPU cores. */
const job = (log: string, directory: string, size: string): string => `[read]
directory=${directory}
size=${size}
rw=randread
bs=4k
rate_iops=50
runtime=2
time_based
write_lat_log=${log}
log_unix_epoch=1
`

const sizeOf = (at: number): string => (at === 0 ? '1g' : '16m')

/** Milliseconds between the first reads of the agents with these `logs`. */
function spreadIn(logs: string): number {
  const firsts = readdirSync(logs, { recursive: true, encoding: 'utf8' })
    // fio's client adds the address of the server.
    .filter((name) => /_clat\.\d+\.log(?:\.|$)/.test(name))
    .map((name) => {
      const [ended = 0, ns = 0] =
        readFileSync(path.join(logs, name), 'utf8').split('\n', 1)[0]?.split(',').map(Number) ?? []
      return ended - ns / 1e6
    })
  if (firsts.length !== AGENTS) throw new Error(`${firsts.length} of ${AGENTS} agents wrote a log`)
  return Math.max(...firsts) - Math.min(...firsts)
}

function fresh(name: string): string {
  const dir = path.join(folder, name)
  rmSync(dir, { recursive: true, force: true })
  mkdirSync(dir, { recursive: true })
  return dir
}

function run(command: string, args: readonly string[]): void {
  const { status, stderr, stdout } = spawnSync(command, args, { cwd: folder, encoding: 'utf8' })
  if (status !== 0) throw new Error(`${command} ended with ${status}: ${stdout}${stderr}`)
}

function withPaceline(): number {
  const data = fresh('data')
  const names = Array.from({ length: AGENTS }, (_, at) => `agent-${at + 1}`)
  const agents = names.map((id, at) => ({ id, env: { SIZE: sizeOf(at) } }))
  const text = job('log', '.', '${SIZE}')
  const plan = { distributed: { agents, stages: [{ name: 'read', order: 1, type: 'fio', job: text }] } }
  // YAML contains JSON.
  writeFileSync(path.join(folder, 'plan.yaml'), JSON.stringify(plan))
  const results = fresh('results')
  const flags = ['--allow-exec', '--allow', `file://${data}`, '--out', results]
  run(process.execPath, [path.join(root, 'bin/paceline.js'), 'run', 'plan.yaml', ...flags])
  return spreadIn(results)
}

async function withClient(): Promise<number> {
  const data = fresh('data')
  const servers: ChildProcess[] = []
  try {
    const words: string[] = []
    for (let at = 0; at < AGENTS; at++) {
      const port = await freePort()
      const own = path.join(data, String(at))
      mkdirSync(own)
      servers.push(spawn('fio', [`--server=ip:127.0.0.1,${port}`], { cwd: own, stdio: 'ignore' }))
      writeFileSync(path.join(folder, `${at}.fio`), job(path.join(data, `log-${at}`), own, sizeOf(at)))
      words.push(`--client=ip:127.0.0.1,${port}`, `${at}.fio`)
      await listening(port)
    }
    run('fio', words)
  } finally {
    for (const server of servers) server.kill('SIGKILL')
  }
  return spreadIn(data)
}

async function freePort(): Promise<number> {
  const server = createServer()
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const address = server.address()
  await new Promise((resolve) => server.close(resolve))
  return typeof address === 'object' && address !== null ? address.port : 0
}

/** Checks the kernel's list of sockets, because fio would take a connection for a client. */
async function listening(port: number): Promise<void> {
  const wanted = `:${port.toString(16).toUpperCase().padStart(4, '0')} 00000000:0000 0A`
  while (!readFileSync('/proc/net/tcp', 'utf8').includes(wanted))
    await new Promise((resolve) => setTimeout(resolve, 20))
}

function shown(name: string, spreads: readonly number[]): string {
  const sorted = [...spreads].sort((a, b) => a - b)
  const [median = 0, worst = 0] = [sorted[Math.floor(sorted.length / 2)], sorted.at(-1)]
  return `${name}: median ${median.toFixed(1)} ms, worst ${worst.toFixed(1)} ms (${spreads.length} runs)\n`
}

try {
  const own: number[] = []
  const others: number[] = []
  for (let round = 0; round < ROUNDS; round++) {
    own.push(withPaceline())
    others.push(await withClient())
    process.stdout.write(
      `round ${round + 1}: Paceline ${own.at(-1)?.toFixed(1)} ms, fio --client ${others.at(-1)?.toFixed(1)} ms\n`,
    )
  }
  process.stdout.write(shown('Paceline', own) + shown('fio --client', others))
} finally {
  rmSync(folder, { recursive: true, force: true })
}
