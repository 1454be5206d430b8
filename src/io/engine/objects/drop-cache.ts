/** Drops the cached pages of files before a stage, so that its first reads come from the storage. */

import { dirname } from 'node:path'
import type { Source } from '../../lanes/jobs.ts'
import { IoError } from '../../shared/errors.ts'
import type { Collection } from '../../shared/objects/collections.ts'
import { patternsOf } from '../../shared/objects/glob.ts'
import { numberAt } from '../../shared/objects/selection.ts'
import { transferOf } from '../../shared/operations.ts'
import { type Diagnostic, diagnostic } from '../../shared/results/diagnostics.ts'
import { supports } from '../../shared/schemes.ts'
import type { Containment, ExecuteWork } from '../../shared/types.ts'
import { parseUri } from '../../shared/uri.ts'
import { FileStore } from '../../stores/file.ts'
import { Folders } from '../../stores/folders.ts'
import { sleep } from '../../system/clock.ts'
import { encodeName } from '../../system/names.ts'
import { moduleAdvice, native } from '../../system/native.ts'
import { afterDrop } from '../meters/own-caches.ts'
import { linkedFile } from './listing.ts'
import type { ListJob } from './op-listing.ts'

/** Files that the C module gets at once. */
const FILES = 10_000
const POLL_MS = 5
/** Folders that stay open. */
const HELD_MAX = 128
/** Folders whose file system is looked up. */
const JUDGED_MAX = 32
const END = Buffer.of(0)

/** Waits until the files are written. Returns a warning if this isn't possible here; null otherwise. */
export async function dropCache(files: Iterable<string>, signal: AbortSignal): Promise<Diagnostic | null> {
  const library = native()
  if (library === null) {
    return diagnostic('CACHE_NOT_DROPPED', { reason: `that needs Paceline's own module (${moduleAdvice()})` })
  }
  let list: Buffer[] = []
  const drop = async (): Promise<void> => {
    if (library.drop(Buffer.concat(list)) !== 1) throw new IoError('FAILED', 'Could not drop cached files: no memory')
    list = []
    while (library.toDrop() > 0) await sleep(POLL_MS, signal)
  }
  const folders = new Set<string>()
  for (const file of files) {
    if (folders.size < JUDGED_MAX) folders.add(dirname(file))
    list.push(encodeName(file), END)
    if (list.length >= 2 * FILES) await drop()
  }
  await drop()
  return afterDrop(folders)
}

/** Lists and drops the files that no prepare stage names. It blocks the thread. */
export function dropListed({ ops, containment }: ListJob, signal: AbortSignal): Promise<Diagnostic | null> {
  return dropCache(listedToRead(ops, containment), signal)
}

/** Paths of the prepared files that a workload reads through the page cache. */
export function* preparedToRead(
  { ops }: ExecuteWork,
  { collections, sources }: { collections: readonly Collection[]; sources: readonly Source[] },
): Iterable<string> {
  for (const [position, source] of sources.entries()) {
    if (source.kind !== 'collections' || !isRead(ops[position])) continue
    for (const { collection, numbers } of source.parts) {
      const all = collections[collection]
      const bases = all?.bases.map((base) => (supports(base, 'pageCache') ? parseUri(base).path : null)) ?? []
      if (bases.every((base) => base === null)) continue
      for (let at = 0; at < numbers.count; at++) {
        const number = numberAt(numbers, at)
        const base = bases[all?.baseOf(number) ?? 0] ?? null
        if (base !== null) yield base + all?.pathOf(number)
      }
    }
  }
}

export function cachedPatterns(ops: ListJob['ops']): ReturnType<typeof patternsOf> {
  return ops
    .filter(isRead)
    .flatMap(patternsOf)
    .filter(({ folder }) => supports(folder, 'pageCache'))
}

function* listedToRead(ops: ListJob['ops'], containment: Containment): Iterable<string> {
  const folders = new Folders(containment, HELD_MAX)
  try {
    for (const { folder, prefix, rest, single } of cachedPatterns(ops)) {
      const root = parseUri(folder).path
      if (single) yield root + prefix
      else yield* listed(new FileStore(folder, folders), (name) => rest.test(name), root, containment)
    }
  } finally {
    folders.close()
  }
}

function* listed(
  store: FileStore,
  matches: (name: string) => boolean,
  root: string,
  containment: Containment,
): Iterable<string> {
  try {
    const links: string[] = []
    for (const names of store.walk('', links)) for (const name of names) if (matches(name)) yield root + name
    yield* links.filter(matches).flatMap((link) => linkedFile(root + link, containment) ?? [])
  } catch {
    // The stage lists them too, and reports what is wrong.
  }
}

export function isRead(entry: { readonly op: string } | undefined): boolean {
  return entry !== undefined && transferOf(entry.op) === 'get'
}
