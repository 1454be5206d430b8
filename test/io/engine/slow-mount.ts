/**
 * A file system whose reads and writes take long: a FUSE server without asynchronous direct I/O, in a process of its own. It mounts
 * itself on the folder in its first argument and serves FILES files there. New files can be written, but nothing is kept. When its
 * standard input closes, it unmounts and prints how many reads and writes it had at the same time, at most. Needs root.
 *
 * --together N: it holds the first reads and writes until N have arrived, however late the last one comes.
 * --hangs-at CALL: it suspends itself at the first such call.
 * --sync-ms N: each sync takes this long.
 * --names N: listings show this many names, and take TRANSFER_MS for each 100.
 * --hangs-in CALL: it answers no such call, prints a line for each, and serves all others.
 */

import { execFileSync, spawnSync } from 'node:child_process'
import { openSync, read, writeSync } from 'node:fs'
import process from 'node:process'
import { parseArgs } from 'node:util'

const FILES = 16
/** So large that lanes choose different pages: the kernel asks only once for each. */
const FILE_BYTES = 2 ** 30
const TRANSFER_MS = 40
/** They fit into one page. */
const NAMES_AT_ONCE = 100
/** When it stops waiting for transfers that come one after another, ms. */
const TOGETHER_MS_MAX = 20_000

/** Opcodes of fuse(4). */
const CALL = {
  LOOKUP: 1,
  FORGET: 2,
  GETATTR: 3,
  OPEN: 14,
  READ: 15,
  WRITE: 16,
  STATFS: 17,
  RELEASE: 18,
  FSYNC: 20,
  FLUSH: 25,
  INIT: 26,
  OPENDIR: 27,
  READDIR: 28,
  RELEASEDIR: 29,
  CREATE: 35,
  INTERRUPT: 36,
  BATCH_FORGET: 42,
} as const
const FOPEN_KEEP_CACHE = 2
const ENOENT = 2
const ENOSYS = 38
const HEADER_BYTES = 40
const ANSWER_BYTES = 16
const ROOT = 1
const VALID_SECONDS = 3600n

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    together: { type: 'string', default: '1' },
    names: { type: 'string' },
    'sync-ms': { type: 'string', default: '0' },
    'hangs-at': { type: 'string' },
    'hangs-in': { type: 'string' },
  },
})
const [folder = ''] = positionals
let hangsAt: number | undefined = CALL[values['hangs-at'] as keyof typeof CALL]
const device = openSync('/dev/fuse', 'r+')
execFileSync(
  'mount',
  ['-i', '-t', 'fuse', '-o', 'fd=3,rootmode=40000,user_id=0,group_id=0,allow_other', 'slow', folder],
  {
    stdio: ['ignore', 'inherit', 'inherit', device],
  },
)

let transfers = 0
let created = 0
let transfersMost = 0
const gathered = Promise.withResolvers<void>()

function answer(unique: bigint, body: Buffer, error = 0): void {
  const head = Buffer.alloc(ANSWER_BYTES)
  head.writeUInt32LE(ANSWER_BYTES + body.length, 0)
  head.writeInt32LE(-error, 4)
  head.writeBigUInt64LE(unique, 8)
  writeSync(device, Buffer.concat([head, body]))
}

/** `struct fuse_attr` of the root or a file. */
function attributes(node: number): Buffer {
  const attr = Buffer.alloc(88)
  attr.writeBigUInt64LE(BigInt(node), 0)
  attr.writeBigUInt64LE(node === ROOT ? 0n : BigInt(FILE_BYTES), 8)
  attr.writeUInt32LE(node === ROOT ? 0o40755 : 0o100644, 60)
  attr.writeUInt32LE(1, 64)
  attr.writeUInt32LE(4096, 80)
  return attr
}

function lookUp(unique: bigint, name: string): void {
  const node = Number(/^file-(\d+)$/.exec(name)?.[1] ?? Number.NaN) + ROOT + 1
  if (!(node <= FILES + ROOT)) return answer(unique, Buffer.alloc(0), ENOENT)
  answer(unique, entryOf(node))
}

/** `struct fuse_entry_out`. */
function entryOf(node: number): Buffer {
  const entry = Buffer.alloc(40)
  entry.writeBigUInt64LE(BigInt(node), 0)
  entry.writeBigUInt64LE(VALID_SECONDS, 16)
  entry.writeBigUInt64LE(VALID_SECONDS, 24)
  return Buffer.concat([entry, attributes(node)])
}

function list(unique: bigint, from: number): void {
  const length = Math.min(NAMES_AT_ONCE, Number(values.names ?? FILES) - from)
  const entries = Array.from({ length }, (_, index) => {
    const at = from + index
    const name = `file-${at}`
    const entry = Buffer.alloc(24 + Math.ceil(name.length / 8) * 8)
    entry.writeBigUInt64LE(BigInt(at + ROOT + 1), 0)
    entry.writeBigUInt64LE(BigInt(at + 1), 8)
    entry.writeUInt32LE(name.length, 16)
    entry.writeUInt32LE(8, 20)
    entry.write(name, 24)
    return entry
  })
  if (values.names === undefined) answer(unique, Buffer.concat(entries))
  else answerLater(unique, Buffer.concat(entries))
}

function answerLater(unique: bigint, body: Buffer): void {
  transfersMost = Math.max(transfersMost, ++transfers)
  if (transfers >= Number(values.together)) gathered.resolve()
  else setTimeout(gathered.resolve, TOGETHER_MS_MAX)
  setTimeout(async () => {
    await gathered.promise
    transfers -= 1
    answer(unique, body)
  }, TRANSFER_MS)
}

function serve(request: Buffer): void {
  const call = request.readUInt32LE(4)
  const unique = request.readBigUInt64LE(8)
  const node = Number(request.readBigUInt64LE(16))
  const body = request.subarray(HEADER_BYTES)
  if (call === CALL[values['hangs-in'] as keyof typeof CALL]) return void process.stdout.write('held\n')
  if (call === hangsAt) {
    hangsAt = undefined
    process.kill(process.pid, 'SIGSTOP')
  }
  switch (call) {
    case CALL.INIT: {
      const settings = Buffer.alloc(64)
      settings.writeUInt32LE(7, 0)
      settings.writeUInt32LE(31, 4)
      settings.writeUInt32LE(65_536, 20)
      return answer(unique, settings)
    }
    case CALL.LOOKUP:
      return lookUp(unique, body.toString('latin1', 0, body.indexOf(0)))
    case CALL.GETATTR: {
      const validity = Buffer.alloc(16)
      validity.writeBigUInt64LE(VALID_SECONDS, 0)
      return answer(unique, Buffer.concat([validity, attributes(node)]))
    }
    case CALL.OPEN: {
      const opened = Buffer.alloc(16)
      // Otherwise the kernel drops the file's pages, and so waits for another lane's read of the same file.
      opened.writeUInt32LE(FOPEN_KEEP_CACHE, 8)
      return answer(unique, opened)
    }
    case CALL.OPENDIR:
      return answer(unique, Buffer.alloc(16))
    case CALL.STATFS:
      return answer(unique, Buffer.alloc(80))
    case CALL.READ:
      return answerLater(unique, Buffer.alloc(body.readUInt32LE(16)))
    case CALL.WRITE: {
      const written = Buffer.alloc(8)
      written.writeUInt32LE(body.readUInt32LE(16), 0)
      return answerLater(unique, written)
    }
    case CALL.CREATE:
      return answer(unique, Buffer.concat([entryOf(ROOT + FILES + ++created), Buffer.alloc(16)]))
    case CALL.READDIR:
      return list(unique, Number(body.readBigUInt64LE(8)))
    case CALL.FSYNC:
      return void setTimeout(answer, Number(values['sync-ms']), unique, Buffer.alloc(0))
    case CALL.RELEASE:
    case CALL.RELEASEDIR:
    case CALL.FLUSH:
      return answer(unique, Buffer.alloc(0))
    case CALL.FORGET:
    case CALL.BATCH_FORGET:
    case CALL.INTERRUPT:
      return
    default:
      return answer(unique, Buffer.alloc(0), ENOSYS)
  }
}

function next(): void {
  const request = Buffer.alloc(1 << 20)
  read(device, request, 0, request.length, null, (error, length) => {
    // After the unmount there is nothing to read.
    if (error !== null) return
    serve(request.subarray(0, length))
    next()
  })
}

next()
process.stdin.on('end', () => {
  spawnSync('umount', ['-l', folder])
  // An exit would wait for the read of the device, which only ends when all files are closed.
  process.stdout.write(`${transfersMost}\n`, () => process.kill(process.pid, 'SIGKILL'))
})
process.stdin.resume()
process.stdout.write('mounted\n')
