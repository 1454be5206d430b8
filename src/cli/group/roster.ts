/**
 * Who was at the last meeting, and what a decision of the barrier core makes of it. Pure: every member computes the same from
 * the same decisions.
 */

import { z } from 'zod'
import {
  type AbortDecision,
  type Exclusion,
  majorityOf,
  type PeerId,
  type Policy,
  type ReleaseDecision,
  type StageReport,
} from '../../barrier/mod.ts'
import type { LostMember, Meeting } from './types.ts'

const seat = z.object({ peer: z.string(), name: z.string() })
const rosterSchema = z.object({
  /** Of the last meeting, 0 before the first. */
  number: z.number(),
  /** Who was there and hasn't left. */
  members: z.array(seat),
  /** Who was there and has left since. */
  left: z.array(seat),
  /** Peers of the last plan, which keep their names if a newcomer has the same. */
  seated: z.array(z.string()),
})

type Seat = z.output<typeof seat>
export type Roster = z.output<typeof rosterSchema>

const noteSchema = z.object({ name: z.string(), label: z.string().optional(), data: z.unknown().optional() })
/** What a member brings to a meeting. */
export type Note = z.output<typeof noteSchema>

/** The payload of a member that leaves. */
export const LEAVING = 'leaving'

export const emptyRoster: Roster = { number: 0, members: [], left: [], seated: [] }

/** Null if the plan isn't one of a group. */
export function readRoster(text: string): Roster | null {
  return parsed(rosterSchema, text)
}

export function isIn({ members }: Roster, peer: PeerId): boolean {
  return members.some((member) => member.peer === peer)
}

/** Whether these peers may speak for the group. Two halves of a group can't both do that. */
export function mayContinue(
  members: readonly Pick<Seat, 'peer'>[],
  here: ReadonlySet<PeerId>,
  policy: Policy,
): boolean {
  return members.filter(({ peer }) => here.has(peer)).length >= neededOf(members.length, policy)
}

function neededOf(count: number, policy: Policy): number {
  return policy === 'majority' && count > 0 ? majorityOf(count) : count
}

export interface Held {
  readonly roster: Roster
  readonly meeting: Meeting<unknown>
  /** Peers that met with the label that counts. */
  readonly inStep: ReadonlySet<PeerId>
  /** The label that counts; null if the members don't agree on one. */
  readonly label: { readonly text: string | undefined } | null
}

/** The meeting that a released barrier stands for. */
export function hold(before: Roster, { sequence, ready, reports, excluded, policy }: ReleaseDecision): Held {
  const here = reports
    .filter((report) => report.sequence === sequence && report.status === 'ok' && ready.includes(report.peer))
    .flatMap(({ peer, payload }) => {
      const note = parsed(noteSchema, payload)
      return note === null ? [] : [{ peer, ...note }]
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  const known = here.filter(({ peer }) => isIn(before, peer))
  // Newcomers can't know where the group is.
  const label = sharedLabel(known.length > 0 ? known : here, policy)
  const present = label === null ? [] : here.filter((note) => note.label === label.text)
  const inStep = new Set(present.map(({ peer }) => peer))
  const members = (label === null ? known : present).map(({ peer, name }) => ({ peer, name }))
  const number = before.number + 1
  const joined = present.filter(({ peer }) => !isIn(before, peer)).map(({ name }) => name)
  const lost = [
    ...before.left.map(({ name }): LostMember => ({ name, reason: 'left' })),
    ...before.members.flatMap(({ peer, name }): LostMember[] => {
      if (inStep.has(peer)) return []
      const isHere = here.some((one) => one.peer === peer)
      const hasLeft = reports.some((report) => report.peer === peer && isLeavingReport(report))
      return [{ name, reason: isHere ? 'out of step' : hasLeft ? 'left' : reasonOf(excluded, peer) }]
    }),
  ].sort((a, b) => (a.name < b.name ? -1 : 1))
  const data = new Map(present.map((note) => [note.name, note.data]))
  const meeting = { number, data, members: [...data.keys()], joined, lost }
  return { roster: { ...before, number, members, left: [] }, meeting, inStep, label }
}

/** Members that a decision knows to have left. */
export function leaversOf({ excluded, reports }: AbortDecision): ReadonlySet<PeerId> {
  const known = excluded.filter(({ reason }) => reason === 'left')
  return new Set([...known, ...reports.filter(isLeavingReport)].map(({ peer }) => peer))
}

/** The group after an aborted plan. */
export function without(leavers: ReadonlySet<PeerId>, before: Roster): Roster {
  const { members, left } = before
  const [stay, go] = [false, true].map((isGone) => members.filter(({ peer }) => leavers.has(peer) === isGone))
  return { ...before, members: stay ?? [], left: [...left, ...(go ?? [])] }
}

export function isLeavingReport({ status, payload }: StageReport): boolean {
  return status === 'ok' && payload === LEAVING
}

/** The label of all of them, or of more than half if the policy is `majority`. */
function sharedLabel(notes: readonly Note[], policy: Policy): Held['label'] {
  const needed = neededOf(notes.length, policy)
  for (const { label } of notes) {
    if (notes.filter((note) => note.label === label).length >= needed) return { text: label }
  }
  return null
}

function reasonOf(excluded: readonly Exclusion[], peer: PeerId): LostMember['reason'] {
  const reason = excluded.find((one) => one.peer === peer)?.reason
  return reason === 'straggler' ? 'late' : reason === 'left' ? 'left' : 'lost'
}

function parsed<T>(schema: z.ZodType<T>, text: string): T | null {
  try {
    return schema.safeParse(JSON.parse(text)).data ?? null
  } catch {
    return null
  }
}
