/** When a file was created, if the system knows that. */

import { type BigIntStats, type Stats, statSync } from 'node:fs'
import { orElse } from '../../shared/io-errors.ts'

/**
 * Returns when a file was created, by the wall clock, ms; 0 if that is unknown. Without statx, as before Linux 4.11 and in some containers,
 * the runtime gives the time of the last change instead. /proc then seems to have a creation time too. Node may give up statx at any call,
 * so each time is checked.
 */
export function creationTimeOf({ birthtimeMs, ctimeMs }: Stats | BigIntStats): number {
  const isLastChange = birthtimeMs === ctimeMs && orElse(() => statSync('/proc').birthtimeMs > 0, false)
  return isLastChange ? 0 : Number(birthtimeMs) || 0
}
