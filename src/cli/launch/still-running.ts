/** Keeps `--cleanup-run` from deleting the objects of a run whose agents are still at work. */

import { askPeers } from '../../agent/control/ask-peers.ts'
import { someOf } from '../../barrier/mod.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { cleanupTooEarlyError } from '../session/left-behind.ts'
import { joinAsClient } from '../session/mesh-options.ts'
import { say } from '../terminal/say.ts'
import { findRun } from './remote/find-run.ts'
import type { Launcher } from './remote/launcher.ts'
import { loadRun, type RunState } from './remote/run-state.ts'

/** How long a peer on this machine may take to answer. */
const ANSWER_MS = 3000

/**
 * Throws STILL_RUNNING if agents of this run still work on its plan. It asks the agents on this machine, or those that this machine has
 * started on hosts.
 */
export async function checkNotRunning(
  runId: string,
  secretFile: string | null,
  launcherOf: (saved: RunState) => Promise<Launcher>,
): Promise<void> {
  const saved = await loadRun(runId)
  const isOnHosts = saved !== null && saved.isOver !== true
  // Agents that can't be asked show nothing. The check of the hosts and the lock may still find the run.
  const working = isOnHosts
    ? await launcherOf(saved)
        .then((launcher) => workingOnHosts(launcher, saved))
        .catch(warnOfUnknown)
    : await workingHere(runId, secretFile).catch(() => [])
  if (working.length > 0) throw cleanupTooEarlyError(runId, `on ${someOf(working)}`)
}

function warnOfUnknown(error: unknown): string[] {
  say(`warning: it is unknown whether the run's agents have ended. ${describeFailure(error).message}`)
  return []
}

async function workingOnHosts(launcher: Launcher, saved: RunState): Promise<string[]> {
  await using found = await findRun(launcher, saved.run, saved)
  return found.peers.filter(({ state }) => state === 'working').map(({ target }) => target)
}

async function workingHere(runId: string, secretFile: string | null): Promise<string[]> {
  await using mesh = await joinAsClient({ runId, secretFile, noMdns: true, peer: [], wait: 0, busyPeerMs: ANSWER_MS })
  const rows = await askPeers(mesh)
  return rows.filter(({ status }) => status?.plan?.status === 'running').map(({ name }) => name)
}
