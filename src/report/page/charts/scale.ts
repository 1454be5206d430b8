/** The scale of the timeline. Pure. */

import type { ReportData } from '../../types.ts'

export interface Scale {
  readonly position: (seconds: number) => number
  readonly ticks: readonly number[]
  readonly isTrue: boolean
}

/** Steps of time axes, seconds: people think in minutes and hours. */
export const TIME_STEPS = [
  ...[0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30],
  ...[1, 2, 5, 10, 15, 30].map((minutes) => minutes * 60),
  ...[1, 2, 3, 6, 12, 24, 48, 96, 192].map((hours) => hours * 3600),
]

/** With more stages than this, there is no room to enlarge some. */
const ENLARGED_MAX = 40
/** Minimum share of the width of an enlarged stage; less if there are many stages. */
const SHARE_MIN = 0.08

/**
 * Returns the scale of the timeline, which converts seconds to positions from 0 to 1. `widened` enlarges short stages: each stage then has
 * its own scale, and the ticks are where stages begin.
 */
export function timeScale(data: ReportData, widened: boolean): Scale {
  const end = Math.max(data.seconds, 1e-3)
  if (!widened) return { position: (seconds) => clamp(seconds / end), ticks: niceTicks(end), isTrue: true }
  const borders = [...new Set([0, ...data.stages.map(({ to }) => to), end])].sort((a, b) => a - b)
  const lengths = borders.slice(1).map((border, at) => border - (borders[at] ?? 0))
  const least = end * Math.min(SHARE_MIN, 0.5 / Math.max(1, lengths.length))
  const widths = lengths.map((length) => Math.max(length, least))
  const total = widths.reduce((sum, width) => sum + width, 0)
  const starts: number[] = [0]
  for (const width of widths) starts.push((starts.at(-1) ?? 0) + width / total)
  const position = (seconds: number) => {
    const at = Math.max(
      0,
      borders.findLastIndex((border) => border <= seconds),
    )
    const inside = (seconds - (borders[at] ?? 0)) / (lengths[at] ?? 1)
    return clamp((starts[at] ?? 1) + Math.max(0, inside) * ((widths[at] ?? 0) / total))
  }
  // Texts need some room.
  const ticks = borders.filter(
    (border, at) => at === 0 || position(border) - position(borders[at - 1] ?? 0) >= SHARE_MIN / 2,
  )
  return { position, ticks, isTrue: false }
}

/**
 * Tells whether the timeline should enlarge short stages: a stage takes less than 4 % of the run. False with more than 40 stages, which
 * leave no room for that.
 */
export function hasShortStages({ stages, seconds }: ReportData): boolean {
  return stages.length <= ENLARGED_MAX && stages.some(({ from, to }) => to - from < seconds * 0.04)
}

function clamp(share: number): number {
  return Math.min(1, Math.max(0, share))
}

function niceTicks(end: number): number[] {
  const step = TIME_STEPS.find((choice) => choice >= end / 8) ?? end / 8
  return Array.from({ length: Math.floor(end / step) + 1 }, (_, at) => at * step)
}
