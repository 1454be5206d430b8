/**
 * A process that enters a running stage is a new writer. Under its agent's name it would overwrite the proof of what the storage has lost
 * of its predecessor, or race with one that is only cut off. Pure.
 */

import type { StageContext } from './types.ts'

/**
 * Returns 0 for the process that has begun the stage, and a number from 1 for a restarted process that has entered it later. Each stage has
 * object names of its own, so the process that begins it has no predecessor there.
 */
export function writerNumber({ incarnation = 0, lateByMs }: Pick<StageContext, 'incarnation' | 'lateByMs'>): number {
  return lateByMs === undefined ? 0 : Math.max(1, incarnation)
}

/** Returns the agent's name with its `writerNumber` unless that is 0: `host1`, or `host1~2`. No agent has a tilde in its name. */
export function writerName(agent: string, number: number): string {
  return number === 0 ? agent : `${agent}~${number}`
}

/** Returns the agent in a name from `writerName`: `host1` for `host1~2`. */
export function agentOfWriter(writer: string): string {
  return writer.replace(/~\d+$/, '')
}
