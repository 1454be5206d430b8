/** Compares what an operation has read with the contents that its object may have. */

import { IoError } from '../../shared/io-errors.ts'
import { kindOf } from '../../shared/schemes.ts'
import { formOf } from '../../work/contents/form.ts'
import { LINE_BYTES } from '../../work/contents/variants.ts'
import { PAGE_BYTES } from '../../work/limits.ts'
import { isWithin, rangesOf } from '../../work/objects/sizes.ts'
import type { DataSpec } from '../../work/types.ts'
import { type ContentKey, type ContentPool, type ContentPools, contentKey, type Expected } from '../contents/content.ts'
import type { Operation } from '../stores/operation.ts'
import type { Verifier, Verify } from '../stores/types.ts'

/** Returns the CORRUPT error for an object that has `found` bytes, although only `written` were written. */
export function tooLongError(found: number, written: number): IoError {
  return new IoError('CORRUPT', `has ${found} bytes, but ${written} were written`)
}

/**
 * Checks the size that a successful get has read, and returns a CORRUPT error if the plan can't have written an object of that size.
 * Undefined if the size is possible, or isn't verified.
 */
export function wrongSizeError({ possibleSizes, answer, verifies }: Operation): IoError | undefined {
  if (possibleSizes === undefined || !verifies || isWithin(possibleSizes, answer)) return undefined

  const written = rangesOf(possibleSizes).map(([least, most]) => (least === most ? least : `${least} to ${most}`))
  return new IoError('CORRUPT', `has ${answer} bytes, but ${written.join(' or ')} were written`)
}

/** Right bytes at the start of a line that can't be chance: four of them may have any value, because they name the folder. */
const TELLING_BYTES = 12

/** The CORRUPT error of a read whose byte at offset `at` differs from what was written. */
export class WrongByte extends IoError {
  /**
   * The contents are Paceline's up to the middle of a line. Those of other programs differ at once, and those of other settings at the
   * start of a line.
   */
  readonly followsRightOnes: boolean

  /** `from`: where the comparison began. */
  constructor(at: number, from: number, forms: readonly DataSpec[]) {
    super('CORRUPT', `byte ${at} is not what was written`)
    const right = at % LINE_BYTES
    const isFilled = forms.every((form) => at % PAGE_BYTES < formOf(form).filled)
    this.followsRightOnes = isFilled && right >= TELLING_BYTES && at - right >= from
  }
}

/** Verifies the data of one read, part by part as it arrives, against each form of contents that the object may have. */
export class Comparison implements Verifier {
  /** Time for the last part, ms. Data keeps arriving while earlier parts are compared, so they don't delay the operation. */
  ms = 0
  readonly #key: ContentKey
  readonly #forms: readonly DataSpec[]
  readonly #rules: { readonly isFile: boolean; readonly size: number; readonly variant: number }
  readonly #pools: readonly ContentPool[]
  /** The writer may have used another gateway. The start of the object tells its folder, but a part shorter than a page may not. */
  #writersKey: ContentKey | undefined
  /** The forms that all parts so far have matched. */
  #candidates: readonly ContentPool[]

  constructor({ ref, forms, variant, at: store }: Operation, pools: ContentPools) {
    this.#key = contentKey(store.base + ref.dir, ref.file)
    this.#forms = forms
    this.#rules = { isFile: kindOf(store.base) === 'files', size: ref.size, variant }
    this.#pools = forms.map((form) => pools.for(form))
    this.#candidates = this.#pools
  }

  restart(): void {
    this.#candidates = this.#pools
    this.#writersKey = undefined
  }

  readonly verify: Verify = Object.assign((offset: number, part: Buffer) => this.#compare(offset, part), {
    expect: (offset: number, start: Buffer) => this.#expect(offset, start),
  })

  /** Compares `part`, which begins at `offset` in the object. Throws IoError CORRUPT if no form has matched all parts so far. */
  #compare(offset: number, part: Buffer): void {
    const from = performance.now()
    const wrong = this.#candidates.map((pool) => this.#findWrong(pool, offset, part))
    this.#candidates = this.#candidates.filter((_, at) => wrong[at] === -1)
    if (offset === 0) this.#writersKey = this.#candidates[0]?.writersKey(this.#key, part)
    this.ms = performance.now() - from
    if (this.#candidates.length > 0) return
    throw new WrongByte(Math.max(...wrong), offset, this.#forms)
  }

  /** With several candidates it expects nothing, because each part has to sort them out. */
  #expect(offset: number, start: Buffer): Expected | null {
    const from = performance.now()
    const pool = this.#candidates.length === 1 ? this.#candidates[0] : undefined
    const expected = pool?.expect(this.#key, offset, start, this.#rules) ?? null
    if (expected === null) return null

    if (offset === 0) this.#writersKey = pool?.writersKey(this.#key, start)
    this.ms = performance.now() - from
    return {
      write: expected.write,
      matches: (at, data) => {
        const begunAt = performance.now()
        const isRight = expected.matches(at, data)
        this.ms = performance.now() - begunAt
        return isRight
      },
    }
  }

  #findWrong(pool: ContentPool, offset: number, part: Buffer): number {
    const wrong = pool.findWrong(this.#key, offset, part, this.#rules)
    if (wrong === -1 || this.#writersKey === undefined || this.#rules.isFile) return wrong

    return pool.findWrong(this.#writersKey, offset, part, this.#rules)
  }
}

/**
 * Tells whether a file that failed a lane's verification is valid after all: it matches another of the op's possible contents (`forms`), or
 * the format of older releases. `parts` reads it again from `offset`. False if it matches the contents that the lane tried: then the lane's
 * own read was wrong.
 */
export function hasOtherContents(op: Operation, pools: ContentPools, offset: number, parts: Iterable<Buffer>): boolean {
  const comparison = new Comparison(op, pools)
  const key = contentKey(op.at.base + op.ref.dir, op.ref.file)
  const [tried] = op.forms
  const rules = { acceptsOld: false, isFile: true, size: op.ref.size, variant: op.variant }
  let isOther = false
  let at = offset
  try {
    for (const part of parts) {
      comparison.verify(at, part)
      isOther ||= tried !== undefined && pools.for(tried).findWrong(key, at, part, rules) >= 0
      at += part.length
    }
  } catch {
    return false
  }
  return isOther && (op.range > 0 || op.ref.size < 0 || at === op.ref.size)
}
