/** Results as text: a table of the measured stages, the others in one line, then each warning once. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { describeStorage, type Figures, type RunSummary, type StageSummary } from '../results/mod.ts'
import { type Color, paint } from '../shared/paint.ts'
import { columnsOf, printable } from '../shared/width.ts'
import { expectedOf, repeatsOf } from './answers.ts'
import { reachedLines, stageWarnings } from './events.ts'
import { findingsOf } from './findings.ts'
import { loadCurvesOf, type PlannedStep } from './load-curves.ts'
import { barrierWaitMs, measuredStages, totalOf } from './stage.ts'
import { isMixed, threadsNote } from './threads.ts'
import type { CurveReport, Expected, Finding, RepeatReport } from './types.ts'

export interface TableOptions {
  /** The plan's stages, to tell measurements from preparations, and to find load curves. Default: all stages with operations are shown. */
  readonly stages?: readonly ({ readonly type: string } & Partial<PlannedStep>)[]
  readonly color?: boolean
  /** Columns of the terminal; 0 if it doesn't say. Default: no limit. */
  readonly width?: number
}

const columns = ['op', 'ops', 'errors', 'ops/s', 'MiB/s', 'mean', 'p50', 'p99', 'max'] as const
/** Left out first if the terminal is too narrow. */
const spare: readonly string[] = ['mean', 'max', 'time']
const OUTCOMES = { complete: 'none', degraded: 'yellow', failed: 'red', aborted: 'red' } as const

export function renderTable(
  summary: RunSummary,
  { stages: planned = [], color = false, width: reported = 0 }: TableOptions = {},
): string {
  const width = reported > 0 ? reported : Number.POSITIVE_INFINITY
  const measured = measuredStages(summary, planned)
  const curves = loadCurvesOf(
    summary.stages.map((stage) => ({ ...stage, total: totalOf(stage, undefined) })),
    planned,
  )
  const repeats = repeatsOf(summary.stages, planned)
  // Steps of a load curve, and runs of a stage, are rows of its table.
  const rows = [...curves.flatMap(({ points }) => points), ...repeats.flatMap(({ runs }) => runs)]
  const findings = findingsOf(summary.stages, planned)
  const inFindings = findings.flatMap(({ table, sequences }) => (table.length === 0 ? [] : sequences))
  const steps = new Set([...rows.map(({ sequence }) => sequence), ...inFindings])
  const isShown = ({ sequence, outcome, skipped }: StageSummary) =>
    (measured.has(sequence) && !steps.has(sequence)) || (outcome !== 'complete' && skipped === '')
  const shown = summary.stages.filter(isShown)
  const single = shown.filter(({ sequence }) => !steps.has(sequence))
  const blocks = [stageTable(single, { color, width })]
  blocks.push(
    shown.filter(({ outcome }) => outcome !== 'complete').map((one) => heading(one, summary.agents.length, color)),
  )
  blocks.push(...shown.filter(({ endpoints }) => endpoints.length > 0).map(endpointLines))
  blocks.push(...shown.filter(({ firstByte }) => firstByte.length > 0).map(firstByteLines))
  blocks.push(...curves.map((curve) => curveLines(curve, summary.stages, { color, width })))
  blocks.push(...repeats.map((repeat) => repeatLines(repeat, summary.stages, { color, width })))
  blocks.push(...findings.map((finding) => findingLines(finding, { color, width })))
  blocks.push(expectedLines(expectedOf(summary.stages, planned), color))
  const others = summary.stages.filter((stage) => !isShown(stage) && !steps.has(stage.sequence) && stage.skipped === '')
  const setUp = others.map(({ name, seconds: length }) => printable(`${name} ${seconds(length)}`))
  if (setUp.length > 0) blocks.push(wrapped(`set-up: ${setUp.join(', ')}`, '', width))
  const storage = storageLines(summary)
  const reached = reachedLines(summary, measured).flatMap((line) => wrapped(printable(line), '', width))
  blocks.push([...storage, ...reached])
  const loads = summary.stages.filter(({ sequence }) => measured.has(sequence))
  if (isMixed(loads)) blocks.push(wrapped(printable(threadsNote(loads)), '', width))
  const warnings = stageWarnings(summary)
  if (warnings.length > 0) blocks.push(noteLines(warnings, color, width))
  return blocks
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')
}

/** "file:///mnt/bench/ is on /dev/sda1 (ext4, mounted at /mnt)". */
function storageLines({ storage, agents }: RunSummary): string[] {
  return storage.map((target) => {
    const who = target.agents.length === agents.length ? '' : `${someOf(target.agents)}: `
    return printable(`${who}${target.uri} is on ${describeStorage(target)}`)
  })
}

/** Notes may contain file names and server messages, so control characters are shown as text. */
export function noteLines(notes: readonly string[], color = false, width?: number): string[] {
  return notes.flatMap((note) =>
    wrapped(`! ${printable(note)}`, '   ', width).map((line) => paint('yellow', line, color)),
  )
}

/** Breaks a text between words; further lines are indented by two more columns. */
function wrapped(text: string, indent: string, width = Number.POSITIVE_INFINITY): string[] {
  const lines: string[] = []
  let line = indent
  for (const word of text.split(' ')) {
    const isFirst = line.trim() === ''
    if (!isFirst && columnsOf(`${line} ${word}`) > width) {
      lines.push(line)
      line = `${indent}  ${word}`
    } else line += isFirst ? word : ` ${word}`
  }
  return [...lines, line]
}

interface Look {
  readonly color: boolean
  readonly width: number
}

/** A row for each operation of a stage. Most stages have one. */
function stageTable(stages: readonly StageSummary[], { color, width }: Look): string[] {
  const rows = stages.flatMap((stage) =>
    [...stage.ops, ...jobFigures(stage)].map((figures, at) => ({
      figures,
      cells: [
        ...(at === 0 ? [printable(`${stage.sequence} ${stage.name}`), seconds(stage.seconds)] : ['', '']),
        ...cellsOf(figures),
      ],
    })),
  )
  if (rows.length === 0) return []
  const table = [['stage', 'time', ...columns], ...rows.map(({ cells }) => cells)]
  const paintAs = (row: number, column: string | undefined): Color =>
    column === 'errors' && (rows[row - 1]?.figures.errors ?? 0) > 0 ? 'red' : 'none'
  for (let left = 0; ; left++) {
    const kept = (table[0] ?? []).flatMap((name, at) => (spare.slice(0, left).includes(name) ? [] : at))
    const narrowed = table.map((row) => kept.map((at) => row[at] ?? ''))
    const plain = layOut(narrowed, (text) => text)
    if (left < spare.length && plain.some((line) => columnsOf(line) > width)) continue
    return layOut(narrowed, (text, row, at) => paint(paintAs(row, narrowed[0]?.[at]), text, color))
  }
}

/** `began`: how many agents began the run. */
function heading(stage: StageSummary, began: number, color: boolean): string {
  const outcome = paint(OUTCOMES[stage.outcome], stage.outcome, color)
  const name = paint('bold', printable(`${stage.sequence} ${stage.name}`), color)
  const parts = [name, outcome, agentsOf(stage, began), seconds(stage.seconds)]
  const waitMs = barrierWaitMs(stage)
  if (waitMs > 0) parts.push(`barrier wait ${duration(waitMs * 1000)}`)
  return parts.join(' | ')
}

function curveLines(
  { name, setting, points, knee, ended }: CurveReport,
  stages: readonly StageSummary[],
  { color, width }: Look,
): string[] {
  const note = ended === '' ? [] : wrapped(`further steps left out: ${ended}`, '   ', width)
  return [`${paint('bold', printable(name), color)} | load curve`, ...runLines(setting, points, stages, knee), ...note]
}

/** All runs of a stage, then what they show together. */
function repeatLines(
  { name, setting, runs, result, spreads }: RepeatReport,
  stages: readonly StageSummary[],
  { color, width }: Look,
): string[] {
  const title = [paint('bold', printable(name), color), ...(result === '' ? [] : [result])].join(' | ')
  return [title, ...runLines(setting, runs, stages), ...spreads.flatMap((text) => wrapped(text, '   ', width))]
}

/** A table of all runs or steps of a stage, with a row for each operation. */
function runLines(
  setting: string,
  runs: RepeatReport['runs'],
  stages: readonly StageSummary[],
  knee: number | null = null,
): string[] {
  const before = runs[0]?.agents
  const rows = runs.flatMap(({ sequence, value, agents }) => {
    const notes = [
      agents === before ? '' : `${agents} ${agents === 1 ? 'agent' : 'agents'}`,
      sequence === knee ? '<- knee' : '',
    ]
    const ops = stages.find((stage) => stage.sequence === sequence)?.ops ?? []
    return ops.map((figures, at) => [
      at === 0 ? printable(value) : '',
      ...cellsOf(figures),
      at === 0 ? notes.join(' ').trim() : '',
    ])
  })
  return layOut([[setting, ...columns, ''], ...rows], (text) => text).map((line) => line.trimEnd())
}

function findingLines({ name, result, isBad, table }: Finding, { color, width }: Look): string[] {
  const title = wrapped(printable(`${name} | ${result}`), '', width).map((line) =>
    paint(isBad ? 'yellow' : 'bold', line, color),
  )
  return [
    ...title,
    ...layOut(
      table.map((row) => row.map(printable)),
      (text) => text,
    ),
  ]
}

function expectedLines(expected: readonly Expected[], color: boolean): string[] {
  if (expected.length === 0) return []
  const rows = expected.map(({ stage, text, value, isMet }) => [
    printable(`${stage}: ${text}`),
    value,
    isMet ? 'met' : 'not met',
  ])
  const paintAs = (row: number): Color => (expected[row]?.isMet === true ? 'none' : 'red')
  return [paint('bold', 'expected', color), ...layOut(rows, (text, row) => paint(paintAs(row), text, color))]
}

/** "3 of 4 agents", or "3 agents, stopped early". */
function agentsOf({ counted, partial }: StageSummary, began: number): string {
  const of = (count: number) => (count === began ? `${count}` : `${count} of ${began}`)
  if (partial.length === 0) return `${counted.length} of ${began} agents`
  if (counted.length === 0) return `${of(partial.length)} agents, stopped early`
  return `${counted.length} of ${began} agents, ${partial.length} stopped early`
}

/** The sections of a fio job, if there are several: "reader: read". */
function jobFigures({ jobs }: Pick<StageSummary, 'jobs'>): Figures[] {
  if (jobs.length < 2) return []
  return jobs.flatMap(({ name, ops }) =>
    ops.map((figures) => ({ ...figures, op: printable(`${name}: ${figures.op}`) })),
  )
}

function endpointLines({ sequence, name, endpoints, seconds: length }: StageSummary): string[] {
  const lines = endpoints.map(({ uri, ops, bytes, errors, p50Us, p99Us = 0 }) => {
    const times = p50Us === undefined ? '' : `, p50 ${duration(p50Us)}, p99 ${duration(p99Us)}`
    const speed = length === 0 ? '' : `, ${rate(ops / length)} ops/s, ${rate(bytes / 1048576 / length)} MiB/s`
    return printable(`   ${uri}: ${ops} ops, ${errors} errors${speed}${times}`)
  })
  return [printable(`${sequence} ${name}, by endpoint`), ...lines]
}

function firstByteLines({ sequence, name, firstByte }: StageSummary): string[] {
  const lines = firstByte.map(
    ({ op, meanUs, p50Us, p99Us, maxUs }) =>
      `   ${op}: mean ${duration(meanUs)}, p50 ${duration(p50Us)}, p99 ${duration(p99Us)}, max ${duration(maxUs)}`,
  )
  return [`${sequence} ${name}, time to first byte`, ...lines].map(printable)
}

/** Lines of a table. Columns of text are aligned to the left. */
function layOut(
  rows: readonly (readonly string[])[],
  painted: (cell: string, row: number, column: number) => string,
): string[] {
  const widths = (rows[0] ?? []).map((_, at) => Math.max(...rows.map((row) => columnsOf(row[at] ?? ''))))
  const opAt = rows[0]?.indexOf('op') ?? 0
  return rows.map((row, line) => {
    const cells = row.map((cell, at) => painted(pad(cell, widths[at] ?? 0, at === 0 || at === opAt), line, at))
    return `   ${cells.join('  ')}`
  })
}

function cellsOf(figures: Figures): string[] {
  return [
    figures.op,
    String(figures.count),
    String(figures.errors),
    rate(figures.opsPerSecond),
    figures.bytes === 0 ? '-' : rate(figures.mibPerSecond),
    ...[figures.meanUs, figures.p50Us, figures.p99Us, figures.maxUs].map((us) =>
      figures.count === 0 ? '-' : duration(us),
    ),
  ]
}

function pad(cell: string, width: number, left: boolean): string {
  const space = ' '.repeat(Math.max(0, width - columnsOf(cell)))
  return left ? cell + space : space + cell
}

function rate(value: number): string {
  if (value >= 100_000) return `${(value / 1000).toFixed(0)}k`
  return value >= 100 ? value.toFixed(0) : value.toFixed(1)
}

/** Microseconds in a suitable unit. */
function duration(us: number): string {
  if (us < 1000) return `${us < 10 ? us.toFixed(1) : us.toFixed(0)}us`
  if (us < 1_000_000) return `${(us / 1000).toFixed(us < 10_000 ? 2 : 1)}ms`
  return `${(us / 1_000_000).toFixed(2)}s`
}

function seconds(value: number): string {
  return `${value.toFixed(value < 10 ? 2 : 1)} s`
}
