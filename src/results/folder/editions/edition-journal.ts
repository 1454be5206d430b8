/**
 * Keeps a peer's editions in its result folder until a decision has the reports. Stage 3 has these files:
 *
 * - editions-3-a.jsonl and editions-3-b.jsonl take turns. Each has one edition of every process that still works.
 * - editions-3.jsonl only grows. It gets each sample once, and each whole report.
 *
 * Nobody waits for these writes, and nothing queues up while the disk hangs: the next write takes the editions that are newest then.
 */

import { readdir, rm } from 'node:fs/promises'
import path from 'node:path'
import type { StageReport, StartDecision } from '../../../barrier/mod.ts'
import { jsonIn } from '../../../shared/json-in.ts'
import { withoutPrinted } from '../../reports/printed.ts'
import { isWholeReport } from '../../reports/stage-report.ts'
import { unwritableError } from '../files/atomic-files.ts'
import { untilDiskIsQuiet } from '../files/quiet-disk.ts'
import { linesIn, sizeOf, unreadableError } from '../files/reading.ts'
import { SyncedFile, type SyncRules } from '../files/synced-file.ts'
import {
  EditionCursor,
  Editions,
  type HeldEdition,
  keyOf,
  type ToldEdition,
  toldEditionSchema,
  wholeReport,
} from './editions.ts'
import { SampleLog } from './sample-log.ts'

const EDITION_FILE = /^editions-[\w-]+\.jsonl$/
/** The files take turns about once a second. Editions that arrive sooner are appended, ms. */
const ROTATION_MS_MIN = 700

const samplesLineSchema = toldEditionSchema.pick({ sequence: true, peer: true, samples: true }).required()

/**
 * Writes the editions (partial results of running stages) that a peer holds to its result folder whenever they change, so that they survive
 * a crash. It removes a stage's files once its decision is on the disk.
 */
export class EditionJournal {
  readonly #dir: string
  readonly #editions: Editions
  readonly #onFailure: (error: unknown) => void
  readonly #syncRules: SyncRules
  readonly #stopListening: () => void
  readonly #stages = new Map<number, StageFiles>()
  #recorded = 0
  #isDue = false
  #hasFailed = false
  #isClosed = false
  #writing: Promise<void> | null = null

  /**
   * Starts to write `editions` to `dir`. `onFailure` gets the first ResultsError, and each later edition tries again. No file is synced
   * while `isHeld` returns true.
   */
  constructor(
    dir: string,
    editions: Editions,
    onFailure: (error: unknown) => void,
    isHeld: SyncRules['isHeld'] = () => false,
  ) {
    this.#syncRules = { delay: untilDiskIsQuiet, isHeld }
    this.#dir = dir
    this.#editions = editions
    this.#onFailure = onFailure
    this.#stopListening = editions.listen(() => this.#writeSoon())
    this.#writeSoon()
  }

  /** Allows the files of the stages up to `sequence` to be removed. Call it when the decision of `sequence` is on the disk. */
  recorded(sequence: number): void {
    this.#recorded = sequence
    this.#writeSoon()
  }

  /** Stops writing, and waits for the last write. The files stay. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#stopListening()
    await this.#writing
    for (const files of this.#stages.values()) files.close()
  }

  #writeSoon(): void {
    if (this.#isClosed) return
    this.#isDue = true
    this.#writing ??= this.#keepWriting()
  }

  async #keepWriting(): Promise<void> {
    while (this.#isDue) {
      this.#isDue = false
      await this.#write().catch((error: unknown) => {
        if (!this.#hasFailed) this.#onFailure(unwritableError(this.#dir, error))
        this.#hasFailed = true
      })
    }
    this.#writing = null
  }

  async #write(): Promise<void> {
    const bySequence = Map.groupBy(this.#editions.all(), ({ report }) => report.sequence)
    for (const [sequence, files] of this.#stages) {
      if (sequence > this.#recorded || bySequence.has(sequence)) continue
      this.#stages.delete(sequence)
      await files.remove()
    }

    for (const [sequence, held] of bySequence) {
      const files =
        this.#stages.get(sequence) ?? new StageFiles(path.join(this.#dir, `editions-${sequence}`), this.#syncRules)
      this.#stages.set(sequence, files)
      await files.write(held)
    }
  }
}

type Ending = '' | '-a' | '-b'
const ENDINGS: readonly Ending[] = ['', '-a', '-b']

class StageFiles {
  readonly #stem: string
  readonly #syncRules: SyncRules
  readonly #open = new Map<Ending, SyncedFile>()
  #cursor = new EditionCursor()
  #current: Ending = '-a'
  #rotatedAt = performance.now()

  constructor(stem: string, syncRules: SyncRules) {
    this.#syncRules = syncRules
    this.#stem = stem
  }

  async write(all: readonly HeldEdition[]): Promise<void> {
    const changed = all.filter((held) => this.#cursor.lacks(held))
    try {
      const lasting = changed.flatMap((held) => lastingPartOf(this.#cursor.tell(held)) ?? [])
      if (lasting.length > 0) await (await this.#file('')).append(lasting)
      if (changed.some(isRunning)) await this.#writeTotals(all.filter(isRunning), changed.filter(isRunning))
    } catch (error) {
      // Any line may be missing or torn now, so the next write repeats all.
      this.#cursor = new EditionCursor()
      this.close()
      throw error
    }
  }

  async #writeTotals(all: readonly HeldEdition[], changed: readonly HeldEdition[]): Promise<void> {
    const file = await this.#file(this.#current)
    // Until this file is synced, the other one has the only editions that would survive a power cut.
    const mayRotate = file.hasSynced && performance.now() - this.#rotatedAt >= ROTATION_MS_MIN
    if (!mayRotate) return await file.append(changed.map(({ report }) => asSaved(report)))

    this.#current = this.#current === '-a' ? '-b' : '-a'
    this.#rotatedAt = performance.now()
    const next = await this.#file(this.#current)
    await next.empty()
    await next.append(all.map(({ report }) => asSaved(report)))
  }

  async #file(ending: Ending): Promise<SyncedFile> {
    const file = this.#open.get(ending) ?? (await SyncedFile.open(`${this.#stem}${ending}.jsonl`, this.#syncRules))
    this.#open.set(ending, file)
    return file
  }

  close(): void {
    for (const file of this.#open.values()) file.close()
    this.#open.clear()
  }

  async remove(): Promise<void> {
    this.close()
    for (const ending of ENDINGS) await rm(`${this.#stem}${ending}.jsonl`, { force: true })
  }
}

function isRunning({ samples }: HeldEdition): boolean {
  return samples !== null
}

/** Returns a report without what commands have printed. */
function asSaved<Report extends { readonly payload: string }>(report: Report): Report {
  return { ...report, payload: withoutPrinted(report.payload) }
}

/** What no later edition repeats: a whole report, or new samples. */
function lastingPartOf(told: ToldEdition): Partial<ToldEdition> | null {
  const { sequence, peer, samples } = told
  if (samples === undefined) return asSaved(told)
  return samples.recent.length === 0 ? null : { sequence, peer, samples }
}

/**
 * Returns the names of the editions-*.jsonl files in a result folder. They are sorted, so that the file with the whole reports of a stage
 * comes after its other two. Throws ResultsError.
 */
export async function editionFilesIn(dir: string): Promise<string[]> {
  const names = await readdir(dir).catch((error: unknown) => {
    throw unreadableError(path.join(dir, 'summary.json'), error)
  })
  return names.filter((name) => EDITION_FILE.test(name)).sort()
}

/**
 * Deletes the editions-*.jsonl files of a result folder. Call it when the plan has ended, and other files have the reports. A file that
 * can't be removed does no harm.
 */
export async function removeEditions(dir: string): Promise<void> {
  await Promise.allSettled((await editionFilesIn(dir)).map((name) => rm(path.join(dir, name))))
}

/**
 * Reads the newest edition (partial results of a running stage) of each process and stage from a folder, and returns each as a report with
 * its samples. If a line is torn, the edition before it counts. Throws ResultsError.
 */
export async function readEditions(dir: string, start: StartDecision): Promise<StageReport[]> {
  const newest = new Editions()
  const logs = new Map<string, SampleLog>()
  for await (const line of documentsIn(dir)) {
    const edition = toldEditionSchema.safeParse(line).data
    if (edition !== undefined && isWholeReport(edition.payload)) newest.add(edition)

    const told = samplesLineSchema.safeParse(line).data
    if (told === undefined) continue
    const log = logs.get(keyOf(told)) ?? new SampleLog()
    logs.set(keyOf(told), log)
    log.add(told.samples)
  }

  return newest.all().map(({ report }) => {
    const samples = report.serial === undefined ? null : (logs.get(keyOf(report)) ?? new SampleLog())
    return wholeReport({ report, samples }, start)
  })
}

/**
 * Returns the names of the editions-*.jsonl files with an incomplete or damaged line, which `readEditions` has to skip. Throws
 * ResultsError.
 */
export async function tornEditionFiles(dir: string): Promise<string[]> {
  const torn: string[] = []
  for (const name of await editionFilesIn(dir)) if (await isTorn(dir, name)) torn.push(name)
  return torn
}

async function isTorn(dir: string, name: string): Promise<boolean> {
  let unreadBytes = await sizeOf(dir, name)
  for await (const lines of linesIn(dir, name)) {
    for (const line of lines) {
      if (line !== '' && jsonIn(line) === undefined) return true
      unreadBytes -= Buffer.byteLength(line) + 1
    }
  }
  return unreadBytes > 0
}

async function* documentsIn(dir: string): AsyncGenerator<unknown> {
  for (const name of await editionFilesIn(dir)) {
    for await (const lines of linesIn(dir, name)) yield* lines.map((line) => jsonIn(line))
  }
}
