/** Whether large direct blocks on a local disk had huge pages, which can make them several times faster than those of fio. */

import { isOwnOp, isWorkload } from '../../work/lanes/lane-plan.ts'
import { movesData } from '../../work/operations.ts'
import type { OpStats } from '../../work/types.ts'
import { readTextOrEmpty } from '../system/cpu.ts'
import type { Job } from './jobs.ts'
import { isLocalDisk } from './rings.ts'

const LARGE_BYTES = 64 * 1024

/**
 * Tells whether the stage moved large blocks on a local disk, and the kernel really gave the lanes' buffers huge pages, which it needn't do
 * when asked. Call it after the load, while the lanes still have their buffers.
 */
export function hasHugeBuffers({ work, context }: Job): boolean {
  const ops = isWorkload(work) ? work.ops.filter((op) => isOwnOp(op, context) && movesData(op.op)) : []
  const large = ops.filter((op) => (op.blockBytes ?? op.rangeBytes ?? op.callBytes ?? LARGE_BYTES) >= LARGE_BYTES)
  return large.some(({ uris }) => uris.some(isLocalDisk)) && showsHugeBuffer(readTextOrEmpty('/proc/self/smaps'))
}

/**
 * Tells whether the text of /proc/self/smaps shows a lane's buffer that has huge pages. Only the buffers of lanes have both flags: `hg` for
 * MADV_HUGEPAGE, and `dc` for MADV_DONTFORK.
 */
export function showsHugeBuffer(smaps: string): boolean {
  const mappings = smaps.matchAll(/^AnonHugePages: +(\d+).*?^VmFlags:([^\n]*)/gms)
  return mappings.some(([, kib, flags = '']) => Number(kib) > 0 && flags.includes(' hg') && flags.includes(' dc'))
}

/** Tells whether any kind of operation moved at least 64 KiB on average. For whole files, only the results say how large they were. */
export function hasLargeTransfers(stats: readonly OpStats[]): boolean {
  return stats.some(({ count, bytes }) => count > 0 && bytes / count >= LARGE_BYTES)
}
