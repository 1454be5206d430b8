/** After a run, the logs and the report get the rows that only the agents' own files had. */

import { writeReport } from '../../report/mod.ts'
import { keptSamplesIn } from '../../results/folder/kept-samples.ts'
import { rebuildResults } from '../../results/mod.ts'
import { plural } from '../../shared/format.ts'
import { untilAborted } from '../../shared/system/at-most.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { say } from '../terminal/say.ts'
import type { Leaving } from './leave.ts'

/** After this time, the user is told why the command hasn't ended yet. */
const TELL_AFTER_MS = 5000

/**
 * Rebuilds a finished run's logs and report with the rows of `perf_log.interval` that only the agents' own files had. Call it when those
 * files have been fetched. Never rejects: the results are whole without these rows.
 */
export async function useKeptRows({ end, quit }: Leaving): Promise<void> {
  const dir = end?.isWhole === true && end.status !== 'interrupted' ? end.results?.dir : undefined
  if (dir === undefined || (await keptSamplesIn(dir)).length === 0) return

  const again = `"paceline report ${dir}"`
  if (quit?.aborted) return say(`${again} adds every row of perf_log.interval to the logs`)

  const written = rebuildResults(dir)
    .then(async (summary) => {
      await writeReport(dir, summary)
      // The last screen has counted the events of the joined rows.
      const more = (summary.events?.length ?? 0) - (end?.summary?.events?.length ?? 0)
      if (more > 0) say(`The rows of perf_log.interval show ${plural(more, 'more event')}. The report lists them`)
    })
    .catch((error: unknown) => {
      say(`warning: the logs lack rows of perf_log.interval (${describeFailure(error).message}). ${again} adds them`)
    })
  const slow = `adding every row of perf_log.interval to the logs and the report. After Ctrl-C, ${again} does that`
  using _telling = setTimeout(() => say(slow), TELL_AFTER_MS)
  await untilAborted(quit, written)
}
