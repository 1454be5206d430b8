/**
 * Remembers on this host the files with a user's own names that fio has created and left, so that the next run may overwrite them without
 * `--allow`. If the record can't be kept, as without a writable home, that run needs the flag.
 */

import { readFileSync, type Stats } from 'node:fs'
import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { homedir, hostname } from 'node:os'
import path from 'node:path'
import { orElse } from '../../../shared/io-errors.ts'
import { sha256 } from '../../../shared/sha256.ts'
import { type FilesEnd, hasChanged } from '../../../work/kinds/fio/ends.ts'

const KEPT_MS = 90 * 24 * 3600_000

function recordFolder(): string {
  return path.join(process.env.XDG_CACHE_HOME || path.join(homedir(), '.cache'), 'paceline', 'fio-files')
}

/** Each file has its own record, because several agents write at once. Hosts may share a home. */
function recordOf(file: string): string {
  return path.join(recordFolder(), sha256(`${hostname()} ${file}`))
}

/** Tells whether an earlier run has left this file, and it hasn't changed since. */
export function isKeptFile(file: string, stats: Stats): boolean {
  return orElse(() => {
    const [size = Number.NaN, time = Number.NaN] = readFileSync(recordOf(file), 'utf8').split(' ').map(Number)
    return Number.isFinite(time) && !hasChanged(stats, { from: time, until: time, sizes: [size] })
  }, false)
}

/** Records those of these files that are still as fio has left them, and forgets old records. `ends`: by folder. */
export async function keepFiles(files: Iterable<string>, ends: ReadonlyMap<string, FilesEnd>): Promise<void> {
  let hasRecords = false
  for (const file of files) {
    const end = ends.get(path.dirname(file))
    const stats = end && (await stat(file).catch(() => undefined))
    if (end === undefined || !stats?.isFile() || hasChanged(stats, end)) continue

    await mkdir(recordFolder(), { recursive: true, mode: 0o700 })
    await writeFile(recordOf(file), `${stats.size} ${stats.mtimeMs}`, { mode: 0o600 })
    hasRecords = true
  }
  if (hasRecords) await forgetOld()
}

async function forgetOld(): Promise<void> {
  for (const name of await readdir(recordFolder())) {
    const record = path.join(recordFolder(), name)
    if ((await stat(record)).mtimeMs < Date.now() - KEPT_MS) await rm(record, { force: true })
  }
}
