/** Runs real loads and audits in simulated time, against a store that is unreliable but honest, or that lies. */

import { setImmediate } from 'node:timers/promises'
import { type IntegritySummary, integrityOf } from '../../../../src/criteria/kinds/integrity/findings.ts'
import { Channel } from '../../../../src/io/engine/channel/channel.ts'
import { Handover } from '../../../../src/io/engine/channel/handover.ts'
import type { Access } from '../../../../src/io/kinds/integrity/access.ts'
import { AuditStage, type PastLoad } from '../../../../src/io/kinds/integrity/audit-stage.ts'
import { Load } from '../../../../src/io/kinds/integrity/load.ts'
import type { Measure } from '../../../../src/io/kinds/integrity/load-state.ts'
import { contentsOf } from '../../../../src/io/kinds/integrity/sectors.ts'
import type { Clock } from '../../../../src/io/system/clock.ts'
import type { Post } from '../../../../src/work/channel/topic.ts'
import { type AuditNote, auditTopic } from '../../../../src/work/kinds/integrity/audit-topic.ts'
import { type Ledger, ledgerSchema } from '../../../../src/work/kinds/integrity/data.ts'
import { ledgerTopic } from '../../../../src/work/kinds/integrity/topic.ts'
import { HANDED_OVER, topicOf } from '../../../../src/work/kinds/topics.ts'
import { Random } from '../../../../src/work/random.ts'
import { agentOfWriter } from '../../../../src/work/writers.ts'

const SIZE = 1536
const REGION = { offset: 0, stride: 4096, lanes: 4 }
export const DURATION_MS = 2000
export const SETTLE_MS = 1000
export const START = 1000
const measure: Measure = (_op, _name, perform) => perform()

/** Notes when one agent's writes fail. */
function watchWrites(clock: Clock, failedAtMs: number[]): Measure {
  return async (op, _name, perform) => {
    if (op === 'read' || op === 'check') return await perform()
    return await perform().catch((error) => {
      failedAtMs.push(clock.now() - START)
      throw error
    })
  }
}

class SimulatedClock implements Clock {
  #now = START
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
  /** The first agent dies in the middle of the last load. */
  readonly dies?: boolean
  /** It comes back for the audit, without any memory. */
  readonly returns?: boolean
  /** With `returns`: its new process already enters that load. `cutOff`: the former one writes on meanwhile, unheard. */
  readonly takesUp?: 'killed' | 'cutOff'
  /** One character for each agent. Agents with the same one have the same storage. Default: all have. */
  readonly disks?: string
  /** Objects take the place of those of an earlier run, and a write that has failed never lands later. */
  readonly isOnDevice?: boolean
  /** All agents name their storage differently, even if it is the same. */
  readonly hasOwnPaths?: boolean
  /** Changes what this many acknowledged overwrites leave behind; undefined deletes the object. */
  readonly lie?: { readonly times: number; stored(data: Buffer, old: Buffer, other: Buffer): Buffer | undefined }
  /** Reads return what was stored this long ago. */
  readonly lagMs?: number
  /** Default: 1. They are called sim://0/, sim://1/ and so on. */
  readonly endpoints?: number
  readonly runs?: number
  readonly opsPerSecond?: number
  /** Of each load. Default: DURATION_MS. */
  readonly durationMs?: number
  readonly limitMs?: number
  /** Says what happens to one request. */
  fault?(request: Request): Fault | undefined
}

export interface Request {
  readonly op: 'read' | 'write'
  readonly agent: string
  readonly endpoint: number
  /** Counts from 0. */
  readonly run: number
  readonly name: string
  /** Since the start of the first load. */
  readonly ms: number
  readonly isAudit: boolean
}

/** `asOf`: a read returns what was stored at this `ms`. */
export type Fault = 'refuses' | 'missing' | 'flips' | { readonly asOf: number } | { readonly takesMs: number }

export interface Played {
  /** What the auditors have told of their findings, and when. */
  readonly notes: { readonly at: number; readonly note: AuditNote }[]
  /** Of the last audit. */
  readonly integrity: IntegritySummary
  readonly liedAbout: string[]
  /** When each version was stored, in ms since the start, by the object's run and name. */
  readonly stored: ReadonlyMap<string, readonly number[]>
  readonly auditMs: number
  /** After the start, the earliest first. */
  readonly writesFailedAtMs: number[]
}

class Store {
  readonly liedAbout = new Set<string>()
  readonly #history = new Map<string, { at: number; data: Buffer | undefined }[]>()
  readonly #refused = new Set<string>()
  /** Retired objects on which a try has landed, or may still land. An audit must accept any try, so the store tells no lie there. */
  readonly #unsure = new Set<string>()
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

  stored(): Played['stored'] {
    return new Map([...this.#history].map(([key, all]) => [key, all.map(({ at }) => at - START)]))
  }

  #delay(): Promise<void> {
    return this.#clock.sleep(1 + this.#random.below(this.#random.below(30) === 0 ? 300 : 8))
  }

  #fails(): boolean {
    return this.#scenario.isUnreliable === true && this.#random.below(25) === 0
  }

  #before(name: string): Buffer {
    return contentsOf({ run: 'f'.repeat(12), name }, 7, this.#scenario.isOnDevice ? SIZE : 0)
  }

  /** A file gets its bytes in two parts, which may meet inside a sector. */
  async #store(name: string, data: Buffer, isDead: () => boolean): Promise<void> {
    if (!this.#scenario.isAtomic) {
      const cut = this.#random.below(SIZE)
      this.#set(name, Buffer.concat([data.subarray(0, cut), (this.#at(name) ?? this.#before(name)).subarray(cut)]))
      await this.#delay()
      if (this.#fails() || isDead()) throw new Error('torn')
    }
    this.#set(name, data)
  }

  #lie(name: string, data: Buffer): boolean {
    const { lie } = this.#scenario
    const old = this.#at(name)
    const other = [...this.#history.keys()].flatMap((key) => (key === name ? [] : (this.#at(key) ?? [])))[0]
    if (lie === undefined || old === undefined || other?.length !== SIZE || this.#unsure.has(name)) return false
    if (this.liedAbout.size >= lie.times || this.#random.below(4) !== 0) return false
    this.liedAbout.add(name.slice('0/'.length))
    this.#set(name, lie.stored(Buffer.from(data), old, other))
    return true
  }

  access(agent: string, isAudit: boolean, isDead: () => boolean): Access {
    const begin = async (op: Request['op'], folder: string, name: string): Promise<[string, Fault | undefined]> => {
      const [endpoint = 0, run = 0] = folder.match(/\d+/g)?.map(Number) ?? []
      await this.#delay()
      const ms = this.#clock.now() - START
      const fault = this.#scenario.fault?.({ op, agent, endpoint, run, name, ms, isAudit })
      if (fault === 'refuses') throw new Error('refused')
      if (typeof fault === 'object' && 'takesMs' in fault) await this.#clock.sleep(fault.takesMs)
      return [`${run}/${name}`, fault]
    }
    const write: Access['write'] = async (folder, object) => {
      const data = contentsOf(object, object.version, object.size)
      const [name] = await begin('write', folder, object.name)
      if (this.#fails() || isDead()) {
        this.#refused.add(name)
        throw new Error('refused')
      }
      if (this.#fails() && !this.#scenario.isOnDevice) {
        const late = this.#clock.sleep(this.#random.below(2 * DURATION_MS))
        this.#unsure.add(name)
        late.then(() => this.#store(name, data, isDead)).catch(() => {})
        throw new Error('timed out')
      }
      if (this.#lie(name, data)) return
      const wasUnsure = this.#unsure.has(name)
      this.#unsure.add(name)
      await this.#store(name, data, isDead)
      await this.#delay()
      if (this.#fails()) throw new Error('the answer was lost')
      if (!wasUnsure && !this.#refused.has(name)) this.#unsure.delete(name)
    }
    const read: Access['read'] = async (folder, { name: file }) => {
      const [name, fault] = await begin('read', folder, file)
      if (fault === 'missing') return null
      if (typeof fault === 'object' && 'asOf' in fault) return this.#at(name, START + fault.asOf) ?? null
      const first = this.#at(name, this.#clock.now() - (this.#scenario.lagMs ?? 0))
      if (fault === 'flips' && first?.length === SIZE) return Buffer.from(first).fill((first[700] ?? 0) ^ 1, 700, 701)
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

const AGENTS = ['a', 'b', 'c']

/** Three agents, whose messages arrive late, out of order, or not at all. */
export async function play(scenario: Scenario): Promise<Played> {
  const { seed, isAtomic, dies = false, endpoints = 1, runs = 1, durationMs = DURATION_MS, limitMs } = scenario
  const clock = new SimulatedClock()
  const { returns = false, disks = '000' } = scenario
  const stores = new Map(
    [...disks].map((disk) => [disk, new Store({ ...scenario, seed: seed + 100 * Number(disk) }, clock)]),
  )
  const diskOf = (agent: string): string => disks[AGENTS.indexOf(agent)] ?? ''
  const random = new Random(seed + 1)
  const deathAt = dies ? clock.now() + (runs - 1) * durationMs + 500 + random.below(1000) : Number.POSITIVE_INFINITY
  const bases = Array.from({ length: endpoints }, (_, endpoint) => `sim://${endpoint}/`)
  const times = { durationMs, settleMs: SETTLE_MS, patienceMs: 5000, ...(limitMs && { limitMs }) }
  const isDead = (agent: string): boolean => agent === 'a' && clock.now() >= deathAt
  const placeOf = (agent: string, isAudit = false) => {
    const store = stores.get(diskOf(agentOfWriter(agent))) as Store
    return {
      isAtomic,
      lanes: [0, 1, 2, 3].map(() =>
        store.access(agent, isAudit, () => !isAudit && isDead(agent) && scenario.takesUp !== 'cutOff'),
      ),
      close: () => {},
    }
  }
  const unreliably = (deliver: () => void): void => {
    if (random.below(5) > 0) void clock.sleep(random.below(300)).then(deliver)
  }
  const last = new Map<string, Ledger>()
  const notes: Played['notes'] = []
  const writesFailedAtMs: number[] = []
  const past = new Map<string, PastLoad[]>()

  const load = async (run: string): Promise<void> => {
    const loadOf = (agent: string, agentIndex: number) => {
      const work = {
        ...times,
        bases,
        objects: 2 + random.below(12),
        size: SIZE,
        opsPerSecond: scenario.opsPerSecond ?? 200,
      }
      const measure = watchWrites(clock, writesFailedAtMs)
      const load = new Load({ work, run, sequence: 1, agent, agentIndex, place: placeOf(agent), clock, measure })
      load.home = {
        id: scenario.hasOwnPaths ? agent : diskOf(agentOfWriter(agent)),
        ...(scenario.isOnDevice && { region: REGION }),
      }
      past.set(agent, [{ run, writers: AGENTS, load, evidence: new Set() }, ...(past.get(agent) ?? [])])
      return { agent, load }
    }
    const loads = AGENTS.map(loadOf)
    const send = (ledger: Ledger): void => {
      // Ledgers are ten times rarer here than in a real run.
      const told = { everyMs: 8, writesMax: 20 }
      last.set(`${run} ${ledger.writer}`, ledgerSchema.parse(JSON.parse(JSON.stringify({ ...ledger, told }))))
      for (const { load } of loads) unreliably(() => load.hear(ledger))
    }
    const stop = new AbortController()
    for (const { load } of loads) void load.run(stop.signal)
    for (let ms = 0; ms < durationMs; ms += 100) {
      await clock.sleep(100)
      if (scenario.takesUp !== undefined && loads.length === AGENTS.length && clock.now() > deathAt + 100) {
        const successor = loadOf('a~1', 0)
        loads.push(successor)
        for (const ledger of last.values()) successor.load.hear(ledger)
        void successor.load.run(stop.signal)
      }
      for (const { agent, load } of loads) if (!isDead(agent)) send(load.ledger())
    }
    stop.abort()
    // Writes that are under way now become unknown.
    for (const { agent, load } of loads) if (!isDead(agent)) send(load.finish())
  }

  const audit = async (): Promise<IntegritySummary> => {
    const agents = AGENTS.filter((agent) => returns || !isDead(agent))
    const channels: Channel[] = agents.map((sender) => {
      const send = (post: Post, to: readonly string[] = agents): void => {
        const topic = topicOf(post)
        if (topic === auditTopic) notes.push({ at: clock.now(), note: auditTopic.schema.parse(post.message) })
        if (topic === auditTopic || topic === undefined) return
        const message = topic.schema.parse(post.message)
        for (const name of to) unreliably(() => channels[agents.indexOf(name)]?.receive(topic, message, sender))
      }
      return new Channel({ id: 'plan', publish: send, send })
    })
    const auditOn = async (agent: string, channel: Channel) => {
      const [hasReturned, signal] = [isDead(agent), new AbortController().signal]
      const context = { agent, agents }
      const known = past.get(agent) ?? []
      const handover = new Handover(channel, clock, HANDED_OVER)
      if (hasReturned) await handover.catchUp(context, signal)
      else for (const ledger of last.values()) channel.receive(ledgerTopic, ledger, agentOfWriter(ledger.writer))
      const stage = new AuditStage({
        ...{
          clock,
          measure,
          signal,
          work: { ...times, bases },
          context,
          channel,
          hasReturned,
          journal: handover.taken(ledgerTopic),
        },
        runs: known.map((one) => (hasReturned ? { ...one, load: undefined } : one)) as [PastLoad],
        ledgers: channel.snapshot(ledgerTopic),
        ...{ place: placeOf(agent, true), openAgain: async () => placeOf(agent, true) },
      })
      return (await stage.run()).audited
    }
    return integrityOf((await Promise.all(agents.map((agent, at) => auditOn(agent, channels[at] as Channel)))).flat())
  }

  const playAll = async (): Promise<Played> => {
    for (let run = 0; run < runs; run++) await load(String(run).padStart(12, '0'))
    const beganAt = clock.now()
    const integrity = await audit()
    return {
      integrity,
      notes,
      writesFailedAtMs,
      liedAbout: [...stores.values()].flatMap((store) => [...store.liedAbout]).sort(),
      stored: new Map([...stores.values()].flatMap((store) => [...store.stored()])),
      auditMs: clock.now() - beganAt,
    }
  }
  return await clock.run(playAll())
}
