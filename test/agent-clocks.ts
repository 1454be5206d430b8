/**
 * Puts the times of agents on this machine's monotonic clock, so that a test can compare them with a storage's log.
 * The clock of a process can't do that: `performance.timeOrigin` is off by some ms on a busy machine, and the wall clock may be set at any time.
 */

import { readFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { now as monotonicNow } from '../bench/barrier/clock.ts'

/** Of one process. `since`: its start, by its own clock. */
interface Clock {
  readonly name: string
  readonly since: number
  readonly aheadMs: number
}

/** Takes an agent's name and a time by its clock, in ms. */
export type ToMonotonic = (name: string, time: number) => number

const PRELOAD = fileURLToPath(new URL('agent-clocks.cjs', import.meta.url))

/** With these variables, the agents of a command write their clocks to `file`. */
export function clockVariables(file: string): Record<string, string> {
  return { NODE_OPTIONS: `--require ${JSON.stringify(PRELOAD)}`, PACELINE_TEST_CLOCK_FILE: file }
}

export async function readClocks(file: string): Promise<ToMonotonic> {
  const lines = (await readFile(file, 'utf8')).trimEnd().split('\n')
  const clocks = lines.map((line): Clock => JSON.parse(line))

  return (name, time) => {
    // An agent that was started again has a new clock.
    const clock = clocks.findLast((one) => one.name === name && one.since <= time)
    if (clock === undefined) throw new Error(`${file} has no clock of ${name}`)
    return time - clock.aheadMs
  }
}

/** How far the clock of this process is ahead of the monotonic one. An interruption between the two readings lowers it. */
export function ownAheadMs(): number {
  const aheadMs = (): number => performance.timeOrigin + performance.now() - monotonicNow()
  return Math.max(aheadMs(), aheadMs(), aheadMs())
}
