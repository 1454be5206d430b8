/**
 * Adds the work that a result folder lacks from the folders of its agents. With more than 12 agents, each folder has the editions of only a
 * few. And an agent that has missed an abort is the only one with its own last report.
 */

import { existsSync } from 'node:fs'
import path from 'node:path'
import type { StageReport, StartDecision } from '../../../barrier/mod.ts'
import { decodeReport, ifReadable, markedAsAdded } from '../../reports/stage-report.ts'
import { agentReportText, readReports, reportFilesIn, reportStem } from '../agent-report.ts'
import { ResultsError } from '../errors.ts'
import { agentFolder, writeWhole } from '../files/atomic-files.ts'
import { type Inspected, inspect } from '../inspect.ts'
import { JOURNAL, reportsInJournal } from '../journal.ts'
import { restoredFrom } from '../rebuild.ts'
import { lastReleasedIn, stageReport } from '../restored.ts'
import { readEditions } from './edition-journal.ts'
import { keyOf } from './editions.ts'

/**
 * Returns the newest report of each process that `dir` and the result folders `others` have of the stages that `dir` has no release of. It
 * only reads. Throws ResultsError, also if a folder is from another run.
 */
export async function reportsToJoin(dir: string, others: readonly string[]): Promise<StageReport[]> {
  const own = await inspect(dir)
  const { start } = restoredFrom(dir, own).init
  const released = lastReleasedIn(own.lines)
  const newest = new NewestReports()

  // After an abort, the folder may have work that its totals lack.
  if (isAborted(own)) newest.addAll(await reportsAfter(dir, own, released))

  for (const other of others) {
    const found = await inspect(other)
    if (found.lines.length === 0) {
      const message = `${other} lacks the start of its plan, so its run is unknown. It is damaged, or its agent was killed early: join the others without it`
      throw new ResultsError('RESULTS_OF_OTHER_RUN', message, { exitCode: 2 })
    }
    if (identityOf(found) !== identityOf(own)) {
      const message = `${other} is not from the same run as ${dir}: name only folders that the agents of one run have written`
      throw new ResultsError('RESULTS_OF_OTHER_RUN', message, { exitCode: 2 })
    }

    newest.addAll(await reportsAfter(other, found, released))
    newest.addAll(await readEditions(other, start))
  }
  return newest.all().map(markedAsAdded)
}

/** Copies reports of a plan's unreleased stage from the folders of single agents into one result folder. Its next rebuild counts them. */
export class LateWork {
  readonly sequence: number
  readonly #dir: string
  readonly #own: Inspected
  readonly #start: StartDecision

  /** Throws ResultsError if `dir` can't be read. */
  static async of(dir: string): Promise<LateWork> {
    return new LateWork(dir, await inspect(dir))
  }

  private constructor(dir: string, own: Inspected) {
    this.sequence = lastReleasedIn(own.lines) + 1
    this.#dir = dir
    this.#own = own
    this.#start = restoredFrom(dir, own).init.start
  }

  /** Returns the name patterns of the files in an agent's result folder that `copyFrom` reads. The journal is too large to fetch. */
  filesOf(agent: string): string[] {
    const number = String(this.sequence).padStart(2, '0')
    return [`${agentFolder(agent)}/${number}_*_report.json`, `editions-${this.sequence}*.jsonl`]
  }

  /** Copies the reports of `agent` from its result folder `from`, if they are newer than those in the totals. Returns whether any was. Throws ResultsError. */
  async copyFrom(from: string, agent: string): Promise<boolean> {
    const { sequence } = this
    const isOfAgent = (file: string): boolean => path.dirname(file) === agentFolder(agent)
    const filesIn = (reports: Inspected['reports']): string[] => reports.get(sequence)?.filter(isOfAgent) ?? []

    const known = await readReports(this.#dir, filesIn(this.#own.reports))
    const counted = known.filter(
      ({ undelivered, payload }) =>
        !undelivered || !isAborted(this.#own) || ifReadable(decodeReport, payload)?.isAdded === true,
    )
    const inTotals = counted.map(stageReport)

    const newest = new NewestReports()
    newest.addAll(inTotals)
    newest.addAll(known.map(stageReport))
    newest.addAll((await readReports(from, filesIn(await reportFilesIn(from)))).map(stageReport))
    const editions = await readEditions(from, this.#start)
    newest.addAll(editions.filter((one) => one.name === agent && one.sequence === sequence))

    const newer = newest.all().filter((one) => !inTotals.includes(one))
    for (const report of newer) {
      const { peer, payload } = markedAsAdded(report)
      const text = agentReportText({ agent, process: peer, sequence, payload, late: false, undelivered: true })
      await writeWhole(this.#freeFile(agent), text)
    }
    return newer.length > 0
  }

  #freeFile(agent: string): string {
    const stage = this.#start.spec.stages[this.sequence - 1]?.name ?? ''
    for (let index = 0; ; index += 1) {
      const file = path.join(this.#dir, `${reportStem(agent, this.sequence, stage, index)}_report.json`)
      if (!existsSync(file)) return file
    }
  }
}

/** Keeps the newest readable report of each process and stage. Of two that are equally new, it keeps the first. */
class NewestReports {
  readonly #newest = new Map<string, { readonly report: StageReport; readonly at: number }>()

  addAll(reports: readonly StageReport[]): void {
    for (const report of reports) {
      const result = ifReadable(decodeReport, report.payload)?.result
      const at = result?.soFar?.at ?? Number.POSITIVE_INFINITY
      const isNewer = at > (this.#newest.get(keyOf(report))?.at ?? 0)
      if (result !== undefined && isNewer) this.#newest.set(keyOf(report), { report, at })
    }
  }

  all(): StageReport[] {
    return [...this.#newest.values()].map(({ report }) => report)
  }
}

function isAborted({ lines }: Inspected): boolean {
  return lines.at(-1)?.kind === 'abort'
}

/** All peers write the same line for the start of a plan, with its time to a fraction of a millisecond. */
function identityOf({ lines: [start] }: Inspected): string {
  return JSON.stringify([start?.hash, start?.startAt, start?.members])
}

/** A peer that has ended its plan, or has got one more decision, keeps these reports in the place of editions. */
async function reportsAfter(dir: string, found: Inspected, sequence: number): Promise<StageReport[]> {
  const files = [...found.reports].flatMap(([about, names]) => (about > sequence ? names : []))
  const hasWholeJournal = found.hasJournal && !found.lost.some(({ file }) => file === JOURNAL)
  const inJournal = hasWholeJournal ? await reportsInJournal(dir, sequence) : []
  return [...(await readReports(dir, files)), ...inJournal].map(stageReport)
}
