/** Calculates results from the members' rounds. Pure. */

import { median, quantile, sum } from '../statistics.ts'
import type { Round } from './member.ts'

/** A block of rounds of one system. Times in ms. */
export interface Block {
  /** One value per round: from the last arrival to the last release, and from the first to the last start. */
  readonly release: readonly number[]
  readonly spread: readonly number[]
  /** CPU time per round: of the busiest member, and of all members together (without servers). */
  readonly cpuBusiest: number
  readonly cpuAll: number
}

/** The first round isn't counted, because members have to wake up. */
export function blockOf(rows: readonly (readonly Round[])[]): Block {
  const count = Math.min(...rows.map((row) => row.length))
  const release: number[] = []
  const spread: number[] = []
  for (let round = 1; round < count; round += 1) {
    const column = rows.map((row) => row[round]).filter((cell) => cell !== undefined)
    const starts = column.map(({ startedAt }) => startedAt)
    release.push(Math.max(...column.map((c) => c.releasedAt)) - Math.max(...column.map((c) => c.arrivedAt)))
    spread.push(Math.max(...starts) - Math.min(...starts))
  }
  const cpu = rows.map((row) => ((row[count - 1]?.cpuMs ?? 0) - (row[0]?.cpuMs ?? 0)) / (count - 1))
  return { release, spread, cpuBusiest: Math.max(...cpu), cpuAll: sum(cpu) }
}

export function lineOf(system: string, blocks: readonly Block[]): string {
  const release = blocks.flatMap((block) => block.release)
  const spread = blocks.flatMap((block) => block.spread)
  return (
    `${system.padEnd(9)} release p50 ${ms(median(release))} p99 ${ms(quantile(release, 0.99))}` +
    `   start spread p50 ${ms(median(spread))} p99 ${ms(quantile(spread, 0.99))}` +
    `   CPU busiest ${ms(median(blocks.map((one) => one.cpuBusiest)))} all ${ms(median(blocks.map((one) => one.cpuAll)))}`
  )
}

function ms(value: number): string {
  return `${value.toFixed(2).padStart(7)} ms`
}
