/** What an agent writes into its result folder when a plan has ended. */

import type { StageReport } from '../barrier/mod.ts'
import type { Verdict } from '../criteria/mod.ts'
import { writeReport } from '../report/mod.ts'
import {
  type Journal,
  type ResultsEnd,
  type RunSummary,
  removeEditions,
  unpackJournal,
  withUnwritten,
} from '../results/mod.ts'
import { describeFailure } from '../shared/system/failure.ts'

export interface Ending {
  readonly end: ResultsEnd
  /** Reports that no decision contains. */
  readonly undelivered: readonly StageReport[]
  readonly agent: string
  /** As in `AgentOptions`. */
  readonly atEnd: 'all' | 'verdict' | 'nothing'
  readonly onFailure: (error: unknown) => void
}

/**
 * Ends an agent's journal, writes the files that `atEnd` asks for, and returns the verdict (`passed` if `atEnd` is `nothing`). If writing
 * fails, it calls `onFailure`, and the run is unfinished at best, whatever the stages measured.
 */
export async function completeResults(results: Journal, ending: Ending): Promise<Verdict> {
  const { end, undelivered, agent, atEnd, onFailure } = ending
  const { dir } = results.folder
  let summary: RunSummary | null = null
  try {
    await results.end(end, undelivered, agent)
    await removeEditions(dir)
    // The parent judges the results, so this exit code only says how the plan ended.
    if (atEnd === 'nothing') return 'passed'
    summary = atEnd === 'all' ? await unpackJournal(dir) : await results.summary()
    if (atEnd === 'all') await writeReport(dir)
    return summary?.verdict ?? 'unfinished'
  } catch (error) {
    onFailure(error)
    // What is left may still show that data was lost.
    summary ??= await results.summary().catch(() => null)
    return summary === null ? 'unfinished' : withUnwritten(summary, describeFailure(error).message).verdict
  }
}
