/** The values of `--block-size` in `paceline load`: a list of sizes for a sweep, or one mix of sizes. Pure. */

import { parseSize, shortSizeText, within } from '../../shared/quantities.ts'

export type Direction = 'read' | 'write'

/** One size of a mix. Its weight is its share of the operations, relative to the other sizes of the same direction. */
export interface BlockShare {
  readonly bytes: number
  readonly weight: number
  /** Missing if the size is for reads and writes. */
  readonly direction?: Direction
}

/** The bytes of every block, or a mix. */
export type BlockSize = number | readonly BlockShare[]

/** Each size becomes a workload entry, for each operation and target. */
export const MIX_SIZES_MAX = 32
const MIX_PART = /^(?:(read|write)=)?([^:=]+)(?::(\d{1,6}(?:\.\d{1,3})?)%?)?$/i

export const blockBytesIn = (text: string): number | undefined => within(parseSize(text), 1, 2 ** 30)

/** Tells whether the text is meant as a mix, and not as a list: it has weights or directions, or fio's slash. */
export const isMixText = (text: string): boolean => /[:=/]/.test(text)

/** Parses a mix such as `4k:70,64k:30` or `read=4k,write=64k`. A mix of only one size for all operations is that size. */
export function parseBlockMix(text: string): { size: BlockSize } | { fault: string } {
  const parts: (BlockShare & { hasWeight: boolean })[] = []
  for (const part of text.split(',').map((one) => one.trim())) {
    const [, word, size = '', weight] = MIX_PART.exec(part) ?? []
    const bytes = blockBytesIn(size)
    if (bytes === undefined) {
      return { fault: `must be a mix such as 4k:70,64k:30 or read=4k,write=64k, with sizes up to 1g: got "${part}"` }
    }

    const direction = word?.toLowerCase() as Direction | undefined
    if (parts.some((one) => one.bytes === bytes && one.direction === direction)) {
      return { fault: `has ${size} twice. Give it one weight` }
    }
    parts.push({ bytes, weight: Number(weight ?? 1), hasWeight: weight !== undefined, ...(direction && { direction }) })
  }

  const groups = Map.groupBy(parts, ({ direction }) => direction)
  if (parts.length > MIX_SIZES_MAX) return { fault: `has more than ${MIX_SIZES_MAX} sizes in its mix` }
  if (groups.has(undefined) && groups.size > 1) {
    return { fault: `needs read= or write= before each size, or before none: got "${text}"` }
  }
  for (const group of groups.values()) {
    const bare = group.find(({ hasWeight }) => !hasWeight)
    if (bare !== undefined && group.length > 1) {
      return { fault: `${shortSizeText(bare.bytes)} has no weight. Give each size of a mix one, as in 4k:70,64k:30` }
    }
    if (group.every(({ weight }) => weight === 0)) return { fault: `"${text}" needs a weight above 0` }
  }

  // A shell loop over the share of small blocks may begin with 0.
  const shares = parts.filter(({ weight }) => weight > 0).map(({ hasWeight, ...share }) => share)
  return { size: simplest(shares) }
}

/** Returns the mix without repeated sizes, or a plain size if that is all it has. */
export function simplest(shares: readonly BlockShare[]): BlockSize {
  const same = Map.groupBy(shares, ({ bytes, direction }) => `${direction} ${bytes}`).values()
  const joined = [...same].flatMap(([first, ...others]) =>
    first === undefined ? [] : { ...first, weight: others.reduce((total, { weight }) => total + weight, first.weight) },
  )
  const [only] = joined
  return only !== undefined && joined.length === 1 && only.direction === undefined ? only.bytes : joined
}

/** Returns the sizes that reads or writes use. Empty if a mix only names the other direction. */
export function sizesFor(size: BlockSize, direction: Direction): readonly BlockShare[] {
  if (typeof size === 'number') return [{ bytes: size, weight: 1 }]
  return size.filter((share) => (share.direction ?? direction) === direction)
}

/** Returns every number of bytes in these values of the flag. */
export function bytesIn(sizes: readonly BlockSize[] | null): number[] {
  return (sizes ?? []).flatMap((size) => (typeof size === 'number' ? size : size.map(({ bytes }) => bytes)))
}

/** Formats a value as the flag takes it. A direction with one size needs no weight. */
export function blockSizeText(size: BlockSize): string {
  if (typeof size === 'number') return shortSizeText(size)

  const textOf = ({ bytes, weight, direction }: BlockShare): string => {
    const isAlone = direction !== undefined && sizesFor(size, direction).length === 1
    return `${direction === undefined ? '' : `${direction}=`}${shortSizeText(bytes)}${isAlone ? '' : `:${weight}`}`
  }
  return size.map(textOf).join(',')
}
