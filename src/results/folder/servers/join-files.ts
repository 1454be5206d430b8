/** Joins the servers' rows that several commands have read during one plan. */

import path from 'node:path'
import { GrowingFile } from '../files/growing-file.ts'
import { linesIn, sizeOf } from '../files/reading.ts'
import { LINE_CHARS_MAX, parseServerLine, SERVERS_FILE } from './records.ts'

interface Part {
  readonly dir: string
  /** When its first command began to read. */
  readonly at: number
  readonly bytes: number
}

/**
 * Replaces the servers' file in `dir` with the lines of that file and of those in `others`, in the order of their starts. Does nothing if
 * the others have no such file. Throws ResultsError, and then leaves the file as it was.
 */
export async function joinServerFiles(dir: string, others: readonly string[]): Promise<void> {
  const found = (await Promise.all([dir, ...others].map(partIn))).flat()
  // Of two files with the same start, the larger one has taken over the other.
  const parts = found
    .toSorted((a, b) => a.at - b.at || b.bytes - a.bytes)
    .filter((part, at, all) => all[at - 1]?.at !== part.at)
  if (parts.every((part) => part.dir === dir)) return

  const joined = Object.assign(new GrowingFile(path.join(dir, SERVERS_FILE), false), { syncs: false })
  try {
    for (const part of parts) {
      for await (const lines of linesOf(part.dir)) await joined.append(lines.map((line) => `${line}\n`))
    }
    await joined.replace()
  } finally {
    await joined.discard()
  }
}

const linesOf = (dir: string): AsyncGenerator<string[]> => linesIn(dir, SERVERS_FILE, undefined, LINE_CHARS_MAX)

async function partIn(dir: string): Promise<Part[]> {
  for await (const [first = ''] of linesOf(dir)) {
    const record = parseServerLine(first)
    return [{ dir, at: record?.type === 'servers' ? record.at : 0, bytes: await sizeOf(dir, SERVERS_FILE) }]
  }
  return []
}
