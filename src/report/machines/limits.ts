/** Finds what was full or slow on the servers: a link, the CPU, one core, or disks. The finding decides whether that was a limit. Pure. */

import type { ServerLimit } from '../../results/mod.ts'
import { listed } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { figuresOf } from '../../work/machines/figures.ts'
import { type DiskUse, workingDisksOf } from './row-figures.ts'
import { slowDisksAmong } from './slow-disks.ts'
import type { TalliedMachine } from './tally.ts'

/** From this share on, a link or a CPU is full. The counters of a link lack some framing. */
const FULL_SHARE = 0.9
/** The times of readings aren't exact. */
const OVER_SPEED_MAX = 1.05
/** One core stands out if it is this busy, while the others are on average at most this busy. */
const CORE_FULL_SHARE = 0.95
const OTHER_CORES_SHARE_MAX = 0.6

/** Returns the full links, CPUs and cores of these servers, their slow disks, and the queue of all their disks. */
export function limitsOf(servers: readonly TalliedMachine[]): ServerLimit[] {
  return [...servers.flatMap(fullLinkOf), ...servers.flatMap(fullCpuOf), ...disksOf(servers)]
}

const percentOf = (share: number): number => Math.round(100 * share)

function fullLinkOf({ name: server, sample }: TalliedMachine): ServerLimit[] {
  const share = figuresOf(sample).link
  const link = sample.links?.find(({ name }) => name === share?.device)
  if (share === undefined || link?.speed === undefined || share.value < FULL_SHARE) return []

  // No real link carries more than its speed. Virtual ones make theirs up.
  if (Math.max(link.sentBytes, link.receivedBytes) > OVER_SPEED_MAX * link.speed * sample.seconds) return []

  const direction = link.sentBytes >= link.receivedBytes ? 'sent' : 'received'
  const gbps = Number(((8 * link.speed) / 1e9).toPrecision(3))
  return [{ code: 'server_link', server, percent: percentOf(share.value), device: link.name, direction, gbps }]
}

function fullCpuOf({ name: server, sample }: TalliedMachine): ServerLimit[] {
  const all = figuresOf(sample).cpu
  if (all === undefined || sample.cpu === undefined) return []

  const { cores, busiestCore } = sample.cpu
  if (all.value >= FULL_SHARE) return [{ code: 'server_cpu', server, percent: percentOf(all.value), cores }]

  const others = Math.max(0, all.value * cores - busiestCore) / (cores - 1)
  const standsOut = cores > 1 && busiestCore >= CORE_FULL_SHARE && others <= OTHER_CORES_SHARE_MAX
  return standsOut ? [{ code: 'server_core', server, percent: percentOf(busiestCore) }] : []
}

function disksOf(servers: readonly TalliedMachine[]): ServerLimit[] {
  const disks = workingDisksOf(servers)
  if (disks.length === 0) return []

  const seconds = servers[0]?.sample.seconds ?? 0
  const figuresOfDisks = (own: readonly DiskUse[]): { code: 'server_disk'; us: number; queue: number } => {
    const totalUs = sum(own, ({ value, ops }) => value * ops)
    const us = Math.round(totalUs / sum(own, ({ ops }) => ops))
    return { code: 'server_disk', us, queue: Number((totalUs / 1e6 / seconds).toFixed(2)) }
  }

  const slow = slowDisksAmong(disks).map((disk) => ({
    ...figuresOfDisks([disk]),
    server: disk.machine,
    device: disk.device,
    usualUs: Math.round(disk.usualUs),
  }))
  return [...slow, { ...figuresOfDisks(disks), server: listed([...new Set(disks.map(({ machine }) => machine))]) }]
}
