/** What a line chart shows besides its lines: shaded times, landmarks, a limit, and the parts that are cut off. */

import type UPlot from 'uplot'
import { isolateRightToLeft } from '../dom.ts'
import { colour } from '../theme.ts'
import type { Clipping } from './clipping.ts'

/**
 * A vertical line with a text at the position `at` of the x axis: the start of a stage, or if it is `strong`, an event such as a command.
 */
export interface Landmark {
  readonly at: number
  readonly text: string
  readonly strong: boolean
}

/** A time in which the storage didn't work as usual. */
export interface Shade {
  readonly kind: keyof typeof SHADES
  readonly from: number
  readonly to: number
  /** For the legend. Default: that of its kind. */
  readonly text?: string
  /** What happened, if it is one of the run's events. The cursor reads it. */
  readonly event?: string
}

/** chart.css has the same colours, for the legend. */
export const SHADES = {
  pause: { text: 'pause', colour: 'warning', opacity: 0.25 },
  outage: { text: 'outage', colour: 'warning', opacity: 0.12 },
  errors: { text: 'errors', colour: 'bad', opacity: 0.1 },
  absence: { text: 'agent away', colour: 'muted', opacity: 0.12 },
  slow: { text: 'dip', colour: 'accent', opacity: 0.12 },
  command: { text: 'command', colour: 'good', opacity: 0.1 },
  kill: { text: 'planned kill', colour: 'leads', opacity: 0.5 },
  unread: { text: 'server not read', colour: 'muted', opacity: 0.12 },
  change: { text: 'trend', colour: 'leads', opacity: 0.12 },
}
/** Each event has a bar at the bottom, so that ten seconds are visible in a week. Its height and its least width, CSS pixels. */
const EVENT_BAR = 5
/** Of the arrow above a part that is cut off, CSS pixels. */
const ARROW_HEIGHT = 8
/** Between two lines where stages begin, CSS pixels. */
const LANDMARK_GAP = 6

/** Paints the times in which the storage didn't work as usual. */
export function drawShades(chart: UPlot, shades: readonly Shade[]): void {
  const { ctx, bbox } = chart
  ctx.save()
  for (const { kind, from, to, event } of shades) {
    const left = Math.max(bbox.left, chart.valToPos(from, 'x', true))
    const right = Math.min(bbox.left + bbox.width, chart.valToPos(to, 'x', true))
    if (right < left) continue
    const width = Math.max(devicePixelRatio, right - left)
    ctx.fillStyle = colour(SHADES[kind].colour)
    ctx.globalAlpha = SHADES[kind].opacity
    ctx.fillRect(left, bbox.top, width, bbox.height)
    ctx.globalAlpha = 1
    if (event === undefined) continue

    const bar = EVENT_BAR * devicePixelRatio
    const spare = Math.max(0, bar - width)
    ctx.fillRect(left - spare / 2, bbox.top + bbox.height - bar, width + spare, bar)
  }
  ctx.restore()
}

/** Draws a row of arrows above each part that is cut off. */
export function drawClipped(chart: UPlot, parts: Clipping['parts']): void {
  const { ctx, bbox } = chart
  const size = ARROW_HEIGHT * devicePixelRatio
  const base = bbox.top - devicePixelRatio
  ctx.save()
  ctx.fillStyle = colour('text')

  let x = bbox.left
  for (const { from, to } of parts) {
    const right = Math.min(bbox.left + bbox.width, chart.valToPos(to, 'x', true))
    for (x = Math.max(x, chart.valToPos(from, 'x', true)); x <= right; x += 2 * size) {
      ctx.beginPath()
      ctx.moveTo(x - size / 2, base)
      ctx.lineTo(x, base - size)
      ctx.lineTo(x + size / 2, base)
      ctx.fill()
    }
  }
  ctx.restore()
}

/** Draws a dashed horizontal line at the value `limit`, if there is one. */
export function drawLimit(chart: UPlot, limit: number | undefined): void {
  if (limit === undefined) return
  const { ctx, bbox } = chart
  ctx.save()
  ctx.strokeStyle = colour('bad')
  ctx.lineWidth = 1.5 * devicePixelRatio
  ctx.setLineDash([6 * devicePixelRatio, 4 * devicePixelRatio])
  ctx.beginPath()
  ctx.moveTo(bbox.left, chart.valToPos(limit, 'y', true))
  ctx.lineTo(bbox.left + bbox.width, chart.valToPos(limit, 'y', true))
  ctx.stroke()
  ctx.restore()
}

/** Draws the vertical lines of `landmarks`, which are in order of time, and the texts that have room. */
export function drawLandmarks(chart: UPlot, landmarks: readonly Landmark[]): void {
  const { ctx, bbox } = chart
  const unit = devicePixelRatio
  ctx.save()
  ctx.font = `${12 * unit}px system-ui, sans-serif`
  ctx.textAlign = 'left'
  ctx.textBaseline = 'top'
  let free = 0
  for (const [index, { at, text, strong }] of landmarks.entries()) {
    const x = chart.valToPos(at, 'x', true)
    if (x < bbox.left - 1 || x > bbox.left + bbox.width) continue
    const next = landmarks.slice(index + 1).find((one) => one.strong === strong)
    // Of many short stages, only some have a line.
    if (!strong && x < free) continue
    if (!strong) free = x + LANDMARK_GAP * unit
    ctx.strokeStyle = colour(strong ? 'warning' : 'line')
    ctx.fillStyle = colour(strong ? 'warning' : 'muted')
    ctx.setLineDash(strong ? [5 * unit, 3 * unit] : [])
    ctx.lineWidth = unit
    ctx.beginPath()
    ctx.moveTo(x, bbox.top)
    ctx.lineTo(x, bbox.top + bbox.height)
    ctx.stroke()
    // Leaders and commands are written in a row below the stages. A text that would overlap the next one is omitted.
    const end = next === undefined ? bbox.left + bbox.width : chart.valToPos(next.at, 'x', true)
    if (x + ctx.measureText(text).width + 8 * unit > end) continue
    ctx.fillText(isolateRightToLeft(text), x + 4 * unit, bbox.top + 2 * unit + (strong ? 14 * unit : 0))
  }
  ctx.restore()
}
