/** Reads the rows of a log of operations, in the format that its first lines show. */

import { readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import { z } from 'zod'
import { codeOf, IoError, messageOf } from '../../../shared/io-errors.ts'
import { namesBelow } from '../../../shared/system/private-folder.ts'
import { CAPTURE_HEADER } from '../../../work/kinds/replay/captured-rows.ts'
import { REPLAYED_OPS_MAX } from '../../../work/limits.ts'
import { OPS } from '../../../work/operations.ts'
import { describeAgentCause } from '../../../work/results/causes.ts'
import { isRow } from './delimited.ts'
import { ARRAY_ADVICE, eachLine, firstRows, sumOfLines } from './log-lines.ts'
import { type LogTable, readRow, tableOf } from './log-table.ts'
import { ReplayRows } from './replay-rows.ts'
import { isSent, readSentLine } from './sent-rows.ts'
import { SERVER_FORMATS, type ServerFormat } from './server-logs.ts'

/** The format is looked for in this many rows. A server's log may begin with other messages, or in the middle of a line. */
const FIRST_ROWS = 500
const OTHER_FORMATS = [
  'a table of Paceline, sai3-bench or warp',
  'a log of "paceline capture"',
  'a trace of requests to a language model',
]

/**
 * Reads the operations that can be replayed from a log. `log`: a file, or a result folder with a log of each agent. Throws IoError BAD_LOG
 * if it can't be read, has no such operation, or has more than `most` rows.
 */
export async function readReplayRows(log: string, most = REPLAYED_OPS_MAX): Promise<ReplayRows> {
  const rows = new ReplayRows()
  try {
    const offsets = await clockOffsets(log)
    const files = await filesOf(log)
    // An unknown format is refused before the slow counting.
    for (const file of files) await formatOf(file)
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
  rows.spreadWholeSeconds()
  return rows
}

/**
 * Returns the number of rows after the first one of each file, and throws IoError BAD_LOG if it is above `most`. Collecting so many would take
 * minutes and gigabytes, so they are counted first.
 */
export async function checkLength(files: readonly string[], most: number): Promise<number> {
  let count = 0
  for (const file of files) {
    // The first row of a file may name its columns or its format.
    const rows = await sumOfLines(file, most - count + 1, (line) => (isRow(line) ? 1 : 0))
    count += Math.max(0, rows - 1)
    if (count > most) {
      throw new IoError(
        'BAD_LOG',
        `${file} has too many operations: a log can have at most ${most} rows. Use a part of it`,
      )
    }
  }
  return count
}

/** Checks the first lines of each file of an operation log, and reads no further. Throws IoError if the log can't be read, or isn't one. */
export async function checkReplayRows(log: string): Promise<void> {
  try {
    for (const file of await filesOf(log)) await formatOf(file)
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

type Format =
  { readonly is: 'sent' } | { readonly is: 'table'; table: LogTable } | { readonly is: 'server'; server: ServerFormat }

/** Throws IoError BAD_LOG with the list of the known formats. It never quotes a line, which may have credentials. */
async function formatOf(file: string): Promise<Format> {
  const lines = await firstRows(file, FIRST_ROWS)
  const [first] = lines
  if (first === undefined) throw new IoError('BAD_LOG', `${file} is empty`)
  if (isSent(first)) return { is: 'sent' }
  if (first.trim() === CAPTURE_HEADER)
    throw new IoError(
      'BAD_LOG',
      `${file} is a captured log, which needs a new folder: use a stage of type replay_copies`,
    )
  if (/^\s*\[\s*(\{|$)/.test(first)) throw new IoError('BAD_LOG', `${file} is a JSON array. ${ARRAY_ADVICE}`)

  const table = tableOf(first)
  if (typeof table !== 'string') return { is: 'table', table }
  const server = SERVER_FORMATS.find((format) => lines.some(format.matches))
  if (server !== undefined) return { is: 'server', server }

  const known = [...SERVER_FORMATS.map(({ name }) => name), ...OTHER_FORMATS].join('; ')
  throw new IoError('BAD_LOG', `${file} isn't in a format that a replay knows: ${known}. If it is a table, ${table}`)
}

async function readFileInto(rows: ReplayRows, file: string, offsets: ReadonlyMap<string, number>): Promise<void> {
  const format = await formatOf(file)
  let isWhole: boolean
  if (format.is === 'table') isWhole = await readTable(rows, file, format.table, offsets)
  else if (format.is === 'server') isWhole = await readServerLog(rows, file, format.server)
  else isWhole = await eachLine(file, (line) => isRow(line) && readSentLine(rows, line))
  if (!isWhole) rows.leftover.cut.push(file)
}

/** Returns false if the file is cut off. */
async function readTable(
  rows: ReplayRows,
  file: string,
  table: LogTable,
  offsets: ReadonlyMap<string, number>,
): Promise<boolean> {
  let isHeader = true
  let isRowWhole = true
  const isWhole = await eachLine(file, (line, number) => {
    if (!isRow(line)) return
    if (!isHeader) isRowWhole = readRow(rows, line, { table, file, number, offsets })
    isHeader = false
  })
  return isWhole && isRowWhole
}

/** Returns false if the file is cut off. */
function readServerLog(rows: ReplayRows, file: string, { name, open }: ServerFormat): Promise<boolean> {
  const read = open()
  return eachWholeLine(file, `the format of ${name}`, (line, number) => {
    const reading = read(line)
    if (reading === 'damaged') return false

    if (typeof reading === 'string') rows.skip(reading, () => `${path.basename(file)}:${number}`)
    else for (const { op, name, bytes, at, size } of reading) rows.add(OPS.indexOf(op), name, bytes, at, size)
    return true
  })
}

/**
 * Calls `read` for each row of a file. It returns false for a damaged one, and this then throws IoError BAD_LOG with its number. But if no
 * line end follows, the file was only cut off, and this returns false. `format` completes "this line isn't in".
 */
export async function eachWholeLine(
  file: string,
  format: string,
  read: (line: string, number: number) => boolean,
): Promise<boolean> {
  let damagedLine = 0
  const isWhole = await eachLine(file, (line, number) => {
    if (damagedLine > 0)
      throw new IoError('BAD_LOG', `${file}:${damagedLine}: this line isn't in ${format}. Correct or remove it`)
    if (isRow(line) && !read(line, number)) damagedLine = number
  })
  return isWhole && damagedLine === 0
}
