/** Finds data sets by their names, for a cleanup that may have got a wrong one. Nothing blocks the thread. */

import { opendir, readdir } from 'node:fs/promises'
import { isFolderGone } from '../../shared/io-errors.ts'
import { asFolder, isRemote, parseUri } from '../../shared/uri.ts'
import { isKeptBase, KEPT } from '../../work/objects/data-sets.ts'
import type { StoreOptions } from '../../work/types.ts'
import { checkAllowed } from '../system/containment.ts'
import { closing } from '../system/disposables.ts'
import type { HttpStore } from './http/store.ts'
import { openForFewRequests, type StorageAccess, settingsFor } from './remote.ts'

/** A search for other data sets gives up after this many folders, or pages of a listing. */
const FOLDERS_MAX = 1000
const PAGES_MAX = 50
/** Sorts right after a slash. */
const PAST_FOLDER = '0'

/** Whether the folder has any part of a data set. Throws if that is unknown. */
export async function isDataSet(uri: string, access: StorageAccess, options: StoreOptions = {}): Promise<boolean> {
  checkAllowed(uri, access.containment)
  if (!isRemote(uri)) return await hasKeptFolder(parseUri(uri).path)

  return await withBucket(uri, access, options, async (store) => {
    for await (const names of store.walk(KEPT.start)) if (names.some(KEPT.hasObject)) return true
    return false
  })
}

/**
 * Returns the names of the subfolders of `uri` that contain a data set (prepared objects that are kept for later runs). In a large folder,
 * the search stops early and may miss some. Throws if the folder can't be listed.
 */
export async function dataSetsIn(uri: string, access: StorageAccess, options: StoreOptions = {}): Promise<string[]> {
  checkAllowed(uri, access.containment)
  if (isRemote(uri)) return await withBucket(uri, access, options, dataSetsInBucket)

  const parent = asFolder(parseUri(uri).path)
  const folders = (await readdir(parent, { withFileTypes: true })).filter((entry) => entry.isDirectory())
  const names: string[] = []
  for (const { name } of folders.slice(0, FOLDERS_MAX)) {
    // Other folders may be private.
    if (await hasKeptFolder(parent + name).catch(() => false)) names.push(name)
  }
  return names.sort()
}

async function hasKeptFolder(folder: string): Promise<boolean> {
  try {
    for (const name of (await readdir(folder)).filter(isKeptBase)) {
      if (!(await hasOnlyForeign(asFolder(folder), `${name}/`))) return true
    }
    return false
  } catch (error) {
    if (isFolderGone(error)) return false
    throw error
  }
}

/** Other people's files keep a subfolder after its deletion. An empty one is still ours to remove. */
async function hasOnlyForeign(dataSet: string, subfolder: string): Promise<boolean> {
  let hasForeign = false
  for await (const entry of await opendir(dataSet + subfolder)) {
    const name = subfolder + entry.name
    if (KEPT.hasObject(name)) return false
    if (entry.isDirectory() && KEPT.hasFolder(`${name}/`) && !(await hasOnlyForeign(dataSet, `${name}/`))) return false
    hasForeign = true
  }
  return hasForeign
}

/** Each listing starts after the folder in which the last page has ended. */
async function dataSetsInBucket(store: HttpStore): Promise<string[]> {
  const found = new Set<string>()
  let after = ''
  for (let pages = 0; pages < PAGES_MAX; pages++) {
    const names = await firstPage(store, after)
    for (const name of names) {
      const cut = name.indexOf('/')
      if (cut > 0 && KEPT.hasObject(name.slice(cut + 1))) found.add(name.slice(0, cut))
    }

    // Azure ignores `after`, and sends the same page again.
    const last = names.at(-1) ?? ''
    if (last <= after) break
    after = last.replace(/\/.*/s, PAST_FOLDER)
  }
  return [...found].sort()
}

async function firstPage(store: HttpStore, after: string): Promise<readonly string[]> {
  for await (const { names } of store.entries({ start: '', after })) if (names.length > 0) return names
  return []
}

async function withBucket<T>(
  uri: string,
  access: StorageAccess,
  options: StoreOptions,
  use: (store: HttpStore) => Promise<T>,
): Promise<T> {
  using remote = closing(await openForFewRequests(await settingsFor([uri], access, options)))
  return await use(remote.open(asFolder(uri)))
}
