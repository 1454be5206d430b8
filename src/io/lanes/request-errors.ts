/** Turns the results of requests into errors. */

import { IoError } from '../../shared/io-errors.ts'
import type { Operation } from '../stores/operation.ts'
import { RESULT } from '../system/queue-layout.ts'
import { systemError } from '../system/system-error.ts'
import { tooLongError, WrongByte } from './compare-contents.ts'

/**
 * Returns the error for the negative result of a request on a file. `detail`: what else the request says, see native/request.h. `offset`:
 * where its range begins.
 */
export function errorOf(op: Operation, result: number, detail: number, offset = 0): unknown {
  switch (result) {
    case RESULT.TRUNCATED:
      return new IoError('TRUNCATED', `ends after ${detail} of ${op.ref.size} bytes`, { errorClass: 'wrong_data' })
    case RESULT.TOO_LONG:
      return tooLongError(detail, op.ref.size)
    case RESULT.CORRUPT:
      return new WrongByte(detail, op.range > 0 ? offset : 0, op.forms)
    case RESULT.MISALIGNED:
      return misaligned(op, detail)
    case RESULT.EMPTY:
      return new IoError('TRUNCATED', `is empty: it has no ${op.step === 'write' ? 'block to write' : 'range to read'}`)
    case RESULT.NOT_A_FILE:
      if (op.region !== null) return new IoError('NOT_ALLOWED', 'is no longer a block device')
      return new IoError('NOT_ALLOWED', 'is not a regular file: devices and pipes in a folder are never written to')
    case RESULT.OTHER_LINKS:
      return new IoError(
        'NOT_ALLOWED',
        'has another name (a hard link), maybe in a place where this node must not write: remove it',
      )
    case RESULT.NOT_DONE:
    case RESULT.CANCELLED:
      return new IoError('CANCELLED', 'The stage was stopped')
    default:
      return systemError(-result, op.step, op.at.describe(op.ref))
  }
}

function misaligned(op: Operation, unit: number): IoError {
  const verb = op.step === 'write' ? 'written' : 'read'
  return new IoError(
    'BAD_WORK',
    `can't be ${verb}: direct I/O needs multiples of ${unit} bytes here, but ${whatIsOdd(op, unit)} file://`,
  )
}

function whatIsOdd({ action, offset, range, ref }: Operation, unit: number): string {
  // Other offsets are multiples of the block, which is the cause then.
  if (offset > 0 && offset % unit !== 0 && offset % range !== 0) return `the offset is ${offset}. Use`
  if (range % unit !== 0)
    return `the block has ${range} bytes. Use such a ${action?.name === 'get' ? 'range_size' : 'block_size'}, or`
  const size = ref.size < 0 ? "the file's size isn't one" : `the file's size is ${ref.size}`
  return `${size}, and it is smaller than a block. Use files of such a size, or`
}
