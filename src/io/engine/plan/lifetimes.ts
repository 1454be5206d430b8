/** Knows from when on the storage may remove the run's objects by itself, as with a lifecycle rule. */

import { schemeOf } from '../../../shared/schemes.ts'
import type { ReadBack } from '../../../work/results/put-check.ts'
import { now } from '../../system/clock.ts'

/** Azure and Google don't announce their lifecycle rules. Those count in days, so a younger object is taken to be safe. */
const UNANNOUNCED_MS = 24 * 3_600_000
const NEVER = Number.POSITIVE_INFINITY

type Headers = Readonly<Record<string, string>>

/** The earliest times among some objects, by the engine's clock, ms. */
interface Lifetime {
  readonly writtenAt: number
  readonly expiresAt: number
}

/** Keeps the earliest date of each stage with puts, and that of the whole plan for prepared objects. */
export class Lifetimes {
  /** The threads write the earliest date that an answer has announced here. */
  readonly #announced: Float64Array
  /** By `stageTag`. */
  readonly #ofStages = new Map<string, Lifetime>()
  #ofPlan: Lifetime
  #stageBegunAt: number

  constructor({ expiry, begunAt }: { readonly expiry: Float64Array; readonly begunAt: number }) {
    this.#announced = expiry
    this.#ofPlan = { writtenAt: begunAt, expiresAt: NEVER }
    this.#stageBegunAt = begunAt
  }

  /** Call it before a stage that puts or checks. `headers`: those that the plan adds to all requests, so also to a prepare's. */
  beginStage(headers: Headers = {}): void {
    const { writtenAt, expiresAt } = this.#ofPlan
    this.#ofPlan = { writtenAt, expiresAt: Math.min(expiresAt, this.#earliest(headers, writtenAt)) }
    this.#announced[0] = NEVER
    this.#stageBegunAt = now()
  }

  /** Notes that the stage with this tag has put objects with these request headers. */
  notePuts(stageTag: string, headers: Headers): void {
    const writtenAt = this.#stageBegunAt
    const known = this.#ofStages.get(stageTag)?.expiresAt ?? NEVER
    const expiresAt = Math.min(known, this.#earliest(headers, writtenAt))

    this.#ofStages.set(stageTag, { writtenAt, expiresAt })
    this.#ofPlan = { ...this.#ofPlan, expiresAt: Math.min(this.#ofPlan.expiresAt, expiresAt) }
  }

  /** Whether the date of any object has passed. A count of missing objects then proves nothing. */
  get hasAnyExpired(): boolean {
    return this.#ofPlan.expiresAt <= now()
  }

  /** Returns the reads without those of objects that are gone after their date. */
  withoutExpired(reads: readonly ReadBack[]): ReadBack[] {
    return reads.filter(({ outcome, uri }) => outcome !== 'lost' || this.#lifetimeOf(uri).expiresAt > now())
  }

  /** Tells whether an object is old enough for a rule that its service doesn't announce. */
  mayExpireUnannounced(uri: string): boolean {
    const isSilent = schemeOf(uri) === 'az' || schemeOf(uri) === 'gs'
    return isSilent && now() - this.#lifetimeOf(uri).writtenAt > UNANNOUNCED_MS
  }

  #lifetimeOf(uri: string): Lifetime {
    return this.#ofStages.entries().find(([tag]) => uri.includes(tag))?.[1] ?? this.#ofPlan
  }

  #earliest(headers: Headers, writtenAt: number): number {
    return Math.min(this.#announced[0] ?? NEVER, requestedExpiry(headers, writtenAt))
  }
}

/** Returns the date that request headers of Swift or Azure give a new object. */
function requestedExpiry(headers: Headers, writtenAt: number): number {
  const dates = Object.entries(headers).map(([name, value]) => {
    switch (name.toLowerCase()) {
      case 'x-delete-at':
        return Number(value) * 1000
      case 'x-delete-after':
        return writtenAt + Number(value) * 1000
      case 'x-ms-expiry-time':
        return /^\d+$/.test(value) ? writtenAt + Number(value) : Date.parse(value)
      default:
        return NEVER
    }
  })
  return Math.min(NEVER, ...dates.filter((date) => !Number.isNaN(date)))
}
