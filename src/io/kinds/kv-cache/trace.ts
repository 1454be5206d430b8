/** Reads traces of KV caches: requests as Mooncake and Qwen publish them (JSONL with `hash_ids`), and the CSV of MLPerf Storage's generator. */

import { z } from 'zod'
import { IoError } from '../../../shared/io-errors.ts'
import { REPLAYED_OPS_MAX } from '../../../work/limits.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import { isRow, Table, wordOf } from '../../engine/scripts/delimited.ts'
import { eachLine, firstRows, sumOfLines } from '../../engine/scripts/log-lines.ts'
import { unreadableLogError } from '../../engine/scripts/log-rows.ts'

export interface KvRequest {
  /** Ms after the first request. */
  readonly at: number
  /** Blocks are numbered in the order in which they first appear. */
  readonly blocks: readonly number[]
  /** What the generator did with the block. Only CSV files say that. */
  readonly access?: {
    readonly isWrite: boolean
    readonly bytes: number
    readonly isOnStorage: boolean
    /** The block moved to a slower tier, and nobody asked for it. */
    readonly isEviction: boolean
  }
}

export interface KvTrace {
  /** In order of time. */
  readonly requests: readonly KvRequest[]
  /** Number of different blocks. */
  readonly blocks: number
  readonly warnings: readonly AgentCause[]
}

/** `at`: as the line has it. `unitMs`: the length of its unit, if the form of the line says it. */
type TraceLine = Omit<KvRequest, 'blocks'> & {
  readonly ids: readonly (string | number)[]
  readonly unitMs: number | null
}

const request = z.object({
  timestamp: z.number().min(0),
  hash_ids: z.array(z.union([z.number(), z.string()])),
  parent_chat_id: z.unknown().optional(),
})

const COLUMNS = {
  Timestamp: ['timestamp', 'time'],
  Operation: ['operation', 'op'],
  Object_Size_Bytes: ['object_size_bytes', 'size_bytes', 'bytes', 'size'],
  Tier: ['tier'],
  Key: ['key'],
  Phase: ['phase'],
} as const
type Column = keyof typeof COLUMNS

const word = z.string().transform(wordOf)
const row = z.object({
  Timestamp: z
    .string()
    .regex(/^\d{1,15}([.,]\d+)?$/, "isn't a number")
    .transform((text) => Number(text.replace(',', '.'))),
  Operation: word.pipe(z.enum(['read', 'write'], 'must be Read or Write')),
  Object_Size_Bytes: z
    .string()
    .regex(/^\d{1,15}$/, "isn't a whole number")
    .transform(Number),
  Tier: word.pipe(z.enum(['tier0', 'tier1', 'tier2'], 'must be Tier-0, Tier-1 or Tier-2')),
  Key: z.string().min(1),
  Phase: word.optional(),
})

function readRequest(line: string): TraceLine {
  // Hashes of 64 bits would lose digits as numbers, so long ones in lists get quotes: [1234567890123456789] becomes ["1234567890123456789"].
  const exact = line.replace(/([[,]\s*)(-?\d{16,})(?=\s*[,\]])/g, '$1"$2"')
  const { timestamp, hash_ids, parent_chat_id } = request.parse(JSON.parse(exact))
  // Qwen's traces name the parent of a chat, and count seconds.
  return { at: timestamp, ids: hash_ids, unitMs: parent_chat_id === undefined ? null : 1000 }
}

function readRow(table: Table<Column>, line: string): TraceLine {
  const cells = table.cellsOf(line)
  const fault = table.faultOf(cells)
  if (fault !== null) throw new IoError('BAD_LOG', fault)
  const read = row.parse(Object.fromEntries(Object.entries(table.at).map(([name, at]) => [name, cells[at]?.trim()])))
  const access = {
    isWrite: read.Operation === 'write',
    bytes: read.Object_Size_Bytes,
    isOnStorage: read.Tier === 'tier2',
    isEviction: read.Phase?.startsWith('evict') === true,
  }
  return { at: read.Timestamp, ids: [read.Key], access, unitMs: 1000 }
}

/** Null unless the line is the header of a trace. Files that were joined have several. */
function tableOf(line: string): Table<Column> | null {
  if (!/object.?size|tier"?\s*([,;\t]|$)/i.test(line)) return null
  const table = Table.of(line, COLUMNS)
  return table.missing(['Tier', 'Object_Size_Bytes']).length === 0 || wordOf(line).includes('objectsizebytes')
    ? table
    : null
}

/** Tells by its first line whether a file is a KV cache trace. False if the file can't be read. */
export async function isKvTrace(file: string): Promise<boolean> {
  // The reader of operation logs reports errors.
  const [first = ''] = await firstRows(file, 1).catch(() => [])
  return /^\s*\{.*"(hash_ids|input_length)"/.test(first) || tableOf(first.trim()) !== null
}

/** Counts the blocks in a line without parsing it. A request without blocks counts as one, because it takes memory too. */
function blocksIn(line: string): number {
  if (!isRow(line)) return 0
  if (!line.trimStart().startsWith('{')) return tableOf(line) === null ? 1 : 0
  return /"hash_ids"\s*:\s*\[([^\]]*)/.exec(line)?.[1]?.split(',').length ?? 1
}

/** Reads a trace in JSONL or CSV. Throws IoError BAD_LOG if it is damaged, or has more than `most` blocks. */
export async function readKvTrace(file: string, most = REPLAYED_OPS_MAX): Promise<KvTrace> {
  // Collecting the requests of a trace that is too long would take minutes and gigabytes, so they are counted first.
  const total = await sumOfLines(file, most, blocksIn).catch((error) => Promise.reject(unreadableLogError(file, error)))
  if (total > most) throw new IoError('BAD_LOG', `${file} has more than ${most} blocks. Use a part of it`)

  const numbers = new Map<string | number, number>()
  const requests: KvRequest[] = []
  let table: Table<Column> | null = null
  let unitMs: number | null = null
  /** Only the last line may be wrong: then the file was cut off. */
  let fault: IoError | null = null
  const isWhole = await eachLine(file, (line, number) => {
    if (fault !== null) throw fault
    if (!isRow(line)) return
    const header = line.startsWith('{') ? null : tableOf(line)
    if (header !== null) {
      table = withAllColumns(header, `${file}:${number}`)
      return
    }
    try {
      const { ids, unitMs: own, ...rest } = table === null ? readRequest(line) : readRow(table, line)
      unitMs ??= own
      requests.push({ ...rest, blocks: ids.map((id) => numbers.getOrInsert(id, numbers.size)) })
    } catch (error) {
      fault = new IoError('BAD_LOG', `${file}:${number}: ${describe(error)}. Correct or remove this line`)
    }
  }).catch((error) => Promise.reject(unreadableLogError(file, error)))

  if (!isWhole) fault = unreadableLogError(file, 'unexpected end of file')
  if (numbers.size === 0) throw fault ?? new IoError('BAD_LOG', `${file} has no requests with blocks`)
  const sorted = inOrder(requests)
  const origin = sorted[0]?.at ?? 0
  const knownUnitMs = unitMs ?? unitOfDate(origin)
  const warnings = [
    ...(fault === null ? [] : [causeOf('TRACE_ENDS_EARLY', { count: requests.length })]),
    ...(knownUnitMs === null && looksLikeSeconds(sorted) ? [causeOf('TRACE_UNIT_UNSURE', {})] : []),
  ]
  const timed = sorted.map((one) => ({ ...one, at: (one.at - origin) * (knownUnitMs ?? 1) }))
  return { requests: timed, blocks: numbers.size, warnings }
}

function withAllColumns(table: Table<Column>, where: string): Table<Column> {
  const missing = table.missing(['Timestamp', 'Operation', 'Object_Size_Bytes', 'Tier', 'Key'])
  if (missing.length === 0) return table
  const advice = 'Separate the columns with tabs, commas or semicolons'
  throw new IoError('BAD_LOG', `${where}: this trace has no column ${missing.join(', ')}. ${advice}`)
}

/** Sorts requests by time, and numbers their blocks again. Requests with the same time keep the order of their lines. */
function inOrder(requests: KvRequest[]): readonly KvRequest[] {
  if (requests.every(({ at }, index) => at >= (requests[index - 1]?.at ?? 0))) return requests
  const numbers = new Map<number, number>()
  const sorted = requests.sort((a, b) => a.at - b.at)
  return sorted.map((one) => ({ ...one, blocks: one.blocks.map((block) => numbers.getOrInsert(block, numbers.size)) }))
}

/** The unit (s, ms, µs or ns) in which this is a Unix time from 2017 to 2096, in ms. Null if there is none. */
function unitOfDate(timestamp: number): number | null {
  return [1000, 1, 1e-3, 1e-6].find((unitMs) => timestamp * unitMs > 1.5e12 && timestamp * unitMs < 4e12) ?? null
}

/** Traces in milliseconds have whole numbers, and fewer than 1,000 requests per second. */
function looksLikeSeconds(sorted: readonly KvRequest[]): boolean {
  const span = (sorted.at(-1)?.at ?? 0) - (sorted[0]?.at ?? 0)
  const isDense = sorted.length >= 100 && span > 0 && sorted.length > span
  return isDense || sorted.some(({ at }) => !Number.isInteger(at))
}

function describe(error: unknown): string {
  if (error instanceof IoError) return error.message
  const [issue] = error instanceof z.ZodError ? error.issues : []
  return issue === undefined ? "this line isn't JSON" : `${issue.path.join('.')}: ${issue.message}`
}
