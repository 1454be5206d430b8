/** Divides listed names among the entries of a stage and among their agents, by the rules of prepared objects. Pure. */

import { planTagOf } from '../attempts.ts'
import { hasBlocksAsItems } from '../lanes/lane-plan.ts'
import { agentFolder, putNames, withoutPutFolder } from '../objects/collections.ts'
import { pathsOf, stateIn } from '../objects/glob.ts'
import { hashText } from '../random.ts'
import type { ExecuteWork, StageContext, WorkloadOp } from '../types.ts'
import { takesAway } from './choices.ts'
import { areNear, foldersOfOp, onAllEndpoints, performersAmong, sharersIn } from './places.ts'
import type { PathToList } from './resolve.ts'

/** One entry with the names that its path matches. */
export interface Found extends PathToList {
  readonly work: ExecuteWork
  readonly context: StageContext
  readonly putShards: number
  readonly bases: readonly string[]
  readonly count: number
  pathOf(number: number): string
  /**
   * All agents and entries have all names in one order, so positions can divide them evenly. Otherwise a hash of each name decides: one
   * agent may list while another already deletes, or have another sample.
   */
  readonly isSameForAll: boolean
  /** Lanes spread over the folders of these names, so an agent should get whole folders. */
  readonly isSpread?: boolean
}

/** Returns the numbers from 0 to `count - 1`. */
export const allNumbers = ({ count }: Pick<Found, 'count'>): number[] =>
  Array.from({ length: count }, (_, number) => number)

const nameIn = (path: string): string => path.slice(path.lastIndexOf('/') + 1)

/**
 * Returns those of `all` that compete with `op` for listed objects, including `op`: their folders are the same as its own, or inside or
 * above them. Empty unless there are at least two, and one of them deletes or renames objects.
 */
export function rivalsOf(
  op: WorkloadOp,
  all: readonly PathToList[],
  work: ExecuteWork,
  context: StageContext,
): PathToList[] {
  const folders = foldersOfOp(onAllEndpoints(op, context))
  const sharers = sharersIn(context, work.sharing, op.sharers)
  const rivals = all.filter(
    (one) =>
      one.op.op !== 'rmdir' && performersAmong(sharers, one.op).length > 0 && areNear(folders, foldersOfOp(one.op)),
  )
  return rivals.length > 1 && rivals.some((one) => takesAway(one.op)) ? rivals : []
}

/**
 * Returns the positions in a listing of the names that this agent uses for an op, or null for all. The names are first divided with
 * `rivals`, the ops that compete for them. If `isDealt`, the result is this agent's alone; otherwise the lanes still divide it among the
 * agents.
 */
export function listedShare(
  found: Found,
  rivals: readonly PathToList[],
): { numbers: number[] | null; isDealt: boolean } {
  const { op, work, context } = found
  const numbers = rivals.length === 0 ? null : sideOf(found, rivals)
  const common = { numbers, isDealt: false }
  // The hot objects of a skew must be the same on all agents.
  if (work.sharing === 'isolated' || op.skew !== undefined || context.agents.length === 1) return common

  const countsBlocks = hasBlocksAsItems(op, work)
  const needsDeal = !countsBlocks && (takesAway(op) || work.shift !== undefined || found.isSpread === true)
  if (!needsDeal && !countsBlocks && work.isEpoch !== true && work.pathSelection === 'random') return common

  const { own, isByMakers, isEven } = dealByNames(found, numbers ?? allNumbers(found))
  // Unless each has its own files, the agents divide the blocks, which also works for a single file.
  const isDealt = needsDeal || isByMakers || (countsBlocks && isEven && op.order !== 'interleaved')
  const mayShare =
    own.length === 0 && !takesAway(op) && work.isEpoch !== true && !(isByMakers && work.shift !== undefined)
  return isDealt && !mayShare ? { numbers: own, isDealt } : common
}

/** Of the names that the same entries want, every second one goes to the deletes and renames, which take turns. */
function sideOf(found: Found, rivals: readonly PathToList[]): number[] {
  const { op, bases, context, isSameForAll } = found
  const { runTag } = putNames(context, context.agent)
  const putFolders = { runTag, shards: found.putShards }
  const tests = rivals.map((rival, at) => {
    const paths = pathsOf(onAllEndpoints(rival.op, context))
    const start = stateIn(paths, bases)
    return { ...rival, at, matches: (path: string) => paths.after(start, path).isMatch }
  })

  const seen = new Map<string, number>()
  return allNumbers(found).filter((number) => {
    const path = found.pathOf(number)
    const wanting = tests.filter(({ op: other, onlyPuts, matches }) => {
      if (other === op) return true
      return path.includes(runTag)
        ? matches(path) || matches(withoutPutFolder(path, putFolders))
        : !onlyPuts && matches(path)
    })
    const takers = wanting.filter((one) => takesAway(one.op))
    if (takers.length === 0) return true

    const group = wanting.map(({ at }) => at).join()
    const ticket = isSameForAll ? (seen.get(group) ?? 0) : hashText(nameIn(path), 1)
    seen.set(group, ticket + 1)

    if (takers.length === wanting.length) return takers[ticket % takers.length]?.op === op
    return ticket % 2 === 0 ? !takesAway(op) : takers[(ticket >>> 1) % takers.length]?.op === op
  })
}

interface Dealt {
  readonly own: number[]
  /** The agent whose share this one works on, if none of its objects are to be seen here although nobody has deleted any. */
  readonly unseen: string | undefined
  /** Other agents may see other names, so only the maker of an object may get it. */
  readonly isByMakers: boolean
  /** The entry's agents have made all objects, and each of them some. */
  readonly isEven: boolean
}

/**
 * Divides listed objects among the agents, and returns this agent's share. An agent gets the objects with its tag in their names, which it
 * has put, or with `shift` those of another agent; other names are spread over all. If all agents have the same listing and one would be
 * short, the others give it their surplus.
 */
export function dealByNames(found: Found, numbers: readonly number[]): Dealt {
  const { op, work, context, hasEachMade, isSameForAll } = found
  const performers = performersAmong(context.agents, op)
  const makers = makersOf(found, performers)
  const seen = new Set(makers)

  // An object of an agent with another target proves that both lead to one storage.
  const sharers = performersAmong(sharersIn(context, 'concurrent', op.sharers), op)
  const seesOthers =
    sharers.length < performers.length && performers.some((agent) => seen.has(agent) && !sharers.includes(agent))
  const agents = seesOthers ? performers : sharers
  const hasEachOwn = agents.every((agent) => seen.has(agent))
  const isByMakers = seesOthers || (hasEachMade && !hasEachOwn)

  const isIsolated = work.sharing === 'isolated'
  const shift = isIsolated ? 0 : (work.shift ?? 0)
  const chosen = agents[(agents.indexOf(context.agent) + shift) % agents.length] ?? context.agent

  const present = numbers.filter((number) => makers[number] !== TOO_NEW)
  const madeBy = present.map((number) => makers[number])
  const owners =
    isSameForAll && !isByMakers && !isIsolated
      ? evenly(madeBy, agents, work.opsMax === null ? 1 : work.opsMax * (op.batch ?? 1), found.isSpread)
      : present.map((number, at) => madeBy[at] ?? ownerByName(found.pathOf(number), agents, found))

  const own = present.filter((_, at) => owners[at] === chosen)
  const unseen = hasEachMade && !found.isThinned && !seen.has(chosen) ? chosen : undefined
  return { own, unseen, isByMakers, isEven: hasEachOwn && !seen.has(undefined) }
}

/** No agent has this name. Another agent has created the object in this stage, maybe as the other name of a rename. */
const TOO_NEW = ''

/** For each name: the agent whose tag it has, if that is one of these. */
function makersOf(found: Found, agents: readonly string[]): (string | undefined)[] {
  const { context } = found
  const { runTag, agentTag } = putNames(context, context.agent)
  const byTag = new Map(agents.map((agent) => [putNames(context, agent).agentTag, agent]))

  return allNumbers(found).map((number) => {
    const name = nameIn(found.pathOf(number))
    const from = name.indexOf(runTag)
    if (from < 0) return undefined

    const end = from + agentTag.length
    const maker = byTag.get(name.slice(from, end))
    return maker !== context.agent && name.startsWith(`${planTagOf(context)}_${context.sequence}_`, end)
      ? TOO_NEW
      : maker
  })
}

function ownerByName(path: string, agents: readonly string[], { work, context }: Found): string | undefined {
  if (work.sharing !== 'isolated') return agents[hashText(path) % agents.length]

  // Isolated agents divide nothing, but they may see each other's trees.
  return agents.find((agent) => `/${path}/`.includes(`/${agentFolder(work.sharing, agent)}`)) ?? context.agent
}

/**
 * The owner of each object. Makers keep all of theirs if each agent has made as many as it needs. The other objects go to the agents in
 * turn, or with `isContiguous` to one agent after another.
 */
function evenly(
  makers: readonly (string | undefined)[],
  agents: readonly string[],
  needed: number,
  isContiguous = false,
): string[] {
  const hands = agents.map((agent, rank) => ({
    agent,
    made: 0,
    room: Math.ceil((makers.length - rank) / agents.length),
  }))
  const byAgent = new Map<string | undefined, (typeof hands)[number]>(hands.map((hand) => [hand.agent, hand]))
  const ofMakers = makers.map((maker) => byAgent.get(maker))
  for (const hand of ofMakers) if (hand !== undefined) hand.made++

  const keepsAll = hands.every(({ made }) => made >= needed)
  const kept = ofMakers.map((hand) => {
    if (hand === undefined || (hand.room <= 0 && !keepsAll)) return undefined
    hand.room--
    return hand.agent
  })

  let open = hands.filter(({ room }) => room > 0)
  let ticket = 0
  return kept.map((owner) => {
    if (owner !== undefined) return owner

    const hand = open[isContiguous ? 0 : ticket++ % open.length] as (typeof hands)[number]
    if (--hand.room === 0) open = open.filter((one) => one !== hand)
    return hand.agent
  })
}
