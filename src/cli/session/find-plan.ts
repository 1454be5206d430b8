/** Finds the plan that a run is working on, or its last one, so that its results can be fetched later. */

import { type AskedMesh, askPeer, askPeers } from '../../agent/control/ask-peers.ts'
import type { NodeDocument } from '../../agent/control/client-protocol.ts'
import { someOf } from '../../barrier/mod.ts'
import { type Plan, parsePlan } from '../../plan/mod.ts'
import { PacelineError } from '../../shared/errors.ts'
import { EXIT_UNAVAILABLE } from '../../shared/exit-codes.ts'

const ANSWER_TIMEOUT_MS = 5000

export interface FoundPlan {
  readonly plan: Plan
  readonly submission: string
  /** Tells this run of the plan from all others. */
  readonly id: string
}

/** The newest plan that any peer knows. Throws a PacelineError with code `NO_PLAN` if there is none. */
export async function findPlan(mesh: AskedMesh, runId: string): Promise<FoundPlan> {
  const rows = await askPeers(mesh)
  const knowing = rows
    .flatMap(({ peerId, status }) => (status?.plan == null ? [] : [{ peerId, number: status.plan.number }]))
    .sort((a, b) => b.number - a.number)
  for (const { peerId } of knowing) {
    const request = { type: 'follow', submission: null, after: -1 } as const
    const signal = AbortSignal.timeout(ANSWER_TIMEOUT_MS)
    const found = await askPeer(mesh, { peerId, addrs: [] }, request, signal, planIn).catch(() => null)
    if (found !== null) return found
  }
  const silent = rows.filter(({ status, gone }) => status === null && !gone).map(({ name }) => name)
  if (silent.length > 0) {
    const reason = `${someOf(silent)} didn't answer, and no other peer of run "${runId}" knows of a plan. Try again later`
    throw new PacelineError('NO_PLAN', reason, { exitCode: EXIT_UNAVAILABLE })
  }
  throw new PacelineError(
    'NO_PLAN',
    `No peer of run "${runId}" knows of a plan. Peers keep their last two plans until they end; each also has its results in ` +
      'the folder of its own --out',
    { exitCode: EXIT_UNAVAILABLE },
  )
}

function planIn(document: NodeDocument): FoundPlan | null {
  if (document.type !== 'decision' || document.decision.kind !== 'start') return null
  const { yaml, submission } = document.decision.spec
  return { plan: parsePlan(yaml, 'the plan'), submission, id: document.decision.plan.uid }
}
