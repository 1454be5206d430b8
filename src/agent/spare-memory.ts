/**
 * Collects garbage once a node becomes idle: V8 does so only when memory is requested, which an idle node never does. This
 * frees a fifth to a third of its memory and takes 0.1 s of CPU time.
 */

import process from 'node:process'
import v8 from 'node:v8'
import vm from 'node:vm'
import type { Mesh, MeshEvent } from '../mesh/mod.ts'
import type { Observer } from './observer.ts'

/** Time without any of the events below before the node counts as idle. */
const QUIET_MS = 5000

const BUSY: ReadonlySet<MeshEvent['type']> = new Set(['listening', 'peer_joined', 'leader_elected', 'plan_finished'])

/**
 * Returns an observer that runs the garbage collector when the node has been idle for 5 s, and never during a plan. It does nothing on
 * Deno.
 */
export function collectGarbageWhenIdle(mesh: Mesh): Observer {
  // Deno collects often enough by itself.
  if (process.versions.deno !== undefined) return {}
  let timer: NodeJS.Timeout | undefined
  const meshEvent = ({ type }: MeshEvent) => {
    if (!BUSY.has(type)) return
    clearTimeout(timer)
    timer = setTimeout(() => {
      // Never during a plan: its end sets the timer again.
      if (mesh.status().plan === null) collect()
    }, QUIET_MS)
    timer.unref()
  }
  return { meshEvent }
}

function collect(): void {
  v8.setFlagsFromString('--expose-gc')
  const gc: unknown = vm.runInNewContext('gc')
  // V8 rejects cached code while its flags differ, so the next plan would have to compile everything.
  v8.setFlagsFromString('--no-expose-gc')
  if (typeof gc === 'function') gc()
}
