/**
 * A heartbeat of a large run, in under 2 KB for 1,000 members. All members know the roster, so a member is one character, which names
 * a row of a small table. Times are rounded up until few rows differ.
 */

import { limits } from '../limits.ts'
import { samePlan } from '../membership.ts'
import type { Message, PackedDigest, PackedRow, ReadinessDigest } from '../protocol/messages.ts'
import type { Member, PeerId } from '../protocol/plans.ts'
import type { PlanState } from '../state.ts'

type Heartbeat = Extract<Message, { type: 'heartbeat' }>
type Unpacked = Pick<Heartbeat, 'digest' | 'silentMs'>

/** A row begins with one of these. `unlisted`: no member has the name, or an abort has stopped it. An `ended` member is dead. */
const STANDINGS = ['unlisted', 'ready', 'failed', 'waiting', 'dead', 'ended'] as const
/** Stands for a time that the member doesn't have. */
const NONE = -1
/** The character of the first row. */
const FIRST_CODE = '0'.charCodeAt(0)

/**
 * Returns the heartbeat with its digest and signs of life packed into a small table, with rounded times. Without a digest it stays as it
 * is.
 */
export function packHeartbeat(plan: PlanState, heartbeat: Heartbeat): Heartbeat {
  const { digest, silentMs, ...rest } = heartbeat
  if (digest === null) return heartbeat
  const exact = rowsOf(plan, digest, silentMs)

  let stepMs: number = limits.packedStepMs
  let table = tableOf(exact, stepMs)
  while (table.rows.length > limits.packedRowsMax && stepMs < limits.packedStepMaxMs) {
    stepMs *= 2
    table = tableOf(exact, stepMs)
  }
  return { ...rest, digest: null, packed: { digestSequence: digest.digestSequence, stepMs, ...table } }
}

function tableOf(exact: readonly PackedRow[], stepMs: number): Pick<PackedDigest, 'rows' | 'codes'> {
  const rows: PackedRow[] = []
  const places = new Map<string, number>()
  let codes = ''
  for (const one of exact) {
    const row = one.map((value, at) => (at === 0 || value === NONE ? value : Math.ceil(value / stepMs)))
    const key = row.join()
    const place = places.get(key) ?? rows.push(row) - 1
    places.set(key, place)
    codes += String.fromCharCode(FIRST_CODE + place)
  }
  return { rows, codes }
}

function rowsOf(plan: PlanState, digest: ReadinessDigest, silentMs: Heartbeat['silentMs']): PackedRow[] {
  const standings = new Map<PeerId, number>()
  for (const [at, standing] of STANDINGS.entries()) {
    if (standing !== 'unlisted') for (const peer of digest[standing] ?? []) standings.set(peer, at)
  }
  const silent = new Map(digest.silent?.map((one) => [one.peer, one]))
  const awaited = new Map(digest.awaited?.map((one) => [one.peer, one]))

  return membersByPosition(plan).map((member, at) => {
    const peer = member?.peer ?? ''
    const { forMs, lostInMs } = silent.get(peer) ?? {}
    // Nobody needs the last sign of life of a name without a member, and each would take a row.
    const signMs = member === undefined && silentMs !== undefined ? 0 : silentMs?.[at]
    const times = [signMs, forMs, lostInMs, awaited.get(peer)?.forMs]
    const given = times.slice(0, times.findLastIndex((ms) => ms !== undefined) + 1)
    return [standings.get(peer) ?? 0, ...given.map((ms) => ms ?? NONE)]
  })
}

/**
 * Returns a heartbeat's digest (who is ready) and signs of life, and unpacks them if they are packed. A peer with more or fewer decisions
 * than the leader may have other members, so it can't read a packed heartbeat: its digest is null until it has caught up.
 */
export function unpackHeartbeat(plan: PlanState, heartbeat: Heartbeat): Unpacked {
  const { packed: table } = heartbeat
  if (table === undefined) return heartbeat
  const positions = membersByPosition(plan)
  const isReadable = samePlan(plan.ref, heartbeat.plan) && heartbeat.sequence === plan.openSlot
  if (!isReadable || table.codes.length !== positions.length) return { digest: null }

  const lists: Record<(typeof STANDINGS)[number], PeerId[]> = {
    unlisted: [],
    ready: [],
    failed: [],
    waiting: [],
    dead: [],
    ended: [],
  }
  const silent: NonNullable<ReadinessDigest['silent']>[number][] = []
  const awaited: NonNullable<ReadinessDigest['awaited']>[number][] = []
  const silentMs: number[] = []
  const rows = table.rows.map(([standing = 0, ...steps]) => ({
    standing: STANDINGS[standing] ?? 'unlisted',
    times: steps.map((count) => (count === NONE ? undefined : count * table.stepMs)),
  }))

  for (const [at, member] of positions.entries()) {
    const row = rows[table.codes.charCodeAt(at) - FIRST_CODE]
    if (row === undefined) return { digest: null }
    const [signMs, forMs, lostInMs, awaitedMs] = row.times
    if (signMs !== undefined) silentMs.push(signMs)
    if (member === undefined) continue

    const { peer, name } = member
    lists[row.standing].push(peer)
    if (row.standing === 'ended') lists.dead.push(peer)
    if (forMs !== undefined) silent.push({ peer, forMs, ...(lostInMs !== undefined && { lostInMs }) })
    if (awaitedMs !== undefined) awaited.push({ peer, name, forMs: awaitedMs })
  }

  const { ready, failed, waiting, dead, ended } = lists
  const digest = {
    plan: plan.ref,
    sequence: plan.openSequence,
    digestSequence: table.digestSequence,
    ready,
    failed,
    waiting,
    dead,
    ...(awaited.length > 0 && { awaited }),
    ...(silent.length > 0 && { silent }),
    ...(ended.length > 0 && { ended }),
  }
  return { digest, silentMs: silentMs.length === positions.length ? silentMs : undefined }
}

/** The member that has each name of the start, if any. A group has no such names. */
function membersByPosition({ decisions: [start], members, group }: PlanState): readonly (Member | undefined)[] {
  if (start === undefined || group !== null) return members
  const byName = new Map(members.map((member) => [member.name, member]))
  return start.members.map(({ name }) => byName.get(name))
}
