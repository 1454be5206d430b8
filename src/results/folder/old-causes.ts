/** Summaries up to format 5 have `diagnostics`, and no `causes`. This is the one place that reads the view as evidence. Pure. */

import {
  type Cause,
  endOf,
  type RunSummary,
  rowOf,
  type StageDiagnostic,
  type StageSummary,
} from '../../criteria/mod.ts'
import { withFormerTimeline } from '../timeline/former.ts'
import { conclude } from '../verdict/conclude.ts'
import { diagnosticOf } from '../verdict/views.ts'

/**
 * Returns a summary of formats 1 to 4 with today's timeline, causes, checks and verdict, which are made from its figures. The sentences
 * that it was written with stay.
 */
export function concludeAgain(summary: RunSummary): RunSummary {
  const timed = summary.stages.map((stage) => {
    const planned = summary.outline.stages.find(({ iterations }) =>
      iterations.some((one) => one.sequence === stage.sequence),
    )
    return withFormerTimeline(stage, planned)
  })
  const run = conclude({ ...summary, stages: timed.map(withCauses) })

  const stages = run.stages.map((stage) => {
    const added = stage.causes.slice(stage.diagnostics.length)
    return { ...stage, diagnostics: [...stage.diagnostics, ...added.map((cause) => diagnosticOf(cause, stage))] }
  })
  return { ...run, stages }
}

/**
 * Returns a summary of format 5 with `causes` that are made from its `diagnostics`. It keeps its checks and its verdict, and is only judged
 * again to learn which of its causes have an excuse.
 */
export function withOldCauses(summary: RunSummary): RunSummary {
  const judged = conclude({ ...summary, stages: summary.stages.map(withCauses) })

  const stages = summary.stages.map((stage, at) => {
    const causes = judged.stages[at]?.causes ?? []
    return { ...stage, causes: causes.slice(0, stage.diagnostics.length) }
  })
  return { ...summary, stages }
}

function withCauses(stage: StageSummary): StageSummary {
  return { ...stage, causes: stage.diagnostics.map((diagnostic) => causeBehind(diagnostic, stage)) }
}

function causeBehind({ code, agents, values }: StageDiagnostic, { disturbances = [] }: StageSummary): Cause {
  const row = rowOf(code)
  const phrases = row?.phrases?.(values as never) ?? {}
  const facts = Object.entries(values).filter(([name, value]) => phrases[name] !== value)
  const cause = { code, agents, values: Object.fromEntries(facts) }
  if (row?.tells !== 'pause') return cause

  // These folders only say "for 3.5 s, from second 5". The middle of that time is in the pause, however its ends were rounded.
  const middleMs = 1000 * (Number(values.from) + Number(values.seconds) / 2)
  const positions = disturbances.flatMap((one, at) =>
    one.op !== null && one.fromMs <= middleMs && middleMs <= endOf(one) ? at : [],
  )
  return { ...cause, disturbances: positions }
}
