/** What an ideal client would measure: it has one queue, and loses no time. Pure, and without any code of Paceline. Times are ms from the start. */

import { quantile } from '../statistics.ts'

export interface Simulated {
  readonly dueAt: number
  readonly begunAt: number
  /** If it was never sent: the deadline. */
  readonly endedAt: number
  readonly isSent: boolean
}

/** How long the storage takes for the request that arrives as number `position`, from 0. */
export type TimeOf = (position: number) => number

/** With 4 per second and 1000 ms: 0, 250, 500 and 750. */
export function equalGaps(perSecond: number, ms: number): number[] {
  return Array.from({ length: Math.ceil((perSecond * ms) / 1000) }, (_, at) => (1000 * at) / perSecond)
}

class Lanes {
  readonly #freeAt: number[]

  constructor(count: number) {
    this.#freeAt = new Array(count).fill(0)
  }

  /** The lane that is free first takes the operation. */
  perform(dueAt: number, ms: number, deadline = Number.POSITIVE_INFINITY): Simulated {
    const freeAt = Math.min(...this.#freeAt)
    const begunAt = Math.max(dueAt, freeAt)
    if (begunAt >= deadline) return { dueAt, begunAt: deadline, endedAt: deadline, isSent: false }

    this.#freeAt[this.#freeAt.indexOf(freeAt)] = begunAt + ms
    return { dueAt, begunAt, endedAt: begunAt + ms, isSent: true }
  }
}

/** `dues` ascend. No operation begins at the deadline or later. */
export function simulateQueue(dues: readonly number[], lanes: number, timeOf: TimeOf, deadline?: number): Simulated[] {
  const all = new Lanes(lanes)
  return dues.map((dueAt, position) => all.perform(dueAt, timeOf(position), deadline))
}

export function latencyOf({ dueAt, endedAt }: Simulated): number {
  return endedAt - dueAt
}

export interface Search {
  readonly lanes: number
  readonly stepMs: number
  readonly p99Ms: number
}

/** A rate is reached if this share of its operations is sent. */
const REACHED_SHARE = 0.95

/** The highest whole rate up to which every step reaches its rate with a p99 within the limit. */
export function highestRate({ lanes, stepMs, p99Ms }: Search, timeOf: TimeOf): number {
  for (let rate = 1; ; rate++) {
    const step = simulateQueue(equalGaps(rate, stepMs), lanes, timeOf, stepMs)
    const isReached = step.filter(({ isSent }) => isSent).length >= REACHED_SHARE * step.length
    if (!isReached || quantile(step.map(latencyOf), 0.99) > p99Ms) return rate - 1
  }
}

export interface Training {
  readonly lanes: number
  readonly steps: number
  /** Of one step, for all accelerators. */
  readonly samples: number
  readonly computeMs: number
  /** With 2, the samples of step 7 may be read once step 5 has begun. */
  readonly prefetch: number
}

/** The share of the time after the first step in which the accelerators compute. */
export function busyShare({ lanes, steps, samples, computeMs, prefetch }: Training, timeOf: TimeOf): number {
  const all = new Lanes(lanes)
  const begins: number[] = []
  let computedAt = 0

  for (let step = 0; step < steps; step++) {
    const dueAt = begins[step - prefetch] ?? 0
    const reads = Array.from({ length: samples }, (_, at) => all.perform(dueAt, timeOf(step * samples + at)))
    const beginsAt = Math.max(computedAt, ...reads.map(({ endedAt }) => endedAt))
    begins.push(beginsAt)
    computedAt = beginsAt + computeMs
  }
  return ((steps - 1) * computeMs) / (computedAt - (begins[0] ?? 0) - computeMs)
}
