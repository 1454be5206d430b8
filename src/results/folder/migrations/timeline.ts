/** Gives an iteration of formats 1 to 4 its timeline, from the fields that its summary has. Pure. */

import {
  type Disturbance,
  interruptionsOf,
  isMeasurement,
  type StageOutline,
  type StageSummary,
} from '../../../criteria/mod.ts'
import { slowLoadOf } from '../../timeline/recovery.ts'

/**
 * Returns an iteration of formats 1 to 4 with `disturbances` and `windows` that are made from its other fields. These summaries don't say
 * when operations failed, so errors span the whole stage. A stage with commands is one fault window if it has a limit on `pause` or
 * `recovery`, or is no measurement. Their runs judged it that way.
 */
export function withFormerTimeline(stage: StageSummary, planned: StageOutline | undefined): StageSummary {
  if (stage.disturbances !== undefined || stage.windows !== undefined) return stage
  const name = planned?.iterations.flatMap(({ actions = [] }) => actions)[0]?.name
  const hasLimit = planned?.expect.some(({ metric }) => metric === 'pause' || metric === 'recovery') === true
  const isExcused = name !== undefined && (hasLimit || !isMeasurement(stage))
  const fault = isExcused ? { fault: name } : {}
  const wholeMs = Math.round(1000 * stage.seconds)
  const failing = [...new Set(stage.failures.flatMap(({ agents }) => agents))]
  const disturbances: Disturbance[] = [
    ...stage.pauses.map((one) => ({ kind: 'pause' as const, ...one, ...fault })),
    ...(stage.partialOutages ?? []).map((one) => ({ kind: 'outage' as const, ...one, ...fault })),
    ...(failing.length === 0
      ? []
      : [{ kind: 'errors' as const, agents: failing, op: null, fromMs: 0, ms: wholeMs, isOpen: false, ...fault }]),
    ...(stage.recoveries ?? []).flatMap((one) => slowLoadOf(one, stage)),
  ]
  const isOpen = isMeasurement(stage) && interruptionsOf(stage).some((one) => one.isOpen)
  const window = { cause: 'command' as const, name: name ?? '', fromMs: 0, untilMs: isOpen ? null : wholeMs }
  disturbances.sort((a, b) => a.fromMs - b.fromMs)
  return { ...stage, ...(disturbances.length > 0 && { disturbances }), ...(isExcused && { windows: [window] }) }
}
