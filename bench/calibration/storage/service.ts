/** What the bucket and the folder share: their objects, the wait before each answer, and the log. */

import { type Behavior, Timetable, type Transfer } from './timetable.ts'
import type { Upload } from './uploads.ts'

/** One line of the log. Times are ms since 1970, as measured: a late answer is logged as late. */
export interface Served {
  readonly arrivedAt: number
  readonly endedAt: number
  readonly op: Transfer
  readonly key: string
  /** 0 after a failure. */
  readonly bytes: number
  /** Only in the folder. */
  readonly offset?: number
  /** 200, or that of a planned failure. */
  readonly status: number
  /** The bucket's port, or the ID of the thread that called the folder. */
  readonly via: number
}

export const OK = 200

/** Paceline's locks and probes, which are in none of its figures. */
const BOOKKEEPING = /(^|\/)\.paceline/

export function now(): number {
  return performance.timeOrigin + performance.now()
}

export class Service {
  /** Replace a buffer instead of changing it: the first objects share one. */
  readonly objects = new Map<string, Buffer>()
  /** By their IDs. */
  readonly uploads = new Map<string, Upload>()
  /** The codes of the requests that the bucket has refused by AWS's rules, apart from rights. */
  readonly refused: string[] = []
  readonly rights: Behavior['rights']
  /** In the order of the answers. */
  readonly log: Served[] = []
  /** Stats in the bucket, and deletes. They take no time. */
  readonly others: { readonly arrivedAt: number; readonly op: 'stat' | 'delete'; readonly key: string }[] = []
  onServed: (served: Served) => void = () => {}
  readonly #timetable: Timetable
  readonly #only: RegExp
  readonly #failStatus: number
  readonly #forgets: string | undefined
  #zeros = Buffer.alloc(0)
  readonly #open = new Set<Promise<void>>()

  constructor(behavior: Behavior) {
    this.#timetable = new Timetable(behavior)
    this.rights = behavior.rights
    this.#only = new RegExp(behavior.only ?? '')
    this.#failStatus = behavior.failStatus ?? 500
    this.#forgets = behavior.forgets

    const { count = 0, bytes = 0 } = behavior.objects ?? {}
    const contents = Buffer.alloc(bytes, 1)
    for (let at = 0; at < count; at++) this.objects.set(`data/${at}`, contents)
  }

  /** Zeros in place of contents that aren't kept; otherwise null. */
  standInFor(key: string, bytes: number): Buffer | null {
    if (this.#forgets === undefined || !key.includes(this.#forgets) || BOOKKEEPING.test(key)) return null

    if (this.#zeros.length < bytes) this.#zeros = Buffer.alloc(bytes)
    return this.#zeros.subarray(0, bytes)
  }

  /** Calls `answer` when the request has taken its time. */
  serve(request: Omit<Served, 'endedAt' | 'status'>, answer: (status: number) => void): void {
    const { arrivedAt, op, key, bytes } = request
    if (BOOKKEEPING.test(key) || !this.#only.test(`${op} ${key} ${bytes}`)) return answer(OK)

    const { endsAt, fails } = this.#timetable.book(arrivedAt, op, bytes)
    const open = until(endsAt).then(() => {
      const served = { ...request, endedAt: now(), bytes: fails ? 0 : bytes, status: fails ? this.#failStatus : OK }
      answer(served.status)
      this.log.push(served)
      this.onServed(served)
      this.#open.delete(open)
    })
    this.#open.add(open)
  }

  note(op: 'stat' | 'delete', key: string): void {
    if (!BOOKKEEPING.test(key)) this.others.push({ arrivedAt: now(), op, key })
  }

  /** Resolves when all requests that have arrived are in the log. */
  async drain(): Promise<void> {
    await Promise.all(this.#open)
  }
}

/** A timer may fire up to a millisecond early, so this looks at the clock again. */
export async function until(time: number): Promise<void> {
  while (now() < time) await new Promise((resolve) => setTimeout(resolve, Math.max(1, Math.ceil(time - now()))))
}
