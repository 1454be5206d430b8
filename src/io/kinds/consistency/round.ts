/** One round of one promise, as its leader plays it: a fresh name, a few seats, and calls in the order that the promise needs. */

import type { Clock } from './caller.ts'
import type { Peers } from './peers.ts'
import type { Ask } from './topic.ts'
import { broken, held, isAnswered, isDone, pairsOf, type Reply, type Seat, undecided, type Verdict } from './verdict.ts'

/** How long a round waits for a change to become visible. NFS clients may cache for 60 s. */
const VISIBLE_MS_MAX = 65_000
/** The same for a change that the round only needs, and doesn't judge. */
const SETTLE_MS = 10_000
/** After the duration, a round only waits this long. */
export const LATE_MS = 2000
/** The pause between two looks is this share of the time so far, which is also the precision of that time. */
const PAUSE_SHARE = 0.05
const PAUSE_MS_MIN = 2
const PAUSE_MS_MAX = 100
/** A look that must get an answer is repeated this often. */
export const AGAIN_MS = 500

export type Request = Pick<Ask, 'op' | 'contents' | 'version' | 'lock' | 'at'> & { readonly name?: string }

export interface Rule {
  /** It is about calls that meet, so it needs a second agent or way. */
  readonly isRace: boolean
  /** Rounds that a leader plays at a time. Default: 1. */
  readonly lanes?: number
  /** Gives the round one verdict. The round's name is deleted afterwards, unless `round.remover` is changed. */
  play(round: Round): Promise<void>
  /**
   * The last look, which held rounds need in order to count. It has one seat for each way of this agent, and may add broken verdicts.
   * Gives the call that left it incomplete, or null.
   */
  finish?(round: Round): Promise<Reply | null>
}

export interface Table {
  readonly peers: Peers
  readonly clock: Clock
  readonly storage: 'files' | 'objects'
  readonly folder: Ask['folder']
  /** The end of the duration. */
  readonly endsAt: number
  /** Calls that have no answer by then are `unknown`. */
  readonly deadline: number
  judge(verdict: Verdict): void
  /** How long a change took to become visible, ms. */
  took(ms: number, isVisible: boolean): void
  /** Whether a reader saw what a writer had written, after it had waited this long. */
  saw(write: Reply, read: Reply, ms: number): void
}

export class Round {
  readonly table: Table
  readonly number: number
  /** At least two. */
  readonly seats: readonly [Seat, ...Seat[]]
  calls = 0
  /** Null if nothing is left to remove. */
  remover: 'delete' | 'rmdir' | null = 'delete'

  constructor(table: Table, number: number, seats: Round['seats']) {
    this.table = table
    this.number = number
    this.seats = seats
  }

  /** Lines that no other round, and no other label, has. Labels of one length give contents of one length. */
  contents(label: string | number, lines = 1): string {
    return `${this.table.folder} round ${this.number} ${label}\n`.repeat(lines)
  }

  async call(seat: Seat, request: Request): Promise<Reply> {
    const { peers, folder, deadline } = this.table
    const ask = { name: String(this.number), ...request, way: seat.way, folder }
    this.calls++
    const answer = await peers.ask(seat.agent, ask, deadline)
    return { ...answer, seat, op: ask.op, name: ask.name, sent: ask.contents ?? '' }
  }

  /** Repeats a read or a listing until one is answered, also while earlier ones hang. At the deadline, gives the first failure. */
  insist(seat: Seat, request: Request): Promise<Reply> {
    const { clock, peers, deadline } = this.table
    const { promise, resolve } = Promise.withResolvers<Reply>()
    let failure: Reply | undefined
    let isSettled = false
    const take = (look: Reply): void => {
      if (!hasSeen(look)) failure ??= look
      isSettled ||= hasSeen(look) || peers.isOver(deadline)
      if (isSettled) resolve(hasSeen(look) ? look : (failure ?? look))
    }
    const repeat = async (): Promise<void> => {
      for (; !isSettled; await clock.sleep(AGAIN_MS)) void this.call(seat, request).then(take)
    }
    void repeat()
    return promise
  }

  /** A moment at which all seats can begin a call. */
  moment(): number {
    return this.table.peers.momentFor(this.seats.map(({ agent }) => agent))
  }

  /** All seats try at the same moment. In some rounds they take turns, which finds a storage that ignores the condition for sure. */
  async race(requestOf: (index: number) => Request): Promise<Reply[]> {
    const at = this.moment()
    if (this.number % 7 !== 0)
      return await Promise.all(this.seats.map((seat, index) => this.call(seat, { ...requestOf(index), at })))
    const replies: Reply[] = []
    for (const [index, seat] of this.seats.entries()) replies.push(await this.call(seat, requestOf(index)))
    return replies
  }

  /** Looks until `isEnough`, or for `patienceMs`. Gives the last look, and how long after the first one it began. */
  async until<T>(look: () => Promise<T>, isEnough: (seen: T) => boolean, patienceMs = SETTLE_MS): Promise<[T, number]> {
    const { clock, endsAt } = this.table
    const since = clock.now()
    for (let ms = 0; ; ms = clock.now() - since) {
      const seen = await look()
      if (isEnough(seen) || ms >= patienceMs || (ms >= LATE_MS && clock.now() >= endsAt)) return [seen, ms]
      await clock.sleep(Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, ms * PAUSE_SHARE)))
    }
  }

  /**
   * Writes the round's name, and waits until all seats have read it, so that a late name breaks no other promise. Gives their reads,
   * or null after it has called the round undecided.
   */
  async setUp(contents: string): Promise<Reply[] | null> {
    const write = await this.call(this.seats[0], { op: 'write', contents })
    const see = async (seat: Seat): Promise<Reply> => {
      const look = () => this.call(seat, { op: 'read' })
      const [read, ms] = await this.until(look, (one) => one.contents === contents || !isAnswered(one))
      this.table.saw(write, read, ms)
      return read
    }
    const reads = isDone(write) ? await Promise.all(this.seats.map(see)) : []
    if (isDone(write) && reads.every((read) => read.contents === contents)) return reads
    this.table.judge(undecided([write, ...reads]))
    return null
  }

  /** Reads the name through the seat of a race's winner. It waits while the read is stale: it finds nothing, or the `old` contents. */
  async readBack({ seat }: Reply, old?: string): Promise<Reply> {
    const isStale = (read: Reply): boolean => read.is === 'missing' || (isDone(read) && read.contents === old)
    const look = () => this.call(seat, { op: 'read' })
    const [read] = await this.until(look, (one) => !isStale(one))
    return read
  }

  /** Judges whether the other seats see the first one's change at once, and measures how long that takes. Gives the verdict. */
  async watch(change: Reply, op: 'read' | 'list', faultOf: (look: Reply) => string | null): Promise<Verdict> {
    const { clock, judge, took } = this.table
    const since = clock.now()
    const looks = isDone(change) ? await Promise.all(this.seats.slice(1).map((seat) => this.call(seat, { op }))) : []
    const verdict = judgeLooks(change, looks, faultOf)
    judge(verdict)
    if (verdict.is === 'held') took(0, true)
    if (verdict.is !== 'broken') return verdict
    const { seat } = verdict.calls[1] as Reply
    // An error ends the wait, or an outage would count as lateness.
    const isWrong = (look: Reply): boolean => hasSeen(look) && faultOf(look) !== null
    const firstMs = clock.now() - since
    const [last, ms] = await this.until(
      () => this.call(seat, { op }),
      (look) => !isWrong(look),
      VISIBLE_MS_MAX,
    )
    took(firstMs + ms, hasSeen(last) && !isWrong(last))
    return verdict
  }
}

function hasSeen(look: Reply): boolean {
  return look.op === 'list' ? isDone(look) : isAnswered(look)
}

/** The looks were asked for after the change had been acknowledged. `faultOf` says what is wrong with one, as in `read old data`. */
function judgeLooks(change: Reply, looks: readonly Reply[], faultOf: (look: Reply) => string | null): Verdict {
  const seen = looks.filter(hasSeen)
  for (const look of seen) {
    const fault = faultOf(look)
    if (fault === null) continue
    return broken(`${look.seat.agent} ${fault} after it had heard of the ${change.op} by ${change.seat.agent}`, [
      change,
      look,
    ])
  }
  return seen.length === 0 ? undecided([change, ...looks]) : held(pairsOf([change], seen))
}
