/** Tells the files that Paceline has written, in any run, from all others. It blocks the thread. */

import { constants, openSync, readSync } from 'node:fs'
import path from 'node:path'
import { describeOpError, IoError } from '../../../shared/io-errors.ts'
import { parseUri } from '../../../shared/uri.ts'
import { PAGE_BYTES } from '../../../work/limits.ts'
import type { DataSpec } from '../../../work/types.ts'
import { ContentPools, contentKey } from '../../contents/content.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import { closingFile } from '../../system/disposables.ts'
import { fsPath, showName } from '../../system/names.ts'
import { COUNTER, type ListAccess } from './listing.ts'

/** Those of prepares, trees and puts. */
const OWN_NAME = /^(prepared-\d{8,}\.dat|file_\d{8,}\.dat|obj_[\da-f]{16}_[\w.]+)$/

let pools: ContentPools | undefined

/**
 * Checks that Paceline has written every listed file, so that it may be overwritten. Throws IoError NOT_ALLOWED for the first file that
 * isn't Paceline's.
 */
export function checkOwnFiles(listing: Listing, data: DataSpec, { counters }: Pick<ListAccess, 'counters'>): void {
  const names = new ListedNames(listing)
  const folders = listing.bases.map((base) => parseUri(base).path)

  for (let number = 0; number < listing.count; number++) {
    checkOwnFile(path.join(folders[names.baseOf(number)] ?? '', names.pathOf(number)), data)
    counters[COUNTER.BEATS] = (counters[COUNTER.BEATS] ?? 0) + 1
  }
}

/**
 * Checks that Paceline has written a file, and throws IoError NOT_ALLOWED otherwise. The name must have one of Paceline's patterns, and the
 * first page must have the contents that follow from that name and `data`, as it does after overwrites too. The page alone isn't enough,
 * because zeros or an empty file prove nothing.
 */
export function checkOwnFile(file: string, data: DataSpec): void {
  const name = path.basename(file)
  const refuse = (why: string): never => {
    throw new IoError('NOT_ALLOWED', `Only files that Paceline has made may be overwritten, but ${why}`)
  }
  if (!OWN_NAME.test(name)) refuse(`${showName(file)} isn't one. Name a folder without other files`)

  pools ??= new ContentPools()
  if (pools.for(data).findWrong(contentKey('', name), 0, firstPageOf(file), { isFile: true }) < 0) return

  const advice = 'If it was written with fill, dedup_factor or compress_factor, set the same values'
  refuse(`${file} has other contents. ${advice}`)
}

function firstPageOf(file: string): Buffer {
  const page = Buffer.alloc(PAGE_BYTES)
  try {
    using opened = closingFile(openSync(fsPath(file), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK))
    return page.subarray(0, readSync(opened.fd, page, 0, PAGE_BYTES, 0))
  } catch (error) {
    throw new IoError('NOT_REACHABLE', describeOpError('read', file, error), { cause: error })
  }
}
