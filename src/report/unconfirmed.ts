/** The sentences about agents that haven't confirmed an abort. Pure. */

import { someOf } from '../barrier/mod.ts'
import type { RunSummary } from '../criteria/mod.ts'
import { formatDate, formatTimeOfDay } from '../shared/format.ts'
import { printable } from '../shared/width.ts'

/** The user has to look after each of these agents, so a line names more of them than usual. summary.json has all. */
const NAMES_MAX = 24

/** Returns one sentence for each group of agents that may work until the same time. `until` and `now`: Unix time in ms, on the same clock. */
export function describeUnconfirmed(agents: Readonly<NonNullable<RunSummary['mayStillWork']>>, now: number): string[] {
  const secondOf = (until: number | null): number | null => (until === null ? null : 1000 * Math.ceil(until / 1000))

  return [...Map.groupBy(agents, ({ until }) => secondOf(until))].map(([until, same]) => {
    const names = printable(
      someOf(
        same.map(({ agent }) => agent),
        NAMES_MAX,
      ),
    )
    const start = `${names} didn't confirm the abort`
    if (until === null) return `${start}, and may still be working.`

    const time = `${formatDate(until).slice(0, 10)} ${formatTimeOfDay(until)} UTC`
    if (until <= now) return `${start}, and may have worked until ${time}.`
    return `${start}, and may still be working until ${time}.`
  })
}
