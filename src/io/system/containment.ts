/**
 * Decides which places this node may use. The operator sets them, not the plan. Paths are resolved before they are checked.
 *
 * With `--allow`, a node may use only the places named there, and may destroy any data in them. Without it (`isDefault`), a node has the
 * default folders and may only destroy what the plan owns; if it was started for one plan, it also has that plan's places (`planPlaces`).
 */

import { existsSync, lstatSync, readdirSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { IoError, orElse } from '../../shared/io-errors.ts'
import { kindOf } from '../../shared/schemes.ts'
import { devicePath, resolvePath } from '../../shared/system/paths.ts'
import { isLocal, parseUri } from '../../shared/uri.ts'
import type { Containment } from '../../work/types.ts'

/**
 * Resolves the operator's `--allow` prefixes (URIs or absolute paths). The default is a `paceline` folder in the temp directory
 * and one in the working directory. `file:` prefixes allow `direct:` too, because it is the same storage.
 * Throws IoError BAD_URI for an invalid prefix.
 */
export function resolveContainment(prefixes: readonly string[], allowExec: boolean): Containment {
  if (prefixes.length === 0) return { allow: defaultPrefixes(), allowExec, isDefault: true }
  return { allow: prefixes.map(resolvePrefix), allowExec }
}

function resolvePrefix(prefix: string): string {
  const { scheme, path: place } = parseUri(prefix.startsWith('/') ? `file://${prefix}` : prefix)
  return isLocal(scheme) ? `file://${resolvePath(place)}` : `${scheme}://${place.replace(/\/+$/, '')}`
}

/**
 * Returns the permissions for the plan of a user who started this node for it. Commands are always allowed. Unless the user has named
 * places with `--allow`, the plan's places (`named`) are added too. The plan may still only destroy what it owns.
 */
export function allowPlan(containment: Containment, named: readonly string[]): Containment {
  if (containment.isDefault !== true) return { ...containment, allowExec: true }
  const planPlaces = named.map(resolvePrefix)
  return { ...containment, allow: [...containment.allow, ...planPlaces], allowExec: true, planPlaces }
}

/**
 * Returns the permissions with these URIs allowed too, for a stage that only reads them, such as the objects of a log. Returns them
 * unchanged unless `allowPlan` has added the plan's places, because only then has the user allowed what the plan names.
 */
export function allowReads(containment: Containment, uris: readonly string[]): Containment {
  if (containment.planPlaces === undefined) return containment
  return { ...containment, allow: [...containment.allow, ...uris.map(resolvePrefix)] }
}

function defaultPrefixes(): string[] {
  const folders = [os.tmpdir(), process.cwd()].map((folder) => path.join(resolvePath(folder), 'paceline'))
  // Other users can write to the temp directory: a link that they put there must not allow more.
  return folders.filter((folder) => !isLink(folder)).map((folder) => `file://${folder}`)
}

const isLink = (place: string): boolean => orElse(() => lstatSync(place).isSymbolicLink(), false)

/**
 * Returns a containment that allows only these places; local ones only if they were allowed before. A cleanup then can't delete anywhere
 * else, even if links have changed.
 */
export function narrowed(containment: Containment, places: readonly string[]): Containment {
  const allow = places.filter(
    (place) => !place.startsWith('file://') || allowedRoot(containment, place.slice('file://'.length)) !== null,
  )
  return { ...containment, allow, ownOnly: true }
}

/** Returns the `file://` URI that a local URI leads to now, with links resolved. Other URIs are returned as they are. */
export function resolveUri(uri: string): string {
  const { scheme, path: place } = parseUri(uri)
  return isLocal(scheme) ? `file://${resolvePath(place)}` : uri
}

/** The allowed folder that contains a resolved path, or null. */
export function allowedRoot(containment: Containment, resolved: string): string | null {
  const roots = containment.allow.flatMap((prefix) =>
    prefix.startsWith('file://') ? prefix.slice('file://'.length) : [],
  )
  return roots.find((root) => root === '/' || resolved === root || resolved.startsWith(`${root}/`)) ?? null
}

/** Throws IoError BAD_URI, or NOT_ALLOWED with the flag to add, unless this node may use a URI. `null:` is always allowed. */
export function checkAllowed(uri: string, containment: Containment): void {
  const { scheme, path: place } = parseUri(uri)
  if (scheme === 'null') return
  if (isLocal(scheme)) {
    const resolved = resolvePath(place)
    if (allowedRoot(containment, resolved) !== null) return
    checkNotBelowDevice(uri, resolved)
    throw refusal(uri, `file://${resolved}`, containment)
  }
  // Object keys have no links, but a proxy in front of the storage may resolve `..`.
  if (place.split('/').includes('..')) throw new IoError('NOT_ALLOWED', `${uri} is not allowed: it contains ".."`)
  const allowed = containment.allow.some(
    (root) => root === `${scheme}://` || `${scheme}://${place}/`.startsWith(`${root}/`),
  )
  if (!allowed) throw refusal(uri, uri, containment)
}

/** Throws IoError NOT_ALLOWED if a path uses a raw device as a folder. No `--allow` would help with that. */
export function checkNotBelowDevice(uri: string, resolved = resolvePath(parseUri(uri).path)): void {
  const isDevice = (place: string): boolean =>
    orElse(() => lstatSync(place, { throwIfNoEntry: false })?.isBlockDevice() === true, false)
  let device = uri.endsWith('/') ? resolved : path.dirname(resolved)
  while (device !== '/' && !isDevice(device)) device = path.dirname(device)
  if (device === '/') return
  const advice = `To measure it, make ${device} the target, and use read and write`
  throw new IoError('NOT_ALLOWED', `Cannot use ${uri} as a folder: it leads to the block device ${device}. ${advice}`)
}

/** Tells whether this node may use a URI. */
export function isAllowed(uri: string, containment: Containment): boolean {
  try {
    checkAllowed(uri, containment)
    return true
  } catch {
    return false
  }
}

/**
 * Tells whether a path below /dev is a place for ordinary files, as /dev/shm is: its nearest existing folder is on another file system than
 * /dev, or holds only files and folders. False for /dev itself, /dev/disk and paths outside /dev.
 */
export function isOrdinaryFolder(place: string): boolean {
  let folder = place
  while (folder !== '/' && !existsSync(folder)) folder = path.dirname(folder)
  const isMounted = (): boolean => lstatSync(folder).isDirectory() && lstatSync(folder).dev !== lstatSync('/dev').dev
  const hasOnlyFiles = (): boolean =>
    readdirSync(folder, { withFileTypes: true }).every((one) => one.isFile() || one.isDirectory())
  return /^\/dev\/(?!disk(\/|$))/.test(folder) && orElse(() => isMounted() || hasOnlyFiles(), false)
}

/** For a folder that is to be changed: throws IoError NOT_ALLOWED if it leads into /dev. Ordinary folders such as /dev/shm pass. */
export function checkOutsideDev(uri: string): void {
  const place = kindOf(uri) === 'files' ? devicePath(resolveUri(uri)) : null
  if (place === null || isOrdinaryFolder(place)) return
  checkNotBelowDevice(uri)
  const advice = 'To measure a raw device, make it the target, and use read and write'
  throw new IoError(
    'NOT_ALLOWED',
    `Cannot use ${uri} as a folder: Paceline creates and deletes nothing in /dev. ${advice}`,
  )
}

/** Data that a stage would destroy although the plan doesn't own it. `what` is a sentence without its full stop. */
export interface Loss {
  readonly uri: string
  readonly what: string
  /** The place that the advice names, if the stage needs more than `uri`. */
  readonly needs?: string
}

/** Tells whether the user has allowed a stage to destroy this data. Only `--allow` does that, and it limits the stage to its places. */
export function mayLose({ uri }: Loss, { isDefault }: Containment): boolean {
  return isDefault !== true || kindOf(uri) === 'nothing'
}

/** Throws IoError NOT_ALLOWED, with the `--allow` flags to add, unless the user has allowed a stage to destroy this data. */
export function checkLoss(loss: Loss, containment: Containment): void {
  if (mayLose(loss, containment)) return

  const { uri, what, needs } = loss
  const { planPlaces } = containment
  if (kindOf(uri) === 'files') checkNotBelowDevice(uri)
  // With --allow, only the places named there may be used. So the advice also names those that are allowed without it.
  const named = planPlaces ?? containment.allow.filter((place) => isAllowed(uri, { allow: [place], allowExec: false }))
  const wanted = [...(needs === undefined ? [] : [needs]), ...named]
  const isCovered = isAllowed(uri, { allow: wanted, allowExec: false })
  const flags = [...new Set([...(isCovered ? [] : [resolveUri(uri)]), ...wanted])].map((place) => `--allow ${place}`)
  const how = planPlaces === undefined ? 'restart this node with' : 'add'
  throw new IoError('NOT_ALLOWED', `${what}. If that is what you want, ${how} ${flags.join(' ')}`)
}

/** Returns the IoError NOT_ALLOWED for a URI outside the allowed places. `place`: where the URI leads, with links resolved. */
export function refusal(uri: string, place: string, { ownOnly = false }: Containment): IoError {
  const text = ownOnly
    ? `${uri} now leads to ${place}, where this plan created nothing. A link was added or changed; nothing was deleted there.`
    : `This node isn't allowed to use ${uri}. Restart it with --allow ${place}`
  return new IoError('NOT_ALLOWED', text)
}

/** Throws IoError NOT_ALLOWED if the operator doesn't allow commands. */
export function checkExecAllowed(command: string, containment: Containment): void {
  if (containment.allowExec) return
  throw new IoError('NOT_ALLOWED', `This node isn't allowed to run commands (${command}). Restart it with --allow-exec`)
}
