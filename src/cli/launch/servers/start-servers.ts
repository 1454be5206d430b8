/** `--servers` of a command that follows a plan. */

import type { Options } from '../../arguments/command-table.ts'
import type { Servers } from './servers.ts'

export type { Servers }

/**
 * Connects to the servers, and reads each once. Call it before any agent starts: it throws if a server can't be read. Null without the
 * flag. If `stop` fires meanwhile, it throws that reason.
 */
export async function startServers(
  { servers }: Pick<Options<'run'>, 'servers'>,
  stop: AbortSignal,
): Promise<Servers | null> {
  return servers === null ? null : await (await import('./open-servers.ts')).openServers(servers, stop)
}
