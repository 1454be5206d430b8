/** `paceline status`: asks one peer for the list of peers, then each peer for its status. */

import type { Mesh, PeerInfo } from '../../mesh/mod.ts'
import {
  type ClientRequest,
  type NodeDocument,
  type PeerStatus,
  parseNodeDocument,
} from '../control/client-protocol.ts'
import { agentsOf } from '../control/follow.ts'
import { describeLeaderless } from '../control/leaderless.ts'
import {
  formatBytes,
  formatCount,
  formatRate,
  formatSeconds,
  plural,
  renderColumns,
  withoutZeros,
} from '../shared/format.ts'
import { compareNames } from '../shared/names.ts'
import { clip, printableLines } from '../shared/width.ts'
import type { Options } from './commands.ts'
import { describeConnections } from './connection-problems.ts'
import { printJson } from './json.ts'
import { joinAsClient } from './mesh-options.ts'

const ANSWER_TIMEOUT_MS = 3000
/** Longer names are cut, so that a row fits into 80 columns. */
const NAME_WIDTH = 24
/** Peers asked at the same time. */
const ASKED_AT_ONCE = 16

export type AskedMesh = Pick<Mesh, 'peerId' | 'peers' | 'openClient'>

export interface PeerRow {
  readonly name: string
  readonly peerId: string
  readonly address: string
  readonly version: string
  readonly runtime: string
  /** Null if it didn't answer. */
  readonly status: PeerStatus | null
  /** It didn't answer, and no peer that did is connected to it: it has ended or is cut off. */
  readonly gone: boolean
}

export async function showStatus(command: Options<'status'>): Promise<number> {
  const mesh = await joinAsClient(command)
  try {
    const rows = await askPeers(mesh)
    const leader = rows.find((row) => row.status?.core.role === 'leader')?.name ?? null
    if (command.json) printJson({ run: command.runId, leader, peers: rows, exit: 0 })
    else process.stdout.write(renderStatus(command.runId, rows, command.verbose))
    return 0
  } finally {
    await mesh.close()
  }
}

/** Peers that this client has found, and the peers that those know. */
export async function askPeers(mesh: AskedMesh): Promise<PeerRow[]> {
  const rows = new Map<string, Omit<PeerRow, 'gone'>>()
  let unasked = agentsOf(mesh)
  while (unasked.length > 0) {
    const batch = unasked.slice(0, ASKED_AT_ONCE)
    const answers = await Promise.all(batch.map((peer) => askStatus(mesh, peer)))
    const next = unasked.slice(ASKED_AT_ONCE)
    for (const [index, peer] of batch.entries()) {
      const status = answers[index] ?? null
      const { name, peerId, version, runtime } = peer
      rows.set(peerId, { name, peerId, address: peer.addrs[0] ?? '', version, runtime, status })
      for (const other of status?.peers ?? []) {
        const known = rows.has(other.peerId) || [...next, ...batch].some((one) => one.peerId === other.peerId)
        if (other.role === 'agent' && !known) next.push(other)
      }
    }
    unasked = next
  }
  const seen = [agentsOf(mesh), ...[...rows.values()].map(({ status }) => status?.peers ?? [])].flat()
  const present = new Set(seen.filter(({ connected }) => connected).map(({ peerId }) => peerId))
  return [...rows.values()]
    .map((row) => ({ ...row, gone: row.status === null && !present.has(row.peerId) }))
    .sort((a, b) => compareNames(a.name, b.name))
}

/** The first answer that `read` accepts; null if there is none before `signal`. */
export async function askPeer<T>(
  mesh: AskedMesh,
  { peerId, addrs }: Pick<PeerInfo, 'peerId' | 'addrs'>,
  request: ClientRequest,
  signal: AbortSignal,
  read: (answer: NodeDocument) => T | null,
): Promise<T | null> {
  const late = Promise.withResolvers<null>()
  signal.addEventListener('abort', () => late.resolve(null), { once: true })
  const channel = await mesh.openClient(peerId, signal, addrs)
  const ask = async (): Promise<T | null> => {
    await channel.send(request)
    for await (const raw of channel.documents) {
      const document = parseNodeDocument(raw)
      const answer = document === null ? null : read(document)
      if (answer !== null) return answer
    }
    return null
  }
  try {
    // A paused peer doesn't close its side of the connection.
    return await Promise.race([ask(), late.promise])
  } finally {
    void channel.close().catch(() => {})
  }
}

async function askStatus(mesh: AskedMesh, peer: PeerInfo): Promise<PeerStatus | null> {
  const read = (answer: NodeDocument) => (answer.type === 'status' ? answer.status : null)
  // Shown as "no answer".
  return await askPeer(mesh, peer, { type: 'status' }, AbortSignal.timeout(ANSWER_TIMEOUT_MS), read).catch(() => null)
}

/** A table for people. Pure. */
function renderStatus(runId: string, rows: readonly PeerRow[], isVerbose: boolean): string {
  const answered = rows.filter((row) => row.status !== null)
  const leader = answered.find((row) => row.status?.core.role === 'leader')
  // At sequence 0 the start of a plan is only proposed.
  const plan = answered.find(({ status }) => status?.core.plan != null && status.core.sequence > 0)?.status ?? null
  const lines = [`run ${runId}: ${plural(rows.length, 'peer')}, leader: ${leader?.name ?? 'none yet'}`]
  if (plan !== null) {
    const { core } = plan
    const stages = plan.plan?.stages ?? []
    const stage = core.stage === null ? '' : `, stage ${core.sequence} of ${stages.length} (${core.stage})`
    lines.push(`plan ${core.plan?.number ?? ''}${stage}${core.unilateral ? ', running alone without a quorum' : ''}`)
  } else {
    const isWaiting = answered.some(({ status }) => status !== null && status.core.submissions.length > 0)
    lines.push(isWaiting ? 'no plan is running; one is waiting for agents' : 'no plan is running')
  }
  for (const { name, status } of answered) {
    const leaderless = status?.core.leaderless ?? null
    if (leaderless !== null) lines.push(`! ${name}: ${describeLeaderless(leaderless)}`)
  }
  lines.push(
    ...describeConnections(answered.map(({ name, peerId, status }) => ({ name, peerId, peers: status?.peers ?? [] }))),
  )
  lines.push(...startLines(answered))
  // A restarted peer has the same name as its previous process.
  const present = rows.filter((row) => !row.gone)
  for (const name of new Set(present.map((row) => row.name))) {
    const same = present.filter((row) => row.name === name)
    if (same.length > 1) lines.push(`! ${same.map(({ peerId }) => peerId).join(' and ')} have the same name, ${name}`)
  }
  const table = isVerbose
    ? renderColumns([DETAIL_HEADS, ...rows.map(detailCells)])
    : renderColumns([WORK_HEADS, ...rows.map(workCells)])
  return printableLines(`${[...lines, '', ...table].join('\n')}\n`)
}

const WORK_HEADS = ['NAME', 'STATE', 'DONE', 'LEFT', 'IOPS', 'THROUGHPUT', 'ERRORS']
/** The long address goes last, so that the other columns stay aligned on a narrow terminal. */
const DETAIL_HEADS = ['NAME', 'RUNTIME', 'VERSION', 'ROLE', 'TERM', 'STAGE', 'READY', 'OFFSET', 'ROUND TRIP', 'ADDRESS']

/** What a peer does in the running stage: fits into 80 columns. */
export function workCells({ name, status, gone }: Pick<PeerRow, 'name' | 'status' | 'gone'>): string[] {
  const row = (...cells: string[]) => WORK_HEADS.map((_, at) => [clip(name, NAME_WIDTH), ...cells][at] ?? '-')
  if (status === null) return row(gone ? 'gone' : 'no answer')
  const { core, work } = status
  if (core.plan === null || !core.members.some(({ peer }) => peer === core.self.peer)) return row('idle')
  if (core.sequence === 0) return row('preparing')
  const isReady = core.ready.includes(core.self.peer)
  if (work?.sequence !== core.sequence) return isReady ? row('done', '100%') : row('running')
  const { seconds, done, opsPerSecond, bytesPerSecond, errors } = work.progress
  if (isReady) return row('done', '100%', '0 s', '0', '0', formatCount(errors))
  const left = done === null || done < 0.02 ? null : Math.round((seconds / done) * (1 - done))
  const time = left === null ? '-' : left === 0 ? '0 s' : withoutZeros(formatSeconds(left))
  const rates = [formatRate(opsPerSecond), `${formatBytes(bytesPerSecond)}/s`]
  return row('running', done === null ? '-' : `${Math.floor(done * 100)}%`, time, ...rates, formatCount(errors))
}

/** For the current or last plan: how far apart its members started each stage. */
function startLines(rows: readonly PeerRow[]): string[] {
  const plans = rows.flatMap(({ status }) => (status?.plan == null ? [] : [status.plan]))
  const latest = Math.max(...plans.map(({ number }) => number))
  const [fullest] = plans.filter(({ number }) => number === latest).sort((a, b) => b.starts.length - a.starts.length)
  const measured = (fullest?.starts ?? []).flatMap(({ sequence, stage, spreadMs }) =>
    spreadMs === null ? [] : [`${sequence} ${stage} ${spreadMs.toFixed(3)} ms`],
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
