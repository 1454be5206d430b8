/** Shares objects among agents: for prepare, for cleanup, and for the choices of a workload. Pure. */

import type { Random } from '../random.ts'
import type { PathSelection, SharingMode, StageContext } from '../types.ts'
import type { Collection } from './collections.ts'

/** `count` objects of a collection: every `step`-th one, starting with `first`. */
export interface Share {
  readonly first: number
  readonly step: number
  readonly count: number
}

/** The position of an agent among those that share objects, and the number of these agents. */
export interface Rank {
  readonly agentIndex: number
  readonly agents: number
  /** How much of an epoch each of them reads. Default: the same. */
  readonly weights?: readonly number[]
}

type Shared = Pick<Collection, 'count' | 'sharers'>

/** Returns this agent's position among the agents that see the same objects, and their number. `sharers` undefined means all agents. */
export function rankAmong(sharers: readonly string[] | undefined, context: Members): Rank {
  const { agent, agentIndex, agents } = context
  if (sharers === undefined) return { agentIndex, agents: agents.length }
  const known = new Set(sharers)
  const those = agents.filter((name) => name === agent || known.has(name))
  return { agentIndex: those.indexOf(agent), agents: those.length }
}

export type Members = Pick<StageContext, 'agent' | 'agentIndex' | 'agents'>

/**
 * Returns, for each collection, the object numbers that this agent deletes: all in isolated mode, and otherwise its round-robin share among
 * the agents that see the collection. All of them take part, even if one created everything.
 */
export function deletionShares(sharing: SharingMode, collections: readonly Shared[], context: Members): Share[] {
  let before = 0
  return collections.map(({ count, sharers }) => {
    if (sharing === 'isolated') return { first: 0, step: 1, count }
    // Continues where the previous collection ended; otherwise the first agent would get all objects of many small ones.
    const share = shareOf(rankAmong(sharers, context), -before, 0, count)
    before += count
    return share
  })
}

/** Returns the remainder of a division, which unlike `%` isn't negative for a negative value. */
export const modulo = (value: number, by: number): number => ((value % by) + by) % by

/**
 * Returns an agent's round-robin share of the numbers from `low` to before `end`: those that equal `agentIndex + rotation` modulo the
 * number of agents.
 */
export function shareOf({ agentIndex, agents }: Rank, rotation: number, low: number, end: number): Share {
  const first = low + modulo(agentIndex + rotation - low, agents)
  return { first, step: agents, count: Math.max(0, Math.ceil((end - first) / agents)) }
}

/**
 * The share of agent `index` in `count` numbers, by the weights of all agents. With the weights 2 and 1, they get 0 to 39 and 40 to 59 of
 * 60 numbers. `before`: numbers of earlier sets, so that the remainders of many small sets don't all go to the first agent.
 */
export function weightedShare(weights: readonly number[], index: number, before: number, count: number): Share {
  const weightOfFirst = (agents: number): number => weights.slice(0, agents).reduce((sum, weight) => sum + weight, 0)
  const total = weightOfFirst(weights.length)

  // As if cards were dealt in rounds, in which each agent gets as many as its weight.
  const dealtToFirst = (agents: number): number => {
    const weight = weightOfFirst(agents)
    const among = (cards: number): number => Math.floor(cards / total) * weight + Math.min(cards % total, weight)
    return among(before + count) - among(before)
  }
  return { first: dealtToFirst(index), step: 1, count: dealtToFirst(index + 1) - dealtToFirst(index) }
}

/**
 * Cuts a share into `pieces` of nearly equal size, and returns piece `index`. It has consecutive members of the share, or with
 * `isInterleaved` every `pieces`-th.
 */
export function stretchOf({ first, step, count }: Share, index: number, pieces: number, isInterleaved: boolean): Share {
  const [each, rest] = [Math.floor(count / pieces), count % pieces]
  const own = each + (index < rest ? 1 : 0)
  if (isInterleaved) return { first: first + index * step, step: step * pieces, count: own }
  return { first: first + (index * each + Math.min(index, rest)) * step, step, count: own }
}

export function isIn({ first, step, count }: Share, number: number): boolean {
  return number >= first && number < first + count * step && (number - first) % step === 0
}

/** Counts the objects of all shares. */
export function objectsIn(shares: readonly Share[]): number {
  return shares.reduce((sum, { count }) => sum + count, 0)
}

/** Average number of parts that each lane takes of a share, so that all lanes finish at about the same time. */
const PARTS_PER_LANE = 4

/** Returns how many of `count` objects a lane takes at once: from 1 to `most`, and few enough that each lane takes about four batches. */
export function takenAtOnce(count: number, lanes: number, most: number): number {
  return Math.max(1, Math.min(most, Math.floor(count / (lanes * PARTS_PER_LANE))))
}

/** Consecutive object numbers of one collection: `first` <= number < `end`. */
export interface NumberRange {
  readonly first: number
  readonly end: number
}

export interface SelectionRule extends Rank {
  readonly selection: PathSelection
  /** Share of choices outside the agent's own partition. */
  readonly overlap: number
}

/** How an agent chooses from the numbers `low` to before `end`. They come in units of `run`, and the share lists its own units. */
export interface Partition extends Share {
  readonly low: number
  readonly end: number
  readonly run: number
  /** Share of choices among all numbers. */
  readonly foreign: number
}

/**
 * Returns the part of a range of numbers from which an agent chooses its objects, according to `path_selection`. `run` is the number of
 * objects in one folder, which all belong to one partition.
 */
export function partitionOf(run: number, { first: low, end }: NumberRange, rule: SelectionRule): Partition {
  const units = shareOf(rule, 0, Math.floor(low / run), Math.ceil(end / run))
  const all = rule.selection === 'random' || rule.agents === 1 || units.count === 0
  return { ...units, low, end, run, foreign: all ? 1 : rule.selection === 'exclusive' ? 0 : rule.overlap }
}

/** Draws a random object number from the agent's partition, or with the probability `foreign` from the whole range. */
export function selectIn(partition: Partition, random: Random): number {
  const { first, step, count, low, end, run, foreign } = partition
  if (foreign === 1 || (foreign > 0 && random.fraction() < foreign)) return low + random.below(end - low)
  const number = (first + random.below(count) * step) * run + (run === 1 ? 0 : random.below(run))
  // The range may begin or end within a folder.
  return Math.min(end - 1, Math.max(low, number))
}
