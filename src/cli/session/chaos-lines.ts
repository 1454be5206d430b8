/** What the last screen says about `--kill`: each kill, whether the decision logs agree, and the flags that repeat the kills. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { readFault } from '../../plan/mod.ts'
import type { RunSummary } from '../../results/mod.ts'
import { formatMilliseconds, plural } from '../../shared/format.ts'
import { durationText } from '../../shared/quantities.ts'
import { printable } from '../../shared/width.ts'
import { flagWords } from '../arguments/parse-arguments.ts'
import { COMMAND, type Killed, type KillLogs } from './kill-logs.ts'
import { commandLine } from './leftovers.ts'

/**
 * Returns all kills of a run, from the agents' logs and from its summary, with the comparison of the decision logs. Null if no kill was
 * asked for. `logs`: undefined if the command couldn't read any, as with nodes that the user has started.
 */
export function chaosOf(summary: RunSummary | null, logs: KillLogs | undefined): KillLogs | null {
  if (logs === undefined && summary?.kills === undefined) return null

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
 * Takes the takeover from the kill's event, so that the last screen has the same time as the report. The event begins when the kill was
 * due, and a log a moment later, at the signal. The barrier's time gets that moment too, or it could be shorter than the takeover.
 */
function withTakeover(kill: Killed, summary: RunSummary | null): Killed {
  const event = summary?.events?.find(
    ({ sequence, killed }) => sequence === kill.sequence && killed?.includes(kill.agent),
  )
  const { successor, takeoverMs = null } = event ?? {}
  if (!kill.wasLeader || successor === undefined) return kill

  const earlierMs = takeoverMs === null || kill.takeoverMs === null ? 0 : takeoverMs - kill.takeoverMs
  return { ...kill, successor, takeoverMs, barrierMs: kill.barrierMs === null ? null : kill.barrierMs + earlierMs }
}

/** The decisions say who died, but not when. */
function killsIn({ stages, leaders }: RunSummary): Killed[] {
  return stages.flatMap(({ sequence, name, leader, killed = [] }) =>
    killed.map((agent): Killed => {
      const wasLeader = leaders.findLast(({ fromSequence }) => fromSequence < sequence)?.name === agent
      const back = stages.find((later) => later.sequence >= sequence && later.returned?.includes(agent))
      return {
        ...{ agent, sequence, stage: name, wasLeader, successor: wasLeader ? leader : null },
        ...{ takeoverMs: null, barrierMs: null },
        ...(back !== undefined && { returnedAt: back.sequence }),
      }
    }),
  )
}

/**
 * Returns what the last screen says about `--kill`: each kill, whether the decision logs agree, and the flags that repeat the kills. The
 * checks of the results name the kills that were missed. `backAfter`: undefined for a command that takes no `--kill`.
 */
export function describeChaos(logs: KillLogs, summary: RunSummary | null, backAfter?: number | null): string {
  const { kills, decisions, isOfFolders } = logs
  // Without a decision at its barrier, only the log shows a kill.
  const unreached = (summary?.kills ?? [])
    .filter(({ outcome, sequence }) => outcome === 'not_reached' && !kills.some((one) => one.sequence === sequence))
    .map(({ flag }) => flag)
  const kill = summary === null || kills.length === 0 || backAfter === undefined ? [] : sameKills(summary)
  const repeat = commandLine(flagWords({ kill, backAfter: backAfter == null ? null : durationText(backAfter) }))

  const lines = [
    ...kills.map((one) => describeKill(one, summary)),
    ...describeLacking(kills.length, unreached, isOfFolders === true || decisions.unread.length > 0),
    describeLogs(logs, summary?.agents.length ?? 0),
    ...(kill.length > 0 ? ['To repeat these kills, use these flags in the same command:', repeat] : []),
  ]
  return lines.map(printable).join('\n')
}

/** `unreached`: flags at whose barriers nothing was decided. If logs are missing, such a kill may have happened all the same. */
function describeLacking(killCount: number, unreached: readonly string[], lacksLogs: boolean): string[] {
  if (unreached.length > 0 && lacksLogs) {
    return [`It is unknown whether --kill ${someOf(unreached)} happened: the run ended without a decision there.`]
  }
  return [
    ...(killCount === 0 ? ['--kill: nobody was killed.'] : []),
    ...(unreached.length === 0 ? [] : [`The run ended too early for --kill ${someOf(unreached)}.`]),
  ]
}

function describeKill(killed: Killed, summary: RunSummary | null): string {
  const { agent, sequence, stage, wasLeader, successor, takeoverMs, returnedAt } = killed
  const sentences = [`Killed ${wasLeader ? 'the leader ' : ''}${agent} at the barrier of stage ${sequence} (${stage}).`]

  const after = takeoverMs === null ? '' : ` after ${formatMilliseconds(takeoverMs)}`
  if (successor !== null) sentences.push(`${successor} took over${after}.`)
  else if (wasLeader) sentences.push('Nobody took over: an election needs more than half of the agents.')

  if (returnedAt === null) sentences.push(`${agent} was started again, but didn't rejoin before the plan ended.`)
  else if (returnedAt !== undefined) sentences.push(`${agent} came back in stage ${returnedAt}.`)
  return [...sentences, describeBarrier(killed, summary)].join(' ')
}

function describeBarrier({ sequence, barrierMs }: Killed, summary: RunSummary | null): string {
  const stage = summary?.stages.find((one) => one.sequence === sequence && one.leader !== '' && !one.unilateral)
  const isAborted = stage?.outcome === 'aborted'
  if (barrierMs !== null)
    return `The barrier took ${formatMilliseconds(barrierMs)}${isAborted ? ' to abort the run' : ''}.`
  if (stage === undefined) return 'No decision at that barrier is known.'

  // Without the time of the kill, the wait of the first agent is the nearest figure.
  return isAborted ? 'The barrier aborted the run.' : `Agents waited up to ${formatMilliseconds(stage.waitedMs)}.`
}

function describeLogs({ decisions, isOfFolders }: KillLogs, agentCount: number): string {
  const { read, unread, disagreement } = decisions
  const notRead =
    unread.length === 0 ? '' : ` Not compared: the logs of ${someOf(unread)}, which this command couldn't read.`
  if (disagreement !== null) {
    const { one, other, sequence } = disagreement
    return `The decision logs of ${one} and ${other} DIFFER at barrier ${sequence}.${notRead}`
  }

  const agents = read.filter(({ owner }) => owner !== COMMAND)
  if (agents.length < 2) return `It is unknown whether the agents' decision logs agree.${notRead}`

  const most = Math.max(...read.map((one) => one.decisions))
  const short = agents.filter((one) => one.decisions < most)
  const extent = short.length === 0 ? `on ${plural(most, 'decision')}` : 'as far as they go'
  if (isOfFolders) {
    const rest = agents.length < agentCount ? ` The run had ${agentCount} agents.` : ''
    return `The decision logs in this result folder and the ${agents.length} beside it agree ${extent}.${rest}${notRead}`
  }

  const whose = `${unread.length === 0 ? 'all ' : ''}${agents.length} agents`
  const counts = short.map(({ owner, decisions: count }) => `${owner} has ${count} of ${most}`)
  return `The decision logs of ${whose} agree ${extent}${short.length === 0 ? '' : `: ${someOf(counts)}`}.${notRead}`
}

/** The values of `--kill`, with the agent that was drawn in place of each `random`. */
function sameKills({ kills = [], outline, agents }: RunSummary): string[] {
  const names = outline.stages.flatMap(({ iterations }) => iterations.map(({ name }) => name))
  const drawn = new Set(
    [...new Set(kills.map(({ flag }) => flag))].filter((flag) => readFault(flag, outline, agents).who === 'random'),
  )

  const flags: string[] = []
  for (const { flag, sequence, agent = 'random' } of kills) {
    if (sequence === null) continue
    const name = names[sequence - 1] ?? ''
    // Two iterations may have the same name.
    const stage = names.indexOf(name) === sequence - 1 ? name : sequence
    if (drawn.has(flag)) flags.push(`${agent}@${stage}`)
    else if (!flags.includes(flag)) flags.push(flag)
  }
  return flags
}
