/**
 * Finds a run with the same ID whose puts have this run's names, although it has locked another folder. One of the two spreads its puts
 * over shards, and the target of the other is such a shard, like `data/0a/`. Neither can lock all of the other's folders: the shards may be
 * thousands, and a run writes nothing outside its target. So each writes its own lock first, and then looks for the other's.
 */

import { kindOf } from '../../../shared/schemes.ts'
import type { StoreOptions } from '../../../work/types.ts'
import type { StorageAccess } from '../../stores/remote.ts'
import { openSmallFiles } from '../../stores/small-files.ts'
import { closing } from '../../system/disposables.ts'
import { answerOf, isFinalAnswer, settleAll, untilFree, type Waiting } from './other-runs.ts'

/** On file systems it is one, so that a mount that hangs holds only one of the runtime's threads for files. */
const LOOKS_AT_ONCE = 32

/** The lock files that such a run would have. */
export interface RivalLocks {
  readonly base: string
  /** Their paths below `base`. */
  readonly paths: readonly string[]
  readonly store: StoreOptions | undefined
}

/** Waits until none of these locks is held by another run. Throws IoError IN_USE, and what `answerOf` throws. */
export async function untilRivalsEnd(rivals: RivalLocks, access: StorageAccess, waiting: Waiting): Promise<void> {
  const { base, paths, store } = rivals
  // The folder may lie above all that this node may use. Only Paceline's own lock files are read there.
  const containment = { allow: [kindOf(base) === 'files' ? 'file:///' : base.slice(0, -1)], allowExec: false }
  const open = () => openSmallFiles(base, { ...access, containment }, store)
  const files = await answerOf(base, open, waiting).catch(nullIfFinal)
  if (files === null) return
  using _open = closing(files)

  const step = kindOf(base) === 'files' ? 1 : LOOKS_AT_ONCE
  for (let at = 0; at < paths.length; at += step) {
    const looks = paths.slice(at, at + step).map((path) => untilFree({ base, files }, path, waiting))
    await settleAll(looks.map((look) => look.catch(nullIfFinal)))
  }
}

function nullIfFinal(error: unknown): null {
  if (isFinalAnswer(error)) return null
  throw error
}
