/** Reads traces of KV caches: Mooncake's requests (JSONL with `hash_ids`), and the CSV of MLPerf Storage's generator. */

import { z } from 'zod'
import { type Diagnostic, diagnostic } from '../shared/diagnostics.ts'
import { codeOf, IoError } from '../shared/errors.ts'
import { REPLAYED_OPS_MAX, unreadable } from './replay-rows.ts'
import { CUT_OFF, linesOf } from './replay-text.ts'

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
  readonly requests: readonly KvRequest[]
  /** Number of different blocks. */
  readonly blocks: number
  readonly warnings: readonly Diagnostic[]
}

type Line = Omit<KvRequest, 'blocks'> & { readonly ids: readonly (string | number)[] }

const request = z.object({ timestamp: z.number().min(0), hash_ids: z.array(z.union([z.number(), z.string()])) })
const decimal = z
  .string()
  .regex(/^\d{1,15}([.,]\d+)?$/, "isn't a number")
  .transform((text) => Number(text.replace(',', '.')))
const row = z.object({
  Timestamp: decimal,
  Operation: z.enum(['Read', 'Write']),
  Object_Size_Bytes: z
    .string()
    .regex(/^\d{1,15}$/, "isn't a whole number")
    .transform(Number),
  Tier: z.enum(['Tier-0', 'Tier-1', 'Tier-2']),
  Key: z.string().min(1),
  Phase: z.string().optional(),
})

function readRequest(line: string): Line {
  // Hashes of 64 bits would lose digits as numbers.
  const exact = line.replace(/(?<=[[,]\s*)-?\d{16,}(?=\s*[,\]])/g, '"$&"')
  const { timestamp, hash_ids } = request.parse(JSON.parse(exact))
  return { at: timestamp, ids: hash_ids }
}

/** Spreadsheets may use semicolons or tabs, and quotes. */
function rowReader(header: string): (line: string) => Line {
  const mark = /[,;\t]/.exec(header)?.[0] ?? ','
  const cell = new RegExp(`(?:^|${mark}) *(?:"((?:[^"]|"")*)"|([^${mark}]*))`, 'g')
  const cellsOf = (line: string): string[] => [...line.matchAll(cell)].map(([, a, b]) => (a ?? b ?? '').trim())
  const names = cellsOf(header)
  return (line) => {
    const read = row.parse(Object.fromEntries(cellsOf(line).map((text, at) => [names[at], text])))
    const access = {
      isWrite: read.Operation === 'Write',
      bytes: read.Object_Size_Bytes,
      isOnStorage: read.Tier === 'Tier-2',
      isEviction: read.Phase === 'Evict',
    }
    return { at: 1000 * read.Timestamp, ids: [read.Key], access }
  }
}

const isHeader = (line: string): boolean => line.includes('Object_Size_Bytes')

/** Judges by the first line. False if the file can't be read. */
export async function isKvTrace(file: string): Promise<boolean> {
  try {
    for await (const lines of linesOf(file)) {
      const first = lines.find((line) => line.trim() !== '')?.trim()
      if (first !== undefined) return first.startsWith('{') || isHeader(first)
    }
  } catch {
    // The reader of operation logs reports why.
  }
  return false
}

/** Throws IoError BAD_LOG. */
export async function readKvTrace(file: string): Promise<KvTrace> {
  const numbers = new Map<string | number, number>()
  const numberOf = (id: string | number): number => {
    if (!numbers.has(id)) numbers.set(id, numbers.size)
    return numbers.get(id) ?? 0
  }
  const requests: KvRequest[] = []
  let read = readRequest
  let [number, total, origin] = [0, 0, 0]
  /** Only the last line may be wrong: then the file was cut off. */
  let fault: IoError | null = null
  try {
    for await (const lines of linesOf(file)) {
      for (const line of lines) {
        number += 1
        if (fault !== null) throw fault
        if (/^[\s,;]*$/.test(line)) continue
        if (isHeader(line)) {
          read = rowReader(line)
          continue
        }
        try {
          const { at, ids, ...rest } = read(line)
          if (requests.length === 0) origin = at
          requests.push({ ...rest, at: Math.max(at - origin, requests.at(-1)?.at ?? 0), blocks: ids.map(numberOf) })
          total += Math.max(1, ids.length)
        } catch (error) {
          fault = new IoError('BAD_LOG', `${file}:${number}: ${describe(error)}. Correct or remove this line`)
        }
      }
      if (total > REPLAYED_OPS_MAX) {
        throw new IoError('BAD_LOG', `${file} has more than ${REPLAYED_OPS_MAX} blocks. Use a part of it`)
      }
    }
  } catch (error) {
    fault = unreadable(file, error)
    if (codeOf(error) !== CUT_OFF) throw fault
  }
  if (numbers.size === 0) throw fault ?? new IoError('BAD_LOG', `${file} has no requests with blocks`)
  const warnings = fault === null ? [] : [diagnostic('TRACE_ENDS_EARLY', { count: requests.length })]
  return { requests, blocks: numbers.size, warnings }
}

function describe(error: unknown): string {
  const [issue] = error instanceof z.ZodError ? error.issues : []
  return issue === undefined ? "this line isn't JSON" : `${issue.path.join('.')}: ${issue.message}`
}
