/** The scale of the timeline. Pure. */

import type { ReportData } from '../../types.ts'
import { type Period, type TimeTick, timeOfDay, timeTicks } from '../clock.ts'

export interface Scale {
  readonly position: (seconds: number) => number
  /** Tells whether a moment, or some of the time from it until `to`, is on the scale. */
  readonly has: (from: number, to?: number) => boolean
  readonly ticks: readonly TimeTick[]
}

const TICKS_MAX = 8
/** With more stages than this, there is no room to enlarge some. */
const ENLARGED_MAX = 40
/** Minimum share of the width of an enlarged stage; less if there are many stages. */
const SHARE_MIN = 0.08

/**
 * Returns the scale of the timeline, which converts seconds to positions from 0 to 1. `widened` enlarges short stages: each stage then has
 * its own scale, and the ticks are where stages begin. A `zoom` is always to scale.
 */
export function timeScale(data: ReportData, widened: boolean, zoom: Period | null = null): Scale {
  const end = Math.max(data.seconds, 1e-3)
  if (!widened || zoom !== null) {
    const shown = zoom ?? { from: 0, to: end }
    return {
      position: (seconds) => clamp((seconds - shown.from) / (shown.to - shown.from)),
      has: (from, to = from) => zoom === null || (from <= zoom.to && to >= zoom.from),
      ticks: timeTicks(data.origin, shown, TICKS_MAX),
    }
  }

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
  const ticks: TimeTick[] = []
  for (const at of borders) {
    const last = ticks.at(-1)
    const hasRoom = last === undefined || position(at) - position(last.at) >= 1 / TICKS_MAX
    if (hasRoom) ticks.push({ at, text: timeOfDay(data.origin, at, end / TICKS_MAX) })
  }
  return { position, has: () => true, ticks }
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
