/** Files that are either complete or absent: each is written under another name, then renamed. */

import { randomBytes } from 'node:crypto'
import { type FileHandle, mkdir, open, rename, rm, stat } from 'node:fs/promises'
import path from 'node:path'
import { ownFileMode, ownFolderMode } from '../../../shared/system/user-umask.ts'
import { Yielder } from '../../../shared/system/yielding.ts'
import { safeName } from '../../tables/safe-name.ts'
import { ResultsError } from '../errors.ts'

/**
 * Writes a file atomically: it syncs a temporary file, and renames it. It creates missing folders. `text`: all of it, or parts, between
 * which other work can run. `mode`: of the file from its creation on, before the umask. Throws ResultsError.
 */
export async function writeWhole(file: string, text: string | Iterable<string>, mode = ownFileMode()): Promise<void> {
  const temporary = `${file}.${randomBytes(4).toString('hex')}.tmp`
  try {
    await makeFolder(path.dirname(file))
    const handle = await open(temporary, 'wx', mode)
    try {
      if (typeof text === 'string') await handle.writeFile(text)
      else await writeParts(handle, text)
      await handle.sync()
    } finally {
      await handle.close()
    }
    await rename(temporary, file)
  } catch (error) {
    // The file, or even its folder, may not exist.
    await rm(temporary, { force: true }).catch(() => undefined)
    throw unwritableError(file, error)
  }
}

const PART_CHARS_MIN = 64 * 1024

async function writeParts(handle: FileHandle, parts: Iterable<string>): Promise<void> {
  const yielder = new Yielder()
  let text = ''
  for (const part of parts) {
    text += part
    await yielder.yieldIfDue()
    if (text.length < PART_CHARS_MIN) continue
    await handle.writeFile(text)
    text = ''
  }
  await handle.writeFile(text)
}

/** Files written at the same time: syncing many takes a disk hardly longer than syncing one. */
const TOGETHER_MAX = 8

export interface FileToWrite {
  readonly file: string
  /** Called when this file is about to be written. */
  readonly text: () => string
}

/**
 * Writes each file atomically with `writeWhole`, several at a time. After an error, it begins no more files, and throws the first error
 * when all writes have ended.
 */
export async function writeAllWhole(files: Iterable<FileToWrite>, yielder: Yielder): Promise<void> {
  const writing = new Set<Promise<void>>()
  const errors: unknown[] = []
  for (const { file, text } of files) {
    await yielder.yieldIfDue()
    if (writing.size >= TOGETHER_MAX) await Promise.race(writing)
    if (errors.length > 0) break
    const write = writeWhole(file, text())
      .catch((error) => void errors.push(error))
      .finally(() => writing.delete(write))
    writing.add(write)
  }
  await Promise.all(writing)
  if (errors.length > 0) throw errors[0]
}

/** Creates the folder `base`, or `base-2`, … if another peer of this host has already created it. */
export async function newFolder(base: string): Promise<string> {
  await makeFolder(path.dirname(base)).catch((error) => {
    throw unwritableError(path.dirname(base), error)
  })
  for (let number = 1; ; number += 1) {
    const folder = number === 1 ? base : `${base}-${number}`
    try {
      await mkdir(folder, ownFolderMode())
      return folder
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && error.code === 'EEXIST')) throw unwritableError(folder, error)
    }
  }
}

/** Throws ResultsError if files can't be created in `out`. Creates the folder if necessary. */
export async function checkWritable(out: string): Promise<void> {
  const dir = path.resolve(out)
  const probe = path.join(dir, `.paceline-${randomBytes(4).toString('hex')}.tmp`)
  try {
    await makeFolder(dir)
    await (await open(probe, 'wx', ownFileMode())).close()
    await rm(probe)
  } catch (error) {
    throw unwritableError(dir, error)
  }
}

/**
 * Creates a folder and its missing parents. It replaces `mkdir` with `recursive`, which never returns on Node if a file system such as
 * /proc answers ENOENT.
 */
export async function makeFolder(dir: string): Promise<void> {
  if (await isFolder(dir)) return
  await makeFolder(path.dirname(dir))
  try {
    await mkdir(dir, ownFolderMode())
  } catch (error) {
    // Another peer of this host may have made it at the same time.
    if (!(await isFolder(dir))) throw error
  }
}

/** Also false if the system doesn't tell; `mkdir` then reports why. */
async function isFolder(dir: string): Promise<boolean> {
  if (path.dirname(dir) === dir) return true
  return (await stat(dir).catch(() => null))?.isDirectory() ?? false
}

/** Folder of an agent's own results, in any result folder. */
export function agentFolder(agent: string): string {
  return `agents/${safeName(agent)}`
}

/** Returns how the names of an iteration's result files begin: "02_load". */
export function stagePrefix(sequence: number, stage: string): string {
  return `${String(sequence).padStart(2, '0')}_${safeName(stage)}`
}

/** Returns the error which says that results can't be written to `file`, and why. */
export function unwritableError(file: string, error: unknown): ResultsError {
  const why = error instanceof Error ? error.message : String(error)
  return new ResultsError(
    'RESULTS_UNWRITABLE',
    `Cannot write results to ${file} (${why}): choose another folder with --out`,
    { exitCode: 2, cause: error },
  )
}
