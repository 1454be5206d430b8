/** The kernel's side of a FUSE mount, without a library: see fuse(4) and linux/fuse.h. It needs root. */

import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { writeSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { promisify } from 'node:util'
import { Worker } from 'node:worker_threads'

export const CALL = {
  LOOKUP: 1,
  FORGET: 2,
  GETATTR: 3,
  SETATTR: 4,
  MKDIR: 9,
  UNLINK: 10,
  RMDIR: 11,
  RENAME: 12,
  OPEN: 14,
  READ: 15,
  WRITE: 16,
  STATFS: 17,
  RELEASE: 18,
  FSYNC: 20,
  INIT: 26,
  OPENDIR: 27,
  READDIR: 28,
  RELEASEDIR: 29,
  CREATE: 35,
  INTERRUPT: 36,
  BATCH_FORGET: 42,
} as const

/** The body of an answer, or the number of an error. */
export type Answer = Buffer | number

export interface Arrival {
  readonly arrivedAt: number
  readonly bytes: Uint8Array
}

export interface Call {
  readonly arrivedAt: number
  readonly code: number
  readonly node: number
  readonly thread: number
  readonly body: Buffer
  answer(answer: Answer): void
}

const CALL_HEAD_BYTES = 40
const ANSWER_HEAD_BYTES = 16
/** The kernel splits larger reads and writes. */
export const TRANSFER_BYTES_MAX = 2 ** 20
const FEATURE = { BIG_WRITES: 1 << 5, ASYNC_DIO: 1 << 15, PARALLEL_DIROPS: 1 << 18, MAX_PAGES: 1 << 22 } as const
/** With the default of 12, the kernel would queue the reads of a loop device, and the log wouldn't show it. */
const BACKGROUND_MAX = 1024

/** Returns a function that unmounts. This thread answers the calls, so a synchronous call of its own in `folder` would hang. */
export async function mountFuse(
  folder: string,
  serve: (call: Call) => void,
  { servesOpens = false } = {},
): Promise<() => Promise<void>> {
  const device = await open('/dev/fuse', 'r+')
  const options = 'fd=3,rootmode=40000,user_id=0,group_id=0,allow_other'
  try {
    execFileSync('mount', ['-i', '-t', 'fuse', '-o', options, 'reference', folder], {
      stdio: ['ignore', 'ignore', 'pipe', device.fd],
    })
  } catch (error) {
    await device.close()
    throw error
  }

  const reader = new Worker(new URL('fuse-reader.ts', import.meta.url), { workerData: { fd: device.fd, servesOpens } })
  reader.on('message', (arrival: Arrival) => serve(callOf(arrival, device)))
  const ended = once(reader, 'exit')

  return async () => {
    await promisify(execFile)('umount', ['--force', '--lazy', folder])
    await ended
    await device.close()
  }
}

export function callOf({ arrivedAt, bytes }: Arrival, device: { readonly fd: number }): Call {
  const message = Buffer.from(bytes.buffer)
  return {
    arrivedAt,
    code: message.readUInt32LE(4),
    node: Number(message.readBigUInt64LE(16)),
    thread: message.readUInt32LE(32),
    body: message.subarray(CALL_HEAD_BYTES),
    answer(answer) {
      const body = typeof answer === 'number' ? Buffer.alloc(0) : answer
      const head = Buffer.alloc(ANSWER_HEAD_BYTES)
      head.writeUInt32LE(ANSWER_HEAD_BYTES + body.length, 0)
      head.writeInt32LE(typeof answer === 'number' ? -answer : 0, 4)
      message.copy(head, 8, 8, 16)
      try {
        if (device.fd >= 0) writeSync(device.fd, Buffer.concat([head, body]))
      } catch (error) {
        // After an unmount, nobody waits for the answer.
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      }
    },
  }
}

/** `struct fuse_init_out`, for version 7.31. */
export function initOut(): Buffer {
  const out = Buffer.alloc(64)
  out.writeUInt32LE(7, 0)
  out.writeUInt32LE(31, 4)
  out.writeUInt32LE(FEATURE.BIG_WRITES | FEATURE.ASYNC_DIO | FEATURE.PARALLEL_DIROPS | FEATURE.MAX_PAGES, 12)
  out.writeUInt16LE(BACKGROUND_MAX, 16)
  out.writeUInt16LE(BACKGROUND_MAX, 18)
  out.writeUInt32LE(TRANSFER_BYTES_MAX, 20)
  out.writeUInt16LE(TRANSFER_BYTES_MAX / 4096, 28)
  return out
}

export interface Inode {
  readonly node: number
  /** Null for a folder. */
  readonly size: number | null
}

/** Only this mount changes the files, so the kernel may keep what it knows of them. */
const VALID_SECONDS = 3600n

/** `struct fuse_attr`. */
function attributes({ node, size }: Inode): Buffer {
  const out = Buffer.alloc(88)
  out.writeBigUInt64LE(BigInt(node), 0)
  out.writeBigUInt64LE(BigInt(size ?? 0), 8)
  out.writeBigUInt64LE(BigInt(Math.ceil((size ?? 0) / 512)), 16)
  out.writeUInt32LE(size === null ? 0o40777 : 0o100666, 60)
  out.writeUInt32LE(1, 64)
  out.writeUInt32LE(4096, 80)
  return out
}

/** `struct fuse_attr_out`. */
export function attributesOut(inode: Inode): Buffer {
  const out = Buffer.alloc(16)
  out.writeBigUInt64LE(VALID_SECONDS, 0)
  return Buffer.concat([out, attributes(inode)])
}

/** `struct fuse_entry_out`. Without `keepsName`, the kernel looks the name up again at each use. */
export function entryOut(inode: Inode, keepsName: boolean): Buffer {
  const out = Buffer.alloc(40)
  out.writeBigUInt64LE(BigInt(inode.node), 0)
  out.writeBigUInt64LE(keepsName ? VALID_SECONDS : 0n, 16)
  out.writeBigUInt64LE(VALID_SECONDS, 24)
  return Buffer.concat([out, attributes(inode)])
}

const OPEN_FLAG = { DIRECT_IO: 1, PARALLEL_DIRECT_WRITES: 1 << 6 } as const

/** `struct fuse_open_out` of a file: it has no page cache, and from Linux 6.2 its writes needn't wait for each other. */
export function openOut({ hasParallelWrites = true } = {}): Buffer {
  const out = Buffer.alloc(16)
  out.writeUInt32LE(OPEN_FLAG.DIRECT_IO | (hasParallelWrites ? OPEN_FLAG.PARALLEL_DIRECT_WRITES : 0), 8)
  return out
}

/** `struct fuse_dirent`. A listing that ends with it continues after its node. */
export function folderEntry({ node, size }: Inode, name: string): Buffer {
  const length = Buffer.byteLength(name)
  const out = Buffer.alloc(24 + 8 * Math.ceil(length / 8))
  out.writeBigUInt64LE(BigInt(node), 0)
  out.writeBigUInt64LE(BigInt(node), 8)
  out.writeUInt32LE(length, 16)
  out.writeUInt32LE(size === null ? 4 : 8, 20)
  out.write(name, 24)
  return out
}

/** `struct fuse_statfs_out`, with a million free blocks and files. */
export function spaceOut(): Buffer {
  const out = Buffer.alloc(80)
  for (let at = 0; at < 40; at += 8) out.writeBigUInt64LE(1_000_000n, at)
  out.writeUInt32LE(4096, 40)
  out.writeUInt32LE(255, 44)
  out.writeUInt32LE(4096, 48)
  return out
}
