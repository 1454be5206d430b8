/** One step of a replay on one agent: its folder, and the part of the copies that this agent creates, plays, checks and deletes. Pure. */

import { kindOf, localPath, schemeOf } from '../../../shared/schemes.ts'
import type { CopiesSpec } from '../../../work/kinds/replay/data.ts'
import { paceOf } from '../../../work/lanes/growth.ts'
import { OPS } from '../../../work/operations.ts'
import { type NotDirect, whyNotDirect } from '../../../work/paths.ts'
import { type Space, spaceOf } from '../../../work/safeguards.ts'
import type { NamedObjects } from '../../engine/listings/by-names.ts'
import type { Copies, LogPart, ReplayLog } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import { ABSENT, type Course } from '../replay/course.ts'
import { type Division, folderOfCopy, Rounds } from '../replay/rounds.ts'

const [GET, PUT] = [OPS.indexOf('get'), OPS.indexOf('put')]
/** Direct reads of multiples of this size work on nearly all file systems. */
const USUAL_UNIT = 4096

/**
 * A step plays several copies of a log, each in a folder. Objects are known by the number of their `name`. In each copy, one agent does
 * all operations with the same `share`, and `rounds` says which. The agents that have begun a step keep their parts to its end.
 */
export class Step {
  readonly course: Course
  /** The plan's target, and the step's folder in it. */
  readonly base: string
  readonly folder: string
  /** Why a target that is written as a path doesn't get direct I/O. Null if it does, or if the log decides for each file. */
  readonly notDirect: NotDirect | null
  /** That folder as the lanes reach it. */
  readonly uri: string
  readonly rounds: Rounds
  /** `played`: all of this agent's operations have ended, so what they have left is known. */
  state: 'begun' | 'played' = 'begun'
  readonly division: Division
  /** A byte for each round and object. Lanes set it to 1 if a change of that object has failed. */
  readonly #unsure: SharedArrayBuffer

  constructor(course: Course, { base, directUnit }: CopiesSpec, folder: string, division: Division) {
    const { log } = course
    const path = localPath(base)
    const isCaptured = log.calls !== undefined
    this.base = base
    this.folder = folder
    this.notDirect = path === null || directUnit === undefined || isCaptured ? null : whyNotDirect(path, directUnit, [])
    this.uri = (isCaptured || this.notDirect !== null ? `file://${path}` : base) + folder
    const isDirect = schemeOf(this.uri) === 'direct'
    this.course = isDirect ? { ...course, log: withWholeBlocks(log, directUnit ?? USUAL_UNIT) } : course
    this.rounds = new Rounds(division, log.names.count)
    this.division = division
    this.#unsure = new SharedArrayBuffer(this.rounds.count * log.names.count)
  }

  get isOnFiles(): boolean {
    return kindOf(this.base) === 'files'
  }

  /** Each object is a share of its own, except in a captured log, whose threads use the same files. */
  #shareOf(name: number): number {
    return this.course.log.calls === undefined ? name : 0
  }

  /** Returns the folders of the copies in which this agent has anything to do. */
  ownFolders(): string[] {
    const shares = Math.min(this.division.agents, this.#shareOf(this.course.log.names.count - 1) + 1)
    const copies = new Set<number>()
    for (let share = 0; share < shares; share++) {
      for (let round = 0; round < this.rounds.copiesOf(share); round++) copies.add(this.rounds.copyOf(share, round))
    }
    return [...copies].map(folderOfCopy)
  }

  /** Returns this agent's puts of the objects that the log expects. */
  partToCreate(): LogPart {
    const { before, log } = this.course
    const names = before
      .keys()
      .filter((name) => before[name] !== ABSENT)
      .toArray()
    const column = (bytesEach: number): SharedArrayBuffer => new SharedArrayBuffer(bytesEach * names.length)
    const puts = {
      ...{ count: names.length, names: log.names, warnings: [], ops: column(1), nameOf: column(4), bytes: column(8) },
      ...{ sizes: column(8), starts: column(8), after: column(4), shares: column(4) },
    }
    new Uint8Array(puts.ops).fill(PUT)
    new Uint32Array(puts.nameOf).set(names)
    new Uint32Array(puts.shares).set(names.map((name) => this.#shareOf(name)))
    new Float64Array(puts.bytes).set(names.map((name) => before[name] ?? 0))
    return this.#partOf(puts, this.#spaceBefore())
  }

  /** Returns this agent's operations of the log. */
  partToPlay(): LogPart {
    const { log, peak } = this.course
    const before = this.#spaceBefore()
    const added = spaceOf((resource) => peak[resource] - before[resource])
    return this.#partOf(log, added)
  }

  #spaceBefore(): Space {
    const sizes = this.course.before.filter((size) => size !== ABSENT)
    return { bytes: sizes.reduce((sum, size) => sum + size, 0), inodes: sizes.length }
  }

  /** Returns this agent's part of a log, in the form that lanes take: see `LogPart`. `added`: what one copy adds to the storage. */
  #partOf(relative: ReplayLog, added: Space): LogPart {
    const { rounds } = this
    const log = { ...relative, names: { ...relative.names, bases: [this.uri] } }
    const shares = new Uint32Array(log.shares)
    const positions = Uint32Array.from(shares.keys()).filter((at) => rounds.copiesOf(shares[at] ?? 0) > 0)
    const own = new SharedArrayBuffer(positions.byteLength)
    new Uint32Array(own).set(positions)

    const count = positions.reduce((sum, at) => sum + rounds.copiesOf(shares[at] ?? 0), 0)
    const countersPerRound = log.calls === undefined ? 2 * log.names.count : log.calls.firsts.length
    const ended = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT * countersPerRound * rounds.count)
    const copies = { ...this.division, unsure: this.#unsure, growths: this.#growthsOf(log, added, count) }
    return { log, own, count, ended, copies, times: null }
  }

  /** Returns how much this agent's `count` operations add to the file system, for the watch on its free space. */
  #growthsOf(log: ReplayLog, added: Space, count: number): Copies['growths'] {
    if (!this.isOnFiles || count === 0) return []

    const amount = spaceOf((resource) => Math.ceil((added[resource] * count) / log.count))
    const largest = new Float64Array(log.bytes).reduce((most, bytes) => Math.max(most, bytes), 0)
    const pace = paceOf({ kind: 'uniform', min: 0, max: largest }, this.rounds.count)
    return [{ uri: this.uri, least: amount, most: amount, ...pace, others: 'apart' }]
  }

  /** Returns the paths of the files that this agent has created before the play. */
  createdFiles(): string[] {
    const { before, log } = this.course
    const names = new ListedNames(log.names)
    const { members } = this.#objects((name) => before[name] !== ABSENT)
    const start = localPath(this.uri)
    return [...members].flatMap(([folder, own]) => Array.from(own, (name) => start + folder + names.pathOf(name)))
  }

  /** Returns this agent's objects that must exist after the play. */
  keptObjects(): NamedObjects {
    return this.#objects((name, isUnsure) => !isUnsure && this.course.after[name] !== ABSENT)
  }

  /** Returns this agent's objects that may exist now. */
  possibleObjects(): NamedObjects {
    const { after, log } = this.course
    const names = new ListedNames(log.names)
    const isObject = (name: number): boolean => /[^/]$/.test(names.pathOf(name))
    return this.#objects((name, isUnsure) =>
      isUnsure || this.state !== 'played' ? isObject(name) : after[name] !== ABSENT,
    )
  }

  /** `has`: whether an object belongs to them. `isUnsure`: a change of it has failed. */
  #objects(has: (name: number, isUnsure: boolean) => boolean): NamedObjects {
    const { rounds, course } = this
    const unsure = new Uint8Array(this.#unsure)
    const byCopy = new Map<number, number[]>()
    for (let name = 0; name < course.log.names.count; name++) {
      const share = this.#shareOf(name)
      for (let round = 0; round < rounds.copiesOf(share); round++) {
        if (has(name, unsure[rounds.placeOf(name, round)] === 1))
          byCopy.getOrInsert(rounds.copyOf(share, round), []).push(name)
      }
    }
    const members = new Map(byCopy.entries().map(([copy, names]) => [folderOfCopy(copy), Uint32Array.from(names)]))
    return { base: this.uri, names: course.log.names, sizes: course.after, members }
  }
}

/** Rounds the gets that read a part of their object up to whole blocks, because direct I/O can't read less. */
function withWholeBlocks(log: ReplayLog, unit: number): ReplayLog {
  const rounded = log.bytes.slice(0)
  const [bytes, sizes] = [new Float64Array(rounded), new Float64Array(log.sizes)]
  for (const [at, op] of new Uint8Array(log.ops).entries()) {
    const [read = 0, size = 0] = [bytes[at], sizes[at]]
    if (op === GET && read < size) bytes[at] = Math.min(size, Math.ceil(read / unit) * unit)
  }
  return { ...log, bytes: rounded }
}
