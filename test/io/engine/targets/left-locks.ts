/** Lock files as other runs leave them. */

import { ownIdentity } from '../../../../src/shared/system/process-identity.ts'

/** Returns the line that names a process of this host which has ended: this one has its ID now, and started later. */
export function endedHolder(others: 'alone' | 'local' | 'spread' = 'alone'): string {
  return `${ownIdentity()?.scope} ${process.pid} 1 once ${others}`
}

/** Returns the contents of the lock of a run that was killed on this host. */
export const killedLock = (run: string): string => `${run}\n${endedHolder()}\n`
