/** What an agent tells other peers about its running stage. Pure. */

import { joinMachineSamples } from '../work/machines/join.ts'
import { machineText } from '../work/machines/sample-text.ts'
import { type Row, sumOfSamples } from '../work/results/rows.ts'
import { sampleLine } from '../work/results/sample-cells.ts'
import type { StageProgress } from '../work/types.ts'
import type { AgentProgress } from './control/feed.ts'
import { reportSecondsOf } from './control/totals.ts'

/** A report goes to every agent. So with more agents than this, its row doesn't tell loads and kinds of operations apart. */
const LOADS_AGENTS_MAX = 16

/**
 * Turns the engine's progress of each second into reports for other peers. With more than 256 agents, the mesh only sends some of these,
 * such as every fourth with 1,000. So each report has the row and the host's work of all seconds since the one
 * that was sent before it.
 */
export class ProgressReports {
  readonly #uid: string
  readonly #hostName: string
  readonly #seconds: number
  readonly #hasLoads: boolean
  #sequence = 0
  #recent: Pick<StageProgress, 'row' | 'host'>[] = []

  /** `hostName`: empty if it is unknown. */
  constructor(uid: string, agents: number, hostName = '') {
    this.#hostName = hostName
    this.#uid = uid
    this.#seconds = Math.ceil(reportSecondsOf(agents))
    this.#hasLoads = agents <= LOADS_AGENTS_MAX
  }

  next(sequence: number, { latencies, row, host, ...progress }: StageProgress): AgentProgress {
    const earlier = sequence === this.#sequence ? this.#recent : []
    this.#sequence = sequence
    this.#recent = [...earlier, { row, host }].slice(-this.#seconds)

    const rows = this.#recent.flatMap((one) => one.row ?? [])
    return {
      uid: this.#uid,
      sequence,
      progress: shortened(progress),
      latencies,
      ...(rows.length > 0 && { row: this.#lineOf(rows) }),
      ...(host && this.#hostOf(host)),
    }
  }

  #lineOf(rows: readonly Row[]): string {
    const { loads, ...sum } = sumOfSamples(rows)
    return sampleLine({ ...sum, from: rows[0]?.from ?? 0, ...(this.#hasLoads && { loads }) }, ',')
  }

  #hostOf({ ageSeconds }: NonNullable<StageProgress['host']>): Pick<AgentProgress, 'host'> {
    const sample = joinMachineSamples(this.#recent.flatMap(({ host }) => host?.sample ?? []))
    return { host: { name: this.#hostName, ageMs: Math.round(1000 * ageSeconds), sample: machineText(sample) } }
  }
}

/** Drops the digits that mean nothing. A report may go to every other agent each second, and each agent has a budget for its traffic. */
function shortened({ seconds, opsPerSecond, bytesPerSecond, done, ...progress }: StageProgress): StageProgress {
  const short = (value: number): number => Number(value.toPrecision(6))
  return {
    ...progress,
    // A report of 0 s says that the load hasn't begun.
    seconds: Math.ceil(1000 * seconds) / 1000,
    opsPerSecond: short(opsPerSecond),
    bytesPerSecond: short(bytesPerSecond),
    done: done && short(done),
  }
}
