/** Errors for system calls that we make ourselves. They look like those of the runtime's own functions. */

import { getSystemErrorMap } from 'node:util'
import { errnoName } from '../../shared/errno.ts'

/** Returns an error like those of `node:fs` for a failed system call. `errno` is positive, and `path` may be empty. */
export function systemError(errno: number, call: string, path: string): Error {
  const [code, message] = getSystemErrorMap().get(-errno) ?? [errnoName(errno), 'system error']
  const where = path === '' ? '' : ` '${path}'`
  return Object.assign(new Error(`${code}: ${message}, ${call}${where}`), { code, syscall: call })
}
