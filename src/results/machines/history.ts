/** What the clients and the servers of a run did over time, as far as a page can show it. Pure. */

import { MachineTracks } from './tracks.ts'

/** A time in which a server wasn't read. Times are Unix ms. */
export interface ReadingGap {
  readonly name: string
  readonly from: number
  readonly until: number
  readonly reason: string
}

/** Of the gaps that are over, at least this many of the longest are kept. */
const GAPS_MAX = 500

/** Collects the rows of a result folder or of a running plan. Their times are on the clock of the run's first leader. */
export class MachineHistory {
  readonly clients = new MachineTracks()
  readonly servers = new MachineTracks()
  /** How many short gaps were dropped. */
  gapsLeftOut = 0
  /** How many lines of the servers' file couldn't be read. */
  damagedLines = 0
  #earlierGaps: ReadingGap[] = []
  /** By server. It may still grow. */
  readonly #lastGaps = new Map<string, ReadingGap>()

  /** In order of time. */
  get gaps(): ReadingGap[] {
    return [...this.#earlierGaps, ...this.#lastGaps.values()].sort((a, b) => a.from - b.from)
  }

  /** Notes that a stage begins or ends at this time, so that its rows stay apart from those of other stages. */
  cutAt(time: number): void {
    this.clients.cutAt(time)
    this.servers.cutAt(time)
  }

  /** Adds a gap. If it begins when the server's last gap does, it replaces that one. */
  addGap(gap: ReadingGap): void {
    const last = this.#lastGaps.get(gap.name)
    this.#lastGaps.set(gap.name, gap)
    this.servers.expect([gap.name])
    if (last === undefined || last.from === gap.from) return
    if (this.#earlierGaps.push(last) < 2 * GAPS_MAX) return

    this.#earlierGaps = this.#earlierGaps.sort((a, b) => b.until - b.from - (a.until - a.from)).slice(0, GAPS_MAX)
    this.gapsLeftOut += GAPS_MAX
  }
}
