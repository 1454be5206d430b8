/** From the flags of `paceline profile` to the load that this host can make. */

import { native } from '../../../io/mod.ts'
import type { Options } from '../../arguments/command-table.ts'
import type { ProfileLoad } from './stages.ts'

/** Without the C module, each lane on files needs up to 40 MiB. */
const DEPTH_MAX_WITHOUT_MODULE = 32

/**
 * Returns the load that the flags of `paceline profile` ask for, with a lower limit on the queue depth if this host lacks the C module.
 * `isOnOwnFiles`: the target is a folder or a device of this host.
 */
export function profileLoadOf(
  { time, only, concurrency, blockSize }: Options<'profile'>,
  isOnOwnFiles: boolean,
): ProfileLoad {
  const depthMax = isOnOwnFiles && native() === null ? DEPTH_MAX_WITHOUT_MODULE : undefined
  return { timeMs: time, only, concurrency, blockSize, depthMax }
}
