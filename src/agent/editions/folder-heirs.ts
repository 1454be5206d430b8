/**
 * A successor in an agent's result folder proves that the former process has ended. Hosts may share that folder, so a process that was only
 * cut off makes the proof true: it stops when it finds its folder taken. The successor has its editions up to then.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import type { StartDecision } from '../../barrier/mod.ts'
import type { Mesh } from '../../mesh/mod.ts'
import { hasHeir, type Owner, ownersIn } from '../../results/mod.ts'

const LOOK_MS = 500

/**
 * Finds the result folders that former processes of this agent have left under `out`, and passes them to the mesh as evidence that those
 * processes have ended. Call it in a restarted agent that asks to rejoin the plan. A folder that it can't read proves nothing.
 */
export async function notePredecessors(
  { mesh, out }: { readonly mesh: Mesh; readonly out: string },
  { plan }: StartDecision,
): Promise<void> {
  const owners = await ownersIn(out, { planId: plan.uid, agent: mesh.name }).catch(() => [])
  for (const { process } of owners) if (process !== undefined) mesh.noteEvidence(process, { kind: 'folder' })
}

/**
 * Calls `stop` if another process takes over the result folder `dir` before `ended` is aborted. It only reads files while there is no leader,
 * because only then can a process be replaced without hearing of it.
 */
export async function watchFolder(
  mesh: Mesh,
  dir: string,
  owner: Owner,
  ended: AbortSignal,
  stop: (reason: string) => void,
): Promise<void> {
  while (!ended.aborted) {
    if (mesh.status().leaderless !== null && (await hasHeir(dir, owner))) {
      return stop(`another process has taken over the result folder of ${owner.agent}`)
    }
    await sleep(LOOK_MS, undefined, { ref: false })
  }
}
