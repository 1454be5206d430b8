/** Tells a request what contents its object has. */

import { formOf } from '../../work/contents/form.ts'
import { contentKey } from '../contents/content.ts'
import { REQUEST_WORD, UPPER_HALF } from '../system/queue-layout.ts'
import type { Operation } from './operation.ts'

/**
 * Fills in the words of a lane's request that say which bytes to generate or expect: the hashes of the object's name and folder, the
 * settings for deduplication and compression, and the operation's `variant`. `word`: where the request begins in `words`.
 */
export function writeContents(
  { data, ref, variant, region }: Operation,
  base: string,
  words: Int32Array,
  word: number,
): void {
  const { copies, filled } = data === null ? { copies: 1, filled: 0 } : formOf(data)
  const { name, place } =
    region === null ? contentKey(base + ref.dir, ref.file) : { name: region.key, place: region.key }
  words[word + REQUEST_WORD.NAME] = name
  words[word + REQUEST_WORD.PLACE] = place
  words[word + REQUEST_WORD.FORM] = copies | (filled << UPPER_HALF)
  words[word + REQUEST_WORD.VARIANT] = variant
}
