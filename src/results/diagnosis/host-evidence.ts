/** What a host's own counters say about an iteration: its CPUs and its lost packets. Pure. */

import { CPU_FULL, type NetworkUse, THROTTLED_MAX } from '../../work/results/evidence.ts'
import type { HostSample } from '../checks/hosts/load-iterations.ts'

/** From this share on, a host loses packets. */
const LOSS_MIN = 0.01
const ETHERNET_FRAME_BYTES = 1514

/**
 * Says whether an agent had CPU time to spare in an iteration. `throttled`: its quota stopped it. `full`: its CPUs were busy, or a thread
 * that sends its requests was.
 */
export function cpuOf({ name, agent, stage }: HostSample): 'throttled' | 'full' | 'spare' | 'unknown' {
  const { busy = null, throttled = null, seesThreads = true } = agent.room ?? {}
  if ((throttled ?? 0) >= THROTTLED_MAX) return 'throttled'

  const hasBusyThread = stage.causes.some(({ code, agents }) => code === 'THREAD_BUSY' && agents.includes(name))
  if (hasBusyThread || (busy ?? agent.cpu.host ?? 0) >= CPU_FULL) return 'full'

  return busy !== null && throttled !== null && seesThreads ? 'spare' : 'unknown'
}

/** Tells whether at least 1 % of a host's TCP segments showed signs of loss in an iteration. */
export function losesPackets({ agent }: HostSample): boolean {
  return lossOf(agent.network) >= LOSS_MIN
}

/**
 * Returns the share of TCP segments that were retransmitted or arrived out of order, whichever is higher. 0 without `network`.
 *
 * An interface's packets are no measure for it: with offloading, one of them is up to 45 segments. So 20 retransmissions in 1,000 such
 * packets are 0.04 %, and not 2 %. Folders of format 5 lack the segments, which are then estimated from the bytes.
 */
export function lossOf(network: NetworkUse | undefined): number {
  if (network === undefined) return 0

  const estimated = Math.max(network.sentPackets ?? 0, (network.sentBytes ?? 0) / ETHERNET_FRAME_BYTES)
  const outward = shareOf(network.retransmitted, network.sentSegments ?? estimated)
  const inward = shareOf(network.outOfOrder, network.receivedSegments ?? network.receivedPackets)
  return Math.max(outward, inward)
}

function shareOf(part: number | null, all: number | null): number {
  return part && all ? Math.min(1, part / all) : 0
}
