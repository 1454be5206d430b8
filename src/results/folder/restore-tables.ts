/** Restores the tables and logs of a result folder whose verdict stands. Every file that is whole and current stays as it is. */

import path from 'node:path'
import type { RunSummary } from '../../criteria/mod.ts'
import type { Progress } from '../../shared/progress.ts'
import { EVENT_ROWS, eventLines } from '../tables/event-rows.ts'
import { LATENCY_ROWS } from '../tables/latency-rows.ts'
import { eventsOfRun } from '../timeline/events/of-run.ts'
import { hasNewSamples, writeFileList } from './file-list.ts'
import { writeWhole } from './files/atomic-files.ts'
import { sizeOf } from './files/reading.ts'
import type { Inspected } from './inspect.ts'
import { layoutOf } from './migrations/layout.ts'
import { readStoredSummary, readSummaryDocument } from './reader.ts'
import { replayFiles } from './replay-files.ts'
import { summaryText } from './summary-text.ts'
import type { ResultsEnd, ResultsInit } from './types.ts'
import { ResultsFolder, writeOutline } from './writer.ts'

/** These get finer if the agents' files of samples come into the folder. */
const MADE_FROM_SAMPLES = ['perf_log.tsv', 'perf_log_all.tsv', LATENCY_ROWS, EVENT_ROWS]

/**
 * Makes the files again that are missing or damaged, or that lack new samples, and returns the stored summary. New samples may give that
 * more events, which no check reads. Throws ResultsError.
 */
export async function restoreTables(
  dir: string,
  found: Inspected & { readonly summary: RunSummary },
  { init, end }: { readonly init: ResultsInit; readonly end: ResultsEnd },
  progress?: Progress,
): Promise<RunSummary> {
  const isFiner = await hasNewSamples(dir, found.list)
  const only = new Set([...found.restorable.map(({ file }) => file), ...(isFiner ? MADE_FROM_SAMPLES : [])])
  if (only.size === 0) return found.summary
  // A folder may be whole without this log, so its loss may have gone unnoticed.
  if ((await sizeOf(dir, 'perf_log_all.tsv')) === 0) only.add('perf_log_all.tsv')

  const results = new ResultsFolder(dir, init, { only })
  try {
    await replayFiles(results, dir, found, init.start, progress)
    const sampleFiles = await results.finishTables()
    const summary = isFiner ? await renewEvents(dir, found.summary, results.summary(end)) : found.summary

    if (only.has('outline.json')) await writeOutline(dir, init.outline)
    if (only.has(EVENT_ROWS)) await writeWhole(path.join(dir, EVENT_ROWS), eventLines(eventsOfRun(summary), summary))
    if (found.list !== null || layoutOf(summary).hasFileList) {
      const { run, status, reason, ending, unilateral } = summary
      await writeFileList(dir, { run, status, reason, ending, unilateral }, sampleFiles)
    }
    return summary
  } finally {
    await results.discardLogs()
  }
}

/** Writes the events of `finer` into summary.json, with the dip after each command, and returns that summary. All other fields stay. */
async function renewEvents(dir: string, stored: RunSummary, finer: RunSummary): Promise<RunSummary> {
  if (stored.events === undefined) return stored

  // It was checked as `stored`. That has defaults, and lacks the fields of later releases.
  const written = (await readSummaryDocument(dir)) as RunSummary
  const stages = written.stages.map((stage) => {
    const { actions = [] } = finer.stages.find(({ sequence }) => sequence === stage.sequence) ?? {}
    const dipOf = (name: string) => actions.find((one) => one.name === name)?.dip
    return { ...stage, actions: stage.actions.map((one) => ({ ...one, dip: dipOf(one.name) })) }
  })

  const { events, eventsLeftOut } = finer
  await writeWhole(path.join(dir, 'summary.json'), summaryText({ ...written, events, eventsLeftOut, stages }))
  return await readStoredSummary(dir)
}
