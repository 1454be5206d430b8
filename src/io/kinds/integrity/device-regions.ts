/** Cuts a raw device into objects. Each load of a plan has a slice, each agent a region in it, and each object a fixed place. Pure. */

import { IoError } from '../../../shared/io-errors.ts'
import type { Finding, IntegrityWork, Region } from '../../../work/kinds/integrity/data.ts'
import { hotLanes } from '../../../work/kinds/integrity/ledger.ts'
import { PAGE_BYTES } from '../../../work/limits.ts'

/** Which of how many equal parts. */
interface Portion {
  readonly index: number
  readonly count: number
}

const inPages = (bytes: number, round: (pages: number) => number): number => round(bytes / PAGE_BYTES) * PAGE_BYTES

/**
 * Returns the region of a raw device that one agent uses in one load, with its objects spread evenly over it. `whole`, the part of the
 * device that the plan uses, is split evenly among the loads, and then among the agents. `objects` is lower than that of the work if they
 * don't all fit. Throws IoError BAD_WORK unless each lane that writes has room for two objects: one to overwrite, and one to write once.
 */
export function regionOf(
  { size, objects: wanted, concurrency }: Pick<IntegrityWork, 'size' | 'objects' | 'concurrency'>,
  whole: { readonly offset: number; readonly bytes: number },
  load: Portion,
  agent: Portion,
): { readonly region: Region; readonly objects: number } {
  const start = inPages(whole.offset, Math.ceil)
  const parts = load.count * agent.count
  const usable = whole.offset + whole.bytes - start
  // Slices must not depend on the number of agents, which changes when one is lost.
  const slice = inPages(usable / load.count, Math.floor)
  const bytes = inPages(slice / agent.count, Math.floor)
  const hot = hotLanes(wanted, concurrency)
  // Each object begins on a page.
  const slotBytes = 2 * hot * inPages(size, Math.ceil)
  const slots = Math.min(Math.ceil(wanted / hot), Math.floor(bytes / slotBytes))
  if (slots < 1) {
    const needed = `each agent needs ${slotBytes} bytes in each run, which makes ${parts * slotBytes}`
    const advice = 'Use more of the device, or lower the size of the objects'
    throw new IoError('BAD_WORK', `The plan uses ${whole.bytes} bytes of the device, but ${needed}. ${advice}`)
  }
  const offset = start + load.index * slice + agent.index * bytes
  const stride = inPages(bytes / (2 * hot * slots), Math.floor)
  return { region: { offset, stride, lanes: 2 * hot }, objects: Math.min(wanted, slots * hot) }
}

/**
 * Returns the region of an agent's writer, by its `number` from 0. A later writer, as after a restart, uses the gaps between the objects of
 * the first one. Null if they are too small. `size`: of an object.
 */
export function regionOfWriter(region: Region, size: number, number: number): Region | null {
  const bytes = inPages(size, Math.ceil)
  return (number + 1) * bytes > region.stride ? null : { ...region, offset: region.offset + number * bytes }
}

/** Returns the offset on the raw device, in bytes, at which the object with this name begins. */
export function byteOffsetOf({ offset, stride, lanes }: Region, name: string): number {
  const [lane = 0, slot = 0] = name.split('.').slice(-4).map(Number)
  return offset + (slot * lanes + lane) * stride
}

/**
 * Adds the byte offset on the raw device to a finding's detail. A vendor needs that, because the object's name only exists in Paceline.
 * Without a region, the finding stays as it is.
 */
export function withDeviceOffset(finding: Finding, region: Region | undefined): Finding {
  if (region === undefined) return finding
  const byte = byteOffsetOf(region, finding.object) + finding.offset
  return { ...finding, detail: `${finding.detail.slice(0, 550)}, at byte ${byte} of the device` }
}
