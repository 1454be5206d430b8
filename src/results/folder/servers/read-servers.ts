/** Reads servers.jsonl as a stream, and moves its times to the clock of the run's other rows. */

import type { RunSummary } from '../../../criteria/mod.ts'
import type { MachineRow } from '../../../work/machines/sample.ts'
import { linesIn } from '../files/reading.ts'
import {
  type ClockComparison,
  LINE_CHARS_MAX,
  parseServerLine,
  SERVERS_FILE,
  SERVERS_MAX,
  type ServerGap,
  type ServerRecord,
} from './records.ts'

/** A part of the file. Times are Unix ms by the leader's clock, like `PerfRow.at`, and like `startedAt + offsetMs` of a stage's agents. */
export interface ServerBatch {
  /** All servers that were named so far, also those without a row. */
  readonly names: readonly string[]
  /** The rows of one server come in the order of time, and no time is in two of them. */
  readonly rows: readonly MachineRow[]
  /** A gap replaces an earlier one with the same `name` and `from`. A time without a row is unknown, even if no gap has it. */
  readonly gaps: readonly ServerGap[]
  /** The lines of this part that were left out because they are damaged. An unreadable rest of the file counts as one. */
  readonly damagedLines: number
}

type Stages = Pick<RunSummary, 'stages'>

const NO_CLOCK = "no agent told its clock, so the server's rows can't be placed in the run"

/**
 * Yields the servers' rows and gaps of a result folder, about 1 MiB of the file at a time. Yields nothing for a run without `--servers`.
 * It never throws, because the load's results don't depend on this file, and it ignores a last line that a kill has cut.
 */
export async function* serverBatchesIn(dir: string, summary: Stages): AsyncGenerator<ServerBatch> {
  const placer = new Placer(summary)
  try {
    for await (const lines of linesIn(dir, SERVERS_FILE, undefined, LINE_CHARS_MAX)) {
      yield placer.batchOf(lines.filter((line) => line !== '').map(parseServerLine))
    }
  } catch {
    yield placer.batchOf([null])
  }
}

/** From the agent's time `from` on, the leader's clock is ahead of the agent's by `offsetMs`. */
interface Lead {
  readonly from: number
  readonly offsetMs: number
}

/** Turns the records of one file into batches, in their order. */
class Placer {
  /** By agent, in the order of its stages. A new leader may have another clock. */
  readonly #leads = new Map<string, Lead[]>()
  #names = new Set<string>()
  #clock: ClockComparison | null = null
  /** By server: the end of its last row. */
  readonly #endedAt = new Map<string, number>()
  /** The same when the current command began. */
  #endedEarlier = new Map<string, number>()
  /** By server: its last gap, with the `from` of the file and the placed one. The clocks may be compared again while it lasts. */
  readonly #gapFrom = new Map<string, { readonly written: number; readonly placed: number }>()
  /** By server: the start of its first row that had no clock. */
  readonly #unplacedFrom = new Map<string, number>()

  constructor({ stages }: Stages) {
    for (const { name: agent, startedAt, offsetMs, isOffsetUnknown } of stages.flatMap(({ agents }) => agents)) {
      if (isOffsetUnknown || startedAt <= 0) continue
      const leads = this.#leads.get(agent) ?? []
      if (leads.at(-1)?.offsetMs !== offsetMs) leads.push({ from: startedAt, offsetMs })
      this.#leads.set(agent, leads)
    }
  }

  /** `records`: null for a damaged line. */
  batchOf(records: readonly (ServerRecord | null)[]): ServerBatch {
    const rows: MachineRow[] = []
    const gaps: ServerGap[] = []
    let damagedLines = 0
    for (const record of records) {
      if (record === null) damagedLines += 1
      else if (record.type === 'servers') this.#begin(record.names)
      else if (record.type === 'clock') this.#compare(record)
      else if (!this.#names.has(record.name)) damagedLines += 1
      else if (record.type === 'gap') gaps.push(this.#placedGap(record))
      else if (this.#clock === null) gaps.push(this.#unplacedGap(record))
      else rows.push(...this.#placedRow(record))
    }
    return { names: [...this.#names], rows, gaps, damagedLines }
  }

  /** Another command may have run on another machine. */
  #begin(names: readonly string[]): void {
    this.#names = new Set([...new Set([...this.#names, ...names])].slice(0, SERVERS_MAX))
    this.#clock = null
    this.#endedEarlier = new Map(this.#endedAt)
  }

  /** The clock of an agent without results says nothing about the leader's. */
  #compare(clock: ClockComparison): void {
    if (this.#leads.has(clock.agent)) this.#clock = clock
  }

  #placed(at: number): number {
    if (this.#clock === null) return at

    const ofAgent = at + this.#clock.offsetMs
    const leads = this.#leads.get(this.#clock.agent) ?? []
    const lead = leads.findLast(({ from }) => from <= ofAgent) ?? leads[0]
    return Math.round(ofAgent + (lead?.offsetMs ?? 0))
  }

  /** None if an earlier command has read most of its time, or if it is out of order. */
  #placedRow({ name, endedAt: written, sample }: MachineRow): MachineRow[] {
    const endedAt = this.#placed(written)
    const middle = endedAt - sample.seconds * 500
    if (middle < (this.#endedEarlier.get(name) ?? Number.NEGATIVE_INFINITY)) return []
    if (endedAt <= (this.#endedAt.get(name) ?? Number.NEGATIVE_INFINITY)) return []

    this.#endedAt.set(name, endedAt)
    return [{ name, endedAt, sample }]
  }

  #placedGap({ name, from: written, until, reason }: ServerGap): ServerGap {
    const known = this.#gapFrom.get(name)
    const from = known?.written === written ? known.placed : this.#placed(written)
    this.#gapFrom.set(name, { written, placed: from })
    return { name, from, until: Math.max(from, this.#placed(until)), reason }
  }

  #unplacedGap({ name, endedAt, sample }: MachineRow): ServerGap {
    const from = this.#unplacedFrom.getOrInsertComputed(name, () => endedAt - sample.seconds * 1000)
    return { name, from, until: Math.max(from, endedAt), reason: NO_CLOCK }
  }
}
