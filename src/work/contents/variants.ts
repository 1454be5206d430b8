/**
 * A rewrite must give the storage new bytes, and a reader often can't know which write came last. So contents have 2 ** 32 variants, and a
 * prepare writes variant 0. Each bit of a variant stands for one byte in every line of 64 bytes, and XORs it with FLIP.
 *
 * A byte thus has at most two right values, whatever its neighbours are. That keeps a file verifiable after writes of any size at any
 * offset, and while it is being written. native/contents.c does the same. A reader that knows the variant accepts only one value: see
 * `ObjectRange` in work/inventory/inventory.ts.
 */

export const UNKNOWN_VARIANT = -1

export const LINE_BYTES = 64
/** Five bits, so that a flipped bit or an inverted byte is never right. */
const FLIP = 0x6d

/** Only the even words of a line change: the second word of a key must give the folder back. */
const mayFlip = (offset: number): boolean => offset % 8 < 4

/**
 * Returns the mask that is XORed into one 32-bit word of each 64-byte line to get a variant, which is the data that a rewrite stores.
 * `word`: 0 to 15. The mask is 0 for odd words, which never change.
 */
export function flipsOf(variant: number, word: number): number {
  if (word % 2 === 1) return 0
  // The multiplication moves each of four bits into a byte of its own.
  return ((((variant >>> (2 * word)) & 15) * 0x204081) & 0x1010101) * FLIP
}

/**
 * Returns, as a mask, the bit of a variant (the number of a rewrite's data) that XORs the byte at `offset` with `difference`. 0 if no
 * rewrite changes the byte in that way.
 */
export function variantBit(offset: number, difference: number): number {
  if (difference !== FLIP || !mayFlip(offset)) return 0
  return 1 << (4 * ((offset % LINE_BYTES) >> 3) + (offset % 4))
}
