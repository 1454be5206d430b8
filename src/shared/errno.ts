/** The names of system errors. Runtimes only know some of them: Node calls a used-up quota "Unknown system error -122". */

import { constants } from 'node:os'

/** By number, from 1; the same on x64 and arm64. A hyphen is an unused number. */
const LINUX =
  `EPERM ENOENT ESRCH EINTR EIO ENXIO E2BIG ENOEXEC EBADF ECHILD EAGAIN ENOMEM EACCES EFAULT ENOTBLK EBUSY EEXIST EXDEV
ENODEV ENOTDIR EISDIR EINVAL ENFILE EMFILE ENOTTY ETXTBSY EFBIG ENOSPC ESPIPE EROFS EMLINK EPIPE EDOM ERANGE EDEADLK ENAMETOOLONG ENOLCK
ENOSYS ENOTEMPTY ELOOP - ENOMSG EIDRM ECHRNG EL2NSYNC EL3HLT EL3RST ELNRNG EUNATCH ENOCSI EL2HLT EBADE EBADR EXFULL ENOANO EBADRQC
EBADSLT - EBFONT ENOSTR ENODATA ETIME ENOSR ENONET ENOPKG EREMOTE ENOLINK EADV ESRMNT ECOMM EPROTO EMULTIHOP EDOTDOT EBADMSG EOVERFLOW
ENOTUNIQ EBADFD EREMCHG ELIBACC ELIBBAD ELIBSCN ELIBMAX ELIBEXEC EILSEQ ERESTART ESTRPIPE EUSERS ENOTSOCK EDESTADDRREQ EMSGSIZE
EPROTOTYPE ENOPROTOOPT EPROTONOSUPPORT ESOCKTNOSUPPORT ENOTSUP EPFNOSUPPORT EAFNOSUPPORT EADDRINUSE EADDRNOTAVAIL ENETDOWN ENETUNREACH
ENETRESET ECONNABORTED ECONNRESET ENOBUFS EISCONN ENOTCONN ESHUTDOWN ETOOMANYREFS ETIMEDOUT ECONNREFUSED EHOSTDOWN EHOSTUNREACH EALREADY
EINPROGRESS ESTALE EUCLEAN ENOTNAM ENAVAIL EISNAM EREMOTEIO EDQUOT ENOMEDIUM EMEDIUMTYPE ECANCELED ENOKEY EKEYEXPIRED EKEYREVOKED
EKEYREJECTED EOWNERDEAD ENOTRECOVERABLE ERFKILL EHWPOISON`.split(/\s+/)

/** Numbers from inside the kernel that network file systems let through. */
const LINUX_INTERNAL = { 521: 'EBADHANDLE', 524: 'ENOTSUPP', 526: 'ESERVERFAULT', 528: 'EJUKEBOX' }

const NAMES: ReadonlyMap<number, string> = new Map(
  process.platform === 'linux'
    ? [
        ...LINUX.flatMap((name, at) => (name === '-' ? [] : [[at + 1, name] as const])),
        ...Object.entries(LINUX_INTERNAL).map(([errno, name]) => [Number(errno), name] as const),
      ]
    : Object.entries(constants.errno).map(([name, errno]) => [errno, name] as const),
)

/** Returns the name of a system error's number, such as `ENOENT` for 2, or `E999` for a number without a name. */
export function errnoName(errno: number): string {
  return NAMES.get(errno) ?? `E${errno}`
}

/** Returns the number of a system error's name, such as 2 for `ENOENT`; undefined for an unknown name. */
export function errnoOf(name: string): number | undefined {
  for (const [errno, known] of NAMES) if (known === name) return errno
  return undefined
}
