/** Identifies an object for its contents. Pure. */

import { hashText, mix32 } from '../../work/random.ts'

/** Two hashes of an object's name: the second one includes its folder. */
export interface ContentKey {
  readonly name: number
  readonly place: number
}

/** A reader takes the folder's hash from this many bytes at the start of a page. */
export const PLACE_BYTES = 8
/** Stands for the folder in an object that is too short to name it. */
export const ANY_PLACE = 0

/**
 * Returns the key from which the contents of an object of `size` bytes are generated: `key`, but without the folder's hash below
 * PLACE_BYTES. Such an object is too short to hold that hash for readers, who may come through another gateway or mount.
 */
export function keyToWrite(key: ContentKey, size: number): ContentKey {
  return size < PLACE_BYTES ? { name: key.name, place: ANY_PLACE } : key
}

/** The name of a copy ends with the key of its source, whose contents it has. */
const COPY = /_of([0-9a-f]{8})([0-9a-f]{8})$/

/**
 * Returns the end of the name for a copy of the object with this key. From it, `contentKey` knows that the copy has its source's contents.
 */
export function copySuffix({ name, place }: ContentKey): string {
  return `_of${name.toString(16).padStart(8, '0')}${place.toString(16).padStart(8, '0')}`
}

/** Returns the hashes of an object's name and folder, from which its contents are generated. A copy gets the key of its source. */
export function contentKey(dir: string, name: string): ContentKey {
  const copy = name.at(-19) === '_' ? COPY.exec(name) : null
  if (copy !== null) return { name: Number(`0x${copy[1]}`), place: Number(`0x${copy[2]}`) }
  const own = hashText(name)
  return { name: own, place: mix32(own ^ folderHash(dir)) }
}

let lastFolder = ''
let lastHash = 0

/** Keeps the last result, because objects of one folder usually follow one another. */
function folderHash(dir: string): number {
  if (dir !== lastFolder) {
    lastHash = hashText(dir, 0x2545f491)
    lastFolder = dir
  }
  return lastHash
}
