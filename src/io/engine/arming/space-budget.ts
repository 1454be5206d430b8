/**
 * Decides from the readings of one file system how long a stage's lanes may go on writing to it. Pure.
 *
 * Looking often isn't enough: a tmpfs takes its whole reserve in a few ms, and the thread that looks may wait longer than that for a CPU.
 * So each reading only gives the lanes a time in which they can't use up the room. If the next reading is late, they wait for it.
 */

import { RESOURCES, type Resource, type Space, spaceOf } from '../../../work/safeguards.ts'

/** What all agents that may share the file system add to it. */
export interface Demand {
  /** See `Growth`. */
  readonly atOnce: Space
  /** The most that the agents of this host add in a ms. Those of other hosts only count by the readings. */
  readonly perMs: Space
  /**
   * All that they will add has fit before the start. Then only another program or a wrong estimate can use up the room, and the lanes
   * never wait.
   */
  readonly fits: boolean
  /** The load deletes too, so a short growth may be chance. */
  readonly mayShrink: boolean
}

export interface Grant {
  /** The lanes may begin operations until then, by the engine's clock, ms. */
  readonly until: number
  /** The time until the next reading, ms. */
  readonly lookInMs: number
  /** The resource for whose reserve the load must end now. */
  readonly lack: Resource | undefined
}

const LOOK_MS = { min: 5, max: 10_000 }
/** The readings within the time in which the room could be used up. */
const LOOKS = 4
/** The load may get this many times faster than it has been. */
const SPEED_UP = 4
/** At first, a grant is safe at any speed. It may be twice as long after this time, three times after twice this time, and so on, ms. */
const TRUST_MS = 250
/** A burst counts half after this long, ms. */
const HALF_LIFE_MS = 1000
/**
 * A load ends if its room lasts for less than this, ms: it would mostly wait from then on, which would lower its rate. If it has had to
 * wait already, it ends sooner.
 */
const LAST_MS = { usual: 20, afterWait: 1000 }

export class SpaceBudget {
  readonly #demand: Demand
  readonly #startAt: number
  readonly #endAt: number
  /** What was usable at the start, and the least since then. The room of a mix with deletes goes up and down, which isn't growth. */
  #first: Space
  #firstAt: number
  #least: Space
  /** How fast `#least` has recently fallen at most, per ms. */
  #speed: Space = spaceOf(() => 0)
  #lookedAt: number
  #readings = 0
  #until = Number.POSITIVE_INFINITY
  /** How long the lanes have waited for readings, ms. */
  waitedMs = 0

  /** `usable`: the last reading before the start. `endAt`: when the load ends by itself; infinite without a duration. */
  constructor(demand: Demand, usable: Space, startAt: number, endAt: number) {
    this.#demand = demand
    this.#startAt = startAt
    this.#endAt = endAt
    this.#first = usable
    this.#firstAt = startAt
    this.#least = usable
    this.#lookedAt = startAt
  }

  /** Takes what was `usable` when the file system was asked at `askedAt`. Its answer has come at `answeredAt`. */
  take(usable: Space, askedAt: number, answeredAt = askedAt): Grant {
    const at = Math.max(askedAt, this.#startAt)
    const waitedMs = Math.max(0, answeredAt - Math.max(this.#until, this.#startAt))
    this.waitedMs += waitedMs
    this.#learn(usable, at)

    const { fits, mayShrink, atOnce, perMs } = this.#demand
    const spare = spaceOf((resource) => usable[resource] - (fits ? 0 : atOnce[resource]))
    const lastMs = Math.min(waitedMs > 0 && !mayShrink ? LAST_MS.afterWait : LAST_MS.usual, this.#endAt - at)
    const lack = RESOURCES.find((resource) => this.#isUsedUp(resource, spare[resource], at, lastMs))

    const [surelyMs, likelyMs] = [this.#lastsMs(spare, perMs), this.#lastsMs(spare, this.#speed) / SPEED_UP]
    // Lanes that had no CPU or no lease at first seem slow, so trust in the measured speed grows slowly.
    const grantedMs = Math.min(likelyMs, surelyMs * (1 + (at - this.#firstAt) / TRUST_MS))
    this.#until = fits ? Number.POSITIVE_INFINITY : at + grantedMs

    const lookInMs = Math.min(LOOK_MS.max, Math.max(LOOK_MS.min, Math.min(surelyMs, likelyMs) / LOOKS))
    return { until: this.#until, lookInMs, lack }
  }

  #learn(usable: Space, at: number): void {
    const passedMs = at - this.#lookedAt
    // The first reading is from the arming, when other agents were still in the stage before.
    if (++this.#readings <= 2 || at === this.#startAt) {
      this.#first = usable
      this.#firstAt = at
      this.#least = usable
      this.#lookedAt = at
      return
    }

    const writingMs = Math.max(1, Math.min(at, this.#until) - this.#lookedAt)
    this.#speed = spaceOf((resource) => {
      const fallen = Number.isFinite(this.#least[resource]) ? this.#least[resource] - usable[resource] : 0
      return Math.max(fallen / writingMs, this.#speed[resource] / 2 ** (passedMs / HALF_LIFE_MS))
    })
    this.#least = spaceOf((resource) => Math.min(this.#least[resource], usable[resource]))
    this.#lookedAt = at
  }

  /** Whether the load takes this resource, and the file system reports it. */
  #counts(resource: Resource): boolean {
    // A load that fits takes nothing of a resource whose reserve was gone before the start.
    const isGone = this.#demand.fits && this.#first[resource] < 0
    return this.#demand.perMs[resource] > 0 && Number.isFinite(this.#first[resource]) && !isGone
  }

  #isUsedUp(resource: Resource, spare: number, at: number, lastMs: number): boolean {
    if (!this.#counts(resource)) return false
    const { fits, mayShrink, atOnce } = this.#demand
    if (fits || at === this.#firstAt) return spare < 0

    // A mix takes the space of its writes in flight once, which says nothing about its growth.
    const grown = Math.max(0, this.#first[resource] - this.#least[resource] - (mayShrink ? atOnce[resource] : 0))
    return spare < (lastMs * grown) / (at - this.#firstAt)
  }

  /** How long the spare space lasts at this speed, ms. */
  #lastsMs(spare: Space, perMs: Space): number {
    const counted = RESOURCES.filter((resource) => this.#counts(resource) && perMs[resource] > 0)
    return Math.max(0, Math.min(...counted.map((resource) => spare[resource] / perMs[resource])))
  }
}
