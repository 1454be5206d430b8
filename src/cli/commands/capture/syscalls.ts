/** The system calls that a capture follows, and what each is for the log. Numbers are positions of arguments. Pure. */

import type { CallName } from '../../../work/kinds/replay/captured-rows.ts'

/** A name is a path, or a folder's descriptor and a path. A descriptor alone means the open file, as does an empty path. */
export type Name = { readonly at?: number; readonly path?: number }

export type Syscall =
  | { readonly is: 'open'; readonly name: Name }
  /** `offset`: without it, the call uses the file's position. `asked`: of a read. */
  | { readonly is: 'transfer'; readonly op: 'read' | 'write'; readonly offset?: number; readonly asked?: number }
  /** Each side is a descriptor, and perhaps an offset. */
  | { readonly is: 'copy'; readonly from: readonly [number, number]; readonly into: readonly [number, number?] }
  | { readonly is: 'plain'; readonly op: CallName; readonly name: Name; readonly to?: Name }
  | { readonly is: 'close' | 'close range' | 'duplicate' | 'seek' | 'control' | 'fork' | 'wait' | 'change folder' }
  | { readonly is: 'map' | 'io_uring' | 'Linux AIO' }

const [OPEN_FILE, PATH, PATH_AT] = [{ at: 0 }, { path: 0 }, { at: 0, path: 1 }]

function all(names: string, call: Syscall): Record<string, Syscall> {
  return Object.fromEntries(names.split(' ').map((name) => [name, call]))
}

const plain = (op: CallName, name: Name, to?: Name): Syscall => ({ is: 'plain', op, name, ...(to && { to }) })

export const SYSCALLS: Readonly<Record<string, Syscall>> = {
  ...all('open creat', { is: 'open', name: PATH }),
  ...all('openat openat2', { is: 'open', name: PATH_AT }),
  close: { is: 'close' },
  close_range: { is: 'close range' },
  ...all('dup dup2 dup3', { is: 'duplicate' }),
  lseek: { is: 'seek' },
  ...all('fcntl flock', { is: 'control' }),

  read: { is: 'transfer', op: 'read', asked: 2 },
  pread64: { is: 'transfer', op: 'read', asked: 2, offset: 3 },
  readv: { is: 'transfer', op: 'read' },
  ...all('preadv preadv2', { is: 'transfer', op: 'read', offset: 3 }),
  ...all('write writev', { is: 'transfer', op: 'write' }),
  ...all('pwrite64 pwritev pwritev2', { is: 'transfer', op: 'write', offset: 3 }),
  ...all('copy_file_range splice', { is: 'copy', from: [0, 1], into: [2, 3] }),
  sendfile: { is: 'copy', from: [1, 2], into: [0] },

  ...all('fsync fdatasync sync_file_range', plain('sync', OPEN_FILE)),
  fallocate: plain('allocate', OPEN_FILE),
  ftruncate: plain('truncate', OPEN_FILE),
  truncate: plain('truncate', PATH),
  getdents64: plain('list', OPEN_FILE),
  fstat: plain('stat', OPEN_FILE),
  ...all('stat lstat access readlink', plain('stat', PATH)),
  ...all('newfstatat statx faccessat faccessat2 readlinkat', plain('stat', PATH_AT)),

  mkdir: plain('mkdir', PATH),
  mkdirat: plain('mkdir', PATH_AT),
  rmdir: plain('rmdir', PATH),
  unlink: plain('delete', PATH),
  unlinkat: plain('delete', PATH_AT),
  rename: plain('rename', PATH, { path: 1 }),
  ...all('renameat renameat2', plain('rename', PATH_AT, { at: 2, path: 3 })),
  link: plain('link', PATH, { path: 1 }),
  linkat: plain('link', PATH_AT, { at: 2, path: 3 }),
  symlink: plain('symlink', { path: 1 }),
  symlinkat: plain('symlink', { at: 1, path: 2 }),

  fchmod: plain('chmod', OPEN_FILE),
  chmod: plain('chmod', PATH),
  fchmodat: plain('chmod', PATH_AT),
  fchown: plain('chown', OPEN_FILE),
  ...all('chown lchown', plain('chown', PATH)),
  fchownat: plain('chown', PATH_AT),
  ...all('utime utimes', plain('touch', PATH)),
  utimensat: plain('touch', PATH_AT),

  ...all('clone clone3 fork vfork', { is: 'fork' }),
  ...all('wait4 waitid', { is: 'wait' }),
  ...all('chdir fchdir', { is: 'change folder' }),
  mmap: { is: 'map' },
  io_uring_setup: { is: 'io_uring' },
  io_setup: { is: 'Linux AIO' },
}
