/** Keeps the newest facts of each thread of a stage, and adds them up. */

import { encodeRounded, scratchCounts } from '../../../work/results/histogram.ts'
import { addEndpointCounts, byEndpoint } from '../../../work/results/stats.ts'
import type { EndpointTotals, StageResult, Times } from '../../../work/types.ts'
import { ADDRESSES_MAX, type CountedEndpoint, type CountedTimes } from '../../lanes/counters/details.ts'
import type { ErrorCount, ThreadFacts } from '../../lanes/jobs.ts'

const NO_FACTS: ThreadFacts = {
  errors: [],
  diagnostics: [],
  busy: 0,
  endpoints: [],
  addresses: [],
  connections: [],
  tls: [],
  firstByte: [],
  failure: null,
}

/** Keeps the newest report of each thread of a stage (errors, endpoints, connections and so on), and adds the reports up. */
export class FactsOfThreads {
  readonly #facts: ThreadFacts[]
  readonly #heardAt: number[]

  constructor(threads: number) {
    this.#facts = Array.from({ length: threads }, () => NO_FACTS)
    this.#heardAt = this.#facts.map(() => 0)
  }

  get all(): readonly ThreadFacts[] {
    return this.#facts
  }

  /** Until when the facts of all threads are known, ms. 0 before the first ones. */
  get knownUntil(): number {
    return Math.min(...this.#heardAt)
  }

  /** Replaces the facts of a thread with newer ones. `at`: when they arrived, ms; infinite if the thread has ended. */
  hear(thread: number, facts: ThreadFacts, at: number): void {
    this.#facts[thread] = facts
    this.#heardAt[thread] = at
  }

  /** Adds an error ahead of a thread's next facts, which will include it. A lane tells its first error of each kind at once. */
  hearError(thread: number, error: ErrorCount): void {
    const facts = this.#facts[thread] ?? NO_FACTS
    this.#facts[thread] = { ...facts, errors: [...facts.errors, error] }
  }

  /** About how many histograms `details` gives in an edition. */
  get histograms(): number {
    return Math.max(...this.#facts.map(({ endpoints, firstByte }) => endpoints.length + firstByte.length))
  }

  /** Returns the times to the first byte, and the totals by endpoint and by address, over all threads. `bits`: see `encodeRounded`. */
  details(bits: number): Pick<StageResult, 'firstByte' | 'endpoints' | 'addresses'> {
    const firstByte = (['get', 'put'] as const).flatMap((op) => {
      const own = this.#facts.flatMap((facts) => facts.firstByte).filter((one) => one.op === op)
      return own.length === 0 ? [] : { op, ...addTimes(own, bits) }
    })
    const groupsOf = (field: 'endpoints' | 'addresses') => byEndpoint(this.#facts.flatMap((facts) => facts[field]))
    const endpoints = groupsOf('endpoints').map((group) => addEndpoint(group, bits))
    const addresses = groupsOf('addresses')
      .slice(0, ADDRESSES_MAX)
      .map((group) => addEndpoint(group, bits))

    return {
      ...(firstByte.length > 0 && { firstByte }),
      ...(endpoints.length > 0 && { endpoints }),
      ...(addresses.length > 0 && { addresses }),
    }
  }
}

/** It has latencies only if every thread has sent them. */
function addEndpoint(group: readonly CountedEndpoint[], bits: number): EndpointTotals {
  const totals = addEndpointCounts(group)
  const times = group.flatMap((one) => one.times ?? [])
  return times.length < group.length ? totals : { ...totals, times: addTimes(times, bits) }
}

function addTimes(all: readonly CountedTimes[], bits: number): Times {
  const counts = scratchCounts()
  for (const { pairs } of all) {
    for (let at = 0; at < pairs.length; at += 2) {
      const index = pairs[at] as number
      counts[index] = (counts[index] as number) + (pairs[at + 1] as number)
    }
  }
  return { totalNs: all.reduce((sum, { totalNs }) => sum + totalNs, 0), histogram: encodeRounded(counts, bits) }
}
