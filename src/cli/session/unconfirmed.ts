/** Says which agents haven't confirmed an abort, while a command waits for them and at its end. Pure. */

import type { PlanView } from '../../agent/control/progress.ts'
import { stopPatienceMs } from '../../agent/control/stop-agents.ts'
import { isFinal, type PeerId, someOf } from '../../barrier/mod.ts'
import type { Editions, RunSummary } from '../../results/mod.ts'
import { formatDate, formatTimeOfDay } from '../../shared/format.ts'
import { printable } from '../../shared/width.ts'

/** If an abort takes longer, the user is told whom it waits for, ms. */
export const TELL_AWAITED_MS = 2000
/** The user has to look after each of these agents, so a line names more of them than usual. summary.json has all. */
const NAMES_MAX = 24

/**
 * Returns the names of the members that may be working on the running stage, as far as a command has heard. `stopped`: those that have
 * answered its abort.
 */
export function stillAtWork({ agents, sequence }: PlanView, editions: Editions, stopped: readonly string[]): string[] {
  const hasReported = (peer: PeerId): boolean => {
    const report = editions.get({ sequence, peer })?.report
    return report !== undefined && isFinal(report)
  }
  const known = new Set(stopped)
  return agents
    .filter(({ state, hasEnded }) => state === 'working' || (state === 'dead' && hasEnded !== true))
    .filter(({ peer, name }) => !known.has(name) && !hasReported(peer))
    .map(({ name }) => name)
}

/** Says for whom an abort of `members` agents still waits after `TELL_AWAITED_MS`, and for how long at most. */
export function describeAwaitedStop(names: readonly string[], members: number, crowdedMs = 0): string {
  const seconds = Math.ceil((stopPatienceMs(members, crowdedMs) - TELL_AWAITED_MS) / 1000)
  return `waiting up to ${seconds} s for ${someOf(names)} to stop and report`
}

/** Returns one sentence for each group of agents that may work until the same time. `until` and `now`: Unix time in ms. Pure. */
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
