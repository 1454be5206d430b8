/** Reads the arguments of system calls, as strace prints them. Pure. */

import { decodeName } from '../../../io/mod.ts'
import type { CapturedCall, How } from '../../../work/kinds/replay/captured-rows.ts'
import type { TracedCall } from './trace-lines.ts'

const OPEN_FLAGS: Readonly<Record<string, readonly How[]>> = {
  O_RDONLY: ['read'],
  O_WRONLY: ['write'],
  O_RDWR: ['read', 'write'],
  O_CREAT: ['create'],
  O_EXCL: ['new'],
  O_TRUNC: ['truncate'],
  O_DIRECT: ['direct'],
  O_SYNC: ['sync'],
  O_DSYNC: ['sync', 'data'],
  O_DIRECTORY: ['folder'],
  O_PATH: ['path-only'],
  O_TMPFILE: ['unnamed'],
}

/** Returns the text of a string, or the path of a descriptor such as `3<\x2f\x61>`. Empty if it has none. */
export function textIn(argument = ''): string {
  const hex = /["<]((?:\\x[0-9a-f]{2})+)[">]/.exec(argument)?.[1] ?? ''
  return decodeName(Buffer.from(hex.replaceAll('\\x', ''), 'hex'))
}

/** Returns the first number in an argument, such as `3<…>` or `[4096]`. NaN if it has none, as with `NULL`. */
export function numberIn(argument = ''): number {
  return Number(/^\[?(-?\d+)/.exec(argument)?.[1])
}

/** Returns how an open has opened its file, and whether all writes go to the file's end. */
export function waysOfOpen({ name, args }: TracedCall): { how: How[]; appends: boolean } {
  const flags: string[] = name === 'creat' ? ['O_WRONLY', 'O_CREAT', 'O_TRUNC'] : (args.join().match(/O_[A-Z]+/g) ?? [])
  return { how: flags.flatMap((flag) => OPEN_FLAGS[flag] ?? []), appends: flags.includes('O_APPEND') }
}

type Details = Pick<CapturedCall, 'offset' | 'bytes' | 'how'>

/** Returns the range and the kind of the lock that fcntl or flock has taken or released. Null if it has done something else. */
export function lockOf({ name, args }: TracedCall): Details | null {
  const text = args.slice(1).join()
  if (name === 'fcntl' && !/^F_(OFD_)?SETLKW?,/.test(text)) return null

  const how: How[] = /F_WRLCK|LOCK_EX/.test(text) ? ['write'] : /F_RDLCK|LOCK_SH/.test(text) ? ['read'] : []
  const [offset = 0, bytes = 0] = [/l_start=(\d+)/, /l_len=(\d+)/].map((field) => Number(field.exec(text)?.[1] ?? 0))
  return { offset: Math.min(offset, Number.MAX_SAFE_INTEGER), bytes: bytes < 2 ** 52 ? bytes : 0, how }
}

/** Returns what a row needs of a call besides its names. */
export function detailsOf({ name, args }: TracedCall): Details {
  const [, first = '', second, third = ''] = args
  switch (name) {
    case 'fdatasync':
      return { how: ['data'] }
    case 'sync_file_range':
      return {
        offset: numberIn(first),
        bytes: numberIn(second),
        how: third.includes('WAIT') ? ['range', 'wait'] : ['range'],
      }
    case 'fallocate':
      return {
        offset: numberIn(second),
        bytes: numberIn(third),
        ...(first.includes('KEEP_SIZE') && { how: ['keep-size'] }),
      }
    case 'truncate':
    case 'ftruncate':
      return { bytes: numberIn(first) }
    default:
      return {}
  }
}
