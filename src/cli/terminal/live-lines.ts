/** The live block as lines of text. Pure. */

import type { PlanView } from '../../agent/control/progress.ts'
import { describeAwaited, describeSilent, namesIn, type Totals, totalsOf } from '../../agent/control/totals.ts'
import { someOf } from '../../barrier/mod.ts'
import { textLines } from '../../report/mod.ts'
import { formatCount, formatNanoseconds, formatSeconds } from '../../shared/format.ts'
import { type Color, paint } from '../../shared/paint.ts'
import { clip, columnsOf, printable } from '../../shared/width.ts'
import { AFTER_THE_LAST, beforeStart, isAlone, isWaiting, planLeftIn, ratesOf, slowIn } from './plain-lines.ts'
import { spinnerAt } from './spinner.ts'
import { describeStandstill } from './standstill.ts'

const BAR_WIDTH_MAX = 40
const BAR_WIDTH_MIN = 10
const INDENT = '  '
const GAP = '   '

export interface RenderOptions {
  /** Columns of the window; no line is longer. */
  readonly width: number
  readonly color: boolean
  /** Own clock, ms. */
  readonly now: number
}

/**
 * Returns the lines of the live progress display: stage and progress bar, numbers, the time left for the plan, agents by state, and the
 * leader. Each takes one line if the window is wide enough.
 */
export function renderBlock(view: PlanView, options: RenderOptions): string[] {
  if (view.sequence === 0) {
    return [clip(`${spinnerAt(options.now)} ${view.runId}: ${beforeStart(view)}`, options.width)]
  }
  if (view.sequence > view.stages.length) return [clip(AFTER_THE_LAST, options.width)]
  const totals = totalsOf(view, options.now)
  return [
    ...renderStage(view, totals, options),
    ...renderFigures(totals, options),
    ...renderPause(totals, options),
    ...renderPlanLeft(view, totals, options),
    ...(isAlone(view) ? renderWaits(view, options) : renderAgents(view, options)),
  ]
}

function renderPlanLeft(view: PlanView, totals: Totals, { width }: RenderOptions): string[] {
  const text = planLeftIn(view, totals)
  return text === '' ? [] : [clip(INDENT + text, width)]
}

function renderWaits({ agents }: PlanView, { width, color }: RenderOptions): string[] {
  const waits = [describeSilent(agents), describeAwaited(agents)].filter((wait) => wait !== '')
  return waits.map((wait) => paint('yellow', clip(INDENT + wait, width), color))
}

/** The bar is beside the stage's name, or below it in a narrow window. */
function renderStage(view: PlanView, totals: Totals, { width, color, now }: RenderOptions): string[] {
  const { sequence, stages } = view
  const head = printable(`stage ${sequence} of ${stages.length}  ${stages[sequence - 1]?.name ?? ''}`)
  const elapsed = formatSeconds((now - view.openedAt) / 1000)
  const left = totals.secondsLeft === null ? '' : `, ${formatSeconds(totals.secondsLeft)} left`
  const time = `${elapsed}${left}`
  const beside = renderBar(totals.done, width - columnsOf(head) - 2, time, color)
  if (beside !== null) return [`${paint('bold', head, color)}  ${beside}`]
  const below = renderBar(totals.done, width - INDENT.length, time, color) ?? clip(time, width - INDENT.length)
  return [paint('bold', clip(head, width), color), clip(INDENT, width) + below]
}

/** Null if there isn't enough room for a bar. */
function renderBar(done: number | null, width: number, time: string, color: boolean): string | null {
  const percent = done === null ? '    ' : `${String(Math.floor(done * 100)).padStart(3)}%`
  const room = Math.min(BAR_WIDTH_MAX, width - percent.length - time.length - 3)
  if (room < BAR_WIDTH_MIN) return null
  const filled = done === null ? 0 : Math.round(done * room)
  const bar = `${'█'.repeat(filled)}${'░'.repeat(room - filled)}`
  return `${paint('green', bar, color)} ${percent}  ${time}`
}

function renderFigures(totals: Totals, { width, color }: RenderOptions): string[] {
  const parts = [
    `${formatCount(totals.ops)} ops`,
    ...ratesOf(totals),
    ...totals.underWay,
    ...(totals.silence === '' ? [`p99 ${totals.p99NsMax === 0 ? '-' : formatNanoseconds(totals.p99NsMax)}`] : []),
  ]
  const errors = totals.errors === 0 ? null : clip(totals.failures, Math.max(1, width - INDENT.length))
  const rows: string[][] = []
  for (const part of errors === null ? parts : [...parts, errors]) {
    const row = rows.at(-1)
    if (row !== undefined && [INDENT, ...row, part].join(GAP).length - GAP.length <= width) row.push(part)
    else rows.push([part])
  }
  return rows.map((row) => {
    const line = clip(INDENT + row.join(GAP), width)
    return errors !== null && row.includes(errors) ? line.replace(errors, paint('red', errors, color)) : line
  })
}

function renderPause({ pause }: Totals, { width, color }: RenderOptions): string[] {
  if (pause === '') return []
  return textLines({ text: pause }, { width }, INDENT).map((line) => paint('yellow', clip(line, width), color))
}

function renderAgents(view: PlanView, options: RenderOptions): string[] {
  const { width, color } = options
  const ready = namesIn(view, 'ready')
  const gone = namesIn(view, 'dead')
  const killed = new Set(view.agents.flatMap(({ name, isKilled }) => (isKilled ? name : [])))
  const groups: readonly (readonly [string, Color, string[]])[] = [
    [isWaiting(view) ? 'done' : 'idle', 'green', ready],
    // Once an agent is done, it waits for the others.
    [isWaiting(view) ? 'waiting for' : 'running', 'none', namesIn(view, 'working')],
    ['slow', 'yellow', slowIn(view)],
    ['failed', 'red', namesIn(view, 'failed')],
    ['killed', 'none', gone.filter((name) => killed.has(name))],
    ['lost', 'red', gone.filter((name) => !killed.has(name))],
    ['excluded', 'yellow', namesIn(view, 'excluded')],
  ]
  const lines: string[] = []
  for (const [label, paintAs, names] of groups) {
    if (names.length > 0)
      lines.push(paint(paintAs, listNames(`${INDENT}${label} ${names.length}: `, names, width), color))
  }
  lines.push(...renderWaits(view, options))
  if (view.leaderless !== null) {
    const parts = describeStandstill(view.leaderless, view.agents)
    return [...lines, ...parts.map((part) => paint('yellow', clip(INDENT + part, width), color))]
  }
  const alone = view.unilateral ? ', continuing without a quorum' : ''
  if (view.leader !== '') lines.push(paint('dim', clip(`${INDENT}leader: ${view.leader}${alone}`, width), color))
  return lines
}

/** The names that fit, and the number of the others. */
function listNames(label: string, names: readonly string[], width: number): string {
  // A name and its comma take at least three columns.
  for (let shown = Math.min(names.length, Math.ceil(width / 3)); shown > 0; shown -= 1) {
    const line = label + someOf(names, shown)
    if (columnsOf(line) <= width) return line
  }
  return clip(label + names.join(', '), width)
}
