/** The two versions of an object that a round replaces, and the signs that a server has mixed them. */

import type { RoundKind } from '../../../../work/kinds/consistency/data.ts'
import { hashText } from '../../../../work/random.ts'
import { lengthOf, longContents } from '../long-contents.ts'
import type { Request, Round } from '../round.ts'
import { isDone, type Reply } from '../verdict.ts'

const MIB = 2 ** 20
/** More than two pages of 4 KiB. */
const [SHORT, LONG] = [8200, 12_000]
/** Many servers and clients treat objects above 8 MiB in another way. */
const [LARGE, LARGER] = [9 * MIB, 10 * MIB]
/** If a put of 1 MiB takes longer, large rounds would crowd out all others. */
const PROBE_MS_MAX = 400

type Version = Pick<Request, 'contents' | 'label' | 'inParts'>

/** Returns the old and the new version for a round of this kind. Null if the storage is too slow for a large one. */
export async function versionsFor(round: Round, kind: RoundKind): Promise<readonly [Version, Version] | null> {
  const choice = hashText(`${round.participants[0].agent} ${round.number}`) >>> 0
  if (kind === 'large' && !(await isFastEnough(round))) return null

  const inParts = kind === 'in_parts' || (kind === 'large' && choice % 4 < 2)
  const versionOf = (label: 'old' | 'new', bytes: number): Version => {
    const line = round.contents(label)
    const contents = kind === 'large' ? longContents(line, bytes) : line.repeat(Math.ceil(bytes / line.length))
    return { contents, label, ...(inParts && { inParts }) }
  }
  const [oldBytes, newBytes] = sizesFor(round, kind, choice)
  return [versionOf('old', oldBytes), versionOf('new', newBytes)]
}

function sizesFor({ table }: Round, kind: RoundKind, choice: number): readonly [number, number] {
  // On files, a size from a cache would cut a read short, which is the business of read_after_write.
  if (table.storage === 'files') return [SHORT, SHORT]
  if (kind === 'longer') return [SHORT, LONG]
  if (kind === 'large') return choice % 2 === 0 ? [LARGE, LARGER] : [LARGER, LARGE]
  if (choice % 3 === 0) return [SHORT, SHORT]
  return choice % 3 === 1 ? [SHORT, LONG] : [LONG, SHORT]
}

/** The probe has a name of its own, so that no later read can find it. */
async function isFastEnough(round: Round): Promise<boolean> {
  const [writer] = round.participants
  const name = `0${round.number}`
  const probe = await round.call(writer, { op: 'write', name, contents: longContents(round.contents('probe'), MIB) })
  await round.call(writer, { op: 'delete', name })
  return isDone(probe) && probe.ended - probe.began <= PROBE_MS_MAX
}

/**
 * Returns what a read or a listing has of the `other` version, although it should describe the one that `own` has put. Null if nothing. Only
 * a value that is known to be the other's counts, because servers differ in how they make ETags, and may drop metadata.
 */
export function partOfOther(look: Reply, own: Reply, other: Reply): 'length' | 'ETag' | 'metadata' | null {
  const isOthers = <Value>(found: Value | undefined, ofOwn: Value | undefined, ofOther: Value): boolean =>
    found !== undefined && ofOwn !== undefined && found === ofOther && found !== ofOwn

  if (isOthers(look.facts?.bytes, lengthOf(own.sent), lengthOf(other.sent))) return 'length'
  if (isOthers(look.facts?.etag, own.facts?.etag, other.facts?.etag)) return 'ETag'
  return isOthers(look.facts?.label, own.facts?.label, other.facts?.label) ? 'metadata' : null
}
