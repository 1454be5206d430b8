/** Shared by all kinds of members: they run rounds on request, record the times and report them to the parent. */

import process from 'node:process'
import { now } from './clock.ts'

export interface Round {
  readonly arrivedAt: number
  readonly releasedAt: number
  readonly startedAt: number
  /** CPU time of the member's process so far. */
  readonly cpuMs: number
  /** Whether the member leads after this round. Missing if the system has servers for that. */
  readonly isLeader?: boolean
}

/** The parent sends a number of rounds. The member reports when it is ready, and the times of its rounds. */
export type FromParent = { readonly rounds: number }
export type FromMember = { readonly type: 'up' } | { readonly type: 'rounds'; readonly rows: readonly Round[] }

export type Released = Pick<Round, 'releasedAt' | 'startedAt' | 'isLeader'>

export const group = process.env.GROUP ?? ''
export const index = Number(process.env.INDEX)
export const members = Number(process.env.MEMBERS)
/** Number of rounds in all blocks together. */
export const roundsMax = Number(process.env.ROUNDS)

/** Longest random wait before an arrival, ms. */
const WORK_MS = 20

/**
 * Runs the rounds of a member whose barrier is a single call, until the process ends. `round` counts through all
 * blocks.
 */
export function goThrough(arrive: (round: number) => Promise<Released>): void {
  let round = 0
  process.on('message', async ({ rounds }: FromParent) => {
    const rows: Round[] = []
    for (const last = round + rounds; round < last; round += 1) {
      await new Promise((resolve) => setTimeout(resolve, Math.random() * WORK_MS))
      const arrivedAt = now()
      rows.push({ arrivedAt, ...(await arrive(round)), cpuMs: cpuMs() })
    }
    tell({ type: 'rounds', rows })
  })
  // The parent has finished or died.
  process.once('disconnect', () => process.exit(0))
  tell({ type: 'up' })
}

function tell(message: FromMember): void {
  process.send?.(message)
}

/** CPU time of this process so far. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}
