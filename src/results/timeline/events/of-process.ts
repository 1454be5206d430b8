/** The happenings that the report of one process has. Pure. */

import { type Disturbance, endOf, type OpFailures } from '../../../criteria/mod.ts'
import { areBusyAnswers } from '../../figures/busy.ts'
import { failuresOf } from '../../figures/failures.ts'
import type { AgentStage } from '../../reports/plan-record.ts'
import { seenBy } from '../seen.ts'
import { type Happening, happeningsOf } from './happenings.ts'

/** Rare errors are one disturbance, however far apart they are. As events, they are only one if they are at most this far apart, ms. */
export const CALM_MS_MAX = 60_000
/** Throttled requests that are at most this far apart are one event, ms. */
const THROTTLING_GAP_MS = 5000

/** Returns the stalls, errors and throttling that one process has seen so far, in ms after its own start. */
export function happeningsOfProcess(process: AgentStage): Happening[] {
  const load = { agents: [process], plannedMs: Number.POSITIVE_INFINITY, commandsAt: [], canTimeOut: false }
  const seen = seenBy(process, { ...load, calmMsMax: CALM_MS_MAX })
  return [...happeningsWith(seen, failuresOf([process])), ...throttlingOf(process, 0)]
}

/** Works like `happeningsOf`, but errors count as throttling if all `failures` were "busy" answers. */
export function happeningsWith(
  disturbances: readonly Disturbance[],
  failures: OpFailures[],
  sampleMs?: number,
): Happening[] {
  const isThrottled = failures.length > 0 && areBusyAnswers(failures)
  return happeningsOf(disturbances, sampleMs).map((one) =>
    one.kind === 'errors' && isThrottled ? { ...one, kind: 'throttling' } : one,
  )
}

/** Returns the times in which requests got a "busy" answer and were retried. `lagMs` is added to them. */
export function throttlingOf({ agent, result }: AgentStage, lagMs: number): Happening[] {
  const times: { fromMs: number; ms: number; throttled: number }[] = []
  for (const burst of result.throttling ?? []) {
    const last = times.at(-1)
    if (last === undefined || burst.fromMs - endOf(last) > THROTTLING_GAP_MS) {
      times.push({ fromMs: burst.fromMs, ms: burst.ms, throttled: burst.count })
      continue
    }
    last.ms = endOf(burst) - last.fromMs
    last.throttled += burst.count
  }
  return times.map((one) => ({ ...one, kind: 'throttling', fromMs: one.fromMs + lagMs, agents: [agent] }))
}
