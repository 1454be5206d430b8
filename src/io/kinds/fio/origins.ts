/** What is known about data that has failed fio's own `verify`. Pure. */

import { isOn, type JobSection, optionOf } from '../../../work/kinds/fio/job-file.ts'
import type { Failure } from '../../../work/types.ts'

/** fio's words for a block that has its own header, but doesn't match the checksum in it. */
const WRONG_CHECKSUM = /^(crc|md5|sha|xxhash)[\w-]*: verify failed/

/**
 * Says what is known about data that has failed fio's own `verify`: it is `recognized` by fio's header, the job has `written` it itself, or
 * its origin is `unknown`, as when writers may overwrite each other's blocks.
 */
export function originIn(sections: readonly JobSection[], messages: readonly string[]): NonNullable<Failure['origin']> {
  const writers = sections.filter((one) => /write|rw/.test(optionOf(one, 'rw') ?? '') && !isOn(one, 'verify_only'))
  // Jobs and hosts may share a file that has a name, and then overwrite each other's blocks.
  const mayOverlap = (one: JobSection): boolean =>
    isOn(one, 'norandommap') ||
    optionOf(one, 'unique_filename') === '0' ||
    !/\$jobname.*\$jobnum/.test(optionOf(one, 'filename_format') ?? '$jobname.$jobnum') ||
    ['filename', 'random_distribution'].some((name) => optionOf(one, name) !== null)
  if (writers.some(mayOverlap)) return 'unknown'
  if (messages.some((line) => WRONG_CHECKSUM.test(line))) return 'recognized'
  const readsOwnWrites = (one: JobSection): boolean =>
    writers.includes(one) && /^(rand)?write$/.test(optionOf(one, 'rw') ?? '')
  return sections.every(readsOwnWrites) ? 'written' : 'unknown'
}
