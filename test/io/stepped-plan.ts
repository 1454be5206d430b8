/** Runs a plan on real agents without a mesh, one stage at a time, so that a test can act between two stages. */

import { ownAbout } from '../../src/agent/own-about.ts'
import type { Member } from '../../src/barrier/mod.ts'
import { resolveContainment } from '../../src/io/mod.ts'
import { parsePlan, toPlanSpec } from '../../src/plan/mod.ts'
import { encodeReport } from '../../src/results/reports/stage-report.ts'
import { receiptOf } from '../../src/work/inventory/effects.ts'
import type { StageResult } from '../../src/work/types.ts'
import { createTestRuntime } from '../agent/test-runtime.ts'

export interface SteppedPlan extends AsyncDisposable {
  /** Runs the next stage, releases its barrier, and returns each agent's result. */
  step(): Promise<StageResult[]>
  /** Runs the remaining stages. Returns the code of the first failure, or `ok`. */
  rest(): Promise<string>
}

/** Starts a plan as `paceline run` does without `--allow`. Its locks stay until it is disposed of. */
export function startPlan(
  runId: string,
  written: object,
  { agents = 1, endpoint = null as string | null } = {},
): SteppedPlan {
  const plan = parsePlan(JSON.stringify({ concurrency: 1, ...written }))
  const members = Array.from({ length: agents }, (_, at) => ({ peer: `peer-${at}`, name: `a${at}`, incarnation: '1' }))
  const decision = {
    kind: 'start',
    plan: { number: 1, uid: '1' },
    ballot: { term: 1, peer: 'peer-0' },
    leader: 'a0',
  } as const
  const start = { ...decision, spec: toPlanSpec(plan, 's'), members, sequence: 0, startAt: 0, armMs: 10_000 }
  const containment = resolveContainment([], false)
  const common = { runId, containment, ownPlan: plan.hash, endpoint, start, versionOf: () => undefined }
  const runtimes = members.map((self) => createTestRuntime({ ...common, self }))

  const release = (sequence: number, results: readonly StageResult[]): void => {
    const reports = results.map((result, at) => {
      const { peer, name } = members[at] as Member
      const payload = encodeReport({ result, offsetMs: 0, about: ownAbout(), receipt: receiptOf(result) })
      return { peer, name, sequence, status: result.status, payload }
    })
    const outcome = { members, ready: members.map(({ peer }) => peer), excluded: [], reports, waitedMs: 0, startAt: 0 }
    for (const runtime of runtimes) {
      runtime.note({ ...decision, ...outcome, kind: 'release', policy: 'all_or_nothing', sequence })
    }
  }

  let done = 0
  const step = async (): Promise<StageResult[]> => {
    const position = plan.stages[done++]?.position ?? -1
    const options = { startAt: 0, signal: new AbortController().signal }
    const running = runtimes.map(async (runtime) => (await runtime.armer.arm(position, members)).run(options))
    const results = await Promise.all(running)
    release(position, results)
    return results
  }
  return {
    step,
    async rest() {
      while (done < plan.stages.length) {
        const failed = (await step()).find(({ status }) => status !== 'ok')
        if (failed !== undefined) return failed.code ?? failed.status
      }
      return 'ok'
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(runtimes.map((runtime) => runtime.close()))
    },
  }
}
