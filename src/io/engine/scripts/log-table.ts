/** Reads the table that Paceline, sai3-bench and warp write: one operation per row, with columns that the first row names. Pure. */

import path from 'node:path'
import { parseDate } from '../../../shared/dates.ts'
import { IoError } from '../../../shared/io-errors.ts'
import { schemeOf, shortUri } from '../../../shared/schemes.ts'
import { asFolder } from '../../../shared/uri.ts'
import { logNameOf, OPERATIONS, OPS } from '../../../work/operations.ts'
import type { OpName } from '../../../work/types.ts'
import { Table } from './delimited.ts'
import type { Leftover, ReplayRows } from './replay-rows.ts'

/** Operations by their names in logs. A stat has two: HEAD and STAT. */
const REPLAYED: ReadonlyMap<string, OpName> = new Map(
  OPS.filter((op) => OPERATIONS[op].isReplayed).flatMap((op) => [
    [logNameOf(op), op],
    [op.toUpperCase(), op],
  ]),
)

const EXAMPLE_CHARS_MAX = 40

interface Origin {
  readonly table: LogTable
  readonly file: string
  /** Of the line. */
  readonly number: number
  readonly offsets: ReadonlyMap<string, number>
}

/** Adds a line to the rows. Returns false if it has no end. Throws IoError BAD_LOG if a cell is wrong. */
export function readRow(rows: ReplayRows, line: string, origin: Origin): boolean {
  const { table, file, number, offsets } = origin
  const columns = table.at
  const cells = table.cellsOf(line)
  const fault = table.faultOf(cells)
  if (fault !== null) throw new IoError('BAD_LOG', `${file}:${number}: ${fault}`)
  const operation = operationIn(cells, table)
  if (typeof operation === 'string') {
    rows.skip(operation, () => {
      const name = (cells[columns.op] ?? '').trim().slice(0, EXAMPLE_CHARS_MAX)
      return `${path.basename(file)}:${number} (${name}${operation === 'nameless' ? ' without an object' : ''})`
    })
    return cells.length >= table.width
  }

  const { op, object } = operation
  const start = timeOf(cells[columns.start] ?? '')
  if (Number.isNaN(start)) throw badCell(line, origin, 'start', "isn't a time")
  const size = cells[columns.bytes]?.trim()
  // A get without a size reads the whole object, but a put has nothing to go by.
  if (op === 'put' && size === '')
    throw badCell(line, origin, 'bytes', 'is empty. A put needs its size, even if it is 0')
  const bytes = sizeOf(size ?? '')
  if (Number.isNaN(bytes)) throw badCell(line, origin, 'bytes', "isn't a whole number")

  const uri = op === 'list' ? asFolder(object) : object
  const known = op === 'put' && size === undefined ? Number.NaN : bytes
  rows.add(OPS.indexOf(op), uri, known, start + (offsets.get(cells[columns.client] ?? '') ?? 0))
  return true
}

/** How logs, databases and data frames write that there was no error. */
const NO_ERROR = /^(?:|-+|0|null|none|nil|<nil>|nan|n\/?a|\\N|false|ok)$/i

/** Or why the row can't be repeated. */
function operationIn(
  cells: readonly string[],
  { at: columns, width }: LogTable,
): { readonly op: OpName; readonly object: string } | keyof Leftover['skipped'] {
  const op = REPLAYED.get((cells[columns.op] ?? '').trim().toUpperCase())
  if (cells.length < width) return 'other'
  if (!NO_ERROR.test(cells[columns.error]?.trim() ?? '')) return 'failed'
  if (op === undefined) return 'other'

  const object = uriOf(cells[columns.endpoint]?.trim() ?? '', cells[columns.file] ?? '')
  return (op === 'list' ? cells[columns.file] === '' : NAMELESS.test(object)) ? 'nameless' : { op, object }
}

function badCell(line: string, { table, file, number }: Origin, name: 'bytes' | 'start', what: string): IoError {
  const cells = table.cellsOf(line)
  const text = (cells[table.at[name]] ?? '').trim()
  const before = cells.slice(0, table.at[name]).reduce((sum, cell) => sum + cell.length + 1, 0)
  const column = Math.max(before, line.indexOf(text, before)) + 1
  return new IoError('BAD_LOG', `${file}:${number}:${column}: ${name} ${what}${text && `: ${text.slice(0, 100)}`}`)
}

const COLUMNS = {
  op: ['op', 'operation'],
  client: ['client_id'],
  bytes: ['bytes', 'size', 'size_bytes', 'object_size', 'length'],
  endpoint: ['endpoint'],
  file: ['file', 'object', 'key', 'path', 'uri'],
  error: ['error', 'err'],
  start: ['start', 'start_time', 'timestamp', 'time'],
} as const

export type LogTable = Table<keyof typeof COLUMNS>

/** Returns the table that begins with this line. If it lacks a column that a log needs, this returns the reason instead. */
export function tableOf(header: string): LogTable | string {
  const table = Table.of(header, COLUMNS)
  const missing = table.missing(['op', 'file', 'start'])
  if (missing.length === 0) return table
  const advice = table.width === 1 ? '. Separate the columns with tabs, commas or semicolons' : ''
  return `its first line names no column ${missing.join(', ')}${advice}`
}

/** `file` is a whole URI, a path after the scheme, or, in logs of warp, only the object's name. */
function uriOf(endpoint: string, file: string): string {
  if (/^\w+:\/\//.test(file)) return shortUri(file)
  const scheme = schemeOf(endpoint) ?? undefined
  return scheme === undefined ? file : shortUri(`${scheme}://${file}`)
}

/** Folders and buckets. Bulk deletes of warp have no name at all. */
const NAMELESS = /^(?:(?:s3:\/|gs:\/|az:\/\/[^/]*)\/[^/]*|.*\/)?$/s

/**
 * NaN for anything but a whole number. Spreadsheets separate thousands, as in `4,096`, which is read. They also round large numbers,
 * as in `1.05E+06`, which isn't.
 */
function sizeOf(text: string): number {
  const plain = /^\d{1,3}(?:[,.'’\s]\d{3})+$/.test(text) ? text.replace(/\D/g, '') : text
  return /^\d*(?:\.0)?$/.test(plain) ? Number(plain) : Number.NaN
}

let lastSecond = ''
let lastMs = Number.NaN

/** Milliseconds since 1970, with a fraction; NaN for anything but a time. Most rows start in the same second as the one before. */
function timeOf(text: string): number {
  const [, second = '', fraction = '', zone = ''] = /^(\d{4}-.{14})(?:[.,](\d+))?(.*)$/.exec(text.trim()) ?? []
  if (second + zone !== lastSecond) {
    lastMs = parseDate(second + zone) ?? Number.NaN
    lastSecond = second + zone
  }
  return lastMs + 1000 * Number(`0.${fraction}`)
}
