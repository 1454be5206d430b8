/** What the last screen says about the faults that `--kill` and the delays (`--slow`, `--freeze`, `--cut`) cause at barriers. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { type PlannedFault, plannedFaultsIn, type StageSummary } from '../../criteria/mod.ts'
import { readFault } from '../../plan/mod.ts'
import { describeComparedLogs } from '../../report/mod.ts'
import type { RunSummary } from '../../results/mod.ts'
import type { DelayKind, FaultFlags, FaultKind } from '../../shared/deeds.ts'
import { formatMilliseconds } from '../../shared/format.ts'
import { durationText } from '../../shared/quantities.ts'
import { printable } from '../../shared/width.ts'
import { flagWords } from '../arguments/parse-arguments.ts'
import { commandLine } from './command-lines.ts'
import type { Killed, KillLogs } from './kill-logs.ts'

/**
 * Returns all kills of a run, from the agents' logs and from its summary, with the comparison of the decision logs. Null if no fault was
 * asked for. `logs`: undefined if the command couldn't read any, as with nodes that the user has started.
 */
export function chaosOf(summary: RunSummary | null, logs: KillLogs | undefined): KillLogs | null {
  if (logs === undefined && (summary?.kills ?? summary?.delays) === undefined) return null

  const logged = logs?.kills ?? []
  const unlogged = (summary === null ? [] : killsIn(summary)).filter(
    (one) => !logged.some(({ agent, sequence }) => agent === one.agent && sequence === one.sequence),
  )
  return {
    kills: [...logged, ...unlogged].map((one) => withTakeover(one, summary)).sort((a, b) => a.sequence - b.sequence),
    ...(logs?.isOfFolders && { isOfFolders: true }),
    decisions: logs?.decisions ?? { read: [], unread: summary?.agents ?? [], disagreement: null },
  }
}

/**
 * Returns the kill with the successor and the takeover time of its event in the summary, so that the last screen agrees with the report.
 * The event counts from when the kill was due, and the agent's log from the signal, a moment later. So `barrierMs`, which comes from the
 * log, gets that difference added. Otherwise the barrier could seem to end before the takeover.
 */
function withTakeover(kill: Killed, summary: RunSummary | null): Killed {
  const event = summary?.events?.find(
    ({ sequence, killed }) => sequence === kill.sequence && killed?.includes(kill.agent),
  )
  const { successor, takeoverMs = null } = event ?? {}
  if (!kill.wasLeader || successor === undefined) return kill

  // Both times end at the same election, so they differ by the time between their origins.
  const dueToSignalMs = takeoverMs === null || kill.takeoverMs === null ? 0 : takeoverMs - kill.takeoverMs
  return { ...kill, successor, takeoverMs, barrierMs: kill.barrierMs === null ? null : kill.barrierMs + dueToSignalMs }
}

/** Returns the kills that the summary lists. They have no times, because the decisions only say who died. */
function killsIn(summary: RunSummary): Killed[] {
  return summary.stages.flatMap(({ sequence, name, leader, killed = [] }) =>
    killed.map((agent): Killed => {
      const wasLeader = leaderBefore(summary, sequence) === agent
      const returnedAt = stageOfReturn(summary, agent, sequence)
      return {
        ...{ agent, sequence, stage: name, wasLeader, successor: wasLeader ? leader : null },
        ...{ takeoverMs: null, barrierMs: null },
        ...(returnedAt !== undefined && { returnedAt }),
      }
    }),
  )
}

function leaderBefore({ leaders }: RunSummary, sequence: number): string | undefined {
  return leaders.findLast(({ fromSequence }) => fromSequence < sequence)?.name
}

/** Returns the first stage from `sequence` on in which the agent came back. */
function stageOfReturn({ stages }: RunSummary, agent: string, sequence: number): number | undefined {
  return stages.find((later) => later.sequence >= sequence && later.returned?.includes(agent))?.sequence
}

/** A stage has no leader's name if no decision at its barrier is known. */
const isDecided = ({ leader }: StageSummary): boolean => leader !== ''

/**
 * Returns what the last screen says about planned faults: each fault, whether the decision logs agree, and the flags that repeat the
 * faults. The checks of the results name those that were missed.
 * `command`: undefined if it takes no fault flags, so that none are suggested. Its `backAfter` is in ms, and null without `--back-after`.
 */
export function describeChaos(
  logs: KillLogs,
  summary: RunSummary | null,
  command?: { readonly backAfter: number | null },
): string {
  const { kills, decisions, isOfFolders } = logs
  const planned = summary === null ? [] : plannedFaultsIn(summary)
  const struck = [
    ...(summary === null ? [] : summary.stages.flatMap((stage) => describeDelays(stage, summary))),
    ...kills.map((one) => ({ sequence: one.sequence, line: describeKill(one, summary) })),
  ].sort((a, b) => a.sequence - b.sequence)

  // Without a decision at its barrier, only the log shows a kill.
  const isLogged = ({ kind, sequence }: PlannedFault): boolean =>
    kind === 'kill' && kills.some((one) => one.sequence === sequence)
  const unreached = planned.filter((one) => one.outcome === 'not_reached' && !isLogged(one))
  const lacksLogs = isOfFolders === true || decisions.unread.length > 0
  const hasDelays = summary?.delays !== undefined

  const lines = [
    ...struck.map(({ line }) => line),
    ...describeMissedFaults(unreached, { hasHit: struck.length > 0, lacksLogs, hasDelays }),
    describeComparedLogs(logs, summary?.agents.length ?? 0),
  ]
  if (summary !== null && struck.length > 0 && planned.length > 0 && command !== undefined) {
    const { backAfter } = command
    const flags = { ...flagsToRepeat(summary), backAfter: backAfter === null ? null : durationText(backAfter) }
    lines.push(
      `To repeat these ${hasDelays ? 'faults' : 'kills'}, use these flags in the same command:`,
      commandLine(flagWords(flags)),
    )
  }
  return lines.map(printable).join('\n')
}

/** Says which faults didn't happen. Nothing was decided at the barriers of the `unreached` ones, so without logs they may have. */
function describeMissedFaults(
  unreached: readonly PlannedFault[],
  { hasHit, lacksLogs, hasDelays }: Record<'hasHit' | 'lacksLogs' | 'hasDelays', boolean>,
): string[] {
  const byKind = Map.groupBy(unreached, ({ kind }) => kind)
  const flags = [...byKind].map(([kind, same]) => `--${kind} ${someOf(same.map(({ flag }) => flag))}`).join(' and ')
  if (flags !== '' && lacksLogs)
    return [`It is unknown whether ${flags} happened: the run ended without a decision there.`]

  return [
    ...(hasHit ? [] : [hasDelays ? 'No planned fault hit an agent.' : '--kill: nobody was killed.']),
    ...(flags === '' ? [] : [`The run ended too early for ${flags}.`]),
  ]
}

const DID: Readonly<Record<DelayKind, string>> = { slow: 'Delayed', freeze: 'Froze', cut: 'Cut off' }

function describeDelays(stage: StageSummary, summary: RunSummary): { sequence: number; line: string }[] {
  const { sequence, name, leader, delayed = [] } = stage

  return delayed.map(({ agent, kind, ms }) => {
    const wasLeader = agent === leaderBefore(summary, sequence)
    const sentences = [
      `${DID[kind]} ${wasLeader ? 'the leader ' : ''}${agent} for ${durationText(ms)} at the barrier of stage ${sequence} (${name}).`,
      ...(wasLeader && isDecided(stage) && leader !== agent ? [`${leader} took over.`] : []),
      describeBarrierAfterDelay(agent, stage),
    ]

    const returnedAt = stageOfReturn(summary, agent, sequence)
    if (returnedAt !== undefined) sentences.push(`${agent} came back in stage ${returnedAt}.`)
    return { sequence, line: sentences.join(' ') }
  })
}

/** Says what the barrier did about an agent that was delayed. */
function describeBarrierAfterDelay(agent: string, stage: StageSummary): string {
  const { leader, outcome, policy, unilateral, excluded, waitedMs, waitedFor } = stage
  if (!isDecided(stage)) return 'No decision at that barrier is known.'
  if (outcome === 'aborted') return `The barrier aborted the run (${policy}).`
  if (unilateral) return `${leader} went on alone, without a quorum (${policy}).`

  const time = formatMilliseconds(waitedMs)
  if (excluded.some(({ name }) => name === agent))
    return `The others went on without ${agent} after ${time} (${policy}).`
  return `The barrier was released after ${waitedFor === undefined ? time : `waiting ${time} for ${waitedFor}`} (${policy}).`
}

function describeKill(killed: Killed, summary: RunSummary | null): string {
  const { agent, sequence, stage, wasLeader, successor, takeoverMs, returnedAt } = killed
  const sentences = [`Killed ${wasLeader ? 'the leader ' : ''}${agent} at the barrier of stage ${sequence} (${stage}).`]

  const after = takeoverMs === null ? '' : ` after ${formatMilliseconds(takeoverMs)}`
  if (successor !== null) sentences.push(`${successor} took over${after}.`)
  else if (wasLeader) sentences.push('Nobody took over: an election needs more than half of the agents.')

  if (returnedAt === null) sentences.push(`${agent} was started again, but didn't rejoin before the plan ended.`)
  else if (returnedAt !== undefined) sentences.push(`${agent} came back in stage ${returnedAt}.`)
  return [...sentences, describeBarrierAfterKill(killed, summary)].join(' ')
}

function describeBarrierAfterKill({ sequence, barrierMs }: Killed, summary: RunSummary | null): string {
  const stage = summary?.stages.find((one) => one.sequence === sequence && isDecided(one) && !one.unilateral)
  const isAborted = stage?.outcome === 'aborted'
  if (barrierMs !== null)
    return `The run ${isAborted ? 'aborted' : 'went on'} ${formatMilliseconds(barrierMs)} after the kill.`
  if (stage === undefined) return 'No decision at that barrier is known.'

  // Without the time of the kill, the wait of the first agent is the nearest figure.
  return isAborted ? 'The barrier aborted the run.' : `Agents waited up to ${formatMilliseconds(stage.waitedMs)}.`
}

/** Returns the values of the flags, with the agent that was drawn in place of each `random`. */
function flagsToRepeat(summary: RunSummary): FaultFlags {
  const { outline, agents } = summary
  const names = outline.stages.flatMap(({ iterations }) => iterations.map(({ name }) => name))

  const flags: Record<FaultKind, string[]> = { kill: [], slow: [], freeze: [], cut: [] }
  for (const { kind, flag, sequence, agent = 'random' } of plannedFaultsIn(summary)) {
    if (sequence === null) continue

    const { who, ms } = readFault(kind, flag, outline, agents)
    const name = names[sequence - 1] ?? ''
    // Two iterations may have the same name.
    const stage = names.indexOf(name) === sequence - 1 ? name : sequence
    if (who === 'random') flags[kind].push(`${agent}@${stage}${kind === 'kill' ? '' : `=${durationText(ms)}`}`)
    else if (!flags[kind].includes(flag)) flags[kind].push(flag)
  }
  return flags
}
