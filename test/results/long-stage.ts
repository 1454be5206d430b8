/** Made-up stages with many rows over time, in real result folders. */

import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { keptSamplesName, SampleFile } from '../../src/results/folder/kept-samples.ts'
import { outlineOfPlan } from '../../src/results/folder/reader.ts'
import { openResults } from '../../src/results/mod.ts'
import { sum } from '../../src/shared/numbers.ts'
import { SampleList, samplesMax } from '../../src/work/results/measuring.ts'
import type { PerfSample } from '../../src/work/results/rows.ts'
import { Prng } from '../sim/prng.ts'
import { sampleOf } from './operations.ts'
import { madeUpRun, statsOf, type Work } from './samples.ts'

export const STALL_NS = 5e8
const OPS_IN_A_ROW = 200

export interface LongStage {
  readonly agents: number
  readonly rows: number
  readonly intervalSeconds: number
  /** In each of these rows, one operation of one agent takes `STALL_NS`. Both count from 0. */
  readonly stalls: readonly { readonly agent: number; readonly row: number }[]
  /** From this row on, the storage does a quarter of the operations, and each takes four times as long. */
  readonly slowFrom?: number
}

export interface MadeUpFolder {
  readonly dir: string
  readonly ops: number
  /** Brings the agents' own files into the folder, as a launcher does. */
  fetch(): Promise<void>
}

/** Operations take 1 to 8 ms. Agents start up to 10 ms apart. */
export async function folderOf(
  out: string,
  { agents, rows, intervalSeconds, stalls, slowFrom = rows }: LongStage,
): Promise<MadeUpFolder> {
  const prng = new Prng(1)
  const latencies = (): number[] => Array.from({ length: OPS_IN_A_ROW }, () => 1e6 * 8 ** (prng.next() * prng.next()))
  const usual = Array.from({ length: 37 }, () => sampleOf(0, latencies()))
  const slow = usual.map(() =>
    sampleOf(
      0,
      latencies()
        .slice(0, OPS_IN_A_ROW / 4)
        .map((ns) => 4 * ns),
    ),
  )
  const stalled = sampleOf(0, latencies().with(0, STALL_NS))
  const samplesOf = function* (agent: number): Generator<PerfSample> {
    const own = new Set(stalls.filter((stall) => stall.agent === agent).map(({ row }) => row))
    for (let row = 0; row < rows; row++) {
      const sample = own.has(row)
        ? stalled
        : ((row < slowFrom ? usual : slow)[(row + 7 * agent) % usual.length] as PerfSample)
      yield { ...sample, second: Math.round((row + 1) * intervalSeconds * 1e4) / 1e4 }
    }
  }

  const stats = statsOf('get', latencies())
  const workOf = (agent: number): Work => {
    const reported = new SampleList(samplesMax(agents))
    for (const sample of samplesOf(agent)) reported.add(sample)
    const perf = reported.all()
    const count = sum(perf, ({ ops }) => ops)
    const result = { perf, stats: [{ ...stats, count, bytes: 4096 * count, totalNs: stats.totalNs * rows }] }
    return { seconds: rows * intervalSeconds, lateStartMs: prng.int(0, 10), result }
  }
  const names = Array.from({ length: agents }, (_, at) => `host-${at + 1}`)
  const works = Object.fromEntries(names.map((name, at) => [name, workOf(at)]))
  const yaml = `
target: s3://bench/
concurrency: 4
perf_log: { interval: ${intervalSeconds}s }
workload: [{ op: get, path: 'data/*' }]
distributed:
  stages: [{ name: read, order: 1, type: execute, duration: ${Math.round(rows * intervalSeconds)}s }]
`
  const { start, decisions } = madeUpRun({
    yaml,
    agents: names,
    stages: [{ name: 'read', leader: 'host-1', term: 1, works }],
  })

  const results = await openResults({ out, runId: 'long', start, outline: await outlineOfPlan(yaml, names) })
  for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 1 })
  await results.finish({ status: 'completed', ending: null, unilateral: false })

  const fetch = async (): Promise<void> => {
    for (const [agent, name] of names.entries()) {
      const file = new SampleFile(() => results.logFile(name, keptSamplesName(1, `peer-${name}`)))
      let [from, count] = [0, 0]
      for (const sample of samplesOf(agent)) {
        file.add({ ...sample, from })
        from = sample.second
        if (++count % 1000 === 0) await file.flush()
      }
      await file.flush()
    }
  }
  return { dir: results.dir, ops: sum(Object.values(works), ({ result }) => result?.stats?.[0]?.count ?? 0), fetch }
}

/** The rows of a TSV file. Each is a function that gives the cell of a column. */
export async function tableOf(dir: string, name: string): Promise<((column: string) => string)[]> {
  const [head = '', ...lines] = (await readFile(path.join(dir, name), 'utf8')).split('\n').slice(0, -1)
  const columns = head.split('\t')
  return lines.map((line) => (column) => line.split('\t')[columns.indexOf(column)] ?? '')
}
