/**
 * A process that enters a running stage is a new writer. Under its agent's name it would overwrite the proof of what the storage has lost
 * of its predecessor, or race with one that is only cut off. Pure.
 */

import type { StageContext } from './types.ts'

/** 0 for the process that has begun the stage. Each stage has names of its own, so that one has no predecessor in it. */
export function writerNumber({ incarnation = 0, lateByMs }: Pick<StageContext, 'incarnation' | 'lateByMs'>): number {
  return lateByMs === undefined ? 0 : Math.max(1, incarnation)
}

/** `host1`, or `host1~2`. No agent has a tilde in its name. */
export function writerName(agent: string, number: number): string {
  return number === 0 ? agent : `${agent}~${number}`
}

export function agentOfWriter(writer: string): string {
  return writer.replace(/~\d+$/, '')
}
