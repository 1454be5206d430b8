/** Adds up the readings of machines for some times of a run. It keeps no reading, so its memory doesn't grow with the run's length. Pure. */

import { firstIndexWhere, sum } from '../../shared/numbers.ts'
import { COUNTERS } from '../../work/machines/reading.ts'
import type { DiskSample, LinkSample, MachineRow, MachineSample } from '../../work/machines/sample.ts'
import { overlapOf } from '../window/run-times.ts'
import type { Span } from '../window/types.ts'
import type { OwnTime } from './own-times.ts'
import type { Side } from './types.ts'

/** Clocks and timers aren't exact, so a reading may reach this far into other work, ms. */
const SLACK_MS = 30
/** The share of a reading that may lie in the idle time around a measurement. */
const IDLE_SHARE_MAX = 0.1

/** The counters of a machine's interfaces or disks, added up by name. It adds in place, because a long run has millions of readings. */
class DeviceSums<Key extends string, Device extends Readonly<Record<Key, number> & { name: string }>> {
  /** The time of the readings that have these counters. */
  #seconds = 0
  readonly #keys: readonly Key[]
  /** Fields that aren't counters, such as a link's speed, are those of the first reading. */
  readonly #sums = new Map<string, Device>()

  constructor(keys: readonly Key[]) {
    this.#keys = keys
  }

  add(devices: readonly Device[] | undefined, seconds: number): void {
    if (devices === undefined) return

    this.#seconds += seconds
    for (const device of devices) {
      const own: Record<Key, number> | undefined = this.#sums.get(device.name)
      if (own === undefined) this.#sums.set(device.name, { ...device })
      else for (const key of this.#keys) own[key] += device[key]
    }
  }

  /** Returns what the devices would count in this time at their mean rates. Undefined if no reading had them. */
  in(seconds: number): Device[] | undefined {
    if (this.#seconds === 0) return undefined

    const factor = seconds / this.#seconds
    return [...this.#sums.values()].map((device) => ({
      ...device,
      ...Object.fromEntries(this.#keys.map((key) => [key, factor * device[key]])),
    }))
  }
}

/** The readings of one machine together. Each kind of counter has its own time, because a reading may lack any of them. */
export class MachineSum {
  /** The time that any of its readings covers, also one that reaches beyond the measurement. */
  coveredSeconds = 0
  /** What its disks read in the readings that don't count, because they also contain other work. */
  readBytesAtEdges = 0
  readonly nfs = { requests: 0, roundTripMs: 0 }

  /** The time of the readings that count. */
  seconds = 0
  readonly #cpu = { seconds: 0, cores: 0, busySeconds: 0, busiestCoreSeconds: 0 }
  readonly #links = new DeviceSums<(typeof COUNTERS.links)[number], LinkSample>(COUNTERS.links)
  readonly #disks = new DeviceSums<(typeof COUNTERS.disks)[number], DiskSample>(COUNTERS.disks)

  add({ seconds, cpu, links, disks, nfs }: MachineSample): void {
    this.seconds += seconds
    this.#links.add(links, seconds)
    this.#disks.add(disks, seconds)
    this.nfs.requests += nfs?.requests ?? 0
    this.nfs.roundTripMs += nfs?.roundTripMs ?? 0
    if (cpu === undefined) return

    this.#cpu.seconds += seconds
    this.#cpu.cores = Math.max(this.#cpu.cores, cpu.cores)
    this.#cpu.busySeconds += cpu.busySeconds
    this.#cpu.busiestCoreSeconds += cpu.busiestCore * seconds
  }

  /** Returns what the machine would do in this time at its mean rates. It lacks what no reading had. */
  sampleOf(seconds: number): MachineSample {
    const { seconds: known, cores, busySeconds, busiestCoreSeconds } = this.#cpu
    const cpu = { cores, busySeconds: (busySeconds * seconds) / known, busiestCore: busiestCoreSeconds / known }
    const [links, disks] = [this.#links.in(seconds), this.#disks.in(seconds)]
    return { seconds, ...(known > 0 && { cpu }), ...(links && { links }), ...(disks && { disks }) }
  }
}

/** A machine in the whole time of a tally. */
export interface TalliedMachine {
  readonly name: string
  readonly sample: MachineSample
}

/** The sums of all machines for one measurement, which has several times if it was repeated. */
export class MachineTally {
  readonly times: readonly OwnTime[]
  readonly sums: Readonly<Record<Side, Map<string, MachineSum>>> = { clients: new Map(), servers: new Map() }

  constructor(times: readonly OwnTime[]) {
    this.times = times
  }

  get seconds(): number {
    return sum(this.times, ({ from, until }) => until - from) / 1000
  }

  machinesOf(side: Side): TalliedMachine[] {
    const { seconds } = this
    return [...this.sums[side]].map(([name, machine]) => ({ name, sample: machine.sampleOf(seconds) }))
  }

  /** Takes a reading that overlaps one of its times. `span`: the time of the reading. */
  add(side: Side, { name, sample }: MachineRow, span: Span, time: OwnTime): void {
    const machine = this.sums[side].get(name) ?? new MachineSum()
    this.sums[side].set(name, machine)
    machine.coveredSeconds += overlapOf(span, time) / 1000

    if (isWithin(span, time)) machine.add(sample)
    else machine.readBytesAtEdges += sum(sample.disks ?? [], ({ readBytes }) => readBytes)
  }
}

/** A reading can't be split: nobody knows in which part of its time the work was done. So it counts in full, or not at all. */
function isWithin(reading: Span, time: OwnTime): boolean {
  const { clear } = time
  if (reading.from < clear.from - SLACK_MS || reading.until > clear.until + SLACK_MS) return false

  const length = reading.until - reading.from
  const outside = length - overlapOf(reading, time)
  return outside < length / 2 && outside <= Math.max(2 * SLACK_MS, IDLE_SHARE_MAX * length)
}

/** Hands each reading to the tallies whose times it touches. Their times must not overlap. Readings may come in any order. */
export class MachineTallies {
  readonly #times: readonly { readonly time: OwnTime; readonly tally: MachineTally }[]

  constructor(tallies: readonly MachineTally[]) {
    this.#times = tallies
      .flatMap((tally) => tally.times.map((time) => ({ time, tally })))
      .sort((a, b) => a.time.from - b.time.from)
  }

  add(side: Side, row: MachineRow): void {
    const span = { from: row.endedAt - 1000 * row.sample.seconds, until: row.endedAt }
    const first = firstIndexWhere(this.#times, ({ time }) => time.until > span.from)

    for (let at = first; at < this.#times.length; at++) {
      const next = this.#times[at]
      if (next === undefined || overlapOf(span, next.time) <= 0) return
      next.tally.add(side, row, span, next.time)
    }
  }
}
