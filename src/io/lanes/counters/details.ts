/** What a thread measures besides the latencies by operation: results by endpoint and address, and times to the first byte. */

import { endpointIndex } from '../../../shared/uri.ts'
import { distinctTls, type TlsUse } from '../../../work/results/evidence.ts'
import { HISTOGRAM_LENGTH, HISTOGRAM_MAX_NS, histogramIndex } from '../../../work/results/histogram.ts'
import type { EndpointTotals, FirstByte } from '../../../work/types.ts'
import type { AddressWatch, Attempt, Ends } from '../../stores/http/connections.ts'
import type { Operation } from '../../stores/operation.ts'
import type { Store } from '../../stores/types.ts'
import type { Counted } from './recorder.ts'

/** `pairs`: each counter of the histogram that isn't empty, and its count. Encoding them here would delay the thread's requests. */
export interface CountedTimes {
  readonly totalNs: number
  readonly pairs: Float64Array
}

export interface CountedEndpoint extends Omit<EndpointTotals, 'times'> {
  readonly times?: CountedTimes
}

export interface CountedFirstByte extends CountedTimes, Pick<FirstByte, 'op'> {}

/** Only every eighth counter of a histogram is used, so that results with many endpoints stay small. Percentiles are up to 0.8 % too low. */
const COUNTER_STEP = 8
const usedCounter = (index: number): number => index & ~(COUNTER_STEP - 1)

/** The sums and the latency histogram of one endpoint, address or kind of request. */
class Tally {
  ops = 0
  bytes = 0
  errors = 0
  retries = 0
  #totalNs = 0
  #counts: Float64Array | null = null

  add(ms: number): void {
    this.addWait(ms)
    this.ops++
  }

  /** Counts a latency without a success. */
  addWait(ms: number): void {
    const ns = Math.max(0, ms * 1e6)
    const index = usedCounter(histogramIndex(Math.min(ns, HISTOGRAM_MAX_NS)))
    this.#counts ??= new Float64Array(HISTOGRAM_LENGTH)
    this.#counts[index] = (this.#counts[index] as number) + 1
    this.#totalNs += ns
  }

  /** Adds latencies that the C module has counted: pairs of a counter and its increase. */
  addCounters(counters: Float64Array): void {
    this.#counts ??= new Float64Array(HISTOGRAM_LENGTH)
    for (let at = 0; at < counters.length; at += 2) {
      const index = usedCounter(counters[at] as number)
      this.#counts[index] = (this.#counts[index] as number) + (counters[at + 1] as number)
    }
  }

  addCounted({ count, bytes, ns }: Counted): void {
    this.#totalNs += ns
    this.ops += count
    this.bytes += bytes
  }

  get times(): CountedTimes {
    const counts = this.#counts ?? []
    const pairs: number[] = []
    for (let at = 0; at < counts.length; at += COUNTER_STEP) {
      if (counts[at] !== 0) pairs.push(at, counts[at] as number)
    }
    return { totalNs: this.#totalNs, pairs: Float64Array.from(pairs) }
  }
}

/**
 * Counts operations, bytes, errors, retries and latencies for each endpoint. These latencies begin when the request is sent: at a fixed
 * rate, one slow endpoint makes the operations of all endpoints wait for a lane, which would hide the slow one.
 */
export class EndpointCounts {
  readonly #tallies: readonly (readonly [string, Tally])[]
  readonly #known = new Map<Store, Tally | undefined>()

  constructor(endpoints: readonly string[]) {
    this.#tallies = endpoints.map((uri) => [uri, new Tally()])
  }

  success(store: Store, bytes: number, ms: number): void {
    const tally = this.#of(store)
    if (tally === undefined) return
    tally.add(ms)
    tally.bytes += bytes
  }

  unanswered(store: Store, ms: number): void {
    this.#of(store)?.addWait(ms)
  }

  /** Adds successes that the C module has counted. `endpoint`: a position in the list of endpoints. */
  addCounted(endpoint: number, counted: Counted): void {
    this.#tallies[endpoint]?.[1].addCounted(counted)
  }

  addCounters(endpoint: number, pairs: Float64Array): void {
    this.#tallies[endpoint]?.[1].addCounters(pairs)
  }

  failure(store: Store): void {
    const tally = this.#of(store)
    if (tally !== undefined) tally.errors++
  }

  /** Counts the retries of an operation that has ended. `count`: how many of its attempts failed and were repeated. */
  retried(store: Store, count: number): void {
    const tally = count === 0 ? undefined : this.#of(store)
    if (tally !== undefined) tally.retries += count
  }

  totals(): readonly CountedEndpoint[] {
    return this.#tallies.map(([uri, { ops, bytes, errors, retries, times }]) => ({
      uri,
      ops,
      bytes,
      errors,
      ...(retries > 0 && { retries }),
      times,
    }))
  }

  /** Undefined for a store elsewhere. */
  #of(store: Store): Tally | undefined {
    if (!this.#known.has(store)) {
      const endpoints = this.#tallies.map(([uri]) => uri)
      this.#known.set(store, this.#tallies[endpointIndex(store.base, endpoints)]?.[1])
    }
    return this.#known.get(store)
  }
}

/** Names of clouds have ever new addresses. Those after the first ones aren't counted, so that results stay small. */
export const ADDRESSES_MAX = 64

/** Counts HTTP requests for each server address, with the warm-up and each retry, and notes the connections and TLS settings in use. */
export class AddressCounts implements AddressWatch {
  /** One for each pair of addresses. */
  readonly connections: Map<string, Ends> = new Map()
  tls: readonly TlsUse[] = []
  readonly lateNames: Set<string> = new Set()
  readonly #tallies = new Map<string, readonly [Attempt, Tally]>()

  onConnect(ends: Ends): void {
    this.connections.set(`${ends.local} ${ends.remote}`, ends)
  }

  onLateName(host: string): void {
    this.lateNames.add(host)
  }

  onHandshake(use: TlsUse): void {
    this.tls = distinctTls([...this.tls, use])
  }

  onAttempt(attempt: Attempt): void {
    const key = `${attempt.uri} ${attempt.address} ${attempt.request}`
    if (!this.#tallies.has(key) && this.#tallies.size < ADDRESSES_MAX) this.#tallies.set(key, [attempt, new Tally()])
    const tally = this.#tallies.get(key)?.[1]
    if (tally === undefined) return
    if (attempt.ms === null) tally.errors++
    else {
      tally.add(attempt.ms)
      tally.bytes += attempt.bytes
    }
  }

  /** Returns the counts so far. An edition gets no times: those of up to 64 addresses are too large for it. */
  totals({ hasTimes }: { readonly hasTimes: boolean }): readonly CountedEndpoint[] {
    return [...this.#tallies.values()].map(([{ uri, address, request }, tally]) => {
      const { ops, bytes, errors } = tally
      return { uri, address, request, ops, bytes, errors, ...(hasTimes && { times: tally.times }) }
    })
  }
}

/** Keeps histograms of the time to first byte of gets and puts on object storage. */
export class FirstBytes {
  readonly #tallies = { get: new Tally(), put: new Tally() }

  /** Counts the time to first byte of a measured operation that has succeeded. The time for sending is left out: it isn't the server's. */
  add({ step, begunAt, sentAt, firstByteAt }: Operation): void {
    if (firstByteAt > 0 && (step === 'get' || step === 'put'))
      this.#tallies[step].add(firstByteAt - Math.max(begunAt, sentAt))
  }

  totals(): CountedFirstByte[] {
    return (['get', 'put'] as const).flatMap((op) =>
      this.#tallies[op].ops === 0 ? [] : { op, ...this.#tallies[op].times },
    )
  }
}
