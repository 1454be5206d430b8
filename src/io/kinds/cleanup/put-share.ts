/**
 * Shares the objects that this run has put among the agents and threads of a cleanup. Each agent deletes its own, because only it knows
 * that it has stopped putting. On object storage, the listing is divided too: see `PutRange`. Pure.
 *
 * A put has the path `[SHARD/]PREFIXobj_RUN_AGENT_…`, in which RUN and AGENT are hashes. `obj_RUN_AGENT_` is the tag of its agent.
 */

import { isRemote } from '../../../shared/uri.ts'
import { putNames, shardFolders } from '../../../work/objects/collections.ts'
import { type Owned, type OwnedPuts, Ownership } from '../../../work/objects/ownership.ts'
import { type Rank, rankAmong } from '../../../work/objects/shares.ts'
import { hashText } from '../../../work/random.ts'
import type { CleanupWork, StageContext } from '../../../work/types.ts'
import { LISTED_SHARDS_MAX } from '../../engine/listings/count-puts.ts'

/** The names of shards and the tags of agents start with one of these. */
const HEX_DIGITS = [...'0123456789abcdef']
const SHARD = /^[0-9a-f]{2,}\//

/**
 * - `own`: the tag of the agent, or of a lost one whose puts it deletes, in one folder or shard. Files can only be listed by whole folders.
 * - `orphans`: the tags of agents that the plan doesn't know, such as those of an earlier run.
 * - `rest`: shards that are too many for a listing each, and the subfolders that a stage chooses itself.
 */
type RangeKind = 'own' | 'orphans' | 'rest'

/** One listing, and what the agent deletes of it. */
export interface PutRange extends Owned {
  readonly kind: RangeKind
  /** Counts the ranges that were made for this agent, from 0. */
  readonly id: number
  /** Chooses the thread. It is the same in all places, which may show the same objects through different hosts. */
  readonly group: number
  /** Returns a prefix of this path under which the range has no objects, so that the listing can jump past it. Null if there is none. */
  prefixToSkip?(path: string): string | null
}

export interface PutPlace {
  readonly puts: OwnedPuts
  readonly ranges: readonly PutRange[]
}

/** Works out which of the run's puts this agent deletes in a cleanup: for each folder of puts, the ranges of names that it lists. */
export class PutShare {
  readonly places: readonly PutPlace[]
  readonly #work: CleanupWork
  readonly #context: StageContext
  readonly #all: readonly OwnedPuts[]
  /** How the names of this agent's puts start. */
  readonly #ownTag: string
  /** That tag, and those of the lost agents whose puts this agent deletes. */
  readonly #ownTags: ReadonlySet<string>
  /** The tags that some member lists as its own. Objects with other tags are orphans. */
  readonly #knownTags: ReadonlySet<string>
  /** The known tags of agents that put through another target or endpoint. */
  readonly #tagsOfStrangers: ReadonlySet<string>
  /** This agent's position among those that see the same puts. */
  readonly #rank: Rank
  /** The folders in which each agent lists its own tag. */
  readonly #dirs: ReadonlySet<string>
  /** Whether there are too many shards for a listing each. Each agent then lists all shards, by their first digits. */
  readonly #hasManyShards: boolean
  #ids = 0

  constructor(work: CleanupWork, context: StageContext) {
    this.#work = work
    this.#context = context
    this.#all = new Ownership([work], context).puts
    this.#ownTag = putNames(context, context.agent).agentTag

    const sharers = new Set(work.putSharers ?? context.agents)
    const members = context.agents.filter((agent) => sharers.has(agent))
    // An agent with another target or endpoint may have this storage all the same, and must find its puts there.
    const strangers = context.agents.filter((agent) => !sharers.has(agent) && work.putWriters?.includes(agent))
    const known = [...members, ...strangers, ...lostWithHeirs(work, context)]
    this.#ownTags = new Set(
      [context.agent, ...inheritedBy(work, context)].map((agent) => putNames(context, agent).agentTag),
    )
    this.#tagsOfStrangers = new Set(strangers.map((agent) => putNames(context, agent).agentTag))
    this.#knownTags = new Set([this.#ownTag, ...known.map((agent) => putNames(context, agent).agentTag)])
    this.#rank = work.sharing === 'isolated' ? { agentIndex: 0, agents: 1 } : rankAmong(work.putSharers, context)

    this.#hasManyShards = (work.putShards ?? 1) > LISTED_SHARDS_MAX
    this.#dirs = new Set(['', ...(this.#hasManyShards ? [] : shardFolders(work.putShards))])

    this.places = this.#all.map((puts) => ({
      puts,
      ranges: isRemote(puts.folder)
        ? [...this.#ownRanges(puts), ...this.#orphanRanges(puts), ...this.#restRanges(puts)]
        : [this.#rangeOfFiles(puts)],
    }))
  }

  /** The IDs of all ranges are below this. */
  get ids(): number {
    return this.#ids
  }

  /** Whether this agent does the task with this number, which one agent does for all. */
  isDealt(task: number): boolean {
    return task % this.#rank.agents === this.#rank.agentIndex
  }

  #rangeOfFiles(puts: OwnedPuts): PutRange {
    // An agent takes the files with its own tags, and a share of the orphans.
    return this.#range(puts, { kind: 'own', group: 0, start: '' }, (path) => {
      const name = nameIn(path)
      const tag = this.#tagAt(name, puts.prefix.length)
      return this.#knownTags.has(tag) ? this.#ownTags.has(tag) : this.isDealt(hashText(name, 1))
    })
  }

  #ownRanges(puts: OwnedPuts): PutRange[] {
    return [...this.#ownTags].flatMap((tag) =>
      [...this.#dirs].map((dir, group) =>
        this.#range(puts, { kind: 'own', group, start: dir + puts.prefix + tag }, () => true),
      ),
    )
  }

  /** Agents take different shards. Outside shards, they take different first digits of the tags. */
  #orphanRanges(puts: OwnedPuts): PutRange[] {
    const ranges = [...this.#dirs].flatMap((dir, group) => {
      const before = dir + puts.prefix
      const prefixToSkip = (path: string): string | null => {
        const tag = this.#tagAt(path, before.length)
        return this.#knownTags.has(tag) ? before + tag : null
      }
      const includes = (path: string): boolean => prefixToSkip(path) === null && this.#taggedStart(puts, path) !== null

      const digits = dir === '' && this.#rank.agents > 1 ? HEX_DIGITS : ['']
      return digits.map((digit) =>
        this.#range(puts, { kind: 'orphans', group, start: dir + puts.nameStart + digit, prefixToSkip }, includes),
      )
    })
    return ranges.filter((_, at) => this.isDealt(at))
  }

  /** Outside shards, the agent that lists such a range deletes the objects of all agents in it, unless they may have storage of their own. */
  #restRanges(puts: OwnedPuts): PutRange[] {
    const { agent, unfinished = [] } = this.#context
    const starts = [...(this.#hasManyShards ? HEX_DIGITS : []), ...(puts.isDeep ? [''] : [])]

    return starts.flatMap((start, group) => {
      const isDealt = this.isDealt(group)
      const isInShards = start !== ''
      // A late agent may have put more since the others listed their ranges.
      if (!isDealt && !isInShards && !unfinished.includes(agent)) return []

      const prefixToSkip = (path: string): string | null => this.#listedElsewhere(puts, path)
      return this.#range(puts, { kind: 'rest', group, start, prefixToSkip }, (path) => {
        if (prefixToSkip(path) !== null) return false
        if (this.#hasManyShards && SHARD.test(path) !== isInShards) return false

        const tag = this.#tagAt(nameIn(path), puts.prefix.length)
        if (tag === this.#ownTag) return true
        // Each agent counts its own puts, so nobody else may delete them.
        if (isInShards || this.#work.sharing === 'isolated')
          return this.#knownTags.has(tag) ? this.#ownTags.has(tag) : isDealt
        return isDealt && !this.#tagsOfStrangers.has(tag)
      })
    })
  }

  /** Returns the prefix under which a range of `own` or `orphans` lists this path, also in a nested folder of puts. Null if none does. */
  #listedElsewhere({ folder }: OwnedPuts, path: string): string | null {
    for (const other of this.#all) {
      const subfolder = other.folder.slice(folder.length)
      if (!other.folder.startsWith(folder) || !path.startsWith(subfolder)) continue

      const start = this.#taggedStart(other, path.slice(subfolder.length))
      if (start !== null) return subfolder + start
    }
    return null
  }

  /** The path up to the first digit of its agent's tag, if some agent has it in a range of the kinds `own` and `orphans`. */
  #taggedStart({ nameStart }: OwnedPuts, path: string): string | null {
    const dir = path.startsWith(nameStart) ? '' : path.slice(0, path.indexOf('/') + 1)
    if (!this.#dirs.has(dir) || !path.startsWith(nameStart, dir.length)) return null

    const end = dir.length + nameStart.length
    return HEX_DIGITS.includes(path.charAt(end)) ? path.slice(0, end + 1) : null
  }

  #tagAt(text: string, at: number): string {
    return text.slice(at, at + this.#ownTag.length)
  }

  /** Whatever `includes` says, a range only has objects that the plan owns. */
  #range(puts: OwnedPuts, range: Omit<PutRange, 'id' | 'hasObject'>, includes: (path: string) => boolean): PutRange {
    return {
      ...puts,
      ...range,
      id: this.#ids++,
      hasObject: (path) => path.startsWith(range.start) && puts.hasObject(path) && includes(path),
    }
  }
}

/** On object storage, the puts of each lost agent go to one member. It sees which of their numbers the listing lacks. */
function lostWithHeirs({ putUris }: CleanupWork, { gone = [] }: StageContext): readonly string[] {
  return putUris.some(isRemote) ? gone : []
}

/** Returns the lost agents whose puts on object storage this agent deletes. */
export function inheritedBy(work: CleanupWork, context: StageContext): string[] {
  const { agentIndex, agents } = rankAmong(work.putSharers, context)
  return lostWithHeirs(work, context).filter((_, at) => at % agents === agentIndex)
}

function nameIn(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}
