/** Made-up runs with made-up machines, whose counters grow at known rates. */

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { outlineOfPlan } from '../../../src/results/folder/reader.ts'
import { SERVERS_FILE, serverLine } from '../../../src/results/folder/servers/records.ts'
import { openResults } from '../../../src/results/mod.ts'
import type { DiskSample, MachineRow, MachineSample } from '../../../src/work/machines/sample.ts'
import { tempFolder } from '../../io/helpers.ts'
import { MS, sketchOf } from '../../results/runs.ts'
import { STARTED_AT, statsOf, type Work } from '../../results/samples.ts'

export const MIB = 2 ** 20
/** 10 Gb/s. */
export const SPEED = 1.25e9

/** 100 operations of 1 MiB in each second. `warmup`: seconds before that. */
export function loadOf(op: 'get' | 'put', seconds = 10, warmup = 0): Work {
  const stats = { ...statsOf(op, Array(100 * seconds).fill(MS)), bytes: 100 * seconds * MIB }
  return { seconds: seconds + warmup, result: { stats: [stats], seconds } }
}

/** 10 s with these operations of 1 MiB in each second. A copy counts no bytes. */
export function mixOf(rates: Readonly<Partial<Record<'get' | 'put' | 'copy', number>>>): Work {
  const stats = (['get', 'put', 'copy'] as const).flatMap((op) => {
    const count = 10 * (rates[op] ?? 0)
    return count === 0 ? [] : { ...statsOf(op, Array(count).fill(MS)), bytes: op === 'copy' ? 0 : count * MIB }
  })
  return { seconds: 10, result: { stats, seconds: 10 } }
}

/** A plan whose first stage prepares the data. `data`: more keys of that data. */
export function planWith(stages: readonly string[], data = ''): string {
  return `target: s3://bench/
prepare: { ensure_objects: [{ base_uri: data/, count: 10, size: 1MiB, ${data} }] }
workload: [{ op: get, path: 'data/*' }]
stages: [{ name: prepare, type: prepare }, ${stages.map((keys) => `{ type: execute, duration: 10s, ${keys} }`).join(', ')}]
`
}

/** Made-up stages are 0.25 s apart, so the next one begins at second 1.25. */
export const PREPARE: Work = { seconds: 1 }

/** What a disk does in each second. */
export function disk(name: string, { reads = 0, writes = 0, ms = 0.2, bytes = MIB } = {}): DiskSample {
  return {
    name,
    reads,
    writes,
    readBytes: reads * bytes,
    writtenBytes: writes * bytes,
    readMs: reads * ms,
    writeMs: writes * ms,
  }
}

export interface Rates {
  readonly cpu?: number
  readonly core?: number
  readonly sent?: number
  /** Null: unknown. */
  readonly speed?: number | null
  readonly disks?: readonly DiskSample[]
}

/** One second of a machine with 8 cores. By default, it is healthy, and its disk delivers the load of `loadOf`. */
export function second(rates: Rates = {}): MachineSample {
  const { cpu = 0.25, core = cpu, sent = 100 * MIB, speed = SPEED, disks = [disk('nvme0n1', { reads: 100 })] } = rates
  return {
    seconds: 1,
    cpu: { cores: 8, busySeconds: 8 * cpu, busiestCore: core },
    links: [{ name: 'eth0', receivedBytes: 1000, sentBytes: sent, ...(speed !== null && { speed }) }],
    disks,
  }
}

/** By name: what a machine does in the second that ends at `end`, counted from the start of the run. Null: it wasn't read. */
export type Machines = Readonly<Record<string, MachineSample | ((end: number) => MachineSample | null)>>

export function rowsOf(machines: Machines, seconds = 60): MachineRow[] {
  return Array.from({ length: seconds }, (_, end) =>
    Object.entries(machines).flatMap(([name, made]) => {
      const sample = typeof made === 'function' ? made(end) : made
      return sample === null ? [] : { name, endedAt: STARTED_AT + 1000 * end, sample }
    }),
  ).flat()
}

/** Writes the result folder of a made-up run. `servers`: null for a run without `--servers`. */
export async function folderWith(yaml: string, works: readonly Work[], servers: Machines | null): Promise<string> {
  const { start, decisions } = sketchOf(yaml, works)
  const outline = await outlineOfPlan(yaml, ['a'])
  const results = await openResults({ out: tempFolder(), runId: 'made-up', start, outline })
  for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 1 })

  if (servers !== null) {
    const lines = [
      serverLine({ type: 'servers', at: STARTED_AT, names: Object.keys(servers) }),
      serverLine({ type: 'clock', at: STARTED_AT, agent: 'a', offsetMs: 0, errorMs: 1 }),
      ...rowsOf(servers).map((row) => serverLine({ type: 'row', ...row })),
    ]
    writeFileSync(path.join(results.dir, SERVERS_FILE), lines.join(''))
  }
  await results.finish({ status: 'completed', ending: null, unilateral: false })
  return results.dir
}
