/** The lines of fio that people usually type. Each is one job with direct I/O and libaio. */

export interface Job {
  readonly name: string
  /** The flags that differ between the jobs. */
  readonly fio: string
  readonly load: string
}

function plain(op: string, block: string, depth: number): Job {
  return {
    name: `${op}-${block}-q${depth}`,
    fio: `--rw=${op} --bs=${block} --iodepth=${depth}`,
    load: `${op} --block-size ${block} --depth ${depth}`,
  }
}

export const JOBS: readonly Job[] = [
  plain('read', '1m', 1),
  plain('read', '1m', 8),
  plain('read', '4k', 32),
  plain('write', '1m', 1),
  plain('write', '16m', 1),
  plain('write', '1m', 8),
  plain('write', '128k', 32),
  plain('randread', '4k', 1),
  plain('randread', '4k', 32),
  plain('randread', '4k', 256),
  plain('randwrite', '4k', 1),
  plain('randwrite', '4k', 32),
  {
    name: 'mix-4k-q64',
    fio: '--rw=randrw --rwmixread=75 --bs=4k --iodepth=64',
    load: 'randread:75,randwrite:25 --block-size 4k --depth 64',
  },
  {
    name: 'sync-4k-q1',
    fio: '--rw=write --bs=4k --iodepth=1 --fdatasync=1',
    load: 'write --block-size 4k --depth 1 --sync',
  },
]
