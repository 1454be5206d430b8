/** The rows that all readers of logs make. Pure. */

import { plural } from '../../../shared/format.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'

/** A replay that skips more of its log than this has done other work than was asked for. */
const SKIPPED_SHARE_MAX = 0.1

/** What a log has besides its rows. */
export interface Leftover {
  /** Rows that can't be repeated. */
  readonly skipped: { failed: number; nameless: number; other: number }
  /** The first row that was skipped although its operation hadn't failed: its place, and its operation. */
  example: string
  /** Files without their end. */
  readonly cut: string[]
}

/** Collects the successful operations of a log in arrays that grow, and counts the rows that can't be replayed. */
export class ReplayRows {
  count = 0
  /** Index in OPS. */
  ops = new Uint8Array(1024)
  /** Index in `uris`. */
  names = new Uint32Array(1024)
  /** NaN for a put whose size the log lacks. */
  bytes = new Float64Array(1024)
  /** Milliseconds since 1970. */
  starts = new Float64Array(1024)
  /** Objects with their numbers. */
  readonly uris = new Map<string, number>()
  /** By the number of an object: the first size that the log has stated for all of it. */
  readonly sizes = new Map<number, number>()
  leftover: Leftover = { skipped: { failed: 0, nameless: 0, other: 0 }, example: '', cut: [] }

  add(op: number, uri: string, bytes: number, start: number, size?: number): void {
    const name = this.uris.get(uri) ?? this.uris.size
    if (name === this.uris.size) this.uris.set(uri, name)
    if (size !== undefined && !this.sizes.has(name)) this.sizes.set(name, size)
    if (this.count === this.ops.length) this.#grow()
    this.ops[this.count] = op
    this.names[this.count] = name
    this.bytes[this.count] = bytes
    this.starts[this.count] = start
    this.count += 1
  }

  /** `example` names the row, if it is the first one that hadn't failed. */
  skip(why: keyof Leftover['skipped'], example: () => string): void {
    this.leftover.skipped[why] += 1
    if (why !== 'failed' && this.leftover.example === '') this.leftover.example = example()
  }

  /** If the log only has whole seconds, this spreads the rows of each second over it, in the order of their lines. */
  spreadWholeSeconds(): void {
    const starts = this.starts.subarray(0, this.count)
    if (starts.some((start) => start % 1000 !== 0)) return

    const seconds = new Map<number, { all: number; placed: number }>()
    for (const start of starts) seconds.getOrInsertComputed(start, () => ({ all: 0, placed: 0 })).all++
    for (const [at, start] of starts.entries()) {
      const second = seconds.get(start) as { all: number; placed: number }
      starts[at] = start + (1000 * second.placed++) / second.all
    }
  }

  get warnings(): AgentCause[] {
    const { skipped, example, cut } = this.leftover
    const { failed, nameless, other } = skipped
    const all = this.count + nameless + other
    // A log without any operation is refused, and that message has the kinds of its rows.
    const lacksMany = this.count > 0 && nameless + other > SKIPPED_SHARE_MAX * all
    const kinds = [
      [failed, 'operation', 'that had failed'],
      [lacksMany ? 0 : nameless, 'operation', 'without the name of an object'],
      [lacksMany ? 0 : other, 'row', 'without a whole get, put, stat, list or delete'],
    ] as const
    const warnings = kinds.flatMap(([count, word, what]) =>
      count === 0 ? [] : [causeOf('ROWS_SKIPPED', { rows: `${plural(count, word)} ${what}` })],
    )
    if (lacksMany) warnings.push(causeOf('LOG_ROWS_MISSING', { count: nameless + other, all, example }))

    const [first, ...more] = cut
    if (first === undefined) return warnings
    const where = more.length === 0 ? first : `${first} and ${plural(more.length, 'other file')}`
    return [causeOf('LOG_ENDS_EARLY', { where, count: this.count }), ...warnings]
  }

  #grow(): void {
    const length = 2 * this.count
    const [ops, names] = [new Uint8Array(length), new Uint32Array(length)]
    const [bytes, starts] = [new Float64Array(length), new Float64Array(length)]
    ops.set(this.ops)
    names.set(this.names)
    bytes.set(this.bytes)
    starts.set(this.starts)
    Object.assign(this, { ops, names, bytes, starts })
  }
}
