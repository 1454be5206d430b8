/**
 * latency.hlog: the exact latency histogram of each stage, op and agent, as an HdrHistogram interval log (version 1.3),
 * which other HDR tools read. Values are nanoseconds; tags are "<sequence>_<stage>/<op>/<agent>". Pure.
 */

import { orElse } from '../../shared/io-errors.ts'
import { byOp, summaryOfOp } from '../figures/by-op.ts'
import type { StageRecord } from '../reports/plan-record.ts'
import { safeName } from './safe-name.ts'

export interface Latency {
  readonly sequence: number
  readonly op: string
  readonly agent: string
  /** HdrHistogram V2, compressed, base64, of nanoseconds. */
  readonly histogram: string
}

export const LATENCY_LOG_HEAD = [
  '#[Latencies in nanoseconds, by paceline]',
  '#[Histogram log format version 1.3]',
  '"StartTimestamp","Interval_Length","Interval_Max","Interval_Compressed_Histogram"',
  '',
].join('\n')

/** Returns one latency histogram for each iteration, agent and operation, with all size buckets together. */
export function latenciesOf(stages: readonly StageRecord[]): Latency[] {
  return stages.flatMap(({ sequence, agents }) =>
    agents.flatMap(({ agent, result }) =>
      byOp(result.stats).map(({ op, histogram }) => ({ sequence, op, agent, histogram })),
    ),
  )
}

/** Yields the lines of latency.hlog for one iteration: one histogram for each agent and operation, dated by the leader's clock. */
export function* latencyLines({ sequence, name, agents }: StageRecord): Generator<string> {
  for (const { agent, result, offsetMs } of agents) {
    const start = Math.max(0, result.startedAt + offsetMs) / 1000
    for (const stats of byOp(result.stats)) {
      const tag = `${sequence}_${safeName(name)}/${stats.op}/${encodeURIComponent(agent)}`
      const numbers = [start, result.seconds, summaryOfOp(stats, result.seconds).maxUs / 1000]
      yield `${[`Tag=${tag}`, ...numbers.map((value) => value.toFixed(3)), stats.histogram].join(',')}\n`
    }
  }
}

const entry = /^Tag=(\d+)_[^/,]*\/([a-z]+)\/([^/,]+),[\d.]+,[\d.]+,[\d.]+,([A-Za-z0-9+/=]+)$/

/** Tells whether a line of latency.hlog has no histogram: it is a comment, the heads of the columns, or empty. */
export function isLatencyLogNote(line: string): boolean {
  return line === '' || line.startsWith('#') || line.startsWith('"')
}

/** Parses a line of latency.hlog. Null if it isn't an entry of such a log. */
export function parseLatencyLine(line: string): Latency | null {
  const [, sequence, op, agent, histogram] = entry.exec(line) ?? []
  if (sequence === undefined || op === undefined || agent === undefined || histogram === undefined) return null
  const name = orElse(() => decodeURIComponent(agent), null)
  return name === null ? null : { sequence: Number(sequence), op, agent: name, histogram }
}
