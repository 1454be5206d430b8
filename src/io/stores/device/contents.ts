/** Finds the signatures on a device, on its partitions, and on the disk that it is a part of. */

import { constants, openSync, readSync } from 'node:fs'
import { describeReason, messageOf } from '../../../shared/io-errors.ts'
import { pageAligned } from '../../system/direct-io.ts'
import { closingFile } from '../../system/disposables.ts'
import { otherPartitions, probe } from './blkid.ts'
import { partitionsOf, type Region } from './partitions.ts'
import { type ReadAt, type Signature, signaturesOf } from './signatures.ts'

export interface Contents {
  /** Also those on its partitions and on its disk. */
  readonly signatures: readonly Signature[]
  /** blkid isn't installed, so only the marks in signatures.ts were looked for. */
  readonly isCommonOnly?: boolean
  /** Why the signatures may be incomplete. Nothing is written then. */
  readonly probeFailure?: string
}

export interface Layout {
  readonly path: string
  readonly bytes: number
  readonly sectorBytes: number
  /** The partitions that the kernel knows. */
  readonly mapped: readonly (Region & { readonly name: string })[]
  /** For a partition. `path` is null if the disk has no name here, as in a container. */
  readonly disk: { readonly name: string; readonly path: string | null; readonly bytes: number } | null
}

/**
 * Reads a block device, and returns the signatures (file systems, RAID or LVM members, partition tables) on it, on its partitions and on
 * its disk. Throws a system error if the device itself can't be read.
 */
export function contentsOf({ path, bytes, sectorBytes, mapped, disk }: Layout): Contents {
  const failures: string[] = []
  let isCommonOnly = false
  const attempt = <Found>(ask: () => Found): Found | null => {
    try {
      return failures.length === 0 ? ask() : null
    } catch (error) {
      failures.push(messageOf(error))
      return null
    }
  }
  const signatures = reading(path, bytes, (read) => {
    // The first read waits for a disk that sleeps, for which blkid wouldn't have the time.
    const listed = partitionsOf(read, bytes, sectorBytes)
    const probed = attempt(() => probe(path, null))
    isCommonOnly = probed === null && failures.length === 0
    const unmapped = [...listed, ...(attempt(() => otherPartitions(path, probed ?? [])) ?? [])].filter(
      (one) => !mapped.some(({ offset, bytes: size }) => offset === one.offset && size === one.bytes),
    )
    const parts = [...mapped, ...unmapped.map((one) => ({ ...one, name: null }))].flatMap((part) => {
      const inPart: ReadAt = (offset, length) =>
        read(part.offset + offset, Math.max(0, Math.min(length, part.bytes - offset)))
      const found = signaturesOf(
        inPart,
        part.bytes,
        attempt(() => probe(path, part)),
      )
      // wipefs can't name a partition that isn't mapped, but it can remove the table.
      return part.name === null
        ? found.map((one) => ({ ...one, what: `${one.what} on the partition at byte ${part.offset}` }))
        : found.map((one) => located(one, part.name))
    })
    return [...signaturesOf(read, bytes, probed), ...parts]
  })
  if (disk !== null) {
    try {
      const place = disk.path
      if (place === null) throw new Error('it has no name in /dev. In a container, pass it in too')
      const found = reading(place, disk.bytes, (read) =>
        signaturesOf(
          read,
          disk.bytes,
          attempt(() => probe(place, null)),
        ),
      )
      // A write to a partition leaves the table alone.
      signatures.push(...found.flatMap((one) => (one.what.includes('partition table') ? [] : located(one, disk.name))))
    } catch (error) {
      failures.push(`its disk /dev/${disk.name} can't be read: ${describeReason(error)}`)
    }
  }
  return { signatures, isCommonOnly, ...(failures[0] === undefined ? {} : { probeFailure: failures[0] }) }
}

const located = (one: Signature, name: string): Signature => ({
  ...one,
  what: `${one.what} on ${name}`,
  on: `/dev/${name}`,
})

/** Signatures are read in blocks of this size, so that a device needs about ten reads. */
const WINDOW_BYTES = 256 * 1024
let window: Buffer | undefined

/** Reads directly, because the page cache doesn't have what other hosts or mounted partitions have written. */
function reading<Found>(place: string, bytes: number, look: (read: ReadAt) => Found): Found {
  window ??= pageAligned(WINDOW_BYTES)
  const buffer = window
  const blocks = new Map<number, Uint8Array>()
  using opened = closingFile(openSync(place, constants.O_RDONLY | constants.O_DIRECT))
  return look((offset, length) => {
    const first = offset - (offset % WINDOW_BYTES)
    if (first >= bytes) return new Uint8Array()
    const block =
      blocks.get(first) ?? new Uint8Array(buffer.subarray(0, readSync(opened.fd, buffer, 0, WINDOW_BYTES, first)))
    blocks.set(first, block)
    return block.subarray(offset - first, offset + length - first)
  })
}
