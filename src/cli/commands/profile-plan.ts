/** The plan of `paceline profile`. Pure. */

import { stringify } from 'yaml'
import { isRemote } from '../../io/mod.ts'
import { durationText, sizeText } from '../language/quantities.ts'

export interface ProfileSettings {
  /** The new folder, as a URI. */
  readonly target: string
  /** For the whole profile. */
  readonly timeMs: number
  /** Most that one agent stores. */
  readonly bytes: number
  /** Most files that one agent creates; null: no limit. */
  readonly files: number | null
}

const [KIB, MIB] = [2 ** 10, 2 ** 20]
/** Seven stages, and one part for the start and the cleanup. */
const TIME_PARTS = 8
/** Few enough to stay open during random I/O. */
const LARGE_FILES_MAX = 256
/**
 * A large file has at most this many bytes for each second of its stage. The last files are finished after that stage's time, which then
 * takes twice as long at worst if the four lanes together write 48 MiB/s. Smaller files would be more than LARGE_FILES_MAX at 6 GiB/s.
 */
const LARGE_BYTES_PER_SECOND = 24 * MIB
/** Few enough to be deleted within seconds. */
const SMALL_FILES_MAX = 20_000
const LANES = { sequential: 4, random: 32, files: 16 }

type Stage = Readonly<Record<string, unknown>>

/**
 * The first stage writes until its time or its space is used up, and the next ones use what it wrote. So the plan fits storage of any
 * speed, and no read hits a part of a file that was never written.
 */
export function planOfProfile({ target, timeMs, bytes, files }: ProfileSettings): string {
  const duration = durationText(Math.round(timeMs / TIME_PARTS))
  const isBuffered = target.startsWith('file:')
  const timed = (name: string, concurrency: number, op: Stage): Stage => ({
    ...{ name, type: 'execute', duration, concurrency },
    ...(isBuffered && op.op === 'read' ? { cache: 'drop' } : {}),
    workload: [op],
  })
  /** Puts objects of `size` bytes, up to a share of the space. */
  const filling = (
    name: string,
    concurrency: number,
    path: string,
    size: number,
    share: number,
    more: Stage = {},
  ): Stage => {
    const countMax = size < MIB ? SMALL_FILES_MAX : Number.POSITIVE_INFINITY
    const most = Math.min((share * bytes) / size, countMax, (files ?? Number.POSITIVE_INFINITY) / 2)
    const workload = [{ op: 'put', path, size: sizeText(size), ...more }]
    return { name, type: 'hybrid', duration, expected_tasks: Math.max(1, Math.floor(most)), concurrency, workload }
  }
  const large = largeSize(bytes, timeMs / TIME_PARTS)
  const block = { path: 'large/*', block_size: '4KiB' }
  const measured = isRemote(target)
    ? [
        filling('sequential-write', LANES.sequential, 'large/', large, 3 / 4),
        timed('sequential-read', LANES.sequential, { op: 'get', path: 'large/*' }),
        filling('random-write', LANES.random, 'random/', 16 * KIB, 1 / 8),
        timed('random-read', LANES.random, { op: 'get', path: 'random/*' }),
        timed('latency', 1, { op: 'get', path: 'random/*' }),
        // Object storage answers a put when the object is safe.
        filling('sync', 1, 'sync/', 4 * KIB, 1 / 16),
        filling('small-files', LANES.files, 'small/', 4 * KIB, 1 / 16),
      ]
    : [
        filling('sequential-write', LANES.sequential, 'large/', large, 7 / 8, { sync: true }),
        timed('sequential-read', LANES.sequential, { ...block, op: 'read', block_size: '1MiB', pattern: 'sequential' }),
        timed('random-write', LANES.random, { op: 'write', ...block, ...(isBuffered ? { sync: 'end' } : {}) }),
        timed('random-read', LANES.random, { op: 'read', ...block }),
        timed('latency', 1, { op: 'read', ...block }),
        timed('sync', 1, { op: 'write', ...block, sync: true }),
        filling('small-files', LANES.files, 'small/', 4 * KIB, 1 / 8, isBuffered ? { sync: true } : {}),
      ]
  const stages = [
    { name: 'check', type: 'validation' },
    ...measured,
    { name: 'cleanup', type: 'cleanup', remove_folders: true, barrier: { type: 'best_effort' } },
  ]
  return planText({ target }, stages)
}

/** For example, 16 MiB with 4 GiB of space, and 1800 MiB with 2 TiB and a stage of 75 s. */
function largeSize(bytes: number, stageMs: number): number {
  const wanted = Math.min(bytes / LARGE_FILES_MAX, (LARGE_BYTES_PER_SECOND * stageMs) / 1000)
  const fitting = Math.min(bytes / 16, Math.max(16 * MIB, wanted))
  return MIB * Math.max(1, Math.floor(fitting / MIB))
}

/** `bytes`: how much of the device is used; null: all. Sequential stages come first, so that reads find written blocks. */
export function planOfDevice(target: string, timeMs: number, bytes: number | null, writes: boolean): string {
  const large = { block_size: '1MiB', pattern: 'sequential' }
  const all = [
    ['sequential-write', LANES.sequential, { op: 'write', ...large }],
    ['sequential-read', LANES.sequential, { op: 'read', ...large }],
    ['random-write', LANES.random, { op: 'write', block_size: '4KiB' }],
    ['random-read', LANES.random, { op: 'read', block_size: '4KiB' }],
    ['latency', 1, { op: 'read', block_size: '4KiB' }],
    ['sync', 1, { op: 'write', block_size: '4KiB', sync: true }],
  ] as const
  const measured = all.filter(([, , { op }]) => writes || op === 'read')
  const duration = durationText(Math.round(timeMs / measured.length))
  return planText({ target, ...(bytes === null ? {} : { size: sizeText(bytes) }) }, [
    { name: 'check', type: 'validation' },
    ...measured.map(([name, concurrency, op]) => ({ name, type: 'execute', duration, concurrency, workload: [op] })),
  ])
}

function planText(keys: Stage, list: readonly Stage[]): string {
  const stages = list.map(({ name, ...stage }, at) => ({ name, order: at + 1, ...stage }))
  const head = '# Made by "paceline profile". You can edit this plan, and start it with "paceline run".\n'
  return (
    head +
    stringify({ name: 'profile', ...keys, distributed: { stages } }, { lineWidth: 0, aliasDuplicateObjects: false })
  )
}
