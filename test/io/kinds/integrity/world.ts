/** Runs real loads and audits in simulated time, against a store that is unreliable but honest, or that lies. */

import { setImmediate } from 'node:timers/promises'
import { type IntegritySummary, integrityOf } from '../../../../src/cli/kinds/integrity/findings.ts'
import type { Access } from '../../../../src/io/kinds/integrity/access.ts'
import { Audit } from '../../../../src/io/kinds/integrity/audit.ts'
import { type Ledger, ledgerSchema } from '../../../../src/io/kinds/integrity/data.ts'
import { type Clock, Load, type Measure } from '../../../../src/io/kinds/integrity/load.ts'
import { Random } from '../../../../src/io/shared/random.ts'

const SIZE = 1536
const DURATION_MS = 2000
const measure: Measure = (_op, _name, perform) => perform()

class SimulatedClock implements Clock {
  #now = 1000
  #timers: { at: number; wake: () => void }[] = []

  now(): number {
    return this.#now
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#timers.push({
        at: this.#now + Math.ceil(ms),
        wake: () => (signal?.aborted ? reject(signal.reason) : resolve()),
      })
    })
  }

  async run<T>(work: Promise<T>): Promise<T> {
    let isDone = false
    const result = work.finally(() => {
      isDone = true
    })
    for (await setImmediate(); !isDone; await setImmediate()) {
      this.#now = Math.min(...this.#timers.map(({ at }) => at))
      const due = this.#timers.filter(({ at }) => at <= this.#now)
      this.#timers = this.#timers.filter(({ at }) => at > this.#now)
      for (const { wake } of due) wake()
    }
    return await result
  }
}

export interface Scenario {
  readonly seed: number
  readonly isAtomic: boolean
  /** Requests fail before, in the middle of, or after their work, and failed writes may land much later. */
  readonly isUnreliable?: boolean
  /** The first agent dies in the middle of the load. */
  readonly dies?: boolean
  /** Changes what this many acknowledged overwrites leave behind; undefined deletes the object. */
  readonly lie?: { readonly times: number; stored(data: Buffer, old: Buffer, other: Buffer): Buffer | undefined }
  /** Reads return what was stored this long ago. */
  readonly lagMs?: number
}

class Store {
  readonly liedAbout = new Set<string>()
  readonly #history = new Map<string, { at: number; data: Buffer | undefined }[]>()
  readonly #scenario: Scenario
  readonly #clock: Clock
  readonly #random: Random

  constructor(scenario: Scenario, clock: Clock) {
    this.#scenario = scenario
    this.#clock = clock
    this.#random = new Random(scenario.seed)
  }

  #at(name: string, at = this.#clock.now()): Buffer | undefined {
    return this.#history.get(name)?.findLast((entry) => entry.at <= at)?.data
  }

  #set(name: string, data: Buffer | undefined): void {
    this.#history.set(name, [...(this.#history.get(name) ?? []), { at: this.#clock.now(), data }])
  }

  #delay(): Promise<void> {
    return this.#clock.sleep(1 + this.#random.below(this.#random.below(30) === 0 ? 300 : 8))
  }

  #fails(): boolean {
    return this.#scenario.isUnreliable === true && this.#random.below(25) === 0
  }

  /** A file gets its bytes in two parts, which may meet inside a sector. */
  async #store(name: string, data: Buffer, isDead: () => boolean): Promise<void> {
    if (!this.#scenario.isAtomic) {
      const cut = this.#random.below(SIZE)
      this.#set(name, Buffer.concat([data.subarray(0, cut), this.#at(name)?.subarray(cut) ?? Buffer.alloc(0)]))
      await this.#delay()
      if (this.#fails() || isDead()) throw new Error('torn')
    }
    this.#set(name, data)
  }

  #lie(name: string, data: Buffer): boolean {
    const { lie } = this.#scenario
    const old = this.#at(name)
    const other = [...this.#history.keys()].flatMap((key) => (key === name ? [] : (this.#at(key) ?? [])))[0]
    if (lie === undefined || old === undefined || other?.length !== SIZE) return false
    if (this.liedAbout.size >= lie.times || this.#random.below(4) !== 0) return false
    this.liedAbout.add(name)
    this.#set(name, lie.stored(Buffer.from(data), old, other))
    return true
  }

  access(isDead: () => boolean): Access {
    const write = async (name: string, data: Buffer): Promise<void> => {
      await this.#delay()
      if (this.#fails() || isDead()) throw new Error('refused')
      if (this.#fails()) {
        const late = this.#clock.sleep(this.#random.below(2 * DURATION_MS))
        late.then(() => this.#store(name, data, isDead)).catch(() => {})
        throw new Error('timed out')
      }
      if (this.#lie(name, data)) return
      await this.#store(name, data, isDead)
      await this.#delay()
      if (this.#fails()) throw new Error('the answer was lost')
    }
    const read = async (name: string): Promise<Buffer | null> => {
      await this.#delay()
      const first = this.#at(name, this.#clock.now() - (this.#scenario.lagMs ?? 0))
      await this.#delay()
      if (this.#fails()) throw new Error('refused')
      if (first === undefined || this.#scenario.isAtomic) return first ?? null
      const cut = this.#random.below(SIZE)
      return Buffer.concat([first.subarray(0, cut), (this.#at(name) ?? first).subarray(cut)])
    }
    const unused = (): Promise<never> => Promise.reject(new Error('not used'))
    return { write, read, create: unused, list: unused, remove: unused }
  }
}

/** Three agents, whose ledgers arrive late, out of order, or not at all. */
export async function play(scenario: Scenario): Promise<{ integrity: IntegritySummary; liedAbout: string[] }> {
  const clock = new SimulatedClock()
  const store = new Store(scenario, clock)
  const random = new Random(scenario.seed + 1)
  const deathAt = scenario.dies === true ? clock.now() + 500 + random.below(1000) : Number.POSITIVE_INFINITY
  const placeOf = (isDead: () => boolean) => {
    return { uri: 'sim://', isAtomic: scenario.isAtomic, lanes: [0, 1, 2, 3].map(() => store.access(isDead)) }
  }
  const agents = ['a', 'b', 'c'].map((agent) => {
    const isDead = (): boolean => agent === 'a' && clock.now() >= deathAt
    const work = { base: 'sim://', objects: 2 + random.below(12), size: SIZE, opsPerSecond: 200 }
    return {
      isDead,
      load: new Load({ work, run: '0123456789ab', sequence: 1, agent, place: placeOf(isDead), clock, measure }),
    }
  })
  const last = new Map<string, Ledger>()
  const send = (ledger: Ledger): void => {
    last.set(ledger.writer, ledgerSchema.parse(JSON.parse(JSON.stringify(ledger))))
    for (const { load } of agents)
      if (random.below(5) > 0) void clock.sleep(random.below(300)).then(() => load.hear(ledger))
  }
  const run = async (): Promise<IntegritySummary> => {
    const stop = new AbortController()
    for (const { load } of agents) void load.run(stop.signal)
    for (let ms = 0; ms < DURATION_MS; ms += 100) {
      await clock.sleep(100)
      for (const { load, isDead } of agents) if (!isDead()) send(load.ledger())
    }
    stop.abort()
    // Writes that are under way now become unknown.
    for (const { load, isDead } of agents) if (!isDead()) send(load.finish())
    const ledgers = [...last.values()]
    const times = { patienceMs: 5000, settleMs: 1000, clock, signal: new AbortController().signal }
    const place = placeOf(() => false)
    return integrityOf(
      await new Audit({ ledgers, readers: ledgers, excuse: () => null, place, measure, ...times }).run(),
    )
  }
  return { integrity: await clock.run(run()), liedAbout: [...store.liedAbout].sort() }
}
