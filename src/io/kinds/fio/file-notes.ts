/** The notes in which agents say which files their fio jobs create. A later process, or another agent, learns from them what is fio's. */

import { randomUUID } from 'node:crypto'
import { type Stats, statSync } from 'node:fs'
import { orElse } from '../../../shared/io-errors.ts'
import { isOutsideOf } from '../../../work/kinds/fio/ends.ts'
import { optionOf } from '../../../work/kinds/fio/job-file.ts'
import { hasGap, isTold, type NewFilesNote, newFilesTopic } from '../../../work/kinds/fio/topic.ts'
import type { Life } from '../../../work/life.ts'
import { causeOf } from '../../../work/results/causes.ts'
import type { Removed } from '../../../work/results/result.ts'
import type { Containment, StageContext } from '../../../work/types.ts'
import type { Channel } from '../../engine/channel/channel.ts'
import { describeNewFiles, filesIn, reachedFiles, withNewest, withStorageClock } from './new-files.ts'
import type { PlacedJob } from './paths.ts'
import { type FileRemoval, foldersBetween } from './removal.ts'

/** Sends the notes of one process, and reads those of all. */
export class FileNotes {
  /** When the plan began here; wall clock, ms. */
  readonly since = Date.now()
  readonly #channel: Channel
  readonly #containment: Containment
  /** IDs of the notes that this process has sent, or has cleaned up after. */
  readonly #settled = new Set<string>()
  /** The note of the last layout, and when it was sent. */
  #last = { id: '', at: 0 }

  constructor(channel: Channel, containment: Containment) {
    this.#channel = channel
    this.#containment = containment
  }

  /** Tells which files fio will create, also if there are none. Throws IoError BAD_JOB if their names are too many. */
  tellNew(missing: readonly string[], { agent, sequence }: StageContext, followsGap: boolean): void {
    this.#last = { id: randomUUID(), at: Date.now() }

    const { id } = this.#last
    const groups = describeNewFiles(missing)
    this.#channel.send(newFilesTopic, { agent, id, sequence, groups, ...(followsGap && { followsGap }) })
    this.#settled.add(id)
  }

  /** Tells whether a former process or attempt has sent a note for this layout. */
  wasTold({ agent, sequence }: StageContext): boolean {
    const ofOthers = this.#all().filter(({ id }) => !this.#settled.has(id))
    return isTold(ofOthers, agent, sequence)
  }

  /** Tells whether a note says that an earlier one for this layout was lost. */
  hasGap({ agent, sequence }: StageContext): boolean {
    return hasGap(this.#all(), agent, sequence)
  }

  /** Adds the times of the files to this agent's notes. Call it when the layout has ended. */
  tellTimes({ sections }: PlacedJob, agent: string): void {
    const lasting = sections.filter((section) => optionOf(section, 'unlink_each_loop') === null)
    const used = new Set(lasting.flatMap(({ files }) => files))

    for (const note of this.#all().filter((one) => one.agent === agent)) {
      const dated = note.groups.map((group) => withNewest(group, used))
      const groups = note.id === this.#last.id ? dated.map((group) => withStorageClock(group, this.#last.at)) : dated
      if (groups.every((group, at) => group === note.groups[at])) continue
      this.#channel.send(newFilesTopic, { ...note, groups, serial: (note.serial ?? 1) + 1 })
    }
  }

  /** Returns the files that former processes of this agent have created, and that it may use. */
  leftBy(agent: string): string[] {
    const notes = this.#all().filter((note) => note.agent === agent && !this.#settled.has(note.id))
    const overwritten = this.overwritten()
    const files = notes.flatMap(({ groups }) => groups.flatMap((group) => reachedFiles(group, this.#containment)))
    return files.filter((file) => !overwritten.has(file))
  }

  /** Returns the files of earlier attempts that somebody has written while the run was interrupted. They are no longer fio's. */
  overwritten(): Set<string> {
    const files = new Set<string>()
    for (const { groups, lives } of this.#all()) {
      if (lives === undefined) continue
      for (const group of groups) {
        for (const file of filesIn(group))
          if (orElse(() => this.#isOverwritten(statSync(file), lives, group.aheadMs), false)) files.add(file)
      }
    }
    return files
  }

  /** Tells whether any agent has said that its fio creates this file, and it still is fio's. */
  has(file: string, stats: Stats): boolean {
    return this.#all().some(({ groups, lives }) => {
      const group = groups.find((one) => filesIn(one).includes(file) && reachedFiles(one, this.#containment).length > 0)
      return group !== undefined && (lives === undefined || !this.#isOverwritten(stats, lives, group.aheadMs))
    })
  }

  /** Deletes the files of this agent's former processes, and those of lost agents. `ownFailure`: why files of this process are left. */
  async removeInherited(
    removal: FileRemoval,
    { agent, gone = [] }: StageContext,
    ownFailure: string | undefined,
  ): Promise<Omit<Removed, 'deleted'>> {
    const told = this.#all().filter(({ groups }) => groups.length > 0)
    const inherited = told.filter((note) => [agent, ...gone].includes(note.agent) && !this.#settled.has(note.id))

    let failure = ownFailure
    const missed = new Set<string>()
    for (const note of inherited) {
      for (const group of note.groups) {
        const files = await removal.reached(group)
        const earlier = note.lives && { lives: this.#withOwnLife(note.lives), aheadMs: group.aheadMs ?? 0 }
        const why = await removal.remove(files, foldersBetween(group.folder, files), earlier)
        if (files.length === 0 || why !== undefined) missed.add(note.agent)
        // A lost agent may have had other rights, so its files can't fail the cleanup.
        if (note.agent === agent) failure ??= why
      }
      // From now on, a file with such a name is somebody else's.
      if (note.agent !== agent) this.#settled.add(note.id)
    }

    if (failure === undefined && !missed.has(agent)) {
      for (const note of told) if (note.agent === agent) this.#channel.send(newFilesTopic, { ...note, groups: [] })
    }
    return { failure, notes: [...missed].map((owner) => causeOf('FIO_FILES_LEFT', { owner })) }
  }

  #all(): readonly NewFilesNote[] {
    return this.#channel.snapshot(newFilesTopic)
  }

  #isOverwritten(stats: Stats, lives: readonly Life[], aheadMs: number | undefined): boolean {
    return stats.isFile() && isOutsideOf(this.#withOwnLife(lives), stats, aheadMs)
  }

  #withOwnLife(lives: readonly Life[]): Life[] {
    return [...lives, { from: this.since, until: Number.POSITIVE_INFINITY }]
  }
}
