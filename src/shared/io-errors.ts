/** Errors of the storage engine: stable codes for programs, sentences for people. */

import { errnoName } from './errno.ts'

/** Every code that leaves this folder, with what it means. */
export const IO_ERROR_CODES = {
  NOT_ALLOWED: 'the operator of this node did not allow this place, or commands',
  BAD_URI: 'the URI is invalid, or its scheme is not supported',
  BAD_WORK: 'the work of a stage contradicts itself',
  BAD_INTERFACE: 'a network interface of the plan is missing or down, or its traffic would take another one',
  BAD_JOB: 'a fio job cannot be read, or uses an option that cannot work on several hosts',
  BAD_LOG: 'an operation log cannot be read, or has nothing to repeat',
  NO_OBJECTS: 'a pattern matched no object',
  OBJECTS_GONE: 'a resumed plan needs objects that are gone, although it has not removed them',
  FORMER_SIZE: 'prepared objects have the decimal size that an earlier release read from the plan',
  OTHER_ENDPOINT: 'a resumed plan would use another server than before',
  OTHER_STORAGE: 'a resumed plan or a later cleanup would use another file system than before',
  NOT_RESTORABLE: 'a resumed plan cannot get back the objects with which its interrupted stage began',
  NOT_REACHABLE: 'a target does not exist or does not answer',
  NOT_MOUNTED: "a target is below a mount point that /etc/fstab lists, and that isn't mounted",
  NOT_WRITABLE: 'a target refuses to be written',
  NOT_DELETABLE: 'a bucket keeps what is written, but the plan promises a cleanup or deletes objects',
  NOT_SHARED: 'an agent has another storage than the others, but the plan says that they share the objects',
  ONE_MOUNT_ONLY: 'a check would use only one mount of a network or FUSE file system',
  SAME_OBJECTS: 'two sets on different endpoints are or may be the same objects, and the stage needs them apart',
  IN_USE: 'another run is using the same objects',
  NO_SPACE: 'there is not enough free space for the plan',
  NO_CREDENTIALS: 'the credentials for the object storage are missing or incomplete',
  PREPARE_INCOMPLETE: 'objects could not be created',
  CLEANUP_INCOMPLETE: 'objects could not be deleted',
  COMMAND_FAILED: 'a custom command could not be started, or ended with an error',
  TIMED_OUT: 'an operation or a command took longer than allowed',
  CANCELLED: 'the stage was cancelled',
  NOT_FOUND: 'an object is missing',
  TRUNCATED: 'an object is shorter than it should be',
  CORRUPT: 'an object does not contain what was written',
  FORBIDDEN: 'the storage denied access',
  THROTTLED: 'the storage was too busy (such as 503 or 429)',
  STORE_REFUSED: 'the storage answered with another error',
  CONNECTION_LOST: 'the connection failed, or closed before an answer arrived',
  TOO_MANY_ERRORS: 'a workload reached the number of errors that its plan allows',
  LANE_LOST: 'a lane died or hangs in an operation',
  BAD_RESULT: 'a received result is invalid',
  CLOSED: 'the engine was closed',
  FAILED: 'something else went wrong',
} as const

export type IoErrorCode = keyof typeof IO_ERROR_CODES

export const isIoErrorCode = (code: string): code is IoErrorCode => Object.hasOwn(IO_ERROR_CODES, code)

export const ERROR_CLASSES = ['busy', 'denied', 'missing', 'unreachable', 'no_answer', 'wrong_data', 'other'] as const

/** Why an operation failed, in the same terms for every storage. */
export type ErrorClass = (typeof ERROR_CLASSES)[number]

/** Whether too much load can explain such an error. */
export function isOverload(errorClass: ErrorClass | undefined): boolean {
  return errorClass === 'busy' || errorClass === 'no_answer'
}

/** Codes of the system and of IoError. A store that knows better gives its error a class itself. */
const CODES_BY_CLASS: Readonly<Record<Exclude<ErrorClass, 'other'>, string>> = {
  busy: 'THROTTLED EAGAIN EBUSY EJUKEBOX',
  denied: 'FORBIDDEN NOT_ALLOWED NO_CREDENTIALS EACCES EPERM EROFS ENOKEY EKEYEXPIRED EKEYREVOKED EKEYREJECTED',
  missing: 'NOT_FOUND ENOENT',
  unreachable:
    'NOT_REACHABLE ECONNREFUSED EHOSTUNREACH EHOSTDOWN ENETUNREACH ENETDOWN ENOTFOUND EAI_AGAIN ESTALE ENOTCONN ENODEV ENOMEDIUM ENOLINK',
  no_answer: 'TIMED_OUT ETIMEDOUT ETIME ECONNRESET ECONNABORTED ENETRESET EPIPE',
  wrong_data: 'CORRUPT',
}

const CLASS_OF_CODE = new Map(
  Object.entries(CODES_BY_CLASS).flatMap(([name, codes]) => codes.split(' ').map((code) => [code, name as ErrorClass])),
)

/**
 * Returns why an operation failed, as a class such as `busy` or `denied`: the class that the error was given, else that of its cause, else
 * that of its code, else `other`.
 */
export function classOf(error: unknown): ErrorClass {
  if (typeof error !== 'object' || error === null) return 'other'
  const { errorClass, cause } = error as IoErrorOptions
  const inner = errorClass ?? classOf(cause)
  return errorClass ?? (inner === 'other' ? (CLASS_OF_CODE.get(codeOf(error)) ?? inner) : inner)
}

interface IoErrorOptions extends ErrorOptions {
  /** Only needed if neither the cause nor the code tells it. */
  readonly errorClass?: ErrorClass
  readonly reply?: Reply
}

/** An error response of object storage. `code` is the server's own, and empty in the response to a HEAD. */
export interface Reply {
  readonly status: number
  readonly code: string
}

/** An error of the storage engine. `code` is stable, and `message` says what failed, where, and what to do. */
export class IoError extends Error {
  override readonly name = 'IoError'
  readonly code: IoErrorCode
  declare readonly errorClass?: ErrorClass
  declare readonly reply?: Reply

  constructor(code: IoErrorCode, message: string, options?: IoErrorOptions) {
    super(message, options)
    this.code = code
    if (options?.errorClass !== undefined) this.errorClass = options.errorClass
    if (options?.reply !== undefined) this.reply = options.reply
  }
}

/** The code of a system error (`ENOENT`, …) or of an IoError, '' if there is none. */
export function codeOf(error: unknown): string {
  if (typeof error === 'object' && error !== null && 'code' in error && typeof error.code === 'string') {
    const isUnnamed = /^unknown/i.test(error.code) && 'errno' in error && typeof error.errno === 'number'
    return isUnnamed ? errnoName(Math.abs(Number(error.errno))) : error.code
  }
  return ''
}

/** The code of the innermost cause that has one: `ENOSPC` for a write that failed because of it. */
export function causeCodeOf(error: unknown): string {
  return (error instanceof Error && error.cause !== undefined ? causeCodeOf(error.cause) : '') || codeOf(error)
}

/** Returns the field `reply` if an error, or one of its causes, is a response of object storage. */
export function replyOf(error: unknown): { reply?: Reply } {
  if (error instanceof IoError && error.reply !== undefined) return { reply: error.reply }
  return error instanceof Error ? replyOf(error.cause) : {}
}

/** In `cause.code` of the error for a bucket whose quota is used up. */
export const BUCKET_QUOTA = 'BUCKET_QUOTA'

/** Whether the code of an error says that the storage takes no more data. */
export function isFull(code = ''): boolean {
  return ['ENOSPC', 'EDQUOT', 'NO_SPACE', BUCKET_QUOTA].includes(code)
}

/** Whether a file system may lack the operation that failed with this code. Missing permissions give EACCES. */
export function isUnsupported(code: string): boolean {
  return ['EPERM', 'ENOSYS', 'ENOTSUP', 'ESPIPE'].includes(code)
}

/** Whether object storage has answered that it won't do what was asked. */
export function isRefusal(error: unknown): boolean {
  return codeOf(error) === 'FORBIDDEN' || codeOf(error) === 'STORE_REFUSED'
}

/** Returns the message of anything that was thrown. It names the system errors that Node only knows by their number. */
export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  // Node has no name for some errors, and begins their message with the number twice.
  return error.message.replace(/^(Unknown system error -\d+): \1/, () => {
    const code = codeOf(error)
    return `${code}: ${MEANINGS[code] ?? 'system error'}`
  })
}

/** Returns the result of `read`, or `fallback` if it throws. Use it for what the system may not have or may hide. */
export function orElse<T, Fallback>(read: () => T, fallback: Fallback): T | Fallback {
  try {
    return read()
  } catch {
    return fallback
  }
}

/** System errors in words. */
const MEANINGS: Readonly<Record<string, string>> = {
  ENOENT: 'does not exist',
  EACCES: 'permission denied',
  EPERM: 'the file system refuses this operation',
  ENOSYS: 'the file system lacks this operation',
  ENOTSUP: 'the file system does not support this operation',
  ESPIPE: 'the file system only takes writes in order',
  EROFS: 'the file system is read-only',
  ENOSPC: 'no space left on the device',
  EDQUOT: 'the disk quota is used up',
  ENOTDIR: 'a part of the path is not a folder',
  EISDIR: 'is a folder',
  ELOOP: 'is a symbolic link, which is not followed',
  EMFILE: 'too many open files in this process',
  ENFILE: 'too many open files on this machine',
  EIO: 'the device reported an I/O error',
  EINVAL: 'the file system refused the arguments (it may not support O_DIRECT)',
  ESTALE: 'the server no longer knows this file handle',
  EUCLEAN: 'the file system is damaged',
  EBADMSG: 'the file system found a wrong checksum',
  EREMOTEIO: 'the server reported an I/O error',
  ENOTCONN: 'the mount has lost its connection',
  EHOSTDOWN: 'the server is down or cannot be reached',
  EHOSTUNREACH: 'the server cannot be reached',
  ENOMEDIUM: 'the device has no medium',
  ENOKEY: 'the key for encryption or authentication is missing',
  EKEYEXPIRED: 'the key or ticket has expired',
  EFBIG: 'the file is too large for this file system or for ulimit -f',
  ENOLCK: 'no locks are available',
  EJUKEBOX: 'the server is fetching the file from an archive',
  ENXIO: 'is not a regular file',
}

/** Describes a failed operation with its place and reason: "put /x/y: no space left on the device (ENOSPC)". */
export function describeOpError(op: string, where: string, error: unknown): string {
  return `${op} ${where}: ${describeReason(error)}`
}

/** Puts a common system error into words: "no space left on the device (ENOSPC)". For other errors, it returns their message. */
export function describeReason(error: unknown): string {
  const code = codeOf(error)
  const meaning = MEANINGS[code]
  return meaning === undefined ? messageOf(error) : `${meaning} (${code})`
}

/**
 * Tells whether an error means that a folder was removed, or replaced by a file. If another host has done that, network file systems answer
 * ESTALE.
 */
export function isFolderGone(error: unknown): boolean {
  return ['ENOENT', 'ESTALE', 'ENOTDIR'].includes(codeOf(error))
}
