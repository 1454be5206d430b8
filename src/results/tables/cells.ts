/** Reads the cells of a line with tabs, one after another. It makes no string for a plain number, because a log has millions of them. Pure. */

const [TAB, POINT, ZERO] = [9, 46, 48]
/** With up to this many digits, a division gives exactly the number that `Number` reads. */
const EXACT_DIGITS = 15

/**
 * Reads the cells of a line with tabs one after another, as text or as numbers. Call `begin` for each line, and check `isWhole` after its
 * last cell.
 */
export class Cells {
  #line = ''
  /** Where the next cell begins. */
  #at = 0
  #isValid = true

  begin(line: string): void {
    this.#line = line
    this.#at = 0
    this.#isValid = true
  }

  /** The line has exactly the cells that were read, and each amount is a finite number from 0 up. */
  get isWhole(): boolean {
    return this.#isValid && this.#at === this.#line.length + 1
  }

  text(): string {
    const [from, tab] = [this.#at, this.#line.indexOf('\t', this.#at)]
    this.#at = Math.max(from, tab < 0 ? this.#line.length : tab) + 1
    return this.#line.slice(from, this.#at - 1)
  }

  skip(count: number): void {
    for (let left = count; left > 0; left--) {
      const tab = this.#line.indexOf('\t', this.#at)
      this.#at = Math.max(this.#at, tab < 0 ? this.#line.length : tab) + 1
    }
  }

  amount(): number {
    const line = this.#line
    let at = this.#at
    let digits = 0
    /** 0 before the decimal point. */
    let divisor = 0
    for (; at < line.length; at++) {
      const code = line.charCodeAt(at)
      if (code >= ZERO && code <= ZERO + 9) {
        digits = digits * 10 + (code - ZERO)
        divisor *= 10
      } else if (code === TAB) break
      else if (code === POINT && divisor === 0 && at > this.#at) divisor = 1
      else return this.#unusualAmount()
    }
    if (at - this.#at > EXACT_DIGITS) return this.#unusualAmount()
    this.#at = at + 1
    return divisor === 0 ? digits : digits / divisor
  }

  /** Undefined for an empty cell. */
  amountIfAny(): number | undefined {
    if (this.#at !== this.#line.length && this.#line.charCodeAt(this.#at) !== TAB) return this.amount()
    this.#at++
    return undefined
  }

  #unusualAmount(): number {
    const value = Number(this.text())
    this.#isValid &&= value >= 0 && Number.isFinite(value)
    return value
  }
}
