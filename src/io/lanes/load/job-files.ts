/** Names the files of a job, for messages. Pure. */

import { asFolder, parseUri } from '../../../shared/uri.ts'
import { blockAt } from '../../../work/inventory/blocks/block-runs.ts'
import type { JobPosition } from '../../../work/lanes/job-positions.ts'
import { numberAt } from '../../../work/objects/selection.ts'
import { fileIndexOf, type LoadEntry, type LoadPart, partOf } from './load.ts'
import { ListedNames } from './parts.ts'

/** A job's files follow each other. `first` and `last` are paths. */
export interface JobFiles {
  readonly first: string
  readonly last: string
  /** It has files between these two. */
  readonly hasMore: boolean
}

interface FileOfPart {
  readonly part: LoadPart
  readonly position: number
}

/** Returns the files on which a job performs an entry. Null if it has none of its own, as with a skew. */
export function filesOfJob(entry: LoadEntry, { index, count }: JobPosition): JobFiles | null {
  if (entry.order !== 'stretch' && entry.order !== 'drawn') return null
  const stretch = entry.stretchOf(index, count)
  if (stretch.count === 0) return null

  const first = fileOfItem(entry, stretch.first)
  const last = fileOfItem(entry, stretch.first + stretch.step * (stretch.count - 1))
  if (first === null || last === null) return null

  const hasMore = first.part !== last.part || last.position - first.position > first.part.step
  return { first: pathOf(first), last: pathOf(last), hasMore }
}

function fileOfItem(entry: LoadEntry, item: number): FileOfPart | null {
  const [part, within] = partOf(entry, item)
  if (part === undefined) return null
  if (part.written !== undefined) return { part, position: blockAt(part.written, within).position }
  return { part, position: part.first + fileIndexOf(part, within) * part.step }
}

function pathOf({ part: { naming, numbers }, position }: FileOfPart): string {
  if (naming.kind !== 'numbered' && naming.kind !== 'listed') throw new RangeError('Jobs only work on existing files')

  const number = numbers === null ? position : numberAt(numbers, position)
  const names = naming.kind === 'numbered' ? naming.collection : new ListedNames(naming.listing)
  const { bases } = naming.kind === 'numbered' ? naming.collection : naming.listing
  return parseUri(asFolder(bases[names.baseOf(number)] ?? '')).path + names.pathOf(number)
}
