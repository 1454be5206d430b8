/** Records what fio's files are like whenever fio ends, and tells the other agents and the result folders. */

import { randomUUID } from 'node:crypto'
import { stat } from 'node:fs/promises'
import path from 'node:path'
import { codeOf } from '../../../shared/io-errors.ts'
import { NOTE_CHARS_MAX } from '../../../work/kinds/fio/data.ts'
import { endsByFolder, type FilesEnd, joinEnds, NO_FILES } from '../../../work/kinds/fio/ends.ts'
import { fileEndsTopic } from '../../../work/kinds/fio/topic.ts'
import type { Channel } from '../../engine/channel/channel.ts'
import { now, within } from '../../system/clock.ts'

/** The room that a folder's end takes in a note, without its path. */
const END_CHARS = 100

/** The record of one process. */
export class FileEnds {
  readonly #channel: Channel
  readonly #id = randomUUID()
  #serial = 0
  #room = NOTE_CHARS_MAX
  /** By folder. Null if it isn't known, and never will be. */
  readonly #ends = new Map<string, FilesEnd | null>()
  /** What fio works on now, by folder. */
  #running: { readonly agent: string; readonly since: number; readonly files: Map<string, string[]> } | null = null

  constructor(channel: Channel) {
    this.#channel = channel
  }

  /** The ends that all agents have recorded, by folder. */
  get known(): ReadonlyMap<string, FilesEnd> {
    return endsByFolder(this.#channel.snapshot(fileEndsTopic))
  }

  /** Call it before fio starts, with the files that it may create or change. */
  begin(files: readonly string[], agent: string): void {
    if (files.length === 0) return

    this.#running = { agent, since: now(), files: Map.groupBy(files, (file) => path.dirname(file)) }
    for (const folder of this.#running.files.keys()) this.#add(folder)
    this.#tell(agent)
  }

  /** Takes over the files of a former process. Unless its record has arrived, nobody knows how it has left them. */
  adopt(files: readonly string[], agent: string): void {
    if (this.#channel.snapshot(fileEndsTopic).some((note) => note.agent === agent && note.id !== this.#id)) return

    for (const folder of new Set(files.map((file) => path.dirname(file)))) {
      if (this.#add(folder)) this.#ends.set(folder, null)
    }
    this.#tell(agent)
  }

  /** Call it when fio has ended. Folders that aren't read within `ms` get no record. */
  async end(ms: number): Promise<void> {
    const running = this.#running
    if (running === null) return
    this.#running = null

    const found = new Map<string, FilesEnd>()
    const deadline = now() + ms
    const look = async (): Promise<void> => {
      for (const [folder, files] of running.files)
        found.set(folder, await endOf(files, now() - running.since, deadline))
    }
    await within(ms, look()).catch(() => {})

    for (const folder of running.files.keys()) {
      const [before, end] = [this.#ends.get(folder), found.get(folder)]
      if (before) this.#ends.set(folder, end === undefined ? null : joinEnds(before, end))
    }
    this.#tell(running.agent)
  }

  /** Returns false if the note has no room for the folder. */
  #add(folder: string): boolean {
    if (this.#ends.has(folder)) return true

    this.#room -= folder.length + END_CHARS
    if (this.#room >= 0) this.#ends.set(folder, NO_FILES)
    return this.#room >= 0
  }

  #tell(agent: string): void {
    const folders = [...this.#ends].map(([folder, end]) =>
      end === null || this.#running?.files.has(folder) ? { folder } : { folder, end },
    )
    this.#channel.send(fileEndsTopic, { agent, id: this.#id, serial: ++this.#serial, folders })
  }
}

/** A mounted bucket may later give a file the time at which its upload began, so the range includes fio's whole time, `ranMs`. */
async function endOf(files: readonly string[], ranMs: number, deadline: number): Promise<FilesEnd> {
  let end = NO_FILES
  // One after the other: a mount that hangs then holds only one of the runtime's threads for files.
  for (const file of files) {
    if (now() > deadline) throw new Error('too late')
    const stats = await stat(file).catch((error) => (codeOf(error) === 'ENOENT' ? null : Promise.reject(error)))
    if (stats?.isFile()) end = joinEnds(end, { from: stats.mtimeMs - ranMs, until: stats.mtimeMs, sizes: [stats.size] })
  }
  return end
}
