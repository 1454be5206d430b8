/**
 * `paceline status`: asks one peer for the list of peers, then each peer for its status. A row's `status` is null if its peer hasn't
 * answered. Its `core` is what the peer knows of the leader, the plan and the barrier, and its `work` is the progress of its stage.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { askPeers, type PeerRow } from '../../agent/control/ask-peers.ts'
import type { PeerStatus } from '../../agent/control/client-protocol.ts'
import { describeLeaderless } from '../../agent/control/leaderless.ts'
import { secondsLeftOf } from '../../agent/control/time-left.ts'
import { describeAwaited } from '../../agent/control/totals.ts'
import { describeOpenBarrier, someOf } from '../../barrier/mod.ts'
import { PacelineError, withLines } from '../../shared/errors.ts'
import {
  formatBytes,
  formatCount,
  formatRate,
  formatSeconds,
  plural,
  renderColumns,
  withoutZeros,
} from '../../shared/format.ts'
import { skewText } from '../../shared/start-skew.ts'
import { clip, printableLines } from '../../shared/width.ts'
import type { Options } from '../arguments/command-table.ts'
import { describeConnections } from '../session/connection-problems.ts'
import { joinAsClient } from '../session/mesh-options.ts'
import { printJson } from '../terminal/json.ts'
import { say } from '../terminal/say.ts'

/** Longer names are cut, so that a row fits into 80 columns. */
const NAME_WIDTH = 24
const ASK_AGAIN_MS = 250

/** Prints the state of each peer of a run. Returns the exit code, which is 1 if `--until-all-back` has waited in vain. */
export async function showStatus(command: Options<'status'>): Promise<number> {
  await using mesh = await joinAsClient(command).catch((error: unknown) => {
    if (!(error instanceof PacelineError) || error.code !== 'NO_PEER' || command.peer.length > 0) throw error
    throw withLines(error, [`To see a run that was launched on other hosts: paceline run --attach ${command.runId}`])
  })

  const { untilAllBack } = command
  const until = performance.now() + (untilAllBack ?? 0)
  let rows = await askPeers(mesh)
  while (untilAllBack !== null && whyNotAllBack(rows) !== null && performance.now() < until) {
    await sleep(ASK_AGAIN_MS)
    rows = await askPeers(mesh)
  }

  const why = untilAllBack === null ? null : whyNotAllBack(rows)
  const exit = why === null ? 0 : 1
  const leader = rows.find((row) => row.status?.core.role === 'leader')?.name ?? null
  if (command.json) printJson({ run: command.runId, leader, peers: rows, exit })
  else process.stdout.write(renderStatus(command.runId, rows, command.verbose))
  if (why !== null) say(printableLines(`paceline: --until-all-back: ${why}. Don't restart another agent yet`))
  return exit
}

/**
 * Returns why `--until-all-back` must still wait, such as "the plan lacks h2". Null if the plan has all agents of its start, and their
 * loads have begun. The leader needs seconds to notice a silent host, so each member must also answer itself, and know that it is a member.
 * Pure.
 */
export function whyNotAllBack(rows: readonly Pick<PeerRow, 'status'>[]): string | null {
  const running = rows.flatMap(({ status }) => (status !== null && runsPlan(status) ? status.core : []))
  const [leader] = running
    .filter(({ role, unilateral }) => role === 'leader' && !unilateral)
    .sort((a, b) => b.term - a.term)
  if (leader === undefined) return running.length === 0 ? 'no plan is running' : 'the plan has no leader'

  const following = running.filter((one) => one.plan?.uid === leader.plan?.uid && one.leader?.peer === leader.self.peer)
  const silent = leader.members.filter(({ peer }) => !following.some(({ self }) => self.peer === peer))
  // `vacant`: the agents that the leader knows to be lost.
  const missing = [...new Set([...(leader.vacant ?? []), ...silent.map(({ name }) => name)])]
  if (missing.length > 0) return `the plan lacks ${someOf(missing)}`

  const preparing = rows.flatMap(({ status }) => (status !== null && isPreparing(status) ? status.core.self.name : []))
  return preparing.length === 0 ? null : `the load of ${someOf(preparing)} hasn't begun`
}

/** At sequence 0, the start of a plan is only proposed. */
const runsPlan = (status: PeerStatus | null): boolean => status?.core.plan != null && status.core.sequence > 0

/** It is in a stage, and has said that its load begins later. */
function isPreparing({ core, work }: PeerStatus): boolean {
  if (work?.sequence !== core.sequence || core.ready.includes(core.self.peer)) return false
  return work.progress.seconds === 0 && work.progress.isOver !== true
}

/** Returns what `status` prints for people: lines on the leader, the plan and any problems, and a table of the peers. Pure. */
function renderStatus(runId: string, rows: readonly PeerRow[], isVerbose: boolean): string {
  const answered = rows.filter((row) => row.status !== null)
  const leader = answered.find((row) => row.status?.core.role === 'leader')
  const lines = [
    `run ${runId}: ${plural(rows.length, 'peer')}, leader: ${describeLeader(answered, leader)}`,
    ...describePlan(answered, leader?.status ?? null),
    ...describeLeaderlessPeers(answered),
    ...describeConnections(answered.map(({ name, peerId, status }) => ({ name, peerId, peers: status?.peers ?? [] }))),
    ...describeStartSkew(answered),
    ...describeSameNames(rows),
  ]
  const table = isVerbose
    ? renderColumns([DETAIL_HEADS, ...rows.map(detailCells)])
    : renderColumns([WORK_HEADS, ...rows.map(workCells)])
  return printableLines(`${[...lines, '', ...table].join('\n')}\n`)
}

function describeLeader(answered: readonly PeerRow[], leader: PeerRow | undefined): string {
  if (leader?.status != null) return `${leader.name} in term ${leader.status.core.term}`

  // A busy leader may be too slow to answer.
  const followed = answered.find(({ status }) => status?.core.leader != null)?.status?.core.leader
  return followed == null ? 'none yet' : `${followed.name}, which hasn't answered`
}

function describePlan(answered: readonly PeerRow[], leader: PeerStatus | null): string[] {
  const member = answered.find(({ status }) => runsPlan(status))?.status
  if (member == null) {
    const isWaiting = answered.some(({ status }) => status !== null && status.core.submissions.length > 0)
    return [isWaiting ? 'no plan is running; one is waiting for agents' : 'no plan is running']
  }

  const { core, plan } = member
  const stage = core.stage === null ? '' : `, stage ${core.sequence} of ${plan?.stages.length ?? 0} (${core.stage})`
  const awaited = ((leader?.core ?? core).awaited ?? []).map(({ name, forMs }) => ({ name, awaitedMs: forMs }))
  return [
    `plan ${core.plan?.number ?? ''}${stage}${core.unilateral ? ', running alone without a quorum' : ''}`,
    ...(leader === null ? [] : describeBarrier(leader)),
    ...(awaited.length > 0 ? [describeAwaited(awaited)] : []),
  ]
}

function describeLeaderlessPeers(rows: readonly PeerRow[]): string[] {
  return rows.flatMap(({ name, status }) => {
    const leaderless = status?.core.leaderless ?? null
    return leaderless === null ? [] : `! ${name}: ${describeLeaderless(leaderless)}`
  })
}

function describeSameNames(rows: readonly PeerRow[]): string[] {
  return [...Map.groupBy(rows, (row) => row.name)]
    .filter(([, same]) => same.length > 1)
    .map(([name, same]) => `! ${same.map(({ peerId }) => peerId).join(' and ')} have the same name, ${name}`)
}

/** Returns the line about the open barrier, which only the leader knows; none if it has no plan. */
function describeBarrier({ core, plan }: PeerStatus): string[] {
  const { sequence, policy, members, vacant = [] } = core
  if (policy === undefined) return []

  const names = members.map(({ name }) => name)
  const lost = names.filter((name) => vacant.includes(name))
  const ready = members.flatMap(({ peer, name }) => (core.ready.includes(peer) && !lost.includes(name) ? name : []))
  const waiting = names.filter((name) => !ready.includes(name) && !lost.includes(name))
  return [describeOpenBarrier({ sequence, stage: plan?.stages[sequence - 1] ?? '', policy, ready, waiting, lost })]
}

const WORK_HEADS = ['NAME', 'STATE', 'DONE', 'LEFT', 'OPS/S', 'THROUGHPUT', 'ERRORS']
/** The long address goes last, so that the other columns stay aligned on a narrow terminal. */
const DETAIL_HEADS = ['NAME', 'RUNTIME', 'VERSION', 'ROLE', 'TERM', 'STAGE', 'READY', 'OFFSET', 'ROUND TRIP', 'ADDRESS']

/** Returns a peer's row, which fits into 80 columns: its name, its state, and its progress and rates in the running stage. */
export function workCells({ name, status, gone }: Pick<PeerRow, 'name' | 'status' | 'gone'>): string[] {
  const row = (...cells: string[]) => WORK_HEADS.map((_, at) => [clip(name, NAME_WIDTH), ...cells][at] ?? '-')
  if (status === null) return row(gone ? 'gone' : 'no answer')

  const { core, work } = status
  if (core.plan === null || !core.members.some(({ peer }) => peer === core.self.peer)) return row('idle')
  if (core.sequence === 0 || isPreparing(status)) return row('preparing')

  // A peer is ready when it has finished the stage. Its progress may still be that of an earlier one.
  const isReady = core.ready.includes(core.self.peer)
  if (work?.sequence !== core.sequence) return isReady ? row('done', '100%') : row('running')
  const { done, opsPerSecond, bytesPerSecond, errors } = work.progress
  if (isReady) return row('done', '100%', '0 s', '0', '0', formatCount(errors))

  const estimate = secondsLeftOf(work.progress)
  const left = estimate === null ? null : Math.round(estimate)
  const time = left === null ? '-' : left === 0 ? '0 s' : withoutZeros(formatSeconds(left))
  const rates = [
    formatRate(opsPerSecond),
    bytesPerSecond === 0 && opsPerSecond > 0 ? '-' : `${formatBytes(bytesPerSecond)}/s`,
  ]
  return row('running', done === null ? '-' : `${Math.floor(done * 100)}%`, time, ...rates, formatCount(errors))
}

/** For the current or last plan: how far apart its members started each stage. */
function describeStartSkew(rows: readonly PeerRow[]): string[] {
  const plans = rows.flatMap(({ status }) => (status?.plan == null ? [] : [status.plan]))
  const latest = Math.max(...plans.map(({ number }) => number))
  const [fullest] = plans.filter(({ number }) => number === latest).sort((a, b) => b.starts.length - a.starts.length)
  const measured = (fullest?.starts ?? []).flatMap(({ sequence, stage, spreadMs, errorMs }) =>
    spreadMs === null ? [] : [`${sequence} ${stage} ${skewText(spreadMs, errorMs, (ms) => `${ms.toFixed(3)} ms`)}`],
  )
  return measured.length === 0 ? [] : [`start skew of plan ${latest}: ${measured.join(', ')}`]
}

function detailCells(row: PeerRow): string[] {
  const head = [row.name, row.runtime, row.version]
  if (row.status === null) return [...head, row.gone ? 'gone' : 'no answer', '-', '-', '-', '-', '-', row.address]
  const { core } = row.status
  const busy = core.plan !== null
  const isReady = core.ready.includes(core.self.peer)
  return [
    ...head,
    core.role,
    String(core.term),
    busy ? (core.stage ?? '-') : '-',
    busy ? (isReady ? 'yes' : 'no') : '-',
    core.clock === null ? '-' : `${core.clock.offsetMs.toFixed(3)} ms`,
    core.clock === null ? '-' : `${core.clock.roundTripMs.toFixed(3)} ms`,
    row.address,
  ]
}
