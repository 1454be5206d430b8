/**
 * Checks whether barriers take longer after many stages. Records the results of long stages as a node does, and
 * measures each barrier.
 *
 *   node bench/memory/long-runs.ts [--hosts 16] [--stages 72] [--seconds 3600] [--keep DIR]
 *
 * Prints a line of JSON for the first, the middle and the last stages: CPU time, the longest time that the event loop
 * was blocked, and memory. `--keep` leaves the result folder in DIR, to measure `paceline report` with it.
 */

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import type { Decision, Member, StartDecision } from '../../src/barrier/mod.ts'
import { parsePlan, toPlanSpec } from '../../src/plan/mod.ts'
import { encodeReport } from '../../src/results/reports/stage-report.ts'
import { Random } from '../../src/work/random.ts'
import { encodeHistogram, HISTOGRAM_LENGTH } from '../../src/work/results/histogram.ts'
import { samplesMax } from '../../src/work/results/measuring.ts'
import { plainResult } from '../../src/work/results/result.ts'
import type { OpStats } from '../../src/work/results/result-schema.ts'
import type { PerfSample } from '../../src/work/results/rows.ts'
import { openResults } from '../../test/results/outlined.ts'

const { values } = parseArgs({
  options: {
    hosts: { type: 'string', default: '16' },
    stages: { type: 'string', default: '72' },
    seconds: { type: 'string', default: '3600' },
    keep: { type: 'string' },
  },
})
const hosts = Number(values.hosts)
const stages = Number(values.stages)
const seconds = Number(values.seconds)

const random = new Random(1)
const around = (mean: number): number => Math.round(mean * (0.8 + 0.4 * random.fraction()))

function group(ops: number): PerfSample['get'] {
  const [meanNs, p50Ns, p90Ns, p99Ns] = [90_000, 81_919, 131_071, 524_287].map(around)
  return { ops, bytes: ops * 4096, meanNs: meanNs ?? 0, p50Ns: p50Ns ?? 0, p90Ns: p90Ns ?? 0, p99Ns: p99Ns ?? 0 }
}

const none = { ops: 0, bytes: 0, meanNs: 0, p50Ns: 0, p90Ns: 0, p99Ns: 0 }

/** As many rows as the engine keeps for such a stage. */
function perfOf(): PerfSample[] {
  const count = Math.min(seconds, Math.ceil(samplesMax(hosts) * 0.75))
  const step = seconds / count
  return Array.from({ length: count }, (_, at): PerfSample => {
    const [get, put] = [group(around(40_000 * step)), group(around(9000 * step))]
    const [ops, bytes] = [get.ops + put.ops, get.bytes + put.bytes]
    const cpu = { user: around(3000) / 10_000, system: around(2000) / 10_000, iowait: 0.0123 }
    const second = Number(((at + 1) * step).toFixed(4))
    return { second, ops, bytes, errors: 0, p50Ns: 81_919, p99Ns: get.p99Ns, get, put, meta: none, warm: false, cpu }
  })
}

function statsOf(op: OpStats['op'], count: number): OpStats {
  const counts = new Float64Array(HISTOGRAM_LENGTH)
  for (let i = 0; i < 2000; i++) counts[8000 + Math.floor(random.fraction() ** 2 * 5000)] = around(count / 2000)
  const total = counts.reduce((sum, one) => sum + one, 0)
  const size = { bucket: '1B-8KiB', bucketIndex: 1 }
  return {
    op,
    ...size,
    count: total,
    bytes: total * 4096,
    errors: 0,
    totalNs: total * 90_000,
    histogram: encodeHistogram(counts),
  }
}

const yaml = `target: null:///x/
workload: [{ op: get, path: '*' }]
distributed:
  stages:
${Array.from({ length: stages }, (_, at) => `    - { name: hour-${at + 1}, order: ${at + 1}, type: execute, duration: ${seconds}s }`).join('\n')}
`

const members: Member[] = Array.from({ length: hosts }, (_, at) => {
  const name = `agent-${at + 1}`
  return { peer: `peer-${name}`, name, incarnation: '1' }
})
const about = {
  version: '0.1.0',
  runtime: 'node',
  host: 'a-host',
  system: 'linux',
  cores: 8,
  cpu: 'A processor',
  memoryBytes: 2 ** 34,
}
const common = {
  plan: { number: 1, uid: 'long' },
  ballot: { term: 1, peer: 'peer-agent-1' },
  leader: 'agent-1',
  members,
}
const FIRST_START = 1_800_000_000_000
const startOf = (sequence: number) => FIRST_START + (sequence - 1) * (seconds * 1000 + 250)

/** A few different results are enough, because nothing is reused when results are equal. */
const sketches = Array.from({ length: 4 }, () => ({
  perf: perfOf(),
  stats: [statsOf('get', 1e8), statsOf('put', 2e7)],
}))

function release(sequence: number): Decision {
  const startedAt = startOf(sequence)
  const reports = members.map(({ peer, name }, at) => {
    const times = { startedAt: startedAt + at / 100, endedAt: startedAt + seconds * 1000 }
    const result = { ...plainResult(times), seconds, ...sketches[(sequence + at) % sketches.length] }
    return { peer, name, sequence, status: 'ok' as const, payload: encodeReport({ offsetMs: 0, about, result }) }
  })
  return {
    kind: 'release',
    ...common,
    sequence,
    policy: 'all_or_nothing',
    excluded: [],
    reports,
    ready: members.map(({ peer }) => peer),
    waitedMs: 1,
    startAt: startOf(sequence + 1),
  }
}

/**
 * The longest time during which nothing else could run, ms. Measured in CPU time of this thread, so that other programs
 * don't affect it; in real time if the runtime can't measure that.
 */
function watchLoop(): () => number {
  const read = (): number => {
    const usage = 'threadCpuUsage' in process ? process.threadCpuUsage() : null
    return usage === null ? performance.now() : (usage.user + usage.system) / 1000
  }
  let last = read()
  let longest = 0
  const look = (): void => {
    const now = read()
    longest = Math.max(longest, now - last)
    last = now
  }
  const timer = setInterval(look, 1)
  return () => {
    clearInterval(timer)
    look()
    return Math.round(longest)
  }
}

const plan = parsePlan(yaml, 'the plan')
const start: StartDecision = {
  kind: 'start',
  ...common,
  sequence: 0,
  startAt: FIRST_START,
  armMs: 0,
  spec: toPlanSpec(plan, 'long'),
}
const out = values.keep ?? (await mkdtemp(path.join(tmpdir(), 'paceline-long-')))
const how = { unilateral: false, waitedMs: 1 }
const results = await openResults({ out, runId: 'long', start })
await results.recordDecision(start, how)
const shown = new Set([1, 2, 8, 24, Math.ceil(stages / 2), stages - 1, stages])

async function measured(what: Record<string, unknown>, work: () => Promise<unknown>, isShown: boolean): Promise<void> {
  const [cpu, begun, blocked] = [process.cpuUsage(), performance.now(), watchLoop()]
  await work()
  const { user, system } = process.cpuUsage(cpu)
  const blockedMs = blocked()
  const cpuMs = Math.round((user + system) / 1000)
  const ms = Math.round(performance.now() - begun)
  const rssMib = Math.round(process.memoryUsage.rss() / 2 ** 20)
  if (isShown) process.stdout.write(`${JSON.stringify({ ...what, cpuMs, ms, blockedMs, rssMib })}\n`)
}

for (let sequence = 1; sequence <= stages; sequence++) {
  const decision = release(sequence)
  await measured({ stage: sequence }, () => results.recordDecision(decision, how), shown.has(sequence))
}
await measured({ end: true }, () => results.finish({ status: 'completed', ending: null, unilateral: false }), true)
if (values.keep === undefined) await rm(out, { recursive: true })
else process.stdout.write(`${results.dir}\n`)
