/** Causes about whether the load reached the storage. Pure. */

import { formatBytes } from '../../shared/format.ts'
import { type CauseRows, fillIn } from '../../work/results/cause-row.ts'
import { IO_CAUSES } from '../../work/results/causes.ts'
import { rowsAbout } from './cause.ts'

const storage = rowsAbout('reached_storage')

const only = (percent: number | undefined): string =>
  percent === undefined ? '' : `Only ${percent} % of the data read came from the storage. `

const holes = ({ percent, file }: { percent: number | undefined; file: string }): string =>
  `${only(percent)}Files such as ${file} have holes: blocks that were never written, which read as zeros. Write the files first; "fill: none" and fallocate don't`

const NAME_ADVICE: Readonly<Record<string, string>> = {
  stat: 'To measure the server, use direct://, or mount with actimeo=0',
  list: 'The client keeps a listing until its folder changes, so list each folder only once. To accept the cache, use file:// without "cache: drop"',
}

/** `percent`: what the counters have shown. Without it, a record has estimated `warm` from the plan, if it could. */
type CachedShare = { percent?: number; warm?: number }

const usedBefore = (what: string, warm: number | undefined): string =>
  `A host ${warm === undefined ? 'may have read or written' : `had read or written up to ${warm} % of`} ${what} before, and no counters show that the storage answered`

function fromPageCache({ percent, warm }: CachedShare): string {
  if (percent === undefined) return `The plan lets the page cache answer the reads. ${usedBefore('their data', warm)}`
  return `${only(percent)}The rest came from the page cache`
}

function fromClient({ percent, warm, op }: CachedShare & { op: string }): string {
  if (percent === undefined) {
    const advice = 'Use each name once, from another host than the one that created it ("epochs: 1" with "shift")'
    return `The plan lets the client's cache answer ${op}. ${usedBefore('these names', warm)}. ${advice}`
  }

  const advice = NAME_ADVICE[op] ?? 'Use more files, or turn off delegations on the server'
  return `The file server got a request for only ${percent} % of the ${op} operations. The client answered the rest from its cache. ${advice}`
}

const received = ({ percent, bytes }: { percent: number; bytes: number }): string =>
  `${percent} % of the ${formatBytes(bytes)} written`

/** A file system keeps its traffic from the kernel's counters. */
function hidden(why: string, advice: string) {
  const text = (values: { transfer: 'get' | 'put'; fileSystems: string }): string => {
    const what = values.transfer === 'get' ? 'reads came from' : 'writes reached'
    const because = fillIn(why, { fileSystems: values.fileSystems || 'this target' })
    return `It is unknown whether ${what} the storage, because ${because}`
  }
  return { ...storage.unchecked, direction: 'none', explainedBy: ['server_counters'], when: why, text, advice } as const
}

export const STORAGE_CAUSES = {
  SERVER_ANSWERED: {
    ...storage.held,
    text: 'The server itself answered all {count:operation}. Its caches count as part of the storage',
  },
  READS_DELIVERED: {
    ...storage.held,
    when: 'The storage delivered the data that was read',
    text: ({ percent, bytes }: { percent: number; bytes: number }) =>
      `The storage delivered ${percent} % of the ${formatBytes(bytes)} read`,
  },
  WRITES_RECEIVED: {
    ...storage.held,
    when: 'The storage received the data that was written',
    text: (values: Parameters<typeof received>[0]) => `The storage received ${received(values)}`,
  },
  NAMES_ANSWERED: {
    ...storage.held,
    when: '{percent} % of the {op} operations reached the file server',
    text: 'The file server got a request for {percent} % of the {op} operations',
  },
  NOT_MOUNTED: {
    ...storage.broken,
    direction: 'better',
    when: "/etc/fstab lists {mountPoint}, but it isn't mounted",
    text: "/etc/fstab lists {mountPoint}, but it isn't mounted, so the file system above it was measured",
    advice: 'Mount it',
  },
  CREATED_ON_ROOT: {
    ...storage.broken,
    direction: 'better',
    text: '{folder} had to be created on the root file system, so a mount may be missing at {mountPoint}',
    advice: 'Mount the storage, or create the folder yourself if you mean the root file system',
  },
  EMPTY_ON_ROOT: {
    ...storage.unchecked,
    direction: 'none',
    when: '{folder} was an empty folder on the root file system, so a mount may be missing',
    text: 'It is unknown whether the right storage was measured, because {folder} was an empty folder on the root file system',
    advice: 'Make sure that no mount is missing there',
  },
  TARGET_IN_MEMORY: {
    ...storage.broken,
    direction: 'better',
    text: '{folder} is in memory ({fileSystem}), so no storage was measured',
    advice: 'Choose a target on the storage',
  },
  HOLES_READ: {
    ...storage.broken,
    direction: 'better',
    when: 'The files that were read have holes (blocks that were never written)',
    text: holes,
  },
  HOLES_CACHED: {
    ...storage.broken,
    direction: 'better',
    verdict: 'passed',
    when: 'The stage read sparse files. This is tolerated if it uses neither direct I/O nor `cache: drop`',
    text: holes,
  },
  COMPRESSED_CACHED: {
    ...storage.broken,
    direction: 'better',
    text: 'Only {percent} % of the data read came from the storage: btrfs serves compressed files from the page cache',
    advice: IO_CAUSES.DIRECT_FROM_CACHE.advice,
  },
  DIRECT_READS_SHORT: {
    ...storage.broken,
    direction: 'better',
    when: 'Only {percent} % of the directly read data came from the storage. The files probably have holes, or the file system ignores direct I/O',
    text: 'Only {percent} % of the data read came from the storage. Direct I/O bypasses the cache, so the other blocks were probably never written, or the file system ignores direct I/O',
    advice: 'Write the files first, and check the mount options',
  },
  CACHE_ASKED_FOR: {
    ...storage.broken,
    direction: 'better',
    verdict: 'passed',
    when: 'Reads came from the page cache, as expected without direct I/O or `cache: drop`',
    text: fromPageCache,
    advice: 'To measure the storage, use direct I/O or "cache: drop"',
    adviceFor: {
      line: 'To measure the storage, use direct:// instead of file://',
      job: 'To measure the storage, set direct=1',
      log: "That is right for a captured log, whose program used the cache too. For a server's log, use direct://",
    },
  },
  CACHE_REFILLED: {
    ...storage.broken,
    direction: 'better',
    when: 'Reads came from the page cache, although it was dropped',
    text: fromPageCache,
    advice: '"cache: drop" only helps the first read of each block: use direct I/O, or more data',
    adviceFor: {
      line: 'Only the first read of each block reaches the storage. Use direct:// instead of file://, or raise --size or --count',
      job: 'Only the first read of each block reaches the storage. Set direct=1, or raise size',
    },
  },
  NAMES_FROM_CACHE: {
    ...storage.broken,
    direction: 'better',
    when: 'The NFS or SMB client answered stat, list or setattr from its cache',
    text: fromClient,
  },
  NAME_CACHE_ASKED_FOR: {
    ...storage.broken,
    direction: 'better',
    verdict: 'passed',
    when: "The client's cache served stat, list or setattr, as expected without direct I/O or `cache: drop`",
    text: fromClient,
  },
  NAME_REQUESTS_UNCLEAR: {
    ...storage.unchecked,
    direction: 'none',
    when: "Paceline can't tell whether {op} reached the file server: there were too few operations, or other operation types send the same requests",
    text: 'It is unknown whether the {op} operations reached the file server, because they were too few, or other operations sent the same requests',
    advice: 'Measure them in a longer stage of their own',
  },
  HOLES_UNKNOWN: {
    ...storage.unchecked,
    direction: 'none',
    when: 'The agent was lost before it could check its files for holes',
    text: 'It is unknown whether the server sent data or the zeros of holes, because the agent was lost before it had searched its files',
  },
  BUFFER_HITS_COUNTED: {
    ...storage.unchecked,
    direction: 'none',
    when: "The counters of {fileSystem} also include small reads that the client's buffer served",
    text: 'It is unknown whether small reads came from the storage, because {fileSystem} also counts those from its buffer of an open file',
    advice: 'Use direct://',
    adviceFor: { job: 'Set direct=1' },
  },
  TOO_FEW_READS: {
    ...storage.unchecked,
    direction: 'none',
    when: 'There were too few reads to judge',
    text: 'It is unknown whether reads came from the storage, because there were too few of them',
    advice: 'Make the stage longer',
  },
  WRITES_MAY_BE_MERGED: {
    ...storage.unchecked,
    direction: 'none',
    when: 'The storage received less than was written, and the page cache may have merged or kept the rest',
    text: (values: Parameters<typeof received>[0]) =>
      `It is unknown whether writes reached the storage, because the storage received ${received(values)}, and the page cache may have merged or kept the rest`,
    advice: 'Use direct I/O',
  },
  WRITES_NOT_RECEIVED: {
    ...storage.broken,
    direction: 'better',
    when: 'The storage received less than was written, although each write was direct or synced',
    text: (values: Parameters<typeof received>[0]) =>
      `The storage received only ${received(values)}, although each write was direct or synced`,
    advice: 'Check whether the mount ignores syncs, or compresses the data',
  },
  TOO_FEW_WRITES: {
    ...storage.unchecked,
    direction: 'none',
    when: "The load wrote so little that logs and results could explain the disk's traffic",
    text: 'It is unknown whether direct or synced writes reached the storage, because logs and results on the same disk could explain so little traffic',
    advice: 'Write more than 100 KB/s on each agent',
  },
  // Only an acceptance record has the next four, because a run may measure the cache on purpose.
  WRITES_NOT_SYNCED: {
    ...storage.broken,
    verdict: 'passed',
    direction: 'better',
    when: 'Writes went into the page cache, and the stage never synced them',
    text: 'Writes went into the page cache, and no sync waited for the storage',
    advice: 'Use "sync: true" or direct I/O',
    adviceFor: {
      line: 'Use --sync or direct I/O',
      job: 'Set fsync=1 or direct=1',
      log: 'Use direct:// instead of file:// in the target',
    },
  },
  WRITES_STAYED_IN_CACHE: {
    ...storage.broken,
    verdict: 'passed',
    direction: 'better',
    text: 'The storage received only {percent} % of the data written. The page cache merged or kept the rest',
    advice: 'Sync each write, or use direct I/O',
  },
  LATENCY_WITHOUT_SYNC: {
    ...storage.broken,
    verdict: 'passed',
    direction: 'better',
    when: 'The latency covers writes into the page cache, but not the later sync',
    text: 'This is the latency of writes into the page cache, without the sync that followed',
    advice: 'Use "sync: true" or direct I/O',
    adviceFor: {
      line: 'Use --sync or direct I/O',
      job: 'Set direct=1, or limit all operations, or the syncs',
      log: 'Use direct:// instead of file:// in the target',
    },
  },
  WITHIN_ONE_MOUNT: {
    ...storage.broken,
    verdict: 'passed',
    direction: 'better',
    when: "All agents tested a guarantee, such as locking, through the same mount, so the client's cache may have served the operations",
    text: "It wasn't tested between different hosts or mounts",
  },
  HIDDEN_BY_FUSE: {
    ...hidden(
      'a FUSE or shared-folder mount hides that, and its program may have a cache of its own',
      "Turn that program's cache off, and compare with the counters of the storage",
    ),
    when: "A FUSE or shared-folder mount hides the storage's traffic, and may have its own cache",
  },
  HIDDEN_BY_OVERLAY: {
    ...hidden("the container's own file system hides its disk", 'Measure a mounted volume'),
    when: "The container's file system hides the disk's traffic",
  },
  HIDDEN_BY_OWN_CACHE: {
    ...hidden(
      'this file system has a cache of its own',
      'Use more data than the host has memory, and compare with the counters of the storage',
    ),
    when: 'The file system has its own cache',
  },
  NO_COUNTERS: {
    ...hidden('an agent found no counters of the kernel for {fileSystems}', 'Compare with the counters of the storage'),
    when: 'An agent found no kernel counters for {fileSystems}',
  },
  REACH_NOT_REPORTED: {
    ...storage.unchecked,
    direction: 'none',
    when: 'Results of prepare stages, custom commands and older Paceline versions have no I/O counters',
    text: ({ isSetUp }: { isSetUp?: number | undefined }) =>
      isSetUp
        ? "It is unknown whether the load reached the storage, because a stage that only sets up doesn't check that"
        : "It is unknown whether the load reached the storage, because these results come from a command or an older release, and don't say where the load went",
    explainedBy: ['server_counters'],
  },

  READ_FROM_MEMORY: {
    severity: 'warning',
    explainedBy: ['reached_storage'],
    text: '{percent} % of the data read came from the storage, the rest from the page cache',
    advice: IO_CAUSES.FITS_IN_MEMORY.advice,
    adviceFor: IO_CAUSES.FITS_IN_MEMORY.adviceFor,
  },
  WRITTEN_TO_MEMORY: {
    explainedBy: ['WRITES_NOT_SYNCED', 'WRITES_NOT_RECEIVED', 'WRITES_MAY_BE_MERGED', 'TARGET_IN_MEMORY'],
    severity: 'warning',
    text: 'At most {percent} % of the data written had reached the storage when the stage ended, the rest was in the page cache',
  },
} as const satisfies CauseRows
