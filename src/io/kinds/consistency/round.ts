/** One round of one promise, as its leader plays it: a fresh name, a few participants, and calls in the order that the promise needs. */

import type { RoundKind } from '../../../work/kinds/consistency/data.ts'
import type { Ask } from '../../../work/kinds/consistency/topic.ts'
import type { Clock } from '../../system/clock.ts'
import type { Peers } from './peers.ts'
import {
  broken,
  held,
  isAnswered,
  isDone,
  isLost,
  type Participant,
  pairsOf,
  type Reply,
  undecided,
  type Verdict,
} from './verdict.ts'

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
/** Some services allow one write a second to a name. They count a delete as a write. */
export const NAME_REST_MS = 1050
const WRITES: readonly Ask['op'][] = ['create', 'write', 'replace', 'swap', 'delete']

export type Request = Pick<Ask, 'op' | 'contents' | 'version' | 'label' | 'inParts' | 'lock' | 'at'> & {
  readonly name?: string
}

export interface Rule {
  /** It is about calls that meet, so it needs a second agent or endpoint. */
  readonly isRace: boolean
  /** Rounds that a leader plays at a time. Default: 1. */
  readonly lanes?: number
  /** Gives the round one verdict, or none if it can't be played. The round's name is deleted afterwards, unless `round.remover` is changed. */
  play(round: Round, kind: RoundKind): Promise<void>
  /**
   * The last look, which held rounds need in order to count. It has one participant for each endpoint of this agent, and may add broken verdicts.
   * Gives the call that left it incomplete, or null.
   */
  finish?(round: Round): Promise<Reply | null>
}

export interface Table {
  readonly peers: Peers
  readonly clock: Clock
  readonly storage: 'files' | 'objects'
  readonly folder: Ask['folder']
  /** The round is of an extra kind. */
  readonly isExtra?: true
  /** The end of the duration. For a round in the extra time, its own start. */
  readonly endsAt: number
  /** Calls that have no answer by then are `unknown`. */
  readonly deadline: number
  /** For all rounds of a leader: whether the storage has throttled the writes to one name. */
  readonly names: { areLimited: boolean }
  judge(verdict: Verdict): void
  /** How long a change took to become visible, ms. */
  took(ms: number, isVisible: boolean): void
  /** Whether a reader saw what a writer had written, after it had waited this long. */
  saw(write: Reply, read: Reply, ms: number): void
}

/**
 * One test of a consistency promise on a fresh name. It has the steps that rules are made of: calls through its participants, races, and
 * waits until a change is visible.
 */
export class Round {
  readonly table: Table
  readonly number: number
  /** At least two. */
  readonly participants: readonly [Participant, ...Participant[]]
  calls = 0
  /** Its calls that are under way, or ended without an answer. They may still take effect. */
  unanswered = 0
  /** Null if nothing is left to remove. */
  remover: 'delete' | 'rmdir' | null = 'delete'
  /** It waits until its name may be written again. */
  isResting = false
  /** When the last write to the name was acknowledged. */
  #wroteAt = Number.NEGATIVE_INFINITY
  /** What the name had before the round deleted it. Reads that still find this are marked. */
  deletedContents: string | null = null

  constructor(table: Table, number: number, participants: Round['participants']) {
    this.table = table
    this.number = number
    this.participants = participants
  }

  /** Returns lines of text to write, which no other round and no other label has. Labels of one length give contents of one length. */
  contents(label: string | number, lines = 1): string {
    return `${this.table.folder} round ${this.number} ${label}\n`.repeat(lines)
  }

  /**
   * Has a participant make one call, by default on the round's name. A write first waits if the storage throttles writes to one name, and
   * is repeated once after a conflict.
   */
  async call(participant: Participant, request: Request): Promise<Reply> {
    if (!WRITES.includes(request.op)) return await this.#ask(participant, request)
    await this.#rest()
    const isCrowded = this.table.clock.now() < this.#wroteAt + NAME_REST_MS
    return await this.#settle(await this.#ask(participant, { ...request, isCrowded }), request)
  }

  /** Repeats a call that has met another write, once, as the services advise. A call that then loses has lost at its first try. */
  async #settle(first: Reply, request: Request): Promise<Reply> {
    if (!first.isConflict) return first
    await this.#rest()
    const second = await this.#ask(first.participant, request)
    return isLost(second) ? { ...second, began: first.began, ended: first.ended } : second
  }

  async #rest(): Promise<void> {
    const { clock, names } = this.table
    const ms = this.#wroteAt + NAME_REST_MS - clock.now()
    if (!names.areLimited || ms <= 0) return
    this.isResting = true
    await clock.sleep(ms)
    this.isResting = false
  }

  async #ask(participant: Participant, request: Request & Pick<Ask, 'isCrowded'>): Promise<Reply> {
    const { peers, folder, deadline, clock, names, isExtra } = this.table
    const place = { endpointIndex: participant.endpoint, folder }
    const ask = { name: String(this.number), ...request, ...place, ...(isExtra && { isExtra }) }
    this.calls++
    this.unanswered++
    const answer = await peers.ask(participant.agent, ask, deadline)
    if (answer.is !== 'unknown') this.unanswered--
    if (WRITES.includes(ask.op) && answer.is === 'done') this.#wroteAt = clock.now()
    names.areLimited ||= answer.isThrottled === true && answer.isConflict === true
    const reply = { ...answer, participant, op: ask.op, name: ask.name, sent: ask.contents ?? '' }
    return answer.contents === this.deletedContents ? { ...reply, isOfDeleted: true } : reply
  }

  /** Repeats a read or a listing until one is answered, also while earlier ones hang. At the deadline, gives the first failure. */
  insist(participant: Participant, request: Request): Promise<Reply> {
    const { clock, peers, deadline } = this.table
    const { promise, resolve } = Promise.withResolvers<Reply>()
    let failure: Reply | undefined
    let isSettled = false
    const take = (look: Reply): void => {
      if (!hasSeen(look)) failure ??= look
      isSettled ||= hasSeen(look) || peers.asking.isOver(deadline)
      if (isSettled) resolve(hasSeen(look) ? look : (failure ?? look))
    }
    const repeat = async (): Promise<void> => {
      for (; !isSettled; await clock.sleep(AGAIN_MS)) void this.call(participant, request).then(take)
    }
    void repeat()
    return promise
  }

  /** A moment at which all participants can begin a call, also a write. */
  async moment(): Promise<number> {
    await this.#rest()
    return this.table.peers.momentFor(this.participants.map(({ agent }) => agent))
  }

  /**
   * Has all participants make their call at the same moment, and returns their replies. In some rounds they take turns, which finds a
   * storage that ignores the condition for sure.
   */
  async race(requestOf: (index: number) => Request): Promise<Reply[]> {
    const at = await this.moment()
    const attempt = (participant: Participant, index: number) =>
      this.#ask(participant, { ...requestOf(index), at, isCrowded: true })
    const firsts = this.number % 7 === 0 ? [] : await Promise.all(this.participants.map(attempt))
    const replies: Reply[] = []
    for (const [index, participant] of this.participants.entries()) {
      const [first, request] = [firsts[index], requestOf(index)]
      replies.push(await (first === undefined ? this.call(participant, request) : this.#settle(first, request)))
    }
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
   * Writes the round's name, and waits until all participants have read it, so that a late name breaks no other promise. Gives their reads,
   * or null after it has given the round its verdict.
   */
  async setUp(contents: string): Promise<Reply[] | null> {
    return await this.awaitReads(await this.call(this.participants[0], { op: 'write', contents }))
  }

  /** The second half of `setUp`. */
  async awaitReads(write: Reply): Promise<Reply[] | null> {
    const contents = write.sent
    // A file may get its size before its data, and read as zeros until then.
    const isCorrupt = (read: Reply): boolean =>
      isDone(read) && [...(read.contents ?? '')].some((letter, at) => letter !== contents[at] && letter !== '\0')
    const see = async (participant: Participant): Promise<Reply> => {
      const look = () => this.call(participant, { op: 'read' })
      const [read, ms] = await this.until(
        look,
        (one) => one.contents === contents || !isAnswered(one) || isCorrupt(one),
      )
      this.table.saw(write, read, ms)
      return read
    }
    const reads = isDone(write) ? await Promise.all(this.participants.map(see)) : []
    if (isDone(write) && reads.every((read) => read.contents === contents)) return reads
    const wrong = reads.find(isCorrupt)
    const what = `${wrong?.participant.agent} read data that nobody had written`
    this.table.judge(wrong === undefined ? undecided([write, ...reads]) : broken(what, [write, wrong]))
    return null
  }

  /** Reads the name through the participant of an attempt. It waits while the read may be stale: it finds nothing, or the `old` contents. */
  async readBack(attempt: Reply, old?: string): Promise<Reply> {
    const { participant } = attempt
    const isStale = (read: Reply): boolean => read.is === 'missing' || (isDone(read) && read.contents === old)
    const look = () => this.call(participant, { op: 'read' })
    const [read] = await this.until(look, (one) => !isStale(one), isDone(attempt) ? SETTLE_MS : LATE_MS)
    return read
  }

  /** Fills the other participants' caches. An NFS client only trusts what it knows of a folder once it has found it unchanged, so they look twice. */
  async lookEarly(op: 'read' | 'list'): Promise<void> {
    await this.#look(op)
    await this.#look(op)
  }

  #look(op: 'read' | 'list'): Promise<Reply[]> {
    return Promise.all(this.participants.slice(1).map((participant) => this.call(participant, { op })))
  }

  /** Judges whether the other participants see the first one's change at once, and measures how long that takes. Gives the verdict. */
  async watch(change: Reply, op: 'read' | 'list', faultOf: (look: Reply) => string | null): Promise<Verdict> {
    const { clock, judge, took } = this.table
    const since = clock.now()
    const looks = isDone(change) ? await this.#look(op) : []
    const verdict = judgeLooks(change, looks, faultOf)
    judge(verdict)
    if (verdict.is === 'held') took(0, true)
    if (verdict.is !== 'broken') return verdict
    const { participant } = verdict.calls[1] as Reply
    // An error ends the wait, or an outage would count as lateness.
    const isWrong = (look: Reply): boolean => hasSeen(look) && faultOf(look) !== null
    const firstMs = clock.now() - since
    const [last, ms] = await this.until(
      () => this.call(participant, { op }),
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
    return broken(
      `${look.participant.agent} ${fault} after it had heard of the ${change.op} by ${change.participant.agent}`,
      [change, look],
    )
  }
  return seen.length === 0 ? undecided([change, ...looks]) : held(pairsOf([change], seen))
}
