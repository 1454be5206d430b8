/**
 * The guard for all that writes to a block device, which is the engine or fio. Linux gives the exclusive open to one process only. So the agent that has it also locks a
 * range whose length stands for its run. Other agents of that run on this host find the lock in /proc/locks and write too, and one of
 * them takes over when that agent has finished or is killed.
 */

import { closeSync, constants, openSync, readFileSync, statSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { codeOf, IoError, orElse } from '../../../shared/io-errors.ts'
import { localPath } from '../../../shared/schemes.ts'
import { devicePath } from '../../../shared/system/paths.ts'
import { hashText } from '../../../work/random.ts'
import type { Containment } from '../../../work/types.ts'
import { allowedRoot, isAllowed } from '../../system/containment.ts'
import { moduleAdvice, native } from '../../system/native.ts'
import { systemError } from '../../system/system-error.ts'
import { type Device, describeDevice, deviceNumberAt, lookAtDevice, openFailure } from './device.ts'

export interface HeldDevice {
  readonly device: Device
  /** Aborted with an IoError if another program got the device while it passed between two agents. Stop writing then. */
  readonly lost: AbortSignal
  release(): void
}

/** udev opens a device for a moment after each writer, and an agent needs a moment between its open and its lock. */
const BUSY_TRIES = 80
const BUSY_PAUSE_MS = 25
/** How often an agent looks whether the holder is still there. */
const WATCH_MS = 100

/** An earlier stage of the plan may have written to the device. */
const UNTOUCHED = 'This stage has written nothing to it'

/** Like `lookAtDevice`, but it throws IoError NOT_ALLOWED if this node may not read the device. */
export function allowedDevice(uri: string, containment: Containment): Device {
  if (isAllowed(uri, containment)) return lookAtDevice(uri)
  const place = devicePath(uri) ?? localPath(uri)
  throw new IoError(
    'NOT_ALLOWED',
    `This node isn't allowed to use the device ${place}. ${UNTOUCHED}. If plans may read it and destroy its data, restart it with --allow ${place}`,
  )
}

/** Who writes. fio jobs were released with a wider consent than the engine has. */
export type Writer = 'engine' | 'fio'

/** The operator must name exactly this device. For fio, a folder above a device without signatures is enough. A plan's word never is. */
function mayWrite({ path, signatures }: Device, containment: Containment, writer: Writer): boolean {
  if (containment.isDefault === true) return false
  if (containment.allow.includes(`file://${path}`)) return true
  return writer === 'fio' && signatures.length === 0 && allowedRoot(containment, path) !== null
}

/** Throws IoError IN_USE if the system shows that something uses the device. */
export function checkUnused(device: Device): void {
  if (device.uses.length === 0) return
  throw new IoError(
    'IN_USE',
    `The device ${device.path} is in use: ${device.uses.join(', and ')}. ${UNTOUCHED}. Choose another device, or end that use`,
  )
}

/** Like `checkUnused`, but a short exclusive open also finds mounts in other namespaces. Call it before any agent holds the device. */
export function checkUnclaimed(device: Device): void {
  checkUnused(device)
  const fd = claim(device, false)
  if (fd === null) throw busy(device, `. ${UNTOUCHED}`)
  unclaim(fd)
}

function busy({ path }: Device, more = ''): IoError {
  const why = 'It may be mounted in a container, or another program or run may have it'
  return new IoError('IN_USE', `The device ${path} is in use: it can't be opened exclusively. ${why}${more}`)
}

/**
 * Checks that a device may be overwritten: nothing uses it, as far as this host and its file system say, it isn't part of a volume group, array or pool, its signatures could be read,
 * and `--allow` names exactly this device. Throws IoError IN_USE, NOT_WRITABLE or NOT_ALLOWED. Pure.
 * `writer`: the program that will write. For `fio`, it is also enough that `--allow` names a folder above a device without signatures.
 */
export function checkWritable(device: Device, containment: Containment, writer: Writer = 'engine'): void {
  checkUnused(device)
  const member = device.signatures.find(({ isMember }) => isMember)
  if (member !== undefined) {
    const place = member.on ?? device.path
    const other =
      member.isUnconfirmed === true
        ? `. If wipefs doesn't know it, erase all data with "blkdiscard --zeroout ${place}"`
        : ''
    throw new IoError(
      'IN_USE',
      `${describeDevice(device)}. Paceline never writes to a part of a volume group, array or pool, which another host may be using. ${UNTOUCHED}. ` +
        `If nobody needs it any more, remove that signature with "wipefs --all ${place}"${other}`,
    )
  }
  const mounted = device.signatures.find(({ isInUse }) => isInUse)
  if (mounted !== undefined) {
    throw new IoError(
      'IN_USE',
      `${describeDevice(device)}. That file system says that it is in use: another host has mounted it, or it wasn't unmounted cleanly. ${UNTOUCHED}. ` +
        `Unmount it there. If nobody needs it any more, remove its signature with "wipefs --all ${mounted.on ?? device.path}"`,
    )
  }
  if (device.probeFailure !== undefined) {
    throw new IoError(
      'NOT_WRITABLE',
      `The signatures of the device ${device.path} can't be checked, because ${device.probeFailure}. ${UNTOUCHED}. Nothing is written until that works`,
    )
  }
  if (mayWrite(device, containment, writer)) return
  throw new IoError(
    'NOT_ALLOWED',
    `${describeDevice(device)}. ${UNTOUCHED}. Writing destroys the data there, so the command that starts the agents must allow exactly this device. If that is what you want, ` +
      `add --allow ${device.path}`,
  )
}

/**
 * Checks the rules of `checkWritable` for `writer`, and opens the device exclusively, which keeps mounts and other runs away until
 * `release`. Agents of the same `run` on this host share it. Call it before any write. `target`: a URI, or a device that was just
 * inspected. Throws IoError.
 */
export async function holdDevice(
  target: Device | string,
  containment: Containment,
  run: string,
  writer?: Writer,
): Promise<HeldDevice> {
  const device = typeof target === 'string' ? allowedDevice(target, containment) : target
  checkWritable(device, containment, writer)
  // The length of the lock stands for the run.
  const lockBytes = 2 + hashText(run)
  const [lost, released] = [new AbortController(), new AbortController()]
  // Null while another agent of the run holds the device.
  let fd = await openOrShare(device, lockBytes, released.signal, `. ${UNTOUCHED}`)
  const takeOverLater = async (): Promise<void> => {
    while (fd === null) {
      await sleep(WATCH_MS, null, { signal: released.signal, ref: false })
      fd = await openOrShare(device, lockBytes, released.signal)
    }
    if (released.signal.aborted) release()
  }
  const release = (): void => {
    released.abort()
    if (fd !== null) unclaim(fd)
    fd = null
  }
  takeOverLater().catch((error: unknown) => released.signal.aborted || lost.abort(error))
  return { device, lost: lost.signal, release }
}

/** Opens the device exclusively. Null if another agent of the run has done that. `more`: a sentence for the refusal. */
async function openOrShare(device: Device, lockBytes: number, signal: AbortSignal, more = ''): Promise<number | null> {
  for (let tries = 0; tries < BUSY_TRIES; tries++) {
    const fd = openExclusively(device)
    if (fd !== null) {
      native()?.lock(fd, 1, lockBytes)
      return fd
    }
    if (isHeldByRun(device, lockBytes)) return null
    await sleep(BUSY_PAUSE_MS, null, { signal })
  }
  throw busy(device, `${more}. Agents on one host can only share a device if they have the C module and the same /dev`)
}

/** Opens the device with O_EXCL. Null if it is busy. Close it with `unclaim`. */
function claim(device: Device, writes: boolean): number | null {
  const { O_RDWR, O_RDONLY, O_EXCL, O_NOFOLLOW } = constants
  const library = native()
  // Deno takes O_EXCL as the wish for a new file.
  if (library === null && 'Deno' in globalThis) {
    throw new IoError(
      'NOT_WRITABLE',
      `Deno can only open ${device.path} exclusively with the C module: ${moduleAdvice()}`,
    )
  }
  try {
    if (library === null) return openSync(device.path, (writes ? O_RDWR : O_RDONLY) | O_EXCL | O_NOFOLLOW)
    const fd = library.claim(writes ? 1 : 0, Buffer.from(`${device.path}\0`))
    if (fd < 0) throw systemError(-fd, 'open', device.path)
    return fd
  } catch (error) {
    if (codeOf(error) === 'EBUSY') return null
    throw openFailure(writes ? 'NOT_WRITABLE' : 'NOT_REACHABLE', writes ? 'write to' : 'read', device.path, error)
  }
}

function unclaim(fd: number): void {
  const library = native()
  if (library === null) closeSync(fd)
  else library.unclaim(fd)
}

/** Like `claim` for writing, but it throws if the device is read-only, or no longer the one that was inspected. */
function openExclusively(device: Device): number | null {
  // Linux opens a read-only device for writing, and only refuses the writes.
  if (orElse(() => readFileSync(`/sys/dev/block/${device.number}/ro`, 'utf8').trim() === '1', false)) {
    throw new IoError('NOT_WRITABLE', `The device ${device.path} is read-only. Only reads are possible there`)
  }
  const fd = claim(device, true)
  if (fd === null || deviceNumberAt(device.path) === device.number) return fd
  unclaim(fd)
  throw new IoError('NOT_WRITABLE', `The device ${device.path} was replaced by another one`)
}

/** A line of /proc/locks ends with the file as `00:05:117`, and the first and last byte of the range. */
function isHeldByRun({ path }: Device, lockBytes: number): boolean {
  return orElse(
    () => readFileSync('/proc/locks', 'utf8').includes(`:${statSync(path).ino} 0 ${lockBytes - 1}\n`),
    false,
  )
}
