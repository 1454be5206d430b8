/** Keeps track of which files are fio's, so that a cleanup deletes those and no others, and a later run may use those that stay. */

import { existsSync, type Stats, statSync } from 'node:fs'
import path from 'node:path'
import { orElse } from '../../../shared/io-errors.ts'
import { widenModes } from '../../../shared/system/user-umask.ts'
import { writes } from '../../../work/kinds/fio/job-file.ts'
import { causeOf } from '../../../work/results/causes.ts'
import type { Removed } from '../../../work/results/result.ts'
import type { FioWork, StageContext } from '../../../work/types.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import { waitBriefly } from '../../engine/targets/signed-files.ts'
import { creationTimeOf } from '../../system/creation-time.ts'
import { placeJob } from './check-job.ts'
import { FileEnds } from './file-ends.ts'
import { FileNotes } from './file-notes.ts'
import { isKeptFile, keepFiles } from './kept-files.ts'
import { isNamedByFio } from './losses.ts'
import { missingFilesOf } from './new-files.ts'
import { namesDevice, type PlacedJob } from './paths.ts'
import { FileRemoval } from './removal.ts'
import type { FioWatch } from './silence.ts'

/**
 * The files of one plan's fio jobs. Each job calls `noteNew` before fio starts, `noteLaidOut` at the gate, and `recordEnd` when fio has ended.
 * A process that replaces a lost one learns of the earlier jobs through `adopt` and `noteUnreported`.
 */
export class OwnFiles {
  /** Tells the other agents which files fio creates, so that they can delete them if this agent is lost. */
  readonly notes: FileNotes
  readonly #runtime: PlanRuntime
  /** What fio has created in this plan. A cleanup deletes these files and folders. */
  readonly #createdFiles = new Set<string>()
  readonly #createdFolders = new Set<string>()
  /** Files that the user has named, and that fio has created in this run or an earlier one. They are remembered for the next run. */
  readonly #userNamedFiles = new Set<string>()
  /** The layouts that a former process or attempt may have begun, and hasn't reported. A cleanup says if their files may be left. */
  readonly #unreported: { readonly work: FioWork; readonly context: StageContext }[] = []
  /** Records how each job has left its files. */
  readonly #fileEnds: FileEnds

  constructor(runtime: PlanRuntime) {
    this.#runtime = runtime
    this.notes = new FileNotes(runtime.channel, runtime.containment)
    this.#fileEnds = new FileEnds(runtime.channel)
  }

  /** Files that fio has created in this plan, also for the former processes of this agent. */
  madeBy(agent: string): string[] {
    return [...this.#createdFiles, ...this.notes.leftBy(agent)]
  }

  /** Tells whether an earlier run has left this file, or another agent of this one has created it. */
  isRecorded(file: string, stats: Stats): boolean {
    // The other agent's note may still be on its way. A file system that doesn't know the time says 0.
    const createdAt = creationTimeOf(stats)
    return (
      (createdAt > this.notes.since && createdAt <= Date.now()) ||
      isKeptFile(file, stats) ||
      this.notes.has(file, stats)
    )
  }

  /** Notes the files and folders that fio is about to create, so that a cleanup deletes them. Returns the files. */
  noteNew(job: PlacedJob, context: StageContext): string[] {
    const missing = missingFilesOf(job)
    this.notes.tellNew(missing, context, this.#mayHaveUnnotedFiles(job, context))
    for (const file of missing) this.#createdFiles.add(file)
    this.#beginRecord(job, context)
    // fio creates them for names with a slash.
    for (const folder of new Set(missing.map((file) => path.dirname(file)))) {
      for (let one = folder; !existsSync(one); one = path.dirname(one)) this.#createdFolders.add(one)
    }
    return missing
  }

  /** Notes which files a job may change before it starts, and which of those with a user's names are fio's. */
  #beginRecord({ sections }: PlacedJob, { agent }: StageContext): void {
    const isOwn = (file: string): boolean =>
      this.#createdFiles.has(file) || orElse(() => this.isRecorded(file, statSync(file)), false)
    const named = sections.filter((section) => !isNamedByFio(section)).flatMap(({ files }) => files)
    for (const file of new Set(named)) if (isOwn(file)) this.#userNamedFiles.add(file)

    const changed = sections.flatMap((section) =>
      section.files.filter((file) => this.#createdFiles.has(file) || this.#userNamedFiles.has(file) || writes(section)),
    )
    const files = [...new Set(changed)].filter((file) => !namesDevice(file))
    this.#fileEnds.begin(files, agent)
  }

  /** Widens the modes of what fio has created, and tells the other agents the times of the files. `newFiles`: those from `noteNew`. */
  noteLaidOut(job: PlacedJob, newFiles: readonly string[], { agent }: StageContext): void {
    widenModes([...this.#createdFolders, ...newFiles])
    this.notes.tellTimes(job, agent)
  }

  /** Records how fio has left its files. Folders that aren't read within `ms` get no record. */
  recordEnd(ms: number): Promise<void> {
    return this.#fileEnds.end(ms)
  }

  /**
   * Takes over the files of a job that a former process has laid out, so that a cleanup deletes them. That process's result only counts the
   * files that it `created`, so they must be all.
   */
  adopt({ sections }: PlacedJob, created: number, { agent }: StageContext): void {
    const files = new Set(sections.flatMap((section) => section.files).filter((file) => !namesDevice(file)))
    const unknown = [...files].filter((file) => !this.#createdFiles.has(file))
    this.#fileEnds.adopt([...files], agent)
    if (created !== unknown.length) return

    const overwritten = this.notes.overwritten()
    for (const file of unknown) if (!overwritten.has(file)) this.#createdFiles.add(file)
  }

  /** Notes that a former process or attempt may have begun this layout, and hasn't reported its end. */
  noteUnreported(work: FioWork, context: StageContext): void {
    this.#unreported.push({ work, context })
  }

  /** Deletes the files that fio created in this plan. */
  remove(watch: FioWatch, context: StageContext): Promise<Removed> {
    const removal = new FileRemoval(this.#runtime, watch, this.#fileEnds.known)
    const folders = [...this.#createdFiles].map((file) => path.dirname(file))
    const unnoted = this.#takeUnnotedFiles()
    return removal.watched([...folders, ...unnoted.map((file) => path.dirname(file))], async () => {
      const failure = await removal.remove([...this.#createdFiles], [...this.#createdFolders])
      this.#createdFiles.clear()
      this.#createdFolders.clear()
      const inherited = await this.notes.removeInherited(removal, context, failure)

      for (const file of unnoted) {
        if ((await removal.look(file)) === null) continue
        const left = causeOf('FIO_FILES_LEFT', { owner: context.agent })
        return { ...inherited, notes: [...(inherited.notes ?? []), left] }
      }
      return inherited
    })
  }

  /** Tells whether a former try of this layout may have created some of the job's files, and has left no note. */
  #mayHaveUnnotedFiles({ sections }: PlacedJob, context: StageContext): boolean {
    const wasBegun = this.#unreported.some((one) => one.context.sequence === context.sequence)
    if (!wasBegun || this.notes.wasTold(context)) return false
    return sections.some(({ files }) => files.some((file) => !namesDevice(file) && existsSync(file)))
  }

  /** Returns the files of the layouts whose notes may have been lost with their processes. Nobody knows whether fio has created them. */
  #takeUnnotedFiles(): string[] {
    const unnoted = this.#unreported.splice(0).filter(({ context }) => !this.notes.wasTold(context))
    const sections = unnoted.flatMap(({ work, context }) =>
      orElse(() => placeJob(work, context, this.#runtime.containment).sections, []),
    )
    return sections.flatMap(({ files }) => files).filter((file) => !namesDevice(file))
  }

  /** Remembers the files that stay, for the next run. */
  async keepForNextRun(): Promise<void> {
    if (this.#userNamedFiles.size > 0) await waitBriefly(keepFiles(this.#userNamedFiles, this.#fileEnds.known))
  }
}
