/** Finds out whether the ways of the agents lead to one storage. Different storages would break promises that nobody has made. */

import { keyOfWay, type Report, type Way } from '../../shared/kinds/consistency.ts'
import { LATE_MS, Round, type Table } from './round.ts'
import { isDone, type Participant, type Reply } from './verdict.ts'

/** Of each sort, in one report. */
const PAIRS_MAX = 16
/** The first wait between a write and the look for it, after a look at once has failed. */
const DELAY_MS_MIN = 100

export class Sharing {
  /** By two ways in any order. One name that was seen outweighs all that were not: a cache may hide those. */
  readonly #pairs = new Map<string, { readonly ways: readonly [Way, Way]; readonly isShared: boolean }>()

  /** `isShared`: the read `look` found the name of `write`. */
  note(write: Reply, look: Reply, isShared: boolean): void {
    const [one, other] = [keyOfWay(write.way), keyOfWay(look.way)]
    const key = [one, other].sort().join('\n')
    if (one !== other && !this.#pairs.get(key)?.isShared)
      this.#pairs.set(key, { ways: [write.way, look.way], isShared })
  }

  report(): Pick<Report, 'apart' | 'shared'> {
    const all = [...this.#pairs.values()]
    const those = (are: boolean) => all.flatMap(({ ways, isShared }) => (isShared === are ? [ways] : []))
    return { apart: those(false).slice(0, PAIRS_MAX), shared: those(true).slice(0, PAIRS_MAX) }
  }

  /**
   * Links this agent's first way to its other ways and to the next agent, so all agents together link all ways. It does so however
   * short the duration is. Each try has a new folder that the reader hasn't looked into, so no cache knows it. The reader waits
   * longer each time, because the writer's cache may hold the data back. `sleepUntil` gives false once the stage is over.
   */
  async probe(table: Table, agent: string, ways: number, sleepUntil: (at: number) => Promise<boolean>): Promise<void> {
    const { clock, peers } = table
    const endsAt = Math.max(table.endsAt, clock.now() + LATE_MS)
    const writer = { agent, way: 0 }
    const keyOf = (participant: Participant): string => `${participant.way} ${participant.agent}`
    const linked = new Set([keyOf(writer)])
    const unlinked = (): Participant[] => {
      const own = Array.from({ length: ways }, (_, way) => ({ agent, way }))
      const next = peers.others().map((name) => ({ agent: name, way: 0 }))
      return [...own, ...next.slice(0, 1)].filter((participant) => !linked.has(keyOf(participant)))
    }
    for (let [number, delayMs] = [0, 0]; clock.now() < endsAt; delayMs = Math.max(DELAY_MS_MIN, 2 * delayMs)) {
      const readers = unlinked()
      if (readers.length === 0) return
      const round = new Round(table, number++, [writer, ...readers])
      const write = await round.call(writer, { op: 'write', contents: round.contents('shared') })
      if (!(await sleepUntil(Math.min(endsAt, clock.now() + delayMs)))) return
      const look = async (participant: Participant): Promise<void> => {
        const read = await round.call(participant, { op: 'read' })
        if (isDone(read)) linked.add(keyOf(participant))
        if (isDone(read) || read.is === 'missing') this.note(write, read, isDone(read))
      }
      if (isDone(write)) await Promise.all(readers.map(look))
      await round.call(writer, { op: 'delete' })
    }
  }
}
