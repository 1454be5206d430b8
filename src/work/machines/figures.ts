/** The figures of a machine's sample, as people read them. */

import { sum } from '../../shared/numbers.ts'
import type { DiskSample, LinkSample, MachineSample } from './sample.ts'

/**
 * `cpu`, `core` (the busiest one), `link` and `retransmits` are shares, 0..1. `network` takes the place of `link` if the speed is unknown.
 * It is in MiB/s, like `diskRead` and `diskWritten`. `diskTime` (the slowest disk's) and `nfsRoundTrip` are µs for an operation.
 */
export type MachineFigure =
  'cpu' | 'core' | 'link' | 'network' | 'retransmits' | 'diskRead' | 'diskWritten' | 'diskTime' | 'nfsRoundTrip'

export interface FigureValue {
  readonly value: number
  /** The interface or the disk, if the figure is about one. */
  readonly device?: string
}

/** A figure that is missing is unknown. */
export type MachineFigures = Readonly<Partial<Record<MachineFigure, FigureValue>>>

const MIB = 2 ** 20

/** Computes all figures that a sample tells. */
export function figuresOf(sample: MachineSample): MachineFigures {
  const { seconds, cpu, links = [], tcp, disks, nfs } = sample
  if (!(seconds > 0)) return {}

  const slowest = slowestDisk(sample)
  return {
    ...(cpu && {
      cpu: { value: Math.min(1, cpu.busySeconds / cpu.cores / seconds) },
      core: { value: cpu.busiestCore },
    }),
    ...linkFigures(links, seconds),
    // The kernel doesn't count a retransmission among the segments that it has sent.
    ...(tcp && tcp.sent > 0 && { retransmits: { value: Math.min(1, tcp.retransmitted / tcp.sent) } }),
    ...(disks && {
      diskRead: { value: sum(disks, (disk) => disk.readBytes) / MIB / seconds },
      diskWritten: { value: sum(disks, (disk) => disk.writtenBytes) / MIB / seconds },
    }),
    ...(slowest && { diskTime: { value: 1000 * msPerOperation(slowest), device: slowest.name } }),
    ...(nfs && nfs.requests > 0 && { nfsRoundTrip: { value: (1000 * nfs.roundTripMs) / nfs.requests } }),
  }
}

/** A link carries both directions at once, so the busier one counts. */
const bytesOf = (link: LinkSample): number => Math.max(link.receivedBytes, link.sentBytes)

/** An interface that carries more than this share of its speed doesn't have that speed. Virtual ones make theirs up. */
const BELIEVABLE_SHARE_MAX = 1.2
/** An interface with less than this share of the busiest one's bytes, such as a port for management, doesn't carry the load. */
const CARRYING_SHARE_MIN = 0.1

/** `link` is the share of the fullest interface. It is unknown if none that carries the load has a speed: an idle port must not stand in. */
function linkFigures(links: readonly LinkSample[], seconds: number): MachineFigures {
  const busiest = highest(links, bytesOf)
  if (busiest === undefined) return {}

  const shareOf = (link: LinkSample): number => (link.speed ? bytesOf(link) / seconds / link.speed : Number.NaN)
  const rated = links.filter((link) => shareOf(link) <= BELIEVABLE_SHARE_MAX)
  const fullest = highest(rated, shareOf)
  const carries = (link: LinkSample): boolean => bytesOf(link) >= CARRYING_SHARE_MIN * bytesOf(busiest)
  if (fullest !== undefined && rated.some(carries)) {
    return { link: { value: Math.min(1, shareOf(fullest)), device: fullest.name } }
  }
  return { network: { value: bytesOf(busiest) / MIB / seconds, device: busiest.name } }
}

export const operationsOf = (disk: DiskSample): number => disk.reads + disk.writes

/** The mean time of a disk's reads and writes, with the wait in its queue: `await` in iostat. Not a number for an idle disk. */
export const msPerOperation = (disk: DiskSample): number => (disk.readMs + disk.writeMs) / operationsOf(disk)

/** A disk takes part in the work if it has this share of the operations of the busiest disk, or requests for this share of the time. */
const WORKING_SHARE_MIN = 0.1

/** Returns the disks that take part in the work. A system disk that writes a line of a log now and then doesn't. */
export function workingDisks({ disks = [], seconds }: MachineSample): DiskSample[] {
  const most = disks.reduce((max, disk) => Math.max(max, operationsOf(disk)), 0)
  const isWorking = (disk: DiskSample): boolean =>
    operationsOf(disk) >= WORKING_SHARE_MIN * most || disk.readMs + disk.writeMs >= WORKING_SHARE_MIN * seconds * 1000
  return disks.filter((disk) => operationsOf(disk) > 0 && isWorking(disk))
}

/** Returns the working disk with the longest time for an operation. */
export function slowestDisk(sample: MachineSample): DiskSample | undefined {
  return highest(workingDisks(sample), msPerOperation)
}

function highest<Item>(items: readonly Item[], of: (item: Item) => number): Item | undefined {
  return items.reduce<Item | undefined>((best, item) => (best && of(best) >= of(item) ? best : item), undefined)
}
