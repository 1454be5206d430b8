/** What must hold for the meetings that real processes have logged. */

import type { Meeting } from '../../../src/mod.ts'

export interface Brought {
  /** New for each `joinGroup`. */
  readonly life: string
  /** New for each `meet`. */
  readonly token: string
  /** Names the group, because several of one name may follow each other. Null until the member's first meeting. */
  readonly line: string | null
}

export interface Held extends Omit<Meeting<Brought>, 'data'> {
  readonly line: string
  readonly brought: readonly Brought[]
}

export type Logged =
  | { readonly type: 'meeting'; readonly life: string; readonly meeting: Held }
  | { readonly type: 'out'; readonly code: string; readonly message: string }

/** The broken rules, as sentences. */
export function checkMeetings(logs: readonly Logged[]): string[] {
  const broken = new Set<string>()
  const byKey = new Map<string, Held>()
  const numbers = new Map<string, number>()
  for (const entry of logs) {
    if (entry.type !== 'meeting') continue
    const { life, meeting } = entry
    const { line, number, brought } = meeting
    for (const key of [`${line} ${number}`, ...brought.map(({ token }) => token)]) {
      const known = byKey.get(key) ?? meeting
      if (JSON.stringify(known) !== JSON.stringify(meeting)) broken.add(`two different meetings ${number}`)
      byKey.set(key, known)
    }
    if (brought.some((one) => one.line !== null && one.line !== line)) broken.add(`meeting ${number} mixes two groups`)
    const last = numbers.get(life) ?? number - 1
    if (number !== last + 1) broken.add(`a member held meeting ${number} after meeting ${last}`)
    numbers.set(life, number)
  }
  for (const meeting of new Set(byKey.values())) {
    const before = byKey.get(`${meeting.line} ${meeting.number - 1}`)
    if (before === undefined) continue
    const stayed = before.members.length - meeting.lost.filter(({ reason }) => reason === 'left').length
    const again = meeting.brought.filter(({ life }) => before.brought.some((one) => one.life === life)).length
    if (2 * again <= stayed) broken.add(`meeting ${meeting.number} has ${again} of ${stayed} members of the last one`)
  }
  return [...broken]
}
