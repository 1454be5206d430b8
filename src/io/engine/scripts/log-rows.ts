/**
 * Reads the rows of operation logs. Paceline, sai3-bench and warp write the same table: one operation per row, with columns
 * that the first row names. It is usually packed with zstd.
 */

import { readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import { z } from 'zod'
import { parseDate } from '../../../shared/dates.ts'
import { codeOf, IoError, messageOf } from '../../../shared/io-errors.ts'
import { schemeOf, shortUri } from '../../../shared/schemes.ts'
import { namesBelow } from '../../../shared/system/private-folder.ts'
import { asFolder } from '../../../shared/uri.ts'
import { REPLAYED_OPS_MAX } from '../../../work/limits.ts'
import { logNameOf, OPERATIONS, OPS } from '../../../work/operations.ts'
import { type AgentCause, causeOf, describeAgentCause } from '../../../work/results/causes.ts'
import type { OpName } from '../../../work/types.ts'
import { isRow, Table } from './delimited.ts'
import { ARRAY_ADVICE, eachLine, firstRow, sumOfLines } from './log-lines.ts'

/** Operations by their names in logs. A stat has two: HEAD and STAT. */
const REPLAYED: ReadonlyMap<string, OpName> = new Map(
  OPS.filter((op) => OPERATIONS[op].isReplayed).flatMap((op) => [
    [logNameOf(op), op],
    [op.toUpperCase(), op],
  ]),
)

/** A replay that skips more of its log than this has done other work than was asked for. */
const SKIPPED_SHARE_MAX = 0.1
const EXAMPLE_CHARS_MAX = 40

/** Collects the successful operations of a log in arrays that grow, and counts the rows that can't be replayed. */
export class ReplayRows {
  count = 0
  /** Index in OPS. */
  ops = new Uint8Array(1024)
  /** Index in `uris`. */
  names = new Uint32Array(1024)
  bytes = new Float64Array(1024)
  /** Milliseconds since 1970. */
  starts = new Float64Array(1024)
  /** Objects with their numbers. */
  readonly uris = new Map<string, number>()
  /** Rows that can't be repeated. */
  readonly skipped = { failed: 0, nameless: 0, other: 0 }
  /** The first row that was skipped although its operation hadn't failed: its place, and its operation. */
  example = ''
  /** Puts in files that have no column for sizes. */
  sizeless = 0
  /** Files without their end. */
  readonly cut: string[] = []

  add(op: number, uri: string, bytes: number, start: number): void {
    const name = this.uris.get(uri) ?? this.uris.size
    if (name === this.uris.size) this.uris.set(uri, name)
    if (this.count === this.ops.length) this.#grow()
    this.ops[this.count] = op
    this.names[this.count] = name
    this.bytes[this.count] = bytes
    this.starts[this.count] = start
    this.count += 1
  }

  get warnings(): AgentCause[] {
    const { failed, nameless, other } = this.skipped
    const all = this.count + nameless + other
    // A log without any operation is refused, and that message has the kinds of its rows.
    const lacksMany = this.count > 0 && nameless + other > SKIPPED_SHARE_MAX * all
    const skipped = [
      [failed, 'operation', 'that had failed'],
      [lacksMany ? 0 : nameless, 'operation', 'without the name of an object'],
      [lacksMany ? 0 : other, 'row', 'without a whole get, put, stat, list or delete'],
    ] as const
    const warnings = skipped.flatMap(([count, word, what]) =>
      count === 0 ? [] : [causeOf('ROWS_SKIPPED', { rows: `${plural(count, word)} ${what}` })],
    )
    if (lacksMany) warnings.push(causeOf('LOG_ROWS_MISSING', { count: nameless + other, all, example: this.example }))
    if (this.sizeless > 0) warnings.push(causeOf('LOG_WITHOUT_SIZES', { count: this.sizeless }))
    const [cut, ...more] = this.cut
    if (cut === undefined) return warnings
    const where = more.length === 0 ? cut : `${cut} and ${plural(more.length, 'other file')}`
    return [causeOf('LOG_ENDS_EARLY', { where, count: this.count }), ...warnings]
  }

  #grow(): void {
    const length = 2 * this.count
    const [ops, names] = [new Uint8Array(length), new Uint32Array(length)]
    const [bytes, starts] = [new Float64Array(length), new Float64Array(length)]
    ops.set(this.ops)
    names.set(this.names)
    bytes.set(this.bytes)
    starts.set(this.starts)
    Object.assign(this, { ops, names, bytes, starts })
  }
}

/**
 * Reads the operations that can be replayed from a log. `log`: a file, or a result folder with a log of each agent. Throws IoError BAD_LOG
 * if it can't be read, has no such operation, or has more than `most` rows.
 */
export async function readReplayRows(log: string, most = REPLAYED_OPS_MAX): Promise<ReplayRows> {
  const rows = new ReplayRows()
  try {
    const offsets = await clockOffsets(log)
    const files = await filesOf(log)
    await checkLength(files, most)
    for (const file of files) await readFileInto(rows, file, offsets)
  } catch (error) {
    throw unreadableLogError(log, error)
  }
  if (rows.count === 0) {
    throw new IoError(
      'BAD_LOG',
      [`${log} has no operations that could be repeated`, ...rows.warnings.map(describeAgentCause)].join('. '),
    )
  }
  return rows
}

/** Collecting the rows of a log that is too long would take minutes and gigabytes, so they are counted first. */
async function checkLength(files: readonly string[], most: number): Promise<void> {
  let count = 0
  for (const file of files) {
    // The first row of each file names its columns.
    const rows = await sumOfLines(file, most - count + 1, (line) => (isRow(line) ? 1 : 0))
    count += Math.max(0, rows - 1)
    if (count > most) {
      throw new IoError(
        'BAD_LOG',
        `${file} has too many operations: a log can have at most ${most} rows. Use a part of it`,
      )
    }
  }
}

function plural(count: number, word: string): string {
  return `${count} ${word}${count === 1 ? '' : 's'}`
}

/** Checks the header of each file of an operation log, and reads no further. Throws IoError if the log can't be read, or isn't one. */
export async function checkReplayRows(log: string): Promise<void> {
  try {
    for (const file of await filesOf(log)) {
      const first = await firstRow(file)
      if (first === undefined) throw new IoError('BAD_LOG', `${file} is empty`)
      tableOf(first, file)
    }
  } catch (error) {
    throw unreadableLogError(log, error)
  }
}

/** Turns an error from reading an operation log into an IoError BAD_LOG. An IoError is returned as it is. */
export function unreadableLogError(log: string, error: unknown): IoError {
  if (error instanceof IoError) return error
  const why = codeOf(error) === 'ENOENT' ? 'there is no such file on this host' : messageOf(error)
  return new IoError('BAD_LOG', `Cannot read the operation log ${log}: ${why}`)
}

async function filesOf(log: string): Promise<string[]> {
  if (!(await stat(log)).isDirectory()) return [log]
  const names = (await namesBelow(log)).filter((name) => name.endsWith('.tsv.zst')).sort()
  if (names.length > 0) return names.map((name) => path.join(log, name))
  throw new IoError(
    'BAD_LOG',
    `${log} has no operation log (*.tsv.zst): set op_log: true in the plan that is to be repeated`,
  )
}

const SUMMARY_BYTES_MAX = 256 * 1024 * 1024

const summary = z.object({
  stages: z.array(z.object({ agents: z.array(z.object({ name: z.string(), offsetMs: z.number().default(0) })) })),
})

/** What to add to the times of each agent, because their clocks differ, ms. Empty for a single file. */
async function clockOffsets(log: string): Promise<ReadonlyMap<string, number>> {
  const file = path.join(log, 'summary.json')
  const found = await stat(file).catch(() => null)
  if (found === null) return new Map()
  if (found.size > SUMMARY_BYTES_MAX) return await offsetsByLines(file)

  const agents = summary.parse(JSON.parse(await readFile(file, 'utf8'))).stages.flatMap((stage) => stage.agents)
  return new Map(agents.map(({ name, offsetMs }) => [name, offsetMs]))
}

/**
 * Returns the clock offset of each agent in ms, from a summary.json that is too large for one string and is read line by line. The fields
 * of `stages[].agents[]` are indented by ten spaces, and the name comes first.
 */
export async function offsetsByLines(file: string): Promise<ReadonlyMap<string, number>> {
  const offsets = new Map<string, number>()
  let name = ''
  await eachLine(file, (line) => {
    const [, key, value = ''] = /^ {10}"(name|offsetMs)": (.*?),?$/.exec(line) ?? []
    if (key === 'name') name = JSON.parse(value)
    if (key === 'offsetMs') offsets.set(name, Number(value))
  })
  return offsets
}

async function readFileInto(rows: ReplayRows, file: string, offsets: ReadonlyMap<string, number>): Promise<void> {
  let table: LogTable | null = null
  let isRowWhole = true
  const isWhole = await eachLine(file, (line, number) => {
    if (!isRow(line)) return
    if (table === null) table = tableOf(line, file)
    else isRowWhole = readRow(rows, line, { table, file, number, offsets })
  })
  if (!isWhole || !isRowWhole) rows.cut.push(file)
}

interface Origin {
  readonly table: LogTable
  readonly file: string
  /** Of the line. */
  readonly number: number
  readonly offsets: ReadonlyMap<string, number>
}

/** Returns false if the row has no end. */
function readRow(rows: ReplayRows, line: string, origin: Origin): boolean {
  const { table, file, number, offsets } = origin
  const columns = table.at
  const cells = table.cellsOf(line)
  const fault = table.faultOf(cells)
  if (fault !== null) throw new IoError('BAD_LOG', `${file}:${number}: ${fault}`)
  const operation = operationIn(cells, table)
  if (typeof operation === 'string') {
    rows.skipped[operation] += 1
    if (operation !== 'failed' && rows.example === '') {
      const name = (cells[columns.op] ?? '').trim().slice(0, EXAMPLE_CHARS_MAX)
      rows.example = `${path.basename(file)}:${number} (${name}${operation === 'nameless' ? ' without an object' : ''})`
    }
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
  if (op === 'put' && columns.bytes < 0) rows.sizeless += 1

  const uri = op === 'list' ? asFolder(object) : object
  rows.add(OPS.indexOf(op), uri, bytes, start + (offsets.get(cells[columns.client] ?? '') ?? 0))
  return true
}

/** How logs, databases and data frames write that there was no error. */
const NO_ERROR = /^(?:|-+|0|null|none|nil|<nil>|nan|n\/?a|\\N|false|ok)$/i

/** Or why the row can't be repeated. */
function operationIn(
  cells: readonly string[],
  { at: columns, width }: LogTable,
): { readonly op: OpName; readonly object: string } | keyof ReplayRows['skipped'] {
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

type LogTable = Table<keyof typeof COLUMNS>

function tableOf(header: string, file: string): LogTable {
  if (/^\s*\[\s*(\{|$)/.test(header)) throw new IoError('BAD_LOG', `${file} is a JSON array. ${ARRAY_ADVICE}`)
  const table = Table.of(header, COLUMNS)
  const missing = table.missing(['op', 'file', 'start'])
  if (missing.length === 0) return table
  const advice = table.width === 1 ? '. Separate the columns with tabs, commas or semicolons' : ''
  const what = `its first line names no column ${missing.join(', ')}${advice}`
  throw new IoError('BAD_LOG', `${file} isn't an operation log of Paceline, sai3-bench or warp: ${what}`)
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
