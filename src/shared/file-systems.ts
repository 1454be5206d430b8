/**
 * The table of kinds of file systems: what their counters show, which caches they have, and which options break which promise.
 * docs/guide/files.md names the sources, and the rows that have never been run. Pure.
 */

/** The network file systems whose requests the kernel counts. */
export type FileProtocol = 'NFS' | 'SMB'

/** Promises that a healthy storage breaks, by design or because of a setting. */
export interface KnownLimit {
  readonly promises: readonly string[]
  /**
   * The mount options that cause the limit; the mount needs one of them. `{option}` in the text names the first that it has. A name alone
   * fits any value.
   */
  readonly with?: readonly string[]
  /** The mount options of which each removes the limit. */
  readonly unless?: readonly string[]
  /** True if the limit only explains a reader that found no file. Old or torn contents are a fault. */
  readonly isAboutMisses?: true
  /** True if the limit explains a broken promise, but enough good rounds rule it out. */
  readonly onlyExplains?: true
  readonly text: string
}

export interface FileSystemKind {
  /** Its names in the table of mounts. */
  readonly types: RegExp
  /** Where its files are. `host`: on disks that one host has mounted. `program`: another process answers. Default: on servers, or unknown. */
  readonly home?: 'host' | 'memory' | 'program'
  /**
   * The counters that show its traffic to the storage. `own reads`: the kernel adds reads from the servers to those of the process, but not
   * all of them. Default: the counters of its disk, if it is on one.
   */
  readonly counters?: FileProtocol | 'own reads'
  /** The default size of a buffer for each open file, whose hits the counters take for reads from the servers. */
  readonly countedBufferBytes?: number
  /** It only reports deleted space as free after a sync, and may then need this long, ms. Default: it does so at once. */
  readonly freeingMs?: number
  /** Why it has no counters. */
  readonly hiddenBy?: 'HIDDEN_BY_FUSE' | 'HIDDEN_BY_OVERLAY' | 'HIDDEN_BY_OWN_CACHE'
  /** A cache beside the page cache, which no program can empty. */
  readonly ownCache?: string
  /** Calls on names that its client never answers itself. A `direct stat` is one with AT_STATX_FORCE_SYNC. */
  readonly alwaysSends?: readonly ('direct stat' | 'list' | 'setattr')[]
  /** The mount options with which its client sends every stat to the server. One of them is enough. */
  readonly sendsStatsWith?: readonly string[]
  /** Its number in statfs, if it sends unaligned direct I/O through a cache instead of refusing it. Also in `guess_unit` of native/files.c. */
  readonly buffersUnaligned?: number
  /** True if a sync of the whole file system may end in the client, so that only the sync of a file reaches the server. */
  readonly needsFileSyncs?: true
  /** True if a file is on only one of its storage targets by default. */
  readonly hasOneStripe?: true
  /** Its known limits, by the keys that results keep. The first one that fits counts. */
  readonly limits?: Readonly<Record<string, KnownLimit>>
}

const LEAVE_OUT = 'To leave it out, name the other promises with --promises, or in "promises" of a plan'
const REMOVE = 'Mount without it, and check again'
const LOCAL_LOCKS = `The mount option {option} keeps locks within one client. ${REMOVE}`
/** The client then asks the server about each name. `noac` shows as `acdirmax=0`. */
const NO_NAME_CACHE = ['lookupcache=none', 'acdirmax=0']

/** File systems that free space in the background usually commit, or update their counts, every 5 s. */
const TWO_COMMITS_MS = 11_000

const IN_BEEGFS_CONFIG = 'in beegfs-client.conf on each client, mount again, and check again'

export const FILE_SYSTEMS = {
  disk: { types: /^(ext[234]|xfs|bcachefs|jfs|vfat|exfat|ntfs3)$/, home: 'host' },
  btrfs: { types: /^btrfs$/, home: 'host', freeingMs: 0, buffersUnaligned: 0x9123683e },
  F2FS: { types: /^f2fs$/, home: 'host', buffersUnaligned: 0xf2f52010 },
  ZFS: {
    types: /^zfs$/,
    home: 'host',
    freeingMs: TWO_COMMITS_MS,
    hiddenBy: 'HIDDEN_BY_OWN_CACHE',
    ownCache: 'the ARC',
  },
  overlay: { types: /^overlay$/, home: 'host', hiddenBy: 'HIDDEN_BY_OVERLAY' },
  memory: { types: /^(tmpfs|ramfs|hugetlbfs)$/, home: 'memory' },
  system: { types: /^(devtmpfs|proc)$/, home: 'memory' },
  FUSE: {
    types: /^fuse/,
    home: 'program',
    hiddenBy: 'HIDDEN_BY_FUSE',
    alwaysSends: ['direct stat', 'setattr'],
    needsFileSyncs: true,
  },
  virtiofs: { types: /^(virtiofs|9p)/, hiddenBy: 'HIDDEN_BY_FUSE', needsFileSyncs: true },
  CephFS: { types: /^ceph$/, freeingMs: TWO_COMMITS_MS, alwaysSends: ['direct stat'] },
  GPFS: { types: /^gpfs$/, hiddenBy: 'HIDDEN_BY_OWN_CACHE', ownCache: 'the pagepool', buffersUnaligned: 0x47504653 },

  NFS: {
    types: /^nfs4?$/,
    counters: 'NFS',
    alwaysSends: ['direct stat'],
    sendsStatsWith: ['acregmax=0'],
    limits: {
      NFS_APPEND: {
        promises: ['append'],
        text: `NFS never promises this, because its protocol has no append. ${LEAVE_OUT}`,
      },
      NFS_LOCAL_FLOCK: {
        promises: ['flock'],
        with: ['nolock', 'local_lock=all', 'local_lock=flock'],
        text: LOCAL_LOCKS,
      },
      NFS_LOCAL_RANGE_LOCK: {
        promises: ['range_lock'],
        with: ['nolock', 'local_lock=all', 'local_lock=posix'],
        text: LOCAL_LOCKS,
      },
      NFS_NO_CLOSE_TO_OPEN: {
        promises: ['read_after_write', 'list_after_write', 'delete_stays'],
        with: ['nocto'],
        unless: ['noac'],
        text: `The mount option {option} lets a client open files and folders without asking the server. ${REMOVE}`,
      },
      NFS_CACHED_MISS: {
        promises: ['read_after_write'],
        unless: ['lookupcache=pos', ...NO_NAME_CACHE],
        isAboutMisses: true,
        text: 'By default, an NFS client remembers for up to a minute that a name was missing. Mount with lookupcache=positive, and check again',
      },
      NFS_CACHED_NAME: {
        promises: ['delete_stays'],
        unless: ['vers=3', ...NO_NAME_CACHE],
        text: 'By default, an NFSv4 client remembers names, and can still open a deleted file that was just in use. Mount with lookupcache=none, and check again',
      },
    },
  },

  SMB: {
    types: /^(cifs|smb3)$/,
    counters: 'SMB',
    needsFileSyncs: true,
    alwaysSends: ['direct stat'],
    sendsStatsWith: ['actimeo=0'],
    limits: {
      SMB_APPEND: {
        promises: ['append'],
        text: `An SMB mount never promises this, because each client writes where it believes the file to end. ${LEAVE_OUT}`,
      },
      SMB_LOCAL_LOCKS: { promises: ['flock', 'range_lock'], with: ['nobrl'], text: LOCAL_LOCKS },
      SMB_CACHED_MISS: {
        promises: ['read_after_write'],
        unless: ['LookupCacheEnabled=0'],
        isAboutMisses: true,
        text: 'By default, an SMB client remembers for a second that a name was missing. Write 0 to /proc/fs/cifs/LookupCacheEnabled on each client, and check again',
      },
      SMB_DEFERRED_CLOSE: {
        promises: ['delete_stays'],
        with: ['closetimeo'],
        unless: ['closetimeo=0'],
        text: 'An SMB client keeps a file open after its close ({option}), and can still read it if another client deletes it. Mount with closetimeo=0, and check again',
      },
    },
  },

  Lustre: {
    types: /^lustre$/,
    freeingMs: TWO_COMMITS_MS,
    counters: 'own reads',
    alwaysSends: ['setattr'],
    hasOneStripe: true,
    limits: {
      LUSTRE_LOCAL_LOCKS: {
        promises: ['flock', 'range_lock'],
        with: ['localflock'],
        text: 'The mount option {option} keeps locks within one client. Mount with flock instead, and check again',
      },
      LUSTRE_NO_LOCKS: {
        promises: ['flock', 'range_lock'],
        with: ['noflock'],
        text: 'The mount option {option} turns locks off. Mount with flock instead, and check again',
      },
    },
  },

  BeeGFS: {
    types: /^beegfs$/,
    counters: 'own reads',
    countedBufferBytes: 512 * 1024,
    alwaysSends: ['direct stat', 'list', 'setattr'],
    limits: {
      BEEGFS_LOCAL_LOCKS: {
        promises: ['flock', 'range_lock'],
        unless: ['tuneUseGlobalFileLocks=1'],
        onlyExplains: true,
        text: `By default, BeeGFS keeps locks within one client. Set tuneUseGlobalFileLocks = true ${IN_BEEGFS_CONFIG}`,
      },
      BEEGFS_LOCAL_APPEND: {
        promises: ['append'],
        unless: ['tuneUseGlobalAppendLocks=1'],
        text: `By default, BeeGFS only orders the appends of one client. Set tuneUseGlobalAppendLocks = true ${IN_BEEGFS_CONFIG}`,
      },
    },
  },

  WEKA: {
    types: /^wekafs$/,
    limits: {
      WEKA_CACHED_NAME: {
        promises: ['delete_stays'],
        unless: ['dentry_max_age_positive=0'],
        onlyExplains: true,
        text: 'By default, a WEKA client remembers names for a second. Mount with dentry_max_age_positive=0, and check again',
      },
      WEKA_CACHED_MISS: {
        promises: ['read_after_write'],
        with: ['dentry_max_age_negative'],
        unless: ['dentry_max_age_negative=0'],
        isAboutMisses: true,
        text: 'With {option}, a WEKA client remembers that a name was missing. Mount with dentry_max_age_negative=0, and check again',
      },
    },
  },
} as const satisfies Readonly<Record<string, FileSystemKind>>

export const FILE_SYSTEM_KINDS: readonly FileSystemKind[] = Object.values(FILE_SYSTEMS)

const UNKNOWN: FileSystemKind = { types: /^/ }

/**
 * Returns what is known about a type of file system, such as its counters and caches. `type`: as in the table of mounts, such as `nfs4`. An
 * unknown type gets a row with only defaults.
 */
export function fileSystemKind(type: string): FileSystemKind {
  return FILE_SYSTEM_KINDS.find(({ types }) => types.test(type)) ?? UNKNOWN
}

/** Returns NFS or SMB for the types of file systems that use these protocols, and null for all others. */
export function fileProtocolOf(type: string): FileProtocol | null {
  const { counters } = fileSystemKind(type)
  return counters === 'NFS' || counters === 'SMB' ? counters : null
}

/**
 * Tells whether only one host at a time can reach the files of this type of file system, as with ext4 or tmpfs. That of /dev doesn't count,
 * because its files may be disks that hosts share.
 */
export function isOfOneHost(type: string): boolean {
  const kind = fileSystemKind(type)
  return kind.home === 'host' || kind === FILE_SYSTEMS.memory
}

export function isFuse(type: string): boolean {
  return fileSystemKind(type).home === 'program'
}
