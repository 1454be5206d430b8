/** Reads every object that a ledger names, and says what is lost, corrupt or unchecked. */

import { describeReason } from '../../shared/errors.ts'
import type { Access, Place } from './access.ts'
import { type Audited, EXAMPLES_MAX, type Finding, type Ledger } from './data.ts'
import { judge, type Wrong } from './judge.ts'
import { type Acknowledged, recordsOf } from './ledger.ts'
import { type Clock, findingOf, type Measure, RETRY_MS } from './load.ts'

export interface AuditOptions {
  /** The writers to audit. */
  readonly ledgers: readonly Ledger[]
  /** All ledgers that are known: their agents may have read damaged objects during the load. */
  readonly readers: readonly Ledger[]
  /** Asked if no object of a writer exists. If it names a cause other than a loss, the objects count as unchecked. */
  readonly excuse: (ledger: Ledger) => string | null
  readonly place: Pick<Place, 'uri' | 'isAtomic' | 'lanes'>
  readonly patienceMs: number
  readonly settleMs: number
  readonly clock: Clock
  readonly measure: Measure
  readonly signal: AbortSignal
}

/** Time between two reads of an object that is still old. */
const AGAIN_MS = 200

interface Item {
  readonly ledger: Ledger
  readonly object: Acknowledged
  /** `open` in the end means unchecked. */
  state: 'open' | 'right' | 'lost' | 'corrupt'
  /** The last wrong read, and when the first one began. */
  wrong: Wrong | null
  wrongSince: number
  /** Whether a read has found the object at all. */
  exists: boolean
  /** Old reads so far, and the time from the first to the last. They were stale reads if the object turns out right. */
  oldReads: number
  oldMs: number
  failure: string
}

/**
 * Explains why all objects of a writer are missing although none was lost: the agents don't share the storage. That is likely if the
 * writer finds its objects, and none of `readers` has ever found one. Null otherwise.
 */
export function unshared({ writer, seen }: Ledger, readers: readonly Ledger[]): string | null {
  const isUnseen = readers.length > 0 && !readers.some((reader) => reader.seen.includes(writer))
  if (!isUnseen || !seen.includes(writer)) return null
  return `no other agent has ever seen an object of ${writer}: all agents must use the same storage`
}

/** Explains why all objects of a writer are missing although none was lost, if a cleanup may have run. */
export const CLEANED = 'all objects of a writer are gone, and agents that went on without this one may have cleaned up'

/** What a ledger says without an audit. */
export function unaudited(ledger: Ledger): Audited {
  const { writer, acknowledged, unknown, stale, staleMsMax, isFinal, at } = ledger
  const objects = recordsOf(ledger).reduce((sum, record) => sum + record.objects().length, 0)
  return { writer, acknowledged, unknown, stale, staleMsMax, objects, heardUntil: isFinal ? null : at }
}

export class Audit {
  readonly #options: AuditOptions
  readonly #items: Item[]
  #answeredAt = 0
  #closed = 0

  constructor(options: AuditOptions) {
    this.#options = options
    const blank = { wrong: null, wrongSince: 0, exists: false, oldReads: 0, oldMs: 0, failure: '' }
    this.#items = options.ledgers.flatMap((ledger) =>
      recordsOf(ledger).flatMap((record) =>
        record.objects().map((object): Item => ({ ledger, object, state: 'open', ...blank })),
      ),
    )
  }

  /** 0..1. */
  get done(): number {
    return this.#items.length === 0 ? 1 : this.#closed / this.#items.length
  }

  /** Ends when all objects are judged, when the storage hasn't answered for `patienceMs`, or at the signal. */
  async run(): Promise<Audited[]> {
    const { clock, signal, ledgers } = this.#options
    const over = new AbortController()
    const stop = AbortSignal.any([signal, over.signal])
    this.#answeredAt = clock.now()
    await Promise.race([this.#readAll(stop), this.#runOutOfPatience(stop)]).catch((error) => {
      if (!stop.aborted) throw error
    })
    over.abort()
    for (const ledger of ledgers) this.#conclude(ledger)
    return ledgers.map((ledger) => this.#resultOf(ledger))
  }

  /** Objects that a cleanup must leave. */
  evidence(): Set<string> {
    return new Set(this.#items.flatMap(({ state, object }) => (state === 'right' ? [] : object.name)))
  }

  async #runOutOfPatience(stop: AbortSignal): Promise<void> {
    const { clock, patienceMs } = this.#options
    const left = (): number => this.#answeredAt + patienceMs + AGAIN_MS - clock.now()
    while (left() > 0) await clock.sleep(left(), stop)
  }

  async #readAll(stop: AbortSignal): Promise<void> {
    const { place, clock } = this.#options
    for (let open = this.#items; open.length > 0; ) {
      const queue = open.values()
      const lanes = place.lanes.map(async (access) => {
        for (const item of queue) await this.#read(access, item, stop)
      })
      await Promise.all(lanes)
      open = open.filter(({ state }) => state === 'open')
      if (open.length > 0) await clock.sleep(AGAIN_MS, stop)
    }
  }

  async #read(access: Access, item: Item, stop: AbortSignal): Promise<void> {
    const { clock, measure } = this.#options
    const { name } = item.object
    const beganAt = clock.now()
    let data: Buffer | null
    try {
      data = await measure('read', name, () => access.read(name))
    } catch (error) {
      item.failure = describeReason(error)
      return await clock.sleep(RETRY_MS, stop)
    }
    stop.throwIfAborted()
    this.#answeredAt = clock.now()
    this.#judge(item, data, beganAt)
    if (item.state !== 'open') this.#closed++
  }

  #judge(item: Item, data: Buffer | null, beganAt: number): void {
    const { place, settleMs } = this.#options
    const { isAtomic } = place
    const { run, size, isFinal } = item.ledger
    const writes = isFinal && item.object.attempted === undefined ? 'none' : 'stopped'
    const wrong = judge(data, { ...item.object, run, size, isAtomic, writes })
    item.exists ||= data !== null
    if (wrong === null) {
      item.state = 'right'
      return
    }
    if (item.wrong === null) item.wrongSince = beganAt
    item.wrong = wrong
    if (wrong.kind === 'old') {
      item.oldReads++
      item.oldMs = beganAt - item.wrongSince
    }
    // Old data may only be stale, and a writer that was given up for dead may still be writing to its files.
    const isCertain = wrong.kind === 'corrupt' && (isAtomic || isFinal)
    if (isCertain || beganAt - item.wrongSince >= settleMs) item.state = wrong.kind === 'old' ? 'lost' : 'corrupt'
  }

  #conclude(ledger: Ledger): void {
    const { readers, excuse } = this.#options
    const items = this.#items.filter((item) => item.ledger === ledger)
    const damaged = new Set(readers.flatMap((reader) => reader.damaged))
    const reason = items.some(({ exists }) => exists) ? null : excuse(ledger)
    for (const item of items) {
      if (reason !== null && item.state === 'lost') {
        item.state = 'open'
        item.failure = reason
      }
      if (item.state !== 'lost' && damaged.has(item.object.name)) item.state = 'corrupt'
    }
  }

  #resultOf(ledger: Ledger): Audited {
    const items = Map.groupBy(
      this.#items.filter((item) => item.ledger === ledger),
      ({ state }) => state,
    )
    const [right = [], lost = [], corrupt = [], open = []] = (['right', 'lost', 'corrupt', 'open'] as const).map(
      (state) => items.get(state),
    )
    const stale = ledger.examples.filter(({ kind }) => kind === 'stale')
    const examples = [...corrupt, ...lost].slice(0, EXAMPLES_MAX).flatMap((item) => this.#exampleOf(item))
    const reason =
      open.length === 0 ? '' : (open.find(({ failure }) => failure !== '')?.failure ?? 'the storage did not answer')
    return {
      ...unaudited(ledger),
      stale: right.reduce((sum, { oldReads }) => sum + oldReads, ledger.stale),
      staleMsMax: right.reduce((most, { oldMs }) => Math.max(most, oldMs), ledger.staleMsMax),
      found: {
        ...{ lost: lost.length, corrupt: corrupt.length, unchecked: open.length, reason: reason.slice(0, 1000) },
        examples: [...examples, ...stale].slice(0, EXAMPLES_MAX),
      },
    }
  }

  #exampleOf({ state, object, wrong }: Item): Finding[] {
    const { place, readers } = this.#options
    if (state === 'lost' && wrong !== null) return [findingOf('lost', place.uri, object, wrong)]
    if (wrong?.kind === 'corrupt') return [findingOf('corrupt', place.uri, object, wrong)]
    // It was damaged in a read of the load.
    const isIt = ({ kind, object: uri }: Finding): boolean => kind === 'corrupt' && uri.endsWith(`/${object.name}`)
    return readers.flatMap(({ examples }) => examples.filter(isIt)).slice(0, 1)
  }
}
