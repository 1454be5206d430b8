/** Finds what was at its limit on the servers: a link, the CPU, one core, or a disk that was much slower than its equals. Pure. */

import { figuresOf } from '../../work/machines/figures.ts'
import { workingDisksOf } from './row-figures.ts'
import { slowDisksAmong } from './slow-disks.ts'
import type { TalliedMachine } from './tally.ts'
import type { Peak } from './types.ts'

/** From this share on, a link or a CPU is full. The counters of a link lack some framing. */
export const FULL_SHARE = 0.9
/** One core stands out if it is this busy, while the others are on average at most this busy. */
const CORE_FULL_SHARE = 0.95
const OTHER_CORES_SHARE_MAX = 0.6

/** `value` is a share, or for a disk its time for an operation in µs. */
export type ServerLimit = Peak &
  (
    | { readonly kind: 'link'; readonly direction: 'sent' | 'received'; readonly speed: number }
    | { readonly kind: 'cpu'; readonly cores: number }
    | { readonly kind: 'core'; readonly others: number }
    | { readonly kind: 'disk'; readonly equals: number; readonly usualUs: number }
  )

/** The time in which a disk was busy plays no part: a disk with many queues can be busy all the time, and do much more. */
export function limitsOf(servers: readonly TalliedMachine[]): ServerLimit[] {
  const disks = slowDisksAmong(workingDisksOf(servers)).map(
    ({ value, machine, device, equals, usualUs }): ServerLimit => ({
      kind: 'disk',
      value,
      machine,
      device,
      equals,
      usualUs,
    }),
  )
  return [...servers.flatMap(fullLinkOf), ...servers.flatMap(fullCpuOf), ...disks]
}

function fullLinkOf({ name: machine, sample }: TalliedMachine): ServerLimit[] {
  const share = figuresOf(sample).link
  const link = sample.links?.find(({ name }) => name === share?.device)
  if (share === undefined || link?.speed === undefined || share.value < FULL_SHARE) return []

  const direction = link.sentBytes >= link.receivedBytes ? 'sent' : 'received'
  return [{ kind: 'link', ...share, machine, direction, speed: link.speed }]
}

function fullCpuOf({ name: machine, sample }: TalliedMachine): ServerLimit[] {
  const all = figuresOf(sample).cpu
  if (all === undefined || sample.cpu === undefined) return []

  const { cores, busiestCore } = sample.cpu
  if (all.value >= FULL_SHARE) return [{ kind: 'cpu', value: all.value, machine, cores }]

  const others = Math.max(0, all.value * cores - busiestCore) / (cores - 1)
  const standsOut = cores > 1 && busiestCore >= CORE_FULL_SHARE && others <= OTHER_CORES_SHARE_MAX
  return standsOut ? [{ kind: 'core', value: busiestCore, machine, others }] : []
}
