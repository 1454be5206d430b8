/** How a command on Node starts Paceline again. */

import { fileURLToPath } from 'node:url'

/** Returns the command line that starts this program, without its arguments. Not for Deno, which needs permissions. */
export function ownProgramOnNode(): [string, ...string[]] {
  const executable = process.env.PACELINE_EXECUTABLE
  if (executable !== undefined && 'pacelineHome' in globalThis) return [executable]

  // Under `ulimit -v`, a peer without these flags would start a second process that has them.
  const flags = process.execArgv.filter((flag) => /^--(disable-)?wasm-/.test(flag))
  return [process.execPath, ...flags, fileURLToPath(new URL('../../../../bin/paceline.js', import.meta.url))]
}
