/** What the last screen says about the takeovers and losses that nobody has planned, and that no other line tells. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { lostAtLastBarrier, type Takeover, takeoversIn } from '../../report/mod.ts'
import { printable } from '../../shared/width.ts'
import { chaosOf } from './chaos-lines.ts'
import type { Details, Outcome } from './outcome.ts'

/** Returns lines on takeovers that no planned fault explains, and on losses that no decision has. The checks tell all other losses. */
export function describeUnplanned(end: Pick<Outcome, 'summary'> & Omit<Details, 'machines'>): string[] {
  const { summary, killLogs, observed = [], killedHere = [] } = end
  if (summary === null) return []

  const { kills = [] } = chaosOf(summary, killLogs) ?? {}
  const isTold = ({ from, to, stage }: Takeover): boolean =>
    kills.some(({ agent, successor }) => agent === from && successor === to) ||
    stage?.delayed?.some(({ agent }) => agent === from) === true
  const takeovers = takeoversIn(summary, observed).filter((one) => !isTold(one))

  const excluded = new Set(summary.stages.flatMap((stage) => stage.excluded.map(({ name }) => name)))
  const ended = killedHere.filter((name) => summary.status === 'completed' && !excluded.has(name))
  const closed = [...lostAtLastBarrier(summary, observed).keys()].filter((name) => !ended.includes(name))
  return [
    ...describeLateLoss(ended, 'its process ended', 'their processes ended'),
    ...describeLateLoss(closed, 'its connection closed', 'their connections closed'),
    ...describeTakeovers(takeovers),
  ].map(printable)
}

function describeLateLoss(names: readonly string[], ofOne: string, ofSeveral: string): string[] {
  if (names.length === 0) return []

  const [lost, whose] = names.length === 1 ? [`was lost (${ofOne})`, 'its'] : [`were lost (${ofSeveral})`, 'their']
  return [`${someOf(names)} ${lost} at the end of the plan, after reporting all ${whose} work.`]
}

/** More takeovers share a line. */
const TAKEOVER_LINES_MAX = 3

function describeTakeovers(takeovers: readonly Takeover[]): string[] {
  if (takeovers.length > TAKEOVER_LINES_MAX)
    return [`The leader changed ${takeovers.length} times, to ${someOf(takeovers.map(({ to }) => to))}.`]

  return takeovers.map(({ from, to, stage }) => {
    const when = stage === undefined ? '' : ` in stage ${stage.sequence} (${stage.name})`
    return `${to} took over from ${from} as leader${when}.`
  })
}
