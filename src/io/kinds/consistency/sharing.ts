/** Finds out whether the endpoints of the agents lead to one storage. Different storages would break promises that nobody has made. */

import { type Endpoint, keyOfEndpoint, type Report } from '../../../work/kinds/consistency/data.ts'
import { LATE_MS, Round, type Table } from './round.ts'
import { isDone, type Participant, type Reply } from './verdict.ts'

/** Of each sort, in one report. */
const PAIRS_MAX = 16
/** The first wait between a write and the look for it, after a look at once has failed. */
const DELAY_MS_MIN = 100

/** Records which pairs of endpoints lead to one storage, from whether a name that was written through one is found through the other. */
export class Sharing {
  /** By two endpoints in any order. One name that was seen outweighs all that were not: a cache may hide those. */
  readonly #pairs = new Map<string, { readonly endpoints: readonly [Endpoint, Endpoint]; readonly isShared: boolean }>()

  /** Records the evidence about the endpoints of two calls. `isShared`: the read `look` found the name of `write`. */
  note(write: Reply, look: Reply, isShared: boolean): void {
    const [one, other] = [keyOfEndpoint(write.endpoint), keyOfEndpoint(look.endpoint)]
    const key = [one, other].sort().join('\n')
    if (one !== other && !this.#pairs.get(key)?.isShared)
      this.#pairs.set(key, { endpoints: [write.endpoint, look.endpoint], isShared })
  }

  report(): Pick<Report, 'apart' | 'shared'> {
    const all = [...this.#pairs.values()]
    const those = (are: boolean) => all.flatMap(({ endpoints, isShared }) => (isShared === are ? [endpoints] : []))
    return { apart: those(false).slice(0, PAIRS_MAX), shared: those(true).slice(0, PAIRS_MAX) }
  }

  /**
   * Links this agent's first endpoint to its other endpoints and to the next agent, so all agents together link all endpoints. It does so however
   * short the duration is. Each try has a new folder that the reader hasn't looked into, so no cache knows it. The reader waits
   * longer each time, because the writer's cache may hold the data back. `sleepUntil` gives false once the stage is over.
   */
  async probe(
    table: Table,
    agent: string,
    endpoints: number,
    sleepUntil: (at: number) => Promise<boolean>,
  ): Promise<void> {
    const { clock, peers } = table
    const endsAt = Math.max(table.endsAt, clock.now() + LATE_MS)
    const writer = { agent, endpoint: 0 }
    const keyOf = (participant: Participant): string => `${participant.endpoint} ${participant.agent}`
    const linked = new Set([keyOf(writer)])
    const unlinked = (): Participant[] => {
      const own = Array.from({ length: endpoints }, (_, endpoint) => ({ agent, endpoint }))
      const next = peers.others().map((name) => ({ agent: name, endpoint: 0 }))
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
