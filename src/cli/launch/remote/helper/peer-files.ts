/** Reads the folder of a peer on the helper's own host. Whatever can't be read throws, so that unknown never counts as missing. */

import { existsSync } from 'node:fs'
import { type FileHandle, glob, open, readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import { SHOWN_PLAN } from '../../../../results/folder/plan-files.ts'
import { codeOf } from '../../../../shared/io-errors.ts'
import { jsonIn } from '../../../../shared/json-in.ts'
import { PRIVATE_FOLDER } from '../../../../shared/system/private-folder.ts'
import { eventsIn } from '../../peer-log.ts'
import type { AnswerTo, FileHeader } from './requests.ts'

const PIECE_BYTES = 256 * 1024

/** Returns null for the error of a missing file, and throws any other. */
export function nullIfMissing(error: unknown): null {
  if (codeOf(error) !== 'ENOENT') throw error
  return null
}

/** Tells whether a peer's folder was removed. Throws if the folder of all runs is missing too: the home may not be mounted. */
export async function isGone(folder: string): Promise<boolean> {
  await stat(path.dirname(folder))
  return (await stat(folder).catch(nullIfMissing)) === null
}

export async function describeFolder(folder: string): Promise<AnswerTo<'describe'>> {
  if (await isGone(folder)) return null

  const started = (await readFile(path.join(folder, 'started.json'), 'utf8').catch(nullIfMissing)) ?? ''
  const logs = await namesIn(folder, 'log*.jsonl')
  const accepted = await Promise.all(logs.map((log) => eventsIn(path.join(folder, log), ['plan.accepted'])))
  const planId = accepted.flat()[0]?.uid

  const [decisions] = await namesIn(folder, 'results/*/decisions.jsonl')
  if (decisions === undefined) return { started, planId, recorded: null }
  const counts = await countDecisions(path.join(folder, decisions))
  return { started, planId, recorded: { folder: path.basename(path.dirname(decisions)), ...counts } }
}

/** A peer that was killed may have left an unfinished last line, which doesn't count. */
async function countDecisions(file: string): Promise<{ agreed: number; alone: number }> {
  const lines = (await readFile(file, 'utf8')).split('\n').slice(0, -1)
  const alone = lines.filter((line) => (jsonIn(line) as { unilateral?: boolean } | undefined)?.unilateral).length
  return { agreed: lines.length - alone, alone }
}

interface OpenFile {
  readonly header: FileHeader
  /** Throws unless it has all bytes that the header names. */
  readonly content: AsyncIterable<Buffer>
}

/** Opens the files that match these patterns, one after the other. Throws if the folder is missing. */
export async function* filesIn(folder: string, patterns: readonly string[]): AsyncGenerator<OpenFile> {
  await stat(folder)
  for (const pattern of patterns) {
    for (const name of await namesIn(folder, pattern)) {
      const file = path.join(folder, name)
      // A peer that still runs renames its drafts.
      await using handle = await open(file).catch(nullIfMissing)
      const facts = await handle?.stat()
      if (handle === null || !facts?.isFile()) continue
      yield { header: { name, bytes: facts.size, isPrivate: isPrivate(file) }, content: firstBytes(handle, facts.size) }
    }
  }
}

/** What commands have printed is private, and so is a plan that has a copy without its private texts. */
function isPrivate(file: string): boolean {
  const { dir, base } = path.parse(file)
  if (base === 'plan.yaml') return existsSync(path.join(dir, SHOWN_PLAN))
  return path.basename(dir) === PRIVATE_FOLDER && base.endsWith('.txt')
}

/** The file may grow meanwhile. */
async function* firstBytes(handle: FileHandle, bytes: number): AsyncGenerator<Buffer> {
  for (let left = bytes; left > 0;) {
    const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(Math.min(left, PIECE_BYTES)))
    if (bytesRead === 0) throw new Error('a file has shrunk while it was sent')
    left -= bytesRead
    yield buffer.subarray(0, bytesRead)
  }
}

async function namesIn(folder: string, pattern: string): Promise<string[]> {
  return (await Array.fromAsync(glob(pattern, { cwd: folder }))).sort()
}
