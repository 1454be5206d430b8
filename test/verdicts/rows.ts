/** Compares the rows of perf_log_all.tsv with the server's log. Times are ms from the start of the load. */

import type { RunSummary } from '../../src/criteria/mod.ts'
import type { History } from './history.ts'
import type { Served } from './storage.ts'

export interface TotalRow {
  readonly fromMs: number
  readonly untilMs: number
  readonly ops: number
}

/** An agent's last sample includes the rest of its time, so it may be almost two seconds long. */
export interface LastSample {
  readonly agent: string
  readonly fromMs: number
  readonly untilMs: number
}

/** Agents that have started together take their samples within this time. */
const TOGETHER_MS = 25
/** Otherwise a sample lies in two rows. The last one of a process may be almost two seconds long. */
const SAMPLE_MS = 2000
/** A row may be this much faster than the fastest second around it, because its work is divided in whole operations. */
const RATE_FACTOR = 1.15

/** `rows` and `served` are those of the last iteration. */
export function mistakeInRows(
  { stage, agents, kills, lanes }: History,
  { stages }: RunSummary,
  rows: readonly TotalRow[],
  served: readonly Served[],
  lastSamples: readonly LastSample[],
): string | null {
  const last = stages.at(-1)
  if (stage !== 'execute' || last?.type !== 'execute') return null

  const inRows = rows.reduce((sum, { ops }) => sum + ops, 0)
  const count = last.ops.reduce((sum, one) => sum + one.count, 0)
  if (inRows !== count) return `the rows of the total have ${inRows} operations, and the stage has ${count}`

  const lateness = agents.map(({ lateMs }) => lateMs)
  const isTogether = kills.length === 0 && Math.max(...lateness) - Math.min(...lateness) < TOGETHER_MS / 2
  const slackMs = isTogether ? TOGETHER_MS : SAMPLE_MS
  const servedIn = (fromMs: number, untilMs: number, agent?: string): number =>
    served.filter((one) => one.ms >= fromMs && one.ms <= untilMs && one.agent === (agent ?? one.agent)).length

  const senders = [...new Set(served.map(({ agent }) => agent))]
  for (const { fromMs, untilMs, ops } of rows) {
    const where = `the row until ${Math.round(untilMs)} ms has ${ops} operations`
    // If the other agents end later, a last sample lies in two rows. Nobody knows in which of them its operations ended.
    const inRow = lastSamples.filter((one) => one.fromMs < untilMs - slackMs && one.untilMs > fromMs + slackMs)
    const around = senders.reduce((sum, name) => {
      const own = inRow.find(({ agent }) => agent === name) ?? { fromMs, untilMs }
      return sum + servedIn(Math.min(fromMs, own.fromMs) - slackMs, Math.max(untilMs, own.untilMs) + slackMs, name)
    }, 0)
    if (ops > around) return `${where}, and the server has ${around} around that time`

    const starts = Array.from({ length: (2 * SAMPLE_MS) / 100 }, (_, at) => fromMs - SAMPLE_MS + 100 * at)
    const fastest = senders.map((name) => Math.max(...starts.map((ms) => servedIn(ms, ms + 1000, name))))
    const most = (RATE_FACTOR * fastest.reduce((sum, one) => sum + one) * (untilMs - fromMs)) / 1000
    if (ops > most + lanes * agents.length) return `${where}, and the server's rate allows ${Math.round(most)}`
  }
  return null
}
