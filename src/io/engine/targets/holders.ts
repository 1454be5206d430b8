/** A lock file names the process that renews it. This writes that line, and says what it proves about a lock that isn't renewed. */

import { ownIdentity, stateOf } from '../../../shared/system/process-identity.ts'
import type { StageContext } from '../../../work/types.ts'

/** The holder of a lock that its plan wasn't allowed to delete at its end. */
export const RELEASED = 'released'

/** A run that lives and reaches its storage renews its lock within this time, also if its keeper was just lost. */
export const RENEWED_MS = 7000
/** Twice the time for which a plan waits for a silent agent, or for its storage. */
export const ABANDONED_MS = 120_000

/** Scope, ID and start of the process, how many plans it runs, and where the other agents of its plan are. */
const HOLDER = /^(\w+) ([1-9]\d{0,8}) (\d+) (once|node) (alone|local|spread)$/

/** What follows from a lock's holder, once the lock hasn't been renewed for `afterMs`. */
export type Finding =
  | { readonly is: 'free'; readonly afterMs: number }
  | { readonly is: 'held'; readonly afterMs: number; readonly pid: number }

/** Returns the line that names this process in its plan's files. Empty if the system can't name it. */
export function describeHolder({ agents, agentsOnHost = 1 }: StageContext): string {
  const own = ownIdentity()
  if (own === null) return ''

  const others = agents.length === 1 ? 'alone' : agentsOnHost >= agents.length ? 'local' : 'spread'
  return [own.scope, own.pid, own.start, own.endsWithPlan ? 'once' : 'node', others].join(' ')
}

/**
 * Judges a lock by the line that names its holder; older releases wrote none. `isOwnRun`: the user resumes or cleans up that very run,
 * and so has said that it is over.
 */
export function judgeHolder(holder: string, isOwnRun: boolean): Finding {
  if (holder === RELEASED) return { is: 'free', afterMs: 0 }

  const unproven = { is: 'free', afterMs: isOwnRun ? RENEWED_MS : ABANDONED_MS } as const
  const [, scope, id, start = '', plans, others] = HOLDER.exec(holder) ?? []
  if (scope === undefined) return unproven

  const pid = Number(id)
  const state = stateOf({ scope, pid, start })
  if (state === 'stopped') return { is: 'held', afterMs: 0, pid }
  // A node outlives a plan whose lock stayed because the storage was down.
  if (state === 'exists' && plans === 'once') return { is: 'held', afterMs: RENEWED_MS, pid }
  if (state !== 'ended' || others === 'spread') return unproven
  // An agent that goes on without the keeper writes its own name into the lock.
  return { is: 'free', afterMs: others === 'alone' ? 0 : RENEWED_MS }
}
