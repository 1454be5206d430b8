/** Makes the table of the machines, with its sentences and notes, once for the terminal, the page and Markdown. Pure. */

import type { Cell, Column, ShownMachines, Table } from '../shown.ts'
import { valueCell } from '../tables.ts'
import { ALL_COLUMNS, COLUMNS, type MachineColumn, textIn } from './columns.ts'
import type { MeasuredRow } from './rows.ts'
import { sentencesOf } from './sentences.ts'
import type { RowFigures, Side } from './types.ts'

const TITLE = 'What the machines did'
/** What stands before a title that both sides have. */
export const SIDE_WORDS: Readonly<Record<Side, string>> = { clients: 'client', servers: 'server' }
const OF_BOTH_SIDES = ['CPU', 'link', 'network']

const NOTES = [
  "Each row has the means of its own measured time, without the warm-up. CPU, link and network are those of the busiest machine and interface, and a link's share is that of its busier direction.",
  "The counters include other programs' work. The verdict doesn't depend on them.",
]
export const SERVER_NOTES = [
  "The servers' figures cover only the row's own time, so late writeback is missing: data that a server writes to its disks after the row has ended.",
  'They include only the servers that were named. Stacked devices, bonds and bridges count once.',
  '"/ load" compares reads with the load\'s reads, and writes with its writes. "CPU / op" is the CPU time of all servers for one operation.',
]

/** Returns nothing if no row has a figure, and no server was named, as in the folders of older releases. */
export function shownMachines(rows: readonly MeasuredRow[]): ShownMachines | undefined {
  const all = rows.map(({ figures }) => figures)
  const hasServers = all.some(({ servers }) => servers !== null)
  const known = knownColumns(all)
  if (known.length === 0 && !hasServers) return undefined

  return {
    table: tableOf(rows, known),
    brief: tableOf(hasServers ? rows : [], briefColumns(all)),
    evidence: rows.flatMap(({ evidence }) => evidence ?? []),
    sentences: sentencesOf(rows),
    notes: hasServers ? [...NOTES, ...SERVER_NOTES] : NOTES,
  }
}

/** Returns the columns for which any of these rows has a figure. The slowest of equal disks is only chance, so it doesn't count as one. */
function knownColumns(all: readonly RowFigures[]): MachineColumn[] {
  const tells = (column: MachineColumn, figures: RowFigures): boolean =>
    column.valueIn(figures) !== null && !(column === COLUMNS.slowestDisk && figures.servers?.hasEqualDisks)
  return ALL_COLUMNS.filter((column) => all.some((figures) => tells(column, figures)))
}

/** Returns the columns of a terminal. The rate of a link takes the place of its share if no row knows its speed. */
export function briefColumns(all: readonly RowFigures[]): MachineColumn[] {
  const known = knownColumns(all)
  const linkOf = (share: MachineColumn, rate: MachineColumn): MachineColumn =>
    known.includes(rate) && !known.includes(share) ? rate : share
  const ifKnown = (...columns: MachineColumn[]): MachineColumn[] => columns.filter((column) => known.includes(column))

  return [
    COLUMNS.clientCpu,
    linkOf(COLUMNS.clientLink, COLUMNS.clientNetwork),
    ...ifKnown(COLUMNS.nfs),
    COLUMNS.serverCpu,
    linkOf(COLUMNS.serverLink, COLUMNS.serverNetwork),
    ...ifKnown(COLUMNS.slowestDisk, COLUMNS.readsPerByte, COLUMNS.writesPerByte),
    COLUMNS.cpuPerOp,
  ]
}

function tableOf(rows: readonly MeasuredRow[], columns: readonly MachineColumn[]): Table {
  return {
    title: TITLE,
    columns: [
      { title: 'phase', isText: true },
      { title: 'depth' },
      { title: 'throughput', unit: 'MiB/s' },
      ...columns.map(headOf),
    ],
    rows: rows.map(({ name, depth, mibPerSecond, figures }) => ({
      cells: [
        { text: name },
        { text: depth || '-' },
        valueCell(mibPerSecond, 'MiB/s'),
        ...columns.map((column) => cellOf(column, figures)),
      ],
    })),
  }
}

export function headOf(column: MachineColumn): Column {
  const { side, title, unit } = column
  if (column === COLUMNS.slowestDisk) return { title, isText: true }

  return { title: OF_BOTH_SIDES.includes(title) ? `${SIDE_WORDS[side]} ${title}` : title, ...(unit !== '' && { unit }) }
}

export function cellOf(column: MachineColumn, figures: RowFigures): Cell {
  const value = column === COLUMNS.slowestDisk ? null : column.valueIn(figures)
  return { text: textIn(column, figures), ...(value !== null && { value }) }
}
