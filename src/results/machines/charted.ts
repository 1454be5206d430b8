/** The figures of a machine that charts draw over time. Pure. */

import { sum } from '../../shared/numbers.ts'
import type { MachineSample } from '../../work/machines/sample.ts'

/**
 * `cpu`, `core` (the busiest one), `link` and `retransmits` are shares, 0..1. `network` takes the place of `link` if the speed is unknown.
 * It is in MiB/s, like `diskRead` and `diskWritten`. `diskTime` (the slowest disk's) and `nfsRoundTrip` are µs for an operation.
 */
export type ChartedFigure =
  'cpu' | 'core' | 'link' | 'network' | 'retransmits' | 'diskRead' | 'diskWritten' | 'diskTime' | 'nfsRoundTrip'

export interface FigureValue {
  readonly value: number
  /** The disk or the interface that it is about. */
  readonly part?: string | undefined
}

const MIB = 2 ** 20

/** Returns the figures that a sample has. A latency without operations is missing, like a part that wasn't read. */
export function chartedFiguresOf({
  seconds,
  cpu,
  links = [],
  tcp,
  disks = [],
  nfs,
}: MachineSample): Map<ChartedFigure, FigureValue> {
  const figures = new Map<ChartedFigure, FigureValue>()
  // Keeps the highest value of each figure.
  const offer = (figure: ChartedFigure, value: number, part?: string): void => {
    if (Number.isFinite(value) && value > (figures.get(figure)?.value ?? -1)) figures.set(figure, { value, part })
  }

  if (cpu !== undefined) offer('cpu', Math.min(1, cpu.busySeconds / cpu.cores / seconds))
  if (cpu !== undefined) offer('core', cpu.busiestCore)
  for (const { name, receivedBytes, sentBytes, speed } of links) {
    const bytesPerSecond = Math.max(receivedBytes, sentBytes) / seconds
    if (speed === undefined) offer('network', bytesPerSecond / MIB, name)
    else offer('link', bytesPerSecond / speed, name)
  }
  if (tcp !== undefined) offer('retransmits', tcp.retransmitted / Math.max(1, tcp.sent, tcp.retransmitted))

  if (disks.length > 0) {
    offer('diskRead', sum(disks, ({ readBytes }) => readBytes) / MIB / seconds)
    offer('diskWritten', sum(disks, ({ writtenBytes }) => writtenBytes) / MIB / seconds)
  }
  for (const { name, reads, writes, readMs, writeMs } of disks)
    offer('diskTime', (1000 * (readMs + writeMs)) / (reads + writes), name)
  if (nfs !== undefined) offer('nfsRoundTrip', (1000 * nfs.roundTripMs) / nfs.requests)
  return figures
}
