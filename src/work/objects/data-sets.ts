/**
 * A data set is a folder whose prepared objects outlive the runs that use them. Each size and kind of contents has a subfolder, such as
 * `kept-1GiB/`. The names alone say what belongs to the set, so it needs no list that a crash could leave wrong. Pure.
 */

import { parentFolderOf } from './collections.ts'
import type { Owned } from './ownership.ts'

export const KEPT_START = 'kept-'
/** Ends the name of a subfolder in which each agent has a folder of its own. */
export const PER_AGENT_END = '-per-agent'

const SUBFOLDER = String.raw`${KEPT_START}\w[\w-]*`
const AGENT_FOLDER = `${SUBFOLDER}${PER_AGENT_END}/[^/]+`
const KEPT_BASE = new RegExp(`(^|/)${SUBFOLDER}/?$`)
const KEPT_FOLDER = new RegExp(`^(${SUBFOLDER}|${AGENT_FOLDER})/$`)
const KEPT_OBJECT = new RegExp(String.raw`^(${SUBFOLDER}|${AGENT_FOLDER})/prepared-\d{8,}\.dat$`)

/** What a data set has below its folder. Everything else there is foreign. */
export const KEPT: Required<Owned> = {
  start: KEPT_START,
  hasObject: (path) => KEPT_OBJECT.test(path),
  hasFolder: (path) => KEPT_FOLDER.test(path),
}

/** Tells whether a `base_uri` ends in a folder like `kept-1GiB/`, which is a subfolder of a data set whose objects outlive the run. */
export function isKeptBase(base: string): boolean {
  return KEPT_BASE.test(base)
}

/** Returns the folder of the data set that has the subfolder `base`, which must end with a slash. */
export function dataSetOf(base: string): string {
  return parentFolderOf(base)
}
