/** A simulated storage. Each of its faults is either honest or a lie. */

import type { Access, Lock, Outcome } from '../../../../src/io/kinds/consistency/access/access.ts'
import type { Clock } from '../../../../src/io/system/clock.ts'
import type { Random } from '../../../../src/work/random.ts'

export type Lie =
  | 'ignores conditions'
  | 'checks, waits and writes'
  | 'keeps the contents of a loser'
  | 'has locks for each endpoint'
  | 'appends at an old size'
  | 'appends twice'
  | 'replaces in place'
  | 'deletes before it renames'
  | 'reads 500 ms late'
  | 'lists 500 ms late'
  | 'keeps deleted names in listings'
  | 'lists deleted names that were replaced'
  | 'cuts reads at an old size'
  | 'brings deleted names back'
  | 'makes versions from sizes'
  | 'refuses every swap'
  | 'refuses deleted names'
  | 'hides names that return'
  | 'caches contents of equal size'
  | 'opens deleted files'
  | 'remembers a second miss'
  | 'grants no lock'
  | 'ignores conditions in parts'

export interface Faults {
  readonly lie?: Lie
  /** Share of calls that are slow, unanswered, late or retried. Leases expire too. */
  readonly trouble?: number
  readonly refuses?: boolean
  /** Share of calls that never end. */
  readonly hangs?: number
  /** All calls wait from the first of these times after the start until the second. */
  readonly pauseMs?: readonly [number, number]
  /** Whether a read or a listing fails, this long after the start. */
  readonly fails?: (op: 'read' | 'list', ms: number) => boolean
  /** Whether a create through this endpoint hangs for ever, this long after the start. */
  readonly isStuck?: (endpoint: string, ms: number) => boolean
  /** AWS: a conditional put takes 3 ms, and others get 409 in that time. Google: a second write within a second gets 429. */
  readonly maker?: 'AWS' | 'Google'
  /** Each endpoint has a storage of its own. */
  readonly isApart?: boolean
  /** An endpoint only reads the names of others that were in a folder when it first used that, and only this long after their write. */
  readonly cachesFoldersMs?: number
}

const DONE = { is: 'done', value: null } as const
const LOST = { is: 'lost' } as const
const MISSING = { is: 'missing' } as const
const UNKNOWN = { is: 'unknown', reason: 'connection reset' } as const
const CONFLICT = { is: 'unknown', reason: 'HTTP 409', isConflict: true } as const
const THROTTLED = { is: 'unknown', reason: 'HTTP 429', isThrottled: true } as const
const REFUSED = { is: 'refused', reason: 'HTTP 501' } as const

export class Storage {
  /** Every state of each name, oldest first. Undefined: deleted. */
  readonly #states = new Map<string, { at: number; contents: string | undefined }[]>()
  readonly #locks = new Map<string, { endpoint: string; until: number }>()
  /** Names that stay in listings for ever. */
  readonly #ghosts = new Set<string>()
  readonly #busy = new Set<string>()
  readonly #clock: Clock
  readonly #random: Random
  readonly #faults: Faults
  readonly #startedAt: number

  constructor(clock: Clock, random: Random, faults: Faults) {
    this.#clock = clock
    this.#random = random
    this.#faults = faults
    this.#startedAt = clock.now()
  }

  names(lateMs = 0): string[] {
    return [...this.#states.keys()].filter((name) => this.#get(name, lateMs) !== undefined)
  }

  #get(name: string, lateMs = 0): string | undefined {
    return this.#states.get(name)?.findLast(({ at }) => at <= this.#clock.now() - lateMs)?.contents
  }

  #set(name: string, contents: string | undefined): typeof DONE {
    this.#states.set(name, [...(this.#states.get(name) ?? []), { at: this.#clock.now(), contents }])
    return DONE
  }

  #isTroubled(): boolean {
    return this.#random.fraction() < (this.#faults.trouble ?? 0)
  }

  /** `mayRetry`: a gateway may send the call twice, and pass on the second answer. */
  async #call<T>(effect: () => Outcome<T> | Promise<Outcome<T>>, mayRetry = false): Promise<Outcome<T>> {
    const [clock, random] = [this.#clock, this.#random]
    await clock.sleep(1 + 4 * random.fraction())
    const [from = 0, until = 0] = this.#faults.pauseMs?.map((ms) => this.#startedAt + ms) ?? []
    if (clock.now() >= from && clock.now() < until) await clock.sleep(until - clock.now())
    if (this.#faults.hangs && random.fraction() < this.#faults.hangs) await new Promise(() => {})
    const trouble = this.#isTroubled() ? random.below(5) : -1
    if (trouble === 0) await clock.sleep(400 * random.fraction())
    if (trouble === 1) void clock.sleep(60 * random.fraction()).then(effect)
    if (trouble === 1 || trouble === 2) return UNKNOWN
    if (trouble === 3 && mayRetry) await effect()
    const outcome = await effect()
    await clock.sleep(2 * random.fraction())
    return trouble === 4 ? UNKNOWN : outcome
  }

  /** `close` is what the kernel does when a process dies. */
  access(endpoint: string, storage: Access['storage']): Access {
    const { lie, refuses, isApart, trouble, cachesFoldersMs, maker, isStuck } = this.#faults
    const clock = this.#clock
    const fails = (op: 'read' | 'list') => this.#faults.fails?.(op, clock.now() - this.#startedAt)
    const keyOf = (name: string) => (isApart ? `${endpoint}:${name}` : name)
    const get = (name: string, lateMs = 0) => this.#get(keyOf(name), lateMs)
    const own = new Set<string>()
    const misses = new Map<string, number>()
    const listedAt = new Map<string, number>()
    const cacheAgeMs = (name: string): number => {
      const folder = name.slice(0, name.lastIndexOf('/'))
      if (!listedAt.has(folder)) listedAt.set(folder, clock.now())
      if (cachesFoldersMs === undefined || own.has(name)) return 0
      return clock.now() - (listedAt.get(folder) as number) + cachesFoldersMs
    }
    const isLimited = (name: string): boolean =>
      maker === 'Google' && clock.now() < (this.#states.get(name)?.at(-1)?.at ?? 0) + 1000
    const wasDeleted = (name: string) => this.#states.get(name)?.some(({ contents }) => contents === undefined)
    const versionOf = (contents?: string) =>
      lie === 'makes versions from sizes' ? contents?.length.toString() : contents?.slice(0, 99)
    const set = (name: string, contents: string | undefined): Outcome => {
      if (isLimited(name)) return THROTTLED
      own.add(name)
      cacheAgeMs(name)
      return this.#set(keyOf(name), contents)
    }
    const writeIf = async (name: string, expected: string | undefined, contents: string): Promise<Outcome> => {
      if (refuses) return REFUSED
      if (isLimited(name)) return THROTTLED
      if (this.#busy.has(name)) return CONFLICT
      if (expected === undefined ? lie === 'refuses deleted names' && wasDeleted(name) : lie === 'refuses every swap')
        return LOST
      if (versionOf(get(name)) !== expected && lie !== 'ignores conditions') {
        if (lie === 'keeps the contents of a loser') set(name, contents)
        return LOST
      }
      if (lie === 'checks, waits and writes') await clock.sleep(2)
      if (maker === 'AWS') {
        this.#busy.add(name)
        await clock.sleep(3)
        this.#busy.delete(name)
      }
      return set(name, contents)
    }
    const remove = (name: string): Outcome => {
      const contents = get(name)
      if (lie === 'brings deleted names back') void clock.sleep(300).then(() => set(name, contents))
      return contents === undefined ? MISSING : set(name, undefined)
    }
    const lock = (name: string): Outcome<Lock> => {
      if (refuses) return REFUSED
      const key = lie === 'has locks for each endpoint' ? `${endpoint} ${name}` : keyOf(name)
      if (lie === 'grants no lock' || (this.#locks.get(key)?.until ?? 0) > clock.now()) return LOST
      const lease = { endpoint, until: clock.now() + (trouble && this.#random.below(3) === 0 ? 2 : 1e9) }
      this.#locks.set(key, lease)
      const write = () => this.#call(() => (lease.until > clock.now() ? DONE : UNKNOWN))
      const release = async (): Promise<Outcome> => {
        lease.until = 0
        return DONE
      }
      return { is: 'done', value: { write, release } }
    }
    const access: Access = {
      endpoint: { base: `sim://${endpoint}/`, host: endpoint, through: endpoint, fileSystem: '' },
      storage,
      makeFolder: () => this.#call(() => DONE),
      create: (name, contents) =>
        this.#call(async () => {
          const isWritten = !this.#isTroubled()
          const outcome = await writeIf(name, undefined, isWritten ? contents : contents.slice(0, 5))
          return outcome.is === 'done' ? { is: 'done', value: { isWritten } } : outcome
        }, true),
      createFolder: (name) => this.#call(() => writeIf(name, undefined, ''), true),
      write: (name, contents) => this.#call(() => set(name, contents), true),
      swap: (name, version, contents) => this.#call(() => writeIf(name, version, contents), true),
      upload: (name, version, contents) =>
        this.#call(
          () =>
            lie === 'ignores conditions in parts' ? set(name, contents) : writeIf(name, version ?? undefined, contents),
          true,
        ),
      replace: (name, contents) =>
        this.#call(async () => {
          if (lie === 'replaces in place') set(name, contents.slice(0, 4096) + get(name)?.slice(4096))
          if (lie === 'lists deleted names that were replaced') this.#ghosts.add(keyOf(name))
          if (lie === 'deletes before it renames') set(name, undefined)
          await clock.sleep(1)
          return set(name, contents)
        }),
      append: (name, records) =>
        this.#call(async () => {
          const before = get(name)
          await clock.sleep(1)
          const added = [...records, ...(lie === 'appends twice' ? records.slice(0, 1) : [])].join('')
          return set(name, (lie === 'appends at an old size' ? before : get(name)) + added)
        }),
      read: (name) =>
        this.#call(() => {
          if (fails('read')) return UNKNOWN
          const size = lie === 'cuts reads at an old size' ? this.#states.get(name)?.[0]?.contents?.length : undefined
          const contents = get(name, lie === 'reads 500 ms late' ? 500 : cacheAgeMs(name))?.slice(0, size)
          if (contents === undefined) misses.set(name, (misses.get(name) ?? 0) + 1)
          if (lie === 'remembers a second miss' && (misses.get(name) ?? 0) > 1) return MISSING
          if (contents === undefined || (lie === 'hides names that return' && wasDeleted(name))) return MISSING
          const first = this.#states.get(name)?.[0]?.contents ?? contents
          if (lie === 'opens deleted files' && wasDeleted(name))
            return { is: 'done', value: { contents: first, version: '' } }
          const isCached = lie === 'caches contents of equal size' && first.length === contents.length
          return { is: 'done', value: { contents: isCached ? first : contents, version: versionOf(contents) ?? '' } }
        }),
      lock: (name) => this.#call(() => lock(name)),
      list: (folder) =>
        this.#call(() => {
          if (fails('list')) return UNKNOWN
          const prefix = keyOf(`${folder}/`)
          const inside = [...this.#states.keys()].filter((name) => name.startsWith(prefix))
          const isThere = (name: string) => this.#get(name, lie === 'lists 500 ms late' ? 500 : 0) !== undefined
          const names =
            lie === 'keeps deleted names in listings'
              ? inside
              : inside.filter((name) => isThere(name) || this.#ghosts.has(name))
          return { is: 'done', value: names.map((name) => name.slice(prefix.length)) }
        }),
      remove: (name) => this.#call(() => remove(name), true),
      removeFolder: (name) => this.#call(() => remove(name), true),
      removeAll: async () => REFUSED,
      close: () => {
        for (const lease of this.#locks.values()) if (lease.endpoint === endpoint) lease.until = 0
      },
    }
    const create: Access['create'] = (...args) =>
      isStuck?.(endpoint, clock.now() - this.#startedAt) ? new Promise(() => {}) : access.create(...args)
    return { ...access, create }
  }
}
