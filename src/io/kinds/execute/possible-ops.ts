/** Refuses ops that their storage can't perform. */

import { IoError } from '../../../shared/io-errors.ts'
import { listSchemes, supports } from '../../../shared/schemes.ts'
import { isRemote } from '../../../shared/uri.ts'
import { folderRenameFault } from '../../../work/objects/folder-paths.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import type { ExecuteWork, WorkloadOp } from '../../../work/types.ts'

/** Tells whether an op needs object storage, as batches of deletes and puts with versions do. */
export function needsObjectStorage({ op, batch, versions }: WorkloadOp): boolean {
  return OPERATIONS[op].needs === 'objects' || batch !== undefined || versions !== undefined
}

/** Throws IoError BAD_WORK. */
function checkPossible({ op, batch, uris }: WorkloadOp): void {
  const wrong = uris.find((uri) => !isRemote(uri) || (op === 'tag' && !supports(uri, 'tags')))
  if (wrong === undefined) return
  const what = batch !== undefined ? 'multi_delete' : op === 'put' ? 'A put with versions' : op
  throw new IoError(
    'BAD_WORK',
    `${what} isn't possible on ${wrong}: it needs ${listSchemes(op === 'tag' ? 'tags' : 'objects')}`,
  )
}

/** Throws IoError BAD_WORK if the op needs files, but its target is object storage. */
function checkOnFiles({ op, uris }: WorkloadOp): void {
  const wrong = OPERATIONS[op].needs === 'files' ? uris.find(isRemote) : undefined
  if (wrong === undefined) return
  const advice = op === 'write' ? 'an object can only be replaced as a whole. Use put' : 'it needs file:// or direct://'
  throw new IoError('BAD_WORK', `${op} isn't possible on ${wrong}: ${advice}`)
}

/** Throws IoError BAD_WORK if an op isn't possible on its kind of storage, or beside another op. */
export function checkOps({ ops }: ExecuteWork): void {
  for (const op of ops) checkOnFiles(op)
  for (const op of ops.filter(needsObjectStorage)) checkPossible(op)

  const fault = folderRenameFault(ops)
  if (fault !== null) throw new IoError('BAD_WORK', fault)
}
