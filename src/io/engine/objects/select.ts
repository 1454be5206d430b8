/** Decides which prepared objects each op of a workload may use. Pure. With many objects it takes a while, and runs as a task. */

import { isOwnOp } from '../../lanes/lane-plan.ts'
import type { Automaton } from '../../shared/objects/automaton.ts'
import { type Collection, collectionsOf, FlatSet } from '../../shared/objects/collections.ts'
import { pathsOf } from '../../shared/objects/glob.ts'
import { matchCollection } from '../../shared/objects/matching.ts'
import {
  atPositions,
  intersection,
  NO_NUMBERS,
  numberAt,
  remembered,
  type Selection,
  slice,
  union,
  without,
} from '../../shared/objects/selection.ts'
import { type Share, shareOf } from '../../shared/objects/shares.ts'
import { OPERATIONS } from '../../shared/operations.ts'
import type { ExecuteWork, StageContext, WorkloadOp } from '../../shared/types.ts'

/**
 * An agent only knows what it has deleted itself. So an object stays with the agent that the first delete has dealt it to: if `d1_3/*`
 * and then `*` were each dealt out anew, an agent would get objects that another one has deleted.
 */
interface Deal {
  readonly agents: readonly string[]
  /** The objects that these agents have divided so far, and this agent's part of them. */
  readonly all: Selection
  readonly own: Selection
}

/** What deletes have done to a collection. */
export interface Consumed {
  readonly deals: readonly Deal[]
  /** What this agent has deleted. */
  readonly gone: readonly Selection[]
}

/** What earlier stages have done to a collection. */
export interface History {
  /** Shares that may not exist. */
  readonly unmade: readonly Share[]
  /** The number that the first agent has created: the others follow in turn. */
  readonly rotation: number
  readonly consumed: Consumed | undefined
}

export interface SelectJob {
  readonly work: ExecuteWork
  readonly context: StageContext
  /** The plan's members in this stage, including those that are idle in it. */
  readonly members: readonly string[]
  /** One for each collection. */
  readonly histories: readonly History[]
}

/** How one op uses one collection. */
export interface Use {
  /** The number of objects that its path matches, and of those that aren't in a gap. */
  readonly matched: number
  readonly made: number
  /** Of a delete: only what is left of this agent's share. */
  readonly numbers: Selection
}

export interface Selected {
  /** One for each op. */
  readonly uses: readonly Use[]
  /** With the deals of this stage. */
  readonly consumed: Consumed
}

export const takesAway = ({ op }: WorkloadOp): boolean => op === 'delete' || op === 'rename'

/** Whether an op uses the objects of a collection that its path matches. */
export function canUse({ op, uris }: WorkloadOp, collection: Collection): boolean {
  if (OPERATIONS[op].isOnFolders || collection.isRepeat) return false
  // Puts write new objects beside prepared ones. Only in trees do they replace existing files.
  return op !== 'put' || (!(collection instanceof FlatSet) && uris.every((uri) => uri.endsWith('/')))
}

/** One answer for each collection. */
export function selectObjects(job: SelectJob): Selected[] {
  const { ops, prepared, trees, sharing } = job.work
  const entries = ops.map((op) => ({ op, paths: pathsOf(op) }))

  return collectionsOf(prepared, trees, sharing, job.context).map((collection, index) => {
    const history = job.histories[index] as History
    const unmade = history.unmade.map((share): Selection => ({ ...share, table: null })).reduce(union, NO_NUMBERS)
    const wishes = entries.map(({ op, paths }) => {
      const matched = canUse(op, collection) ? matchesOf(op, paths, collection) : NO_NUMBERS
      // A put creates missing objects.
      return { op, matched: matched.count, wanted: op.op === 'put' ? matched : without(matched, unmade) }
    })

    const { kept, taken } = divideContested(wishes)
    const dealer = new Dealer(job, collection, history)
    const deleted = divideAmong(
      wishes.map(({ op, wanted }) => (dealer.deletes(op) ? without(wanted, kept) : NO_NUMBERS)),
    )
    const uses = wishes.map(({ op, matched, wanted }, position) => {
      const numbers =
        op.op === 'delete'
          ? dealer.leftFor(op, deleted[position] ?? NO_NUMBERS)
          : without(wanted, takesAway(op) ? kept : taken)
      return { matched, made: wanted.count, numbers }
    })
    return { uses, consumed: dealer.consumed }
  })
}

/** A pattern that picks single folders among 100 million takes seconds, and each step of a curve asks again. */
const recentMatches = new Map<string, Selection>()
const RECENT_MAX = 8

function matchesOf({ uris, pattern }: WorkloadOp, paths: Automaton, collection: Collection): Selection {
  const key = JSON.stringify([uris, pattern, collection.id, collection.count, collection.layout])
  return remembered(recentMatches, key, () => matchCollection(collection, paths), RECENT_MAX)
}

interface Wish {
  readonly op: WorkloadOp
  readonly wanted: Selection
}

/**
 * Deletes and renames must not take away objects that other ops need. Of the objects that both sides want, the lower half is kept and the
 * upper half may be taken. Objects are halved in groups that the same ops want: with gets in `d1_1/` and `d1_9/` and a delete of `*`,
 * one cut through all of them would leave nothing in `d1_9/`.
 */
function divideContested(wishes: readonly Wish[]): { kept: Selection; taken: Selection } {
  const takers = wishes.filter(({ op }) => takesAway(op)).map(({ wanted }) => wanted)
  const users = wishes.filter(({ op }) => !takesAway(op)).map(({ wanted }) => wanted)
  const contested = takers.flatMap((one) => users.map((other) => intersection(one, other))).reduce(union, NO_NUMBERS)

  const groups = groupsOf(
    contested,
    wishes.map(({ wanted }) => wanted),
  )
  return {
    kept: groups.map((group) => slice(group, 0, Math.ceil(group.count / 2))).reduce(union, NO_NUMBERS),
    taken: groups.map((group) => slice(group, Math.ceil(group.count / 2))).reduce(union, NO_NUMBERS),
  }
}

/** Gives an object that several deletes want to one of them. S3 answers a second delete with a success, which would raise the rate. */
function divideAmong(wishes: readonly Selection[]): readonly Selection[] {
  if (wishes.filter(({ count }) => count > 0).length < 2) return wishes

  const rivals = wishes.map((wanted) => ({ wanted, given: NO_NUMBERS }))
  for (const group of groupsOf(wishes.reduce(union), wishes)) {
    const takers = rivals.filter(({ wanted }) => intersection(group, wanted).count > 0)
    const startOf = (turn: number): number => Math.ceil((group.count * turn) / takers.length)
    for (const [turn, taker] of takers.entries()) {
      taker.given = union(taker.given, slice(group, startOf(turn), startOf(turn + 1)))
    }
  }
  return rivals.map(({ given }) => given)
}

/** Cuts `all` into groups, so that each wish has all objects of a group or none. */
function groupsOf(all: Selection, wishes: readonly Selection[]): Selection[] {
  let groups = [all]
  for (const wanted of wishes) {
    groups = groups
      .flatMap((group) => [intersection(group, wanted), without(group, wanted)])
      .filter(({ count }) => count > 0)
  }
  return groups
}

/** Divides the objects of one collection among the agents that delete them. */
class Dealer {
  readonly #job: SelectJob
  readonly #sharers: Collection['sharers']
  readonly #rotation: number
  readonly #deals: Deal[]
  readonly #gone: Selection

  constructor(job: SelectJob, { sharers }: Collection, { rotation, consumed }: History) {
    this.#job = job
    this.#sharers = sharers
    this.#rotation = rotation
    this.#deals = [...(consumed?.deals ?? [])]
    this.#gone = (consumed?.gone ?? []).reduce(union, NO_NUMBERS)
  }

  get consumed(): Consumed {
    return { deals: this.#deals, gone: [this.#gone] }
  }

  /** Whether any agent deletes in this collection with that op. */
  deletes(op: WorkloadOp): boolean {
    return op.op === 'delete' && this.#performersOf(op).length > 0
  }

  /** This agent's share of `wanted`, without what it has deleted. */
  leftFor(op: WorkloadOp, wanted: Selection): Selection {
    if (wanted.count === 0) return wanted

    const agents = this.#performersOf(op)
    // A deal outlasts the loss of an agent. Nobody knows how far that one has come, so its share is left to the cleanup.
    const members = new Set(this.#job.members)
    const at = this.#deals.findIndex((deal) => deal.agents.filter((one) => members.has(one)).join() === agents.join())
    const deal = this.#deals[at] ?? { agents, all: NO_NUMBERS, own: NO_NUMBERS }

    const undealt = without(wanted, deal.all)
    const own = union(deal.own, this.#shareOf(undealt, agents))
    this.#deals[at < 0 ? this.#deals.length : at] = { agents: deal.agents, all: union(deal.all, undealt), own }
    return without(intersection(own, wanted), this.#gone)
  }

  #performersOf(op: WorkloadOp): string[] {
    const { work, context } = this.#job
    const sharers = new Set(work.sharing === 'isolated' ? [] : (this.#sharers ?? context.agents)).add(context.agent)
    return context.agents.filter((agent) => sharers.has(agent) && isOwnOp(op, { agent }))
  }

  /** Of consecutive numbers, an agent gets those that it has prepared. With a shift: those of another agent. */
  #shareOf(all: Selection, agents: readonly string[]): Selection {
    const { work, context } = this.#job
    const position = agents.indexOf(context.agent)
    if (position < 0 || all.count === 0) return NO_NUMBERS

    const seat = { agentIndex: position + (work.shift ?? 0), agents: agents.length }
    return atPositions(all, shareOf(seat, this.#rotation - numberAt(all, 0), 0, all.count))
  }
}
