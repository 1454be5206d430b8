/** Makes the content of summary.json, in the order of the folders: reports, figures, timeline, checks, verdict. Pure. */

import { describeEnding } from '../../barrier/mod.ts'
import { FORMAT, type RunSummary } from '../../criteria/mod.ts'
import { absencesOf } from '../figures/absences.ts'
import { faultsOf } from '../figures/agent-faults.ts'
import { storageOf } from '../figures/target-storage.ts'
import { mayStillWorkIn } from '../figures/unconfirmed.ts'
import { attemptsBefore, noteOf } from '../reports/plan-note.ts'
import type { PlanRecord } from '../reports/plan-record.ts'
import { eventsIn, withCommandDips } from '../timeline/events/of-run.ts'
import { timedStage } from '../timeline/timeline.ts'
import { conclude } from './conclude.ts'
import { withViews } from './views.ts'

type End = Pick<RunSummary, 'status' | 'ending' | 'unilateral'> & { readonly stopped?: readonly string[] | undefined }

/**
 * Makes the content of summary.json from the decisions and reports of a plan: the figures and timeline of each iteration, the checks, and
 * the verdict.
 */
export function summaryOf(record: PlanRecord, runId: string, end: End): RunSummary {
  const { status, ending, unilateral, stopped = [] } = end
  const { start } = record
  const agents = start.members.map(({ name }) => name)
  const stages = record.stages.map((stage) => withCommandDips(timedStage(stage, record, status), stage, record))

  const resumed = [...attemptsBefore(start.spec)]
  const { label, line } = noteOf(start.spec)?.origin ?? {}
  const run = conclude({
    format: FORMAT,
    run: runId,
    ...(label !== undefined && { label }),
    ...(line !== undefined && { line }),
    plan: start.plan.number,
    hash: start.spec.hash,
    status,
    reason: describeEnding(ending),
    ending,
    unilateral,
    agents,
    ...absencesOf(record.lines, record.stages, stages, resumed),
    ...(resumed.length > 0 && { resumed }),
    ...faultsOf(record),
    ...(status === 'aborted' && mayStillWorkIn(record, stopped)),
    ...eventsIn(record),
    stages,
    notReached: start.spec.stages.map(({ name }) => name).slice(record.stages.at(-1)?.sequence ?? 0),
    leaders: leadersOf(record),
    machines: machinesOf(record),
    storage: storageOf(record),
    outline: record.outline,
  })

  return { ...run, stages: run.stages.map(withViews) }
}

/** Returns each leader and term of a run, with the sequence of its first decision. It leaves out decisions that an agent made alone. */
function leadersOf(record: PlanRecord): RunSummary['leaders'] {
  const leaders: RunSummary['leaders'] = []
  for (const { sequence, term, leader, unilateral } of record.lines) {
    const last = leaders.at(-1)
    if (unilateral || (last?.term === term && last.name === leader)) continue
    leaders.push({ fromSequence: sequence, term, name: leader })
  }
  return leaders
}

/** Returns what each member runs on, if it has reported that. */
function machinesOf(record: PlanRecord): RunSummary['machines'] {
  return record.start.members.flatMap(({ name }) => {
    const about = record.machines.get(name)
    return about === undefined ? [] : [{ name, ...about }]
  })
}
