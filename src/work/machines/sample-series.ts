/** The samples of one machine in order, without the leap that follows a fall of its counters. */

import { type MachineReading, sampleBetween } from './reading.ts'
import type { MachineSample } from './sample.ts'

type Part = Exclude<keyof MachineSample, 'seconds'>
const PARTS: readonly Part[] = ['cpu', 'links', 'tcp', 'disks', 'nfs']

/**
 * A driver may report 0 for a while, and then its true total again. That leap can look like work. So the sample in which a part regains the
 * counts from before its fall lacks that part. After a real reset, this costs one sample.
 */
export class SampleSeries {
  /** By part: the last reading before a sample lacked it. */
  readonly #beforeFall = new Map<Part, MachineReading>()

  /** Like `sampleBetween`. */
  next(before: MachineReading, after: MachineReading): MachineSample | null {
    const sample = sampleBetween(before, after)
    if (sample === null) return null

    const known: { -readonly [Key in keyof MachineSample]: MachineSample[Key] } = { ...sample }
    for (const part of PARTS) {
      const high = this.#beforeFall.get(part)
      if (sample[part] === undefined) {
        this.#beforeFall.set(part, before)
      } else if (high !== undefined && hasReached(after, high, part)) {
        if (!hasReached(before, high, part)) delete known[part]
        this.#beforeFall.delete(part)
      }
    }
    return known
  }
}

/** The time between the two plays no part, so it is taken as too long for any leap. */
function hasReached(reading: MachineReading, high: MachineReading, part: Part): boolean {
  return (
    sampleBetween({ ...high, atSeconds: 0 }, { ...reading, atSeconds: Number.MAX_SAFE_INTEGER })?.[part] !== undefined
  )
}
