/** What Paceline knows about an object in which a get has found wrong data. Only some answers prove that the storage has changed it. */

import { classOf, type IoError } from '../../../shared/io-errors.ts'
import { isTrustedPut } from '../../../work/attempts.ts'
import type { Source } from '../../../work/inventory/sources.ts'
import { isRenamed, putNames } from '../../../work/objects/collections.ts'
import type { Failure } from '../../../work/types.ts'
import { contentKey, copySuffix } from '../../contents/content-key.ts'
import { tooLongError, WrongByte } from '../../lanes/compare-contents.ts'
import type { Job } from '../../lanes/jobs.ts'
import { isMissing, type LaneContext } from '../../lanes/lane.ts'
import type { Operation } from '../../stores/operation.ts'

/** The objects that a thread keeps for a second look. With many agents, few of them are this one's. */
const SUSPECTS_MAX = 256

/** Keeps the object of a failed get if it was missing or had wrong data, so that its writer can confirm that after the load. */
export function noteSuspect({ putNotes: { suspects } }: LaneContext, { error, at: store, ref }: Operation): void {
  if (suspects.length === SUSPECTS_MAX || !(isMissing(error) || classOf(error) === 'wrong_data')) return

  const uri = store.describe(ref)
  if (!suspects.includes(uri)) suspects.push(uri)
}

/** Returns the error for an operation that has answered more than its object's size, if it is a get, and this run has written the object. */
export function ownTooLongError(op: Operation, job: Job): IoError | undefined {
  const isChecked = op.step === 'get' && job.logPart === null && !('checksPuts' in job.work)
  return isChecked && originOf(op, job) !== 'unknown' ? tooLongError(op.answer, op.ref.size) : undefined
}

/** Tells whether an operation has failed because `verify` found wrong data. */
export function hasWrongData({ verifies, error }: Operation): boolean {
  return verifies && classOf(error) === 'wrong_data'
}

/**
 * Says where an object in which `verify` has found wrong data comes from: the run has `written` or `prepared` it, or it is `recognized` as
 * Paceline's because right bytes came before the wrong one. Otherwise its origin is `unknown`.
 */
export function originOf({ ref, region, error, action }: Operation, job: Job): Failure['origin'] {
  if (job.readsMixedFiles === true) return 'unknown'
  if (job.logPart !== null || region !== null) return 'written'
  if (error instanceof WrongByte && error.followsRightOnes) return 'recognized'
  if (isOwnPrepared(ref, job.sources[action?.position ?? -1])) return 'prepared'

  const [, plan, sequence] = /^\w+?_(\d+)_(\d*)/.exec(ref.file.split(putNames(job.context, '').runTag)[1] ?? '') ?? []
  // A copy or a renamed file may be of any object.
  const isCopy = ref.file.endsWith(copySuffix(contentKey('', ref.file))) || isRenamed(ref.file)
  return isTrustedPut(job.context, Number(plan), Number(sequence)) && !isCopy ? 'written' : 'unknown'
}

/** A listed name doesn't say from which listing it is, so all of them must be the run's own. The puts of the lane have no number. */
function isOwnPrepared({ collection, collectionIndex, number }: Operation['ref'], source: Source | undefined): boolean {
  if (source?.kind !== 'objects' || number < 0) return false

  const parts = collection === null ? source.listed : source.prepared.filter(({ index }) => index === collectionIndex)
  return parts.length > 0 && parts.every(({ isOwn }) => isOwn === true)
}
