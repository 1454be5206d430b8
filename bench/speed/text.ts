/** The table of speed as Markdown. Pure. */

import { repeatedRatio } from '../turns.ts'
import { middleTurn, type Row } from './parts.ts'

/** What was measured, and on what. */
export interface Setting {
  /** "0.10.0 (commit 1a2b3c4d)" */
  readonly version: string
  /** "2 cores of AMD EPYC 7B13, 24 GiB, Linux 6.1, ext4" */
  readonly machine: string
  /** With their versions: "Node 26.10.0", "fio 3.33". */
  readonly programs: readonly string[]
}

const HEADINGS = ['test', 'Paceline', 'other tool', 'ratio (range)']

/** The sentences above the table, and the table. Throws if a row lacks a turn, so that no figure is made up. */
export function speedText(rows: readonly Row[], { version, machine, programs }: Setting): string {
  const turns = Math.min(...rows.map(({ ratios }) => ratios.length))

  return [
    `\`npm run bench -- speed\` [measures](../README.md#the-table-of-speed) Paceline beside other tools. They take ${turns} or more turns at the same load, and each turn`,
    'gives a ratio: above 1, Paceline is faster. A row has the figures of the turn with the median ratio. Both tools have the same unit.',
    '',
    ...tableOf(rows.map(cellsOf)),
    '',
    `Measured with Paceline ${version} on ${machine}.`,
    `Versions: ${programs.join(', ')}.`,
    `A _noisy_ ratio [didn't repeat within 10 %](../README.md#noise).`,
  ].join('\n')
}

/** A row shows one turn, because the medians of two tools may be from different turns, and then contradict the ratio. */
function cellsOf(row: Row): string[] {
  const { test, peer, figures, ratios, toItself } = row
  const isComplete = ratios.length > 0 && ratios.every((ratio) => Number.isFinite(ratio) && ratio > 0)
  if (!isComplete) throw new Error(`A turn of Paceline or ${peer} has no figure for "${test}".`)

  const { turn, ratio } = middleTurn(row)
  const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`
  const noise = repeatedRatio(ratios, toItself ?? [1]) === null ? ', noisy' : ''
  return [
    test,
    figures === null ? '' : `${rounded(figures.ours[turn] ?? Number.NaN)} ${figures.unit}`,
    figures === null ? peer : `${peer}: ${rounded(figures.theirs[turn] ?? Number.NaN)}`,
    `${ratio.toFixed(2)} (${range})${noise}`,
  ]
}

/** "1,170,000" or "11.3": turns differ too much for more than three digits. */
function rounded(figure: number): string {
  return figure.toLocaleString('en-US', { maximumSignificantDigits: 3 })
}

function tableOf(rows: readonly string[][]): string[] {
  const widths = HEADINGS.map((heading, at) => Math.max(heading.length, ...rows.map((row) => row[at]?.length ?? 0)))
  const rule = widths.map((width) => '-'.repeat(width))
  return [HEADINGS, rule, ...rows].map(
    (cells) => `| ${cells.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(' | ')} |`,
  )
}

/** From the heading to the end of its table, and the paragraph on the machine if there is one. */
const SECTION = /(?<=^## The table\n\n)(?:[^#|\n].*\n|\n)*(?:\|.*\n)+(?:\nMeasured with (?:.+\n)+)?/m

/** This folder's README with another table of speed. The rest of that section stays. */
export function withSpeedText(readme: string, text: string): string {
  if (!SECTION.test(readme)) throw new Error('bench/speed/README.md has no table below "The table". Paste this one in.')
  return readme.replace(SECTION, () => `${text}\n`)
}
