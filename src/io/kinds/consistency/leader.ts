/** Leads this agent's rounds: one after another for each promise, and all promises side by side. */

import type { ConsistencyWork, PromiseName, Report, RoundKind } from '../../../work/kinds/consistency/data.ts'
import { EXTRA_KINDS, extraKindsOf, roundKindsOf, roundsWanted } from '../../../work/kinds/consistency/enough-rounds.ts'
import { folderOf } from '../../../work/kinds/consistency/folder.ts'
import { hashText, Random } from '../../../work/random.ts'
import type { RunOptions } from '../../../work/types.ts'
import { PING_MS } from '../../engine/channel/asking.ts'
import type { Clock } from '../../system/clock.ts'
import type { Access } from './access/access.ts'
import type { Caller } from './caller.ts'
import type { Peers } from './peers.ts'
import { PromiseLanes } from './promise-lanes.ts'
import { append } from './promises/append.ts'
import { atomicReplace } from './promises/atomic-replace.ts'
import { compareAndSwap } from './promises/compare-and-swap.ts'
import { deleteStays, findStillListed } from './promises/delete-stays.ts'
import { exclusiveCreate } from './promises/exclusive-create.ts'
import { listAfterWrite } from './promises/list-after-write.ts'
import { lockRule } from './promises/locks.ts'
import { readAfterWrite } from './promises/read-after-write.ts'
import { LATE_MS, NAME_REST_MS, Round, type Rule, type Table } from './round.ts'
import { Score } from './score.ts'
import { Sharing } from './sharing.ts'
import { isDone, type Participant, type Reply, type Verdict } from './verdict.ts'

const RULES: Record<PromiseName, () => Rule> = {
  exclusive_create: () => exclusiveCreate,
  compare_and_swap: () => compareAndSwap,
  // The caller sends the conditional puts of this promise in parts.
  upload_in_parts: () => ({
    isRace: true,
    play: (round, kind) => (kind === 'same_size' ? compareAndSwap : exclusiveCreate).play(round, kind),
  }),
  flock: () => lockRule('flock'),
  range_lock: () => lockRule('range_lock'),
  append: () => append,
  atomic_replace: () => atomicReplace,
  read_after_write: () => readAfterWrite,
  list_after_write: () => listAfterWrite,
  delete_stays: deleteStays,
}

const PARTICIPANTS_MAX = 4
/** A leader plays with the same few agents for this long, so that it needs few connections. */
const PARTNERS_MS = 1000
/** The time for the last look of a promise, after its last round. A listing and then a read may each take 5 s. */
const LAST_LOOK_MS = 11_000
/** The usual time between two reports to the other agents. */
const TELL_MS = 1000
/** After the duration, rounds get this long for their calls. On slow storage, the first round may outlast a short duration. */
const OPEN_MS = 15_000
/** The longest time that a leader needs after the duration and its extra time. */
export const OVERTIME_MS = OPEN_MS + LAST_LOOK_MS + 4 * PING_MS

export interface LeaderOptions extends Pick<RunOptions, 'offsetMs' | 'hasFaults'> {
  readonly work: Pick<ConsistencyWork, 'promises' | 'durationMs' | 'extraMs' | 'opsPerSecond' | 'areNamed'>
  /** See `CallerOptions`. */
  readonly tag: string
  /** How much of the stage's time had passed before this leader. Default: 0. */
  readonly lateByMs?: number | undefined
  readonly run: string
  readonly agent: string
  readonly agents: readonly string[]
  readonly accesses: readonly Access[]
  readonly peers: Peers
  readonly caller: Caller
  readonly clock: Clock
  /** Passes a report on to the other agents. */
  tell(report: Report): void
  /** The newest reports that agents have told, of any run. */
  heard(): readonly Report[]
  /** No round begins from now on. */
  onRoundsEnd(): void
}

/**
 * Leads this agent's rounds of a consistency stage: it chooses their participants, plays them for each promise, and adds up the verdicts.
 */
export class Leader {
  readonly #options: LeaderOptions
  readonly #scores: ReadonlyMap<PromiseName, Score>
  readonly #random: Random
  readonly #startedAt: number
  readonly #sharing = new Sharing()
  readonly #names = { areLimited: false }
  #serial = 0
  #told = { broken: 0, promises: 0, at: 0 }
  /** The end of the duration. */
  readonly #dueAt: number
  /** No round begins after this time. It is the end of the extra time, until the agents have enough rounds. */
  #endsAt: number
  /** The kinds of rounds to play: all during the duration, and then those that are still wanted. */
  #kinds: ReadonlyMap<PromiseName, readonly RoundKind[]>
  /** The first result of `findStillListed`, with the score of the promise whose name it is. */
  #stillListed: { readonly verdict: Verdict; readonly owner: Score } | null = null
  #isOver = false

  constructor(options: LeaderOptions) {
    const { work, run, tag, accesses, peers, clock, lateByMs = 0, offsetMs = 0 } = options
    this.#options = options
    const folder = `${folderOf(run)}${peers.own.folder}/`
    const isOnFiles = accesses[0]?.storage !== 'objects'
    this.#kinds = new Map(work.promises.map((promise) => [promise, roundKindsOf(promise, isOnFiles)]))
    const mayHaveFaults = options.hasFaults !== undefined
    this.#scores = new Map(
      [...this.#kinds].map(([promise, kinds]) => [
        promise,
        new Score(promise, [...kinds, ...extraKindsOf(promise, isOnFiles)], `${folder}${promise}/${tag}`, {
          mayHaveFaults,
          offsetMs,
        }),
      ]),
    )
    this.#random = new Random(hashText(`${run} ${peers.own.name}`))
    this.#startedAt = clock.now() - lateByMs
    this.#dueAt = this.#startedAt + lateByMs + work.durationMs
    this.#endsAt = this.#dueAt + (work.extraMs ?? 0)
  }

  /** How much of the extra time it has used so far. */
  get extendedMs(): number {
    return Math.max(0, Math.round(Math.min(this.#endsAt, this.#options.clock.now()) - this.#dueAt))
  }

  /**
   * Plays the rounds. Resolves when they are over and the other agents don't need this one any more. Calls that hang delay that by less
   * than OVERTIME_MS.
   */
  async run(): Promise<void> {
    const { agent, accesses, peers, caller, clock } = this.#options
    peers.serve(caller)
    const watch = async (): Promise<void> => {
      for (; !this.#isOver; await clock.sleep(PING_MS)) {
        peers.asking.watch()
        caller.releaseOldLocks()
        this.#tell()
      }
    }
    void watch()
    const unjudged = this.#table('sharing', { judge: () => {}, took: () => {} })
    await Promise.all([
      this.#useExtraTime().then(() => this.#options.onRoundsEnd()),
      this.#sharing.probe(unjudged, agent, accesses.length, (at) => this.#sleepUntil(at)),
      ...[...this.#scores].map(([promise, score]) => this.#play(promise, score)),
    ])
    this.#judgeStillListed()

    // The last round of another agent may rest twice before it needs this one: before a delete, and before its race.
    const quietMs = PING_MS + (this.#names.areLimited ? 2 * NAME_REST_MS : 0)
    while (!peers.asking.isOver(this.#endsAt + OPEN_MS) && peers.idleMs < quietMs) await clock.sleep(PING_MS / 5)
  }

  /** Ends all rounds. `evidence`: the names that the examples are about, below the stage's folder. */
  finish(): { readonly report: Report; readonly evidence: readonly string[] } {
    const { peers, tag } = this.#options
    this.#isOver = true
    peers.asking.close()
    const own = peers.own.folder
    const evidence = [...this.#scores].flatMap(([promise, score]) =>
      [...score.evidence].map((name) => `${own}/${promise}/${tag}${name}`),
    )
    return { report: this.report(), evidence }
  }

  /** Resolves when no more rounds begin: after the duration, as soon as none are wanted or the extra time is used up. */
  async #useExtraTime(): Promise<void> {
    const { run, clock, heard, tell, hasFaults } = this.#options

    for (let at = this.#dueAt; await this.#waitUntil(at); at = clock.now() + PING_MS) {
      const own = this.report()
      const others = heard().filter((one) => one.run === run && one.agent !== own.agent)
      // Only the results of all agents show when a fault was over. Rounds after the duration are late enough for any that ended in it.
      const afterMs = hasFaults?.() ? this.#dueAt - this.#startedAt : undefined
      this.#kinds = roundsWanted([own, ...others], afterMs)
      if (this.#kinds.size > 0) continue

      this.#endsAt = at
      // The others need these counts to come to the same conclusion.
      tell(own)
    }
  }

  /** The kinds take turns. Each agent begins with another one, so that many agents with a few rounds each play them all. */
  #kindOf(promise: PromiseName, number: number): RoundKind | undefined {
    const { agent, agents } = this.#options
    const kinds = this.#kinds.get(promise)
    return kinds?.[(number + agents.indexOf(agent)) % kinds.length]
  }

  /** Plays the rounds of one promise until no more begin, and then takes a last look at what they have left. */
  async #play(promise: PromiseName, score: Score): Promise<void> {
    const { work, accesses, clock } = this.#options
    const rule = RULES[promise]()
    if (rule.finish !== undefined) score.needLastLook()

    const lanes = new PromiseLanes(rule, {
      ...{ clock, startedAt: this.#startedAt, dueAt: this.#dueAt },
      extraKinds: extraKindsOf(promise, accesses[0]?.storage !== 'objects'),
      waitUntil: (at) => this.#waitUntil(at),
      kindOf: (turn) => this.#kindOf(promise, turn),
      // The promises that are played share the rate equally. An agent serves about as many calls as it asks for.
      callMs: () => (1000 * this.#kinds.size) / (work.opsPerSecond ?? Number.POSITIVE_INFINITY),
      newRound: (kind, number, onVerdict) =>
        new Round(this.#scoringTable(promise, rule, score, kind, onVerdict), number, this.#participants()),
      mayOvertake: (round) => this.#mayOvertake(round),
      isEvidence: ({ number }) => score.evidence.has(String(number)),
    })
    await lanes.run()
    if (score.counts.rounds > 0) await this.#lookLast(promise, rule, score, lanes)
  }

  /** Returns the table for a round that begins now, and whose verdict goes into `score`. `kind` is null for the last look. */
  #scoringTable(
    promise: PromiseName,
    rule: Rule,
    score: Score,
    kind: RoundKind | null,
    onVerdict?: (verdict: Verdict) => void,
  ): Table {
    const { accesses, peers, clock } = this.#options
    const beganMs = clock.now() - this.#startedAt
    const hasRival = !rule.isRace || accesses.length > 1 || peers.others().length > 0
    const isExtra = kind !== null && EXTRA_KINDS.includes(kind)

    const judge = (verdict: Verdict): void => {
      if (isExtra && verdict.is === 'undecided') return
      score.add(verdict, { kind, hasRival, beganMs })
      onVerdict?.(verdict)
      if (verdict.is === 'broken') this.#tell()
    }
    const table = this.#table(promise, { judge, took: (ms, isVisible) => score.took(ms, isVisible) })
    return isExtra ? { ...table, isExtra } : table
  }

  /** Looks through all of this agent's endpoints: for what the rule checks at its end, or else for deleted names that are still listed. */
  async #lookLast(promise: PromiseName, rule: Rule, score: Score, lanes: PromiseLanes): Promise<void> {
    const { agent, accesses, clock } = this.#options
    const [first, ...more] = accesses.map((_, endpoint) => ({ agent, endpoint }))
    if (first === undefined) return

    const table = { ...this.#scoringTable(promise, rule, score, null), deadline: clock.now() + LAST_LOOK_MS }
    const round = new Round(table, lanes.count, [first, ...more])
    if (rule.finish !== undefined) return score.endLastLook(await rule.finish(round))
    if (!this.#scores.has('delete_stays') || table.storage !== 'objects') return

    const verdict = await findStillListed(round, (name) => lanes.isDeleted(name))
    if (verdict !== null) this.#stillListed ??= { verdict, owner: score }
  }

  /** A deleted name that is listed in the folder of another promise breaks `delete_stays`, even if all its own rounds have held. */
  #judgeStillListed(): void {
    const score = this.#scores.get('delete_stays')
    if (this.#stillListed === null || score === undefined || score.counts.broken > 0 || score.counts.rounds === 0)
      return

    const { verdict, owner } = this.#stillListed
    score.add(verdict, { kind: null, hasRival: true, beganMs: this.#options.clock.now() - this.#startedAt, owner })
    this.#tell()
  }

  /** A round gives up its lane while it waits for its name, or for an endpoint that hangs while this agent has another. */
  #mayOvertake({ participants, isResting }: Round): boolean {
    const { agent, peers } = this.#options
    return (
      isResting ||
      (participants.some((participant) => peers.hangs(participant)) && peers.freeEndpoint(agent) !== undefined)
    )
  }

  #table(folder: Table['folder'], scoring: Pick<Table, 'judge' | 'took'>): Table {
    const { peers, clock, accesses } = this.#options
    const saw = (write: Reply, read: Reply, ms: number): void => {
      if (isDone(read) || (read.is === 'missing' && ms >= LATE_MS)) this.#sharing.note(write, read, isDone(read))
    }
    const storage = accesses[0]?.storage ?? 'files'
    const endsAt = this.#dueAt + this.extendedMs
    const times = { endsAt, deadline: endsAt + OPEN_MS }
    return { ...scoring, ...times, peers, clock, storage, folder, saw, names: this.#names }
  }

  /** False as soon as no more rounds begin. */
  async #waitUntil(at: number): Promise<boolean> {
    const { clock } = this.#options
    const leftMs = (): number => Math.min(at, this.#endsAt) - clock.now()

    while (!this.#isOver && leftMs() > 0) await clock.sleep(Math.min(PING_MS, leftMs()))
    return !this.#isOver && clock.now() < this.#endsAt
  }

  /** False if the stage is over. */
  async #sleepUntil(at: number): Promise<boolean> {
    const { clock } = this.#options
    while (!this.#isOver && clock.now() < at) await clock.sleep(Math.min(PING_MS, at - clock.now()))
    return !this.#isOver
  }

  /** This agent and some of its present partners, in any order and through any of their endpoints that don't hang. Alone, it plays all participants. */
  #participants(): Round['participants'] {
    const { agent, peers, clock } = this.#options
    const random = this.#random
    const others = peers.others().filter((name) => peers.freeEndpoint(name) !== undefined)
    const from = Math.floor((clock.now() - this.#startedAt) / PARTNERS_MS) * (PARTICIPANTS_MAX - 1)
    const partners = others
      .slice(0, PARTICIPANTS_MAX - 1)
      .map((_, index) => others[(from + index) % others.length] as string)
    const left = partners.length === 0 ? [agent, agent] : partners
    const agents = [agent]
    for (let more = 1 + random.below(left.length); more > 0; more--)
      agents.splice(random.below(agents.length + 1), 0, ...left.splice(random.below(left.length), 1))

    // Only rounds between different mounts or endpoints count. So in the extra time, each participant takes the endpoint after that of the one before.
    const firstEndpoint = this.extendedMs > 0 ? random.next() : undefined
    const participants = agents.map((name, index): Participant => {
      const wanted = firstEndpoint === undefined ? random.next() : firstEndpoint + index
      return { agent: name, endpoint: peers.freeEndpoint(name, wanted) ?? 0 }
    })
    return participants as [Participant, ...Participant[]]
  }

  /** At once if another promise is broken, and otherwise at most once a second. */
  #tell(): void {
    const counts = [...this.#scores.values()].map(({ counts }) => counts.broken).filter((count) => count > 0)
    const news = {
      broken: counts.reduce((sum, count) => sum + count, 0),
      promises: counts.length,
      at: this.#options.clock.now(),
    }
    const told = this.#told
    const mayNeedExtraTime = this.#endsAt > this.#dueAt && news.at > this.#dueAt - 2 * TELL_MS
    const hasNews = news.broken > told.broken || mayNeedExtraTime
    const isDue = news.promises > told.promises || news.at - told.at >= TELL_MS
    if (this.#isOver || !hasNews || !isDue) return

    this.#told = news
    this.#options.tell(this.report())
  }

  /** Returns the report of the rounds so far, each time with a higher serial. */
  report(): Report {
    const { work, peers, run, accesses } = this.#options
    return {
      ...{ agent: peers.own.name, run, serial: ++this.#serial, isFinal: this.#isOver },
      ...(work.areNamed ? { areNamed: true } : {}),
      ways: accesses.slice(0, 256).map(({ endpoint }) => endpoint),
      tallies: [...this.#scores.values()].map((score) => score.tally()),
      ...this.#sharing.report(),
    }
  }
}
