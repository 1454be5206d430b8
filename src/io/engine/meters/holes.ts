/** Looks for blocks that were never written. The file system answers reads of them with zeros, and the device does nothing. */

import { constants } from 'node:fs'
import { type FileHandle, open, stat } from 'node:fs/promises'
import { PAGE_BYTES } from '../../../work/limits.ts'
import { pageAligned } from '../../system/direct-io.ts'
import { ownReadBytes } from './traffic.ts'

/** Blocks that are looked at in each file, evenly spread. */
const BLOCKS = 8
/** A file counts as sparse if this many of them are holes. */
const HOLES_MIN = 2
const SECTOR_BYTES = 512

/**
 * Returns the first of these files that is sparse, judging by a few sample blocks; null if none is. Files that can't be read are skipped.
 * `isOnDisk`: the kernel counts what this process reads from their device, so blocks that were only allocated, as by fallocate, count as
 * holes too.
 */
export async function findSparseFile(files: readonly string[], isOnDisk: boolean): Promise<string | null> {
  for (const file of files) {
    // The stage may have deleted it.
    if (await isSparse(file, isOnDisk).catch(() => false)) return file
  }
  return null
}

async function isSparse(file: string, isOnDisk: boolean): Promise<boolean> {
  const stats = await stat(file)
  const pages = Math.floor(stats.size / PAGE_BYTES)
  const hasFewBlocks = stats.blocks * SECTOR_BYTES < stats.size / 2
  if (!stats.isFile() || pages === 0 || !(hasFewBlocks || isOnDisk)) return false
  const offsets = Array.from({ length: BLOCKS }, (_, at) => Math.floor(((at + 0.5) * pages) / BLOCKS) * PAGE_BYTES)
  // A compressed file has few blocks too, but doesn't consist of zeros.
  const zeros = await blocksOf(file, 0, offsets, async (handle, offset) => {
    const { buffer } = await handle.read(Buffer.alloc(PAGE_BYTES), 0, PAGE_BYTES, offset)
    return buffer.every((byte) => byte === 0)
  })
  if (zeros.length < HOLES_MIN || hasFewBlocks) return zeros.length >= HOLES_MIN
  // Zeros that were written come from the device.
  const page = pageAligned(PAGE_BYTES)
  const holes = await blocksOf(file, constants.O_DIRECT, zeros, async (handle, offset) => {
    const before = ownReadBytes()
    await handle.read(page, 0, PAGE_BYTES, offset)
    return ownReadBytes() === before
  })
  return holes.length >= HOLES_MIN
}

/** The offsets that pass the test, one after another. */
async function blocksOf(
  file: string,
  flags: number,
  offsets: readonly number[],
  test: (handle: FileHandle, offset: number) => Promise<boolean>,
): Promise<number[]> {
  await using handle = await open(file, constants.O_RDONLY | flags)
  const passed: number[] = []
  for (const offset of offsets) if (await test(handle, offset)) passed.push(offset)
  return passed
}
