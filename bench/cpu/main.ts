/** The operations per CPU second of small direct I/O: `paceline load` and the engines of fio take turns on one disk; see README.md. */

import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs, promisify } from 'node:util'
import type { RunSummary } from '../../src/criteria/mod.ts'
import { median, sum, withRange } from '../statistics.ts'
import { TreeCpu } from '../tree-cpu.ts'
import { ratiosOf, takeTurns } from '../turns.ts'

interface Case {
  readonly op: 'randread' | 'randwrite'
  readonly depth: number
  /** Operations per second, with random gaps. */
  readonly rate?: number
}

interface Figures {
  readonly iops: number
  readonly cpuUsPerOp: number
}

const CASES: Readonly<Record<string, Case>> = {
  'randread-q32': { op: 'randread', depth: 32 },
  'randread-q256': { op: 'randread', depth: 256 },
  'randwrite-q32': { op: 'randwrite', depth: 32 },
  'randwrite-q256': { op: 'randwrite', depth: 256 },
  'randread-2000/s': { op: 'randread', depth: 32, rate: 2000 },
  'randread-20000/s': { op: 'randread', depth: 32, rate: 20_000 },
}

/** Both measure latencies, as they do by default. */
const ENGINES = ['--ioengine=libaio', '--ioengine=io_uring']
const TUNED =
  '--ioengine=io_uring --fixedbufs --registerfiles --iodepth_batch_submit=8 --iodepth_batch_complete_min=1 --iodepth_batch_complete_max=32'

/** fio doesn't say when its load ended. It exits within this time after that, ms. */
const FIO_END_MS = 400

const PACELINE = fileURLToPath(new URL('../../bin/paceline.js', import.meta.url))
const USAGE = `Usage: npm run bench -- cpu FOLDER [CASE...] [--tuned] [--seconds 10] [--turns 2] [--size 512m]
Cases: ${Object.keys(CASES).join(' ')}`

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    tuned: { type: 'boolean', default: false },
    seconds: { type: 'string', default: '10' },
    turns: { type: 'string', default: '2' },
    size: { type: 'string', default: '512m' },
  },
})
const [folder, ...names] = positionals
const cases = Object.entries(CASES).filter(([name]) => names.length === 0 || names.includes(name))
const hasCounts = [values.seconds, values.turns].every((text) => /^[1-9]\d*$/.test(text))
if (folder === undefined || cases.length < names.length || !hasCounts) {
  console.error(USAGE)
  process.exit(2)
}

const run = promisify(execFile)
const results = await mkdtemp(path.resolve(folder, 'paceline-bench-results-'))
const data = await mkdtemp(path.resolve(folder, 'paceline-bench-cpu-'))

/** Runs a program, and records the CPU time of all its processes. That includes the kernel's workers for io_uring. */
async function watch(program: string, args: readonly string[]): Promise<{ stdout: string; cpu: TreeCpu }> {
  const running = run(program, args, { cwd: data })
  const cpu = new TreeCpu(running.child.pid ?? 0)
  const { stdout } = await running.finally(() => cpu.stop())
  return { stdout, cpu }
}

function fio(flags: string): ReturnType<typeof watch> {
  const common = `--name=job --filename=fio --size=${values.size} --direct=1 --output-format=json`
  return watch('fio', `${common} ${flags}`.split(' '))
}

async function measureFio({ op, depth, rate }: Case, engine: string): Promise<Figures> {
  const paced = rate === undefined ? '' : ` --rate_iops=${rate} --rate_process=poisson`
  const load = `--rw=${op} --bs=4k --iodepth=${depth} --norandommap --time_based --runtime=${values.seconds}${paced}`
  const { stdout, cpu } = await fio(`${engine} ${load}`)
  const end = Date.now()

  const { jobs }: { jobs: Record<'read' | 'write', { iops: number }>[] } = JSON.parse(stdout)
  const iops = sum(jobs.map(({ read, write }) => read.iops + write.iops))
  const cpus = cpu.cpusBetween(end - 1000 * Number(values.seconds), end - FIO_END_MS)
  return { iops, cpuUsPerOp: (1e6 * cpus) / iops }
}

async function measureOurs({ op, depth, rate }: Case): Promise<Figures> {
  const paced = rate === undefined ? '' : ` --io-rate ${rate}`
  const flags = `${op} --depth ${depth} --size ${values.size} --duration ${values.seconds}s --json${paced}`.split(' ')
  const { stdout, cpu } = await watch(process.execPath, [PACELINE, 'load', data, ...flags, '--out', results])

  const { summary }: { summary: RunSummary } = JSON.parse(stdout)
  const stage = summary.stages.find(({ type }) => type === 'execute')
  const [agent] = stage?.agents ?? []
  if (stage === undefined || agent === undefined) throw new Error(`The line has measured nothing: ${stdout}`)

  const iops = sum(stage.ops.map(({ opsPerSecond }) => opsPerSecond))
  const from = agent.startedAt
  return { iops, cpuUsPerOp: (1e6 * cpu.cpusBetween(from, from + 1000 * agent.seconds)) / iops }
}

const costsOf = (turns: readonly Figures[]): number[] => turns.map(({ cpuUsPerOp }) => cpuUsPerOp)

function cellOf(turns: readonly Figures[]): string {
  return `${median(costsOf(turns)).toFixed(2)} (${median(turns.map(({ iops }) => iops)).toFixed(0)})`
}

try {
  await fio('--rw=write --bs=1m --end_fsync=1')
  const engines = values.tuned ? [...ENGINES, TUNED] : ENGINES
  const columns = [
    'case',
    'Paceline',
    'libaio',
    'io_uring',
    ...(values.tuned ? ['io_uring, tuned'] : []),
    'ratio (range)',
  ]
  console.log(
    "CPU time of an operation in µs (IOPS). The ratio is of operations per CPU second, to fio's best engine.\n",
  )
  console.log(`| ${columns.join(' | ')} |\n|${' --- |'.repeat(columns.length)}`)

  for (const [name, one] of cases) {
    const programs = [() => measureOurs(one), ...engines.map((engine) => () => measureFio(one, engine))]
    const [ours = [], ...theirs] = await takeTurns(programs, Number(values.turns))
    const [best = []] = theirs.map(costsOf).sort((a, b) => median(a) - median(b))
    console.log(
      `| ${name} | ${[ours, ...theirs].map(cellOf).join(' | ')} | ${withRange(ratiosOf(best, costsOf(ours)))} |`,
    )
  }
} finally {
  for (const made of [data, results]) await rm(made, { recursive: true })
}
