/** The log that `paceline capture` writes: a first line that names the format, and then a JSON object for each row. Pure. */

import { z } from 'zod'

export const CAPTURE_HEADER = '{"paceline":"capture","version":1}'

/** The system calls of a log. Each stands for all its variants, such as `pread64` and `readv`. */
export const CALLS = [
  ...(['open', 'close', 'read', 'write', 'sync', 'truncate', 'allocate', 'lock', 'stat', 'list'] as const),
  ...(['mkdir', 'rmdir', 'delete', 'rename', 'link', 'symlink', 'chmod', 'chown', 'touch'] as const),
]
export type CallName = (typeof CALLS)[number]

/** The words of a row's `how`. Their positions are the bits of `enum How` in io/native/calls.h. */
export const HOW = [
  // An open, or a lock: for reading it is shared, and without either word it is released.
  'read',
  'write',
  // An open.
  'create',
  'new',
  'truncate',
  'direct',
  'sync',
  'folder',
  'path-only',
  'unnamed',
  // An open or a sync: only of the data. A sync of a `range` may also `wait` for it.
  'data',
  'range',
  'wait',
  // An allocation.
  'keep-size',
  // A stat that stands for a call which has failed, because a name was missing or taken.
  'may-fail',
] as const
export type How = (typeof HOW)[number]

const amount = z.int().min(0)
/** Below the captured folder, which itself is ''. */
const name = z.string().max(8192)

const call = z.object({
  op: z.enum(CALLS),
  thread: amount,
  /** The time that the program needed before the call, and that of the call, in µs. Neither has the delay of strace. */
  pause: amount,
  took: amount,
  /** How much longer the two together may have been, because that delay varies. */
  doubt: amount.optional(),
  /** Earlier calls of other threads, by their numbers from 0. The pause began when those had ended, as after a fork or a wait. */
  after: z.array(amount).max(64).optional(),
  /** A call has one of these two, and an open has both. */
  file: name.optional(),
  handle: amount.optional(),
  to: name.optional(),
  /** A write without one appends. */
  offset: amount.optional(),
  bytes: amount.optional(),
  /** What a read has asked for, if it got less. */
  asked: amount.optional(),
  how: z.array(z.enum(HOW)).optional(),
})

export const capturedRow = z.discriminatedUnion('op', [
  call,
  /** It existed before the program began. A folder has no bytes. */
  z.object({ op: z.literal('had'), file: name, bytes: amount.optional() }),
  z.object({ op: z.literal('unseen'), what: z.enum(['mmap', 'io_uring', 'Linux AIO']) }),
])

export type CapturedRow = z.infer<typeof capturedRow>
export type CapturedCall = z.infer<typeof call>
export type Unseen = Extract<CapturedRow, { op: 'unseen' }>['what']
