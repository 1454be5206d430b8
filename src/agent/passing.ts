/** Takes an agent through a barrier whose stage an earlier attempt has finished. Meanwhile, it checks the storage and restores objects. */

import type { Output } from '../barrier/mod.ts'
import { now } from '../io/mod.ts'
import type { Mesh } from '../mesh/mod.ts'
import { encodeReport } from '../results/reports/stage-report.ts'
import { failedStage } from '../results/reports/stage-result.ts'
import { unlessAborted } from '../shared/system/at-most.ts'
import type { AgentRuntime } from './agent-runtime.ts'
import { ownAbout } from './own-about.ts'

interface Passing {
  readonly event: Extract<Output, { type: 'run_stage' }>
  readonly runtime: AgentRuntime
  readonly mesh: Mesh
  readonly signal: AbortSignal
}

/**
 * Takes an agent of a resumed plan past a stage that an earlier attempt has finished. It does the next step of checking or restoring the
 * storage, and reports ready, or failed if that step throws. Never rejects.
 */
export async function passBarrier({
  event: { plan, sequence, members },
  runtime,
  mesh,
  signal,
}: Passing): Promise<void> {
  try {
    await unlessAborted(signal, runtime.resumeIn(sequence, signal))

    // The stage itself reports why it can't be armed.
    const isLast = sequence + 1 === runtime.firstSequence
    if (isLast) await unlessAborted(signal, runtime.armAhead(sequence + 1, members)).catch(() => {})
    mesh.ready(plan, sequence, 'ok', '')
  } catch (error) {
    const report = { result: failedStage(error, now()), offsetMs: 0, about: ownAbout() }
    mesh.ready(plan, sequence, 'failed', signal.aborted ? '' : encodeReport(report))
  }
}
