/** Says on the user's own screen what failed commands have printed. The results don't quote that, because it is private. Pure. */

import { type StageReport, someOf } from '../../barrier/mod.ts'
import type { Outline } from '../../criteria/mod.ts'
import { runsCommand } from '../../plan/shown.ts'
import { printedIn } from '../../results/reports/printed.ts'
import { printable } from '../../shared/width.ts'
import { quoteOf } from '../../work/timed-command.ts'

/** The private folder has all of them. */
const LINES_MAX = 3

/** Returns a line for each of the last commands that failed, with the end of its output. Agents that got the same output share a line. */
export function describeFailedOutput(reports: readonly StageReport[], { stages }: Outline): string[] {
  const failed = reports.flatMap(({ name: agent, sequence, payload }) =>
    printedIn(payload).flatMap(({ name, text, hasFailed }) => {
      if (!hasFailed) return []
      if (name !== undefined) return { name, agent: null, quote: quoteOf(text) }

      // The reason of a fio job quotes fio's message already.
      const stage = stages.find(({ iterations }) => iterations.some((one) => one.sequence === sequence))
      return stage !== undefined && runsCommand(stage.type) ? { name: stage.name, agent, quote: quoteOf(text) } : []
    }),
  )

  const alike = Map.groupBy(
    failed.filter(({ quote }) => quote !== ''),
    ({ name, quote }) => JSON.stringify([name, quote]),
  )
  return [...alike.values()].slice(-LINES_MAX).map((all) => {
    const agents = [...new Set(all.flatMap(({ agent }) => agent ?? []))]
    const where = agents.length === 0 ? '' : ` on ${someOf(agents)}`
    return printable(`${all[0]?.name} printed${where}: ${all[0]?.quote}`)
  })
}
