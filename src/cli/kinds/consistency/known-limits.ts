/** Promises that a healthy NFS or SMB breaks, by design or because of a setting; see open(2), nfs(5) and mount.cifs(8). Pure. */

import { type FileProtocol, fileProtocolOf, fillIn, type PromiseName } from '../../../io/mod.ts'

export interface MountFacts {
  readonly fileSystem: string
  /** As the kernel shows them: `lookupcache=pos`, not `positive`. An SMB mount also has its host's `LookupCacheEnabled=1`. */
  readonly options: readonly string[]
}

interface KnownLimit {
  readonly protocol: FileProtocol
  readonly promises: readonly PromiseName[]
  /** It needs the first of these options that the mount has, which `{option}` names. A name alone fits any value. */
  readonly with?: readonly string[]
  /** Each of these options removes it. */
  readonly unless?: readonly string[]
  /** It only explains a reader that found no file. Old or torn contents are a fault. */
  readonly isAboutMisses?: true
  readonly text: string
}

const LEAVE_OUT = 'To leave it out, name the other promises with --promises, or in "promises" of a plan'
const REMOVE = 'Mount without it, and check again'
const LOCAL_LOCKS = `The mount option {option} keeps locks within one client. ${REMOVE}`
/** The client then asks the server about each name. `noac` shows as `acdirmax=0`. */
const NO_NAME_CACHE = ['lookupcache=none', 'acdirmax=0']

/** The first row that fits counts. */
const KNOWN_LIMITS = {
  NFS_APPEND: {
    protocol: 'NFS',
    promises: ['append'],
    text: `NFS never promises this, because its protocol has no append. ${LEAVE_OUT}`,
  },
  NFS_LOCAL_FLOCK: {
    protocol: 'NFS',
    promises: ['flock'],
    with: ['nolock', 'local_lock=all', 'local_lock=flock'],
    text: LOCAL_LOCKS,
  },
  NFS_LOCAL_RANGE_LOCK: {
    protocol: 'NFS',
    promises: ['range_lock'],
    with: ['nolock', 'local_lock=all', 'local_lock=posix'],
    text: LOCAL_LOCKS,
  },
  NFS_NO_CLOSE_TO_OPEN: {
    protocol: 'NFS',
    promises: ['read_after_write', 'list_after_write', 'delete_stays'],
    with: ['nocto'],
    unless: ['noac'],
    text: `The mount option {option} lets a client open files and folders without asking the server. ${REMOVE}`,
  },
  NFS_CACHED_MISS: {
    protocol: 'NFS',
    promises: ['read_after_write'],
    unless: ['lookupcache=pos', ...NO_NAME_CACHE],
    isAboutMisses: true,
    text: 'By default, an NFS client remembers for up to a minute that a name was missing. Mount with lookupcache=positive, and check again',
  },
  NFS_CACHED_NAME: {
    protocol: 'NFS',
    promises: ['delete_stays'],
    unless: ['vers=3', ...NO_NAME_CACHE],
    text: 'By default, an NFSv4 client remembers names, and can still open a deleted file that was just in use. Mount with lookupcache=none, and check again',
  },

  SMB_APPEND: {
    protocol: 'SMB',
    promises: ['append'],
    text: `An SMB mount never promises this, because each client writes where it believes the file to end. ${LEAVE_OUT}`,
  },
  SMB_LOCAL_LOCKS: { protocol: 'SMB', promises: ['flock', 'range_lock'], with: ['nobrl'], text: LOCAL_LOCKS },
  SMB_CACHED_MISS: {
    protocol: 'SMB',
    promises: ['read_after_write'],
    unless: ['LookupCacheEnabled=0'],
    isAboutMisses: true,
    text: 'By default, an SMB client remembers for a second that a name was missing. Write 0 to /proc/fs/cifs/LookupCacheEnabled on each client, and check again',
  },
  SMB_DEFERRED_CLOSE: {
    protocol: 'SMB',
    promises: ['delete_stays'],
    with: ['closetimeo'],
    unless: ['closetimeo=0'],
    text: 'An SMB client keeps a file open after its close ({option}), and can still read it if another client deletes it. Mount with closetimeo=0, and check again',
  },
} as const satisfies Readonly<Record<string, KnownLimit>>

const rows: Readonly<Record<string, KnownLimit>> = KNOWN_LIMITS

/** The values that a known limit adds to the cause of a promise. */
export interface LimitValues {
  readonly knownLimit?: string | undefined
  readonly mountOption?: string | undefined
}

/** Empty if no limit breaks the promise on these mounts. `isMiss`: the fault in question is that a reader finds no file. */
export function knownLimitOf(promise: PromiseName, mounts: readonly MountFacts[], isMiss: boolean): LimitValues {
  for (const [knownLimit, row] of Object.entries(rows)) {
    if (!row.promises.includes(promise) || (row.isAboutMisses && !isMiss)) continue
    for (const { fileSystem, options } of mounts) {
      if (fileProtocolOf(fileSystem) !== row.protocol) continue
      if (findOption(options, row.unless) !== undefined) continue

      const mountOption = findOption(options, row.with)
      if (row.with === undefined || mountOption !== undefined) return { knownLimit, mountOption }
    }
  }
  return {}
}

function findOption(options: readonly string[], wanted: readonly string[] = []): string | undefined {
  const [first] = wanted.flatMap((one) => options.filter((option) => option === one || option.startsWith(`${one}=`)))
  return first
}

/** No sentence if there is no limit, or if it is one of a later release. */
export function describeKnownLimit({ knownLimit = '', mountOption = '' }: LimitValues): string[] {
  const row = Object.hasOwn(rows, knownLimit) ? rows[knownLimit] : undefined
  return row === undefined ? [] : [fillIn(row.text, { option: mountOption })]
}
