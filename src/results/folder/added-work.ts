/** Tells whether a result folder has got work that its stored summary lacks. Only that makes a stored verdict outdated. It writes nothing. */

import path from 'node:path'
import type { StageReport } from '../../barrier/mod.ts'
import { readEditions } from './editions/edition-journal.ts'
import { agentFolder } from './files/atomic-files.ts'
import type { Inspected } from './inspect.ts'
import { replayFiles } from './replay-files.ts'
import { ResultsSoFar } from './so-far.ts'
import type { ResultsInit } from './types.ts'

/** Tells whether a report was copied into the folder, or whether its editions or the `joined` reports add to its reports. Throws ResultsError. */
export async function hasAddedWork(
  dir: string,
  found: Inspected,
  { runId, start, outline }: ResultsInit,
  joined: readonly StageReport[],
): Promise<boolean> {
  if (hasCopiedReports(found)) return true

  const offered = [...(await readEditions(dir, start)), ...joined]
  if (offered.length === 0) return false

  // The reports of a long run don't fit into memory, so only the stages in question get theirs.
  const reports = new Map([...found.reports].filter(([sequence]) => offered.some((one) => one.sequence === sequence)))
  const known = new ResultsSoFar(runId, start, outline)
  await replayFiles(known, dir, { lines: found.lines, reports }, start)
  return offered.some((report) => known.addUndelivered(report))
}

/** Without the list of files, only the summary says whose reports the folder had. */
function hasCopiedReports({ summary, list, reports }: Inspected): boolean {
  return [...reports].some(([sequence, files]) => {
    if (list !== null) return files.some((file) => list.files[file] === undefined)

    const { agents = [] } = summary?.stages.find((stage) => stage.sequence === sequence) ?? {}
    const folders = new Set(agents.map(({ name }) => agentFolder(name)))
    return files.some((file) => !folders.has(path.dirname(file)))
  })
}
