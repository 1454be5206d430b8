/**
 * Checks that an agent stays flat in a plan of many stages. Runs `paceline run` with three agents on a temp folder, for each kind of
 * stage in turn, and watches their processes from outside. Linux only.
 *
 *   node bench/memory/soak.ts [--minutes 6] [--kinds integrity,consistency,execute] [--runs 100] [--io-rate 50]
 *
 * Prints a line of JSON for each sixth of the time: the median and highest resident memory of each agent (MiB), and the bytes that
 * they write per second. A last line for each kind compares the last sixth with the second. The exit code is 1 if one has grown by
 * more than 20 %, or if the plan didn't complete.
 */

import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { orElse } from '../../src/shared/io-errors.ts'

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '6' },
    kinds: { type: 'string', default: 'integrity,consistency,execute' },
    runs: { type: 'string', default: '100' },
    'io-rate': { type: 'string', default: '50' },
  },
})

const AGENTS = 3
const PARTS = 6
const GROWTH_MAX = 1.2
const LOOK_MS = 500
const PACELINE = path.join(import.meta.dirname, '../../bin/paceline.js')

/** Runs also take time for their barriers and audits, so a soak lasts a little longer than `--minutes`. */
const repeat = Number(values.runs)
const common = { name: 'soak', duration: `${Math.ceil((60_000 * Number(values.minutes)) / repeat)}ms`, repeat }
const STAGES: Record<string, object> = {
  integrity: { type: 'integrity', objects: 1000, size: '4KiB', concurrency: 2, sync: false },
  consistency: { type: 'consistency' },
  execute: { type: 'execute', concurrency: 2, workload: [{ op: 'put', path: 'new/', size: '1KiB' }] },
}

/** One agent at one moment. `written`: bytes so far, to files and sockets. */
interface Look {
  readonly mib: number
  readonly written: number
}

function lookAt(pid: string): Look {
  const numberIn = (file: string, field: string): number =>
    Number(new RegExp(`^${field}:\\s*(\\d+)`, 'm').exec(readFileSync(`/proc/${pid}/${file}`, 'utf8'))?.[1])
  return { mib: numberIn('status', 'VmRSS') / 1024, written: numberIn('io', 'wchar') }
}

function figuresOf(looks: readonly Look[]) {
  const sorted = looks.map(({ mib }) => Math.round(mib)).sort((a, b) => a - b)
  const written = (looks.at(-1)?.written ?? 0) - (looks[0]?.written ?? 0)
  const kibPerSecond = Math.round(written / 1024 / ((looks.length * LOOK_MS) / 1000))
  return { mib: sorted[sorted.length >> 1] ?? 0, highestMib: sorted.at(-1) ?? 0, kibPerSecond }
}

/** Watches until the stage after the soak has begun. Returns the looks at each agent, and the exit code. */
async function watch(kind: string, dir: string): Promise<{ looks: Look[][]; exit: number | null }> {
  const shell = (name: string, script: string) => ({ name, type: 'custom', command: 'sh', args: ['-c', script] })
  const stages = [
    shell('pids', `touch ${dir}/pid-$PPID`),
    { ...common, ...STAGES[kind] },
    shell('end', `touch ${dir}/end`),
  ]
  const plan = { target: `file://${dir}/data/`, io_rate: Number(values['io-rate']), stages }
  writeFileSync(`${dir}/plan.yaml`, JSON.stringify(plan))
  const args = ['run', `${dir}/plan.yaml`, '--agents', `${AGENTS}`, '--allow-exec', '--json', '--out', `${dir}/results`]
  const run = spawn(process.execPath, [PACELINE, ...args], { stdio: ['ignore', 'ignore', 'inherit'] })
  const looks: Look[][] = Array.from({ length: AGENTS }, () => [])
  while (run.exitCode === null && run.signalCode === null) {
    await sleep(LOOK_MS)
    const pids = readdirSync(dir).flatMap((name) => /^pid-(\d+)$/.exec(name)?.[1] ?? [])
    if (pids.length < AGENTS || existsSync(`${dir}/end`)) continue
    for (const [at, pid] of pids.entries()) looks[at]?.push(...orElse(() => [lookAt(pid)], []))
  }
  return { looks, exit: run.exitCode }
}

for (const kind of values.kinds.split(',')) {
  const dir = mkdtempSync(path.join(tmpdir(), 'paceline-soak-'))
  const { looks, exit } = await watch(kind, dir).finally(() => rmSync(dir, { recursive: true, force: true }))
  const parts = Array.from({ length: PARTS }, (_, part) =>
    looks.map((all) => figuresOf(all.slice((part * all.length) / PARTS, ((part + 1) * all.length) / PARTS))),
  )
  for (const [part, agents] of parts.entries())
    process.stdout.write(`${JSON.stringify({ kind, sixth: part + 1, agents })}\n`)
  const growthOf = (key: 'mib' | 'kibPerSecond'): number =>
    Number(Math.max(...(parts[1] ?? []).map((second, at) => (parts.at(-1)?.[at]?.[key] ?? 0) / second[key])).toFixed(2))
  const growth = { memory: growthOf('mib'), written: growthOf('kibPerSecond') }
  const isFlat = exit === 0 && growth.memory <= GROWTH_MAX && growth.written <= GROWTH_MAX
  const minutes = Math.round(((looks[0]?.length ?? 0) * LOOK_MS) / 60_000)
  process.stdout.write(`${JSON.stringify({ kind, minutes, exit, lastToSecondSixth: growth, isFlat })}\n`)
  if (!isFlat) process.exitCode = 1
}
