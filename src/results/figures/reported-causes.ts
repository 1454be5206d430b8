/** The causes that the reports and the decision of one iteration show. Pure. */

import { describeEnding, describeLoss, type Exclusion } from '../../barrier/mod.ts'
import {
  type Cause,
  causeOf,
  type Facts as FactsOf,
  FINDINGS,
  mergeCausesOver,
  roundedSeconds,
  rowOf,
  type StageSummary,
} from '../../criteria/mod.ts'
import { type AgentStage, figuredAgents, figuredProcesses, type StageRecord } from '../reports/plan-record.ts'
import { isWhole, knownSpanOf, processesOf, shiftOf } from '../reports/processes.ts'
import { throttlingCauses } from './busy.ts'
import { failureCause } from './failures.ts'
import { overlapIn } from './overlap.ts'
import { silenceCauses } from './silences.ts'

type Facts = FactsOf<StageSummary>

/**
 * Returns the causes that the reports and the decision of one iteration show, such as failed operations, lost agents and the agents' own
 * warnings. `before`: the iteration before this one.
 */
export function reportedCauses(stage: StageRecord, facts: Facts, before: StageRecord | undefined): Cause[] {
  const { decision } = stage
  const figured = figuredAgents(stage)
  const reports = { figured: figuredProcesses(stage), all: stage.agents, isReleased: decision?.kind === 'release' }
  const causes = FINDINGS.flatMap((kind) => kind.causesOfIteration?.(facts, reports) ?? [])

  if (decision === null) causes.push(causeOf('NOT_RELEASED', {}))
  if (stage.unilateral) causes.push(causeOf('RELEASED_ALONE', {}))

  for (const failure of facts.failures) causes.push(failureCause(failure, figured.length))
  const count = figured.reduce((sum, { result }) => sum + result.warmup.errors, 0)
  if (count > 0) causes.push(causeOf('WARMUP_FAILED', { count }))
  causes.push(...throttlingCauses(reports.figured.map(({ result }) => result)))

  const hasStayed = (agent: string): boolean =>
    decision?.kind === 'release' &&
    !decision.excluded.some(({ name }) => name === agent) &&
    !facts.returned?.includes(agent)
  const ofAgents = stage.agents.flatMap((one) => ofAgent(one, figured.includes(one), hasStayed(one.agent)))
  causes.push(...missingWork(stage, facts), ...mergeCausesOver('agents', ofAgents))

  const added = new Set(reports.figured.flatMap(({ agent, isAdded }) => (isAdded ? agent : [])))
  if (added.size > 0) causes.push(causeOf('WORK_ADDED', {}, { agents: [...added] }))

  for (const reason of stage.unreadable) causes.push(causeOf('REPORT_UNREADABLE', { reason }))
  if (decision?.kind === 'abort') causes.push(causeOf('ABORTED', { reason: describeEnding(decision.ending) }))

  causes.push(...silenceCauses(facts, before))

  const overlap = overlapIn(facts)
  if (overlap?.code === 'STARTS_APART') causes.push(overlap)

  return causes
}

const EXCLUSIONS = {
  left: 'AGENT_LEFT',
  failed: 'EXCLUDED_FAILED',
  straggler: 'EXCLUDED_LATE',
  unreachable: 'AGENT_UNREACHABLE',
} as const

function exclusionCause(one: Exclusion, { killed = [], delayed = [] }: Pick<Facts, 'killed' | 'delayed'>): Cause {
  const about = { agents: [one.name] }
  if (one.reason !== 'dead') return causeOf(EXCLUSIONS[one.reason], {}, about)

  if (killed.includes(one.name)) return causeOf('AGENT_LOST', { by: 'kill' }, about)

  const silenced = delayed.find(({ agent, kind }) => agent === one.name && kind !== 'slow')
  if (silenced !== undefined && one.hasEnded !== true) return causeOf('AGENT_LOST', { by: silenced.kind }, about)

  // Decisions before format 10 don't say what was known.
  const known = describeLoss(one)
  return causeOf('AGENT_LOST', known === '' ? {} : { known }, about)
}

function missingWork(
  { decision, agents }: StageRecord,
  { missing, absent, partial, returned = [], ...faults }: Facts,
): Cause[] {
  // The reason of an abort names the agents that caused it.
  const release = decision?.kind === 'release' ? decision : null
  // A `best_effort` barrier stops waiting for some members, and they stay members.
  const waitedFor =
    release?.policy === 'best_effort' ? release.members.filter(({ name }) => !returned.includes(name)) : []
  const late = waitedFor.filter(({ peer, name }) => !release?.ready.includes(peer) && missing.includes(name))
  const lateNames = late.map(({ name }) => name)

  // An agent that was lost twice has one cause. Each release of an agent that goes on alone names the others again.
  const lost = release?.excluded.filter(({ name }) => !absent.includes(name))
  const exclusions = new Map(lost?.map((one) => [`${one.name} ${one.reason}`, one]))
  // Under `best_effort`, even an agent that has finished this stage continues alone with the next ones.
  const mayWork = (name: string): boolean =>
    release?.policy === 'best_effort' || missing.includes(name) || partial.includes(name)
  const unheld =
    release?.excluded.flatMap(({ name, isSilent }) => (isSilent === true && mayWork(name) ? name : [])) ?? []
  const stopped = partial.filter((name) => agents.some((one) => one.agent === name && one.partial && !one.result.soFar))

  return [
    ...[...exclusions.values()].map((one) => exclusionCause(one, faults)),
    causeOf(
      release?.policy === 'best_effort' ? 'MAY_HAVE_WORKED_ON' : 'MAY_HAVE_GONE_ON',
      {},
      { agents: [...new Set(unheld)] },
    ),
    causeOf('RESULTS_LACKING', {}, { agents: missing.filter((name) => !lateNames.includes(name)) }),
    causeOf('RESULTS_TOO_LATE', {}, { agents: lateNames }),
    causeOf('AGENT_ABSENT', {}, { agents: absent }),
    causeOf('AGENT_STOPPED', {}, { agents: stopped }),
  ].filter((cause) => cause.agents.length > 0)
}

/** Says which part of an agent's time is in the results, unless all of it is. `hasStayed`: it was never lost. */
function ofAbsences(row: AgentStage, hasStayed: boolean): Cause[] {
  const processes = processesOf(row)
  if (processes.some(isWhole)) return []

  const causes: Cause[] = []
  let until: number | undefined
  for (const one of processes) {
    const { fromMs, untilMs } = knownSpanOf(one.result)
    // This successor had nothing left to do.
    if (until !== undefined && one.result.seconds === 0 && fromMs > (row.result.lateByMs ?? 0)) break

    const shift = shiftOf(one, row)
    const seconds = roundedSeconds(shift + fromMs)
    if (until !== undefined)
      causes.push(causeOf('AGENT_WAS_AWAY', { from: until, until: seconds }, { agents: [row.agent] }))
    else if (one.result.lateByMs !== undefined)
      causes.push(causeOf(hasStayed ? 'START_MISSED' : 'AGENT_CAME_BACK', { seconds }, { agents: [row.agent] }))
    until = roundedSeconds(shift + untilMs)
  }

  const { soFar } = row.result
  if (soFar?.unknown.includes('figures'))
    return [...causes, causeOf('AGENT_WITHOUT_FIGURES', {}, { agents: [row.agent] })]
  if (soFar && row.partial) causes.push(causeOf('AGENT_KNOWN_UNTIL', { seconds: until ?? 0 }, { agents: [row.agent] }))
  return causes
}

function ofAgent(row: AgentStage, isCounted: boolean, hasStayed: boolean): Cause[] {
  const { late, partial } = row
  const { status, reason } = row.result
  const about = { agents: [row.agent] }

  const causes = isCounted ? ofAbsences(row, hasStayed) : []
  if (late) causes.push(causeOf(isCounted ? 'AGENT_LATE' : 'AGENT_LATE_APART', {}, about))
  if (partial && !isCounted) causes.push(causeOf('AGENT_STOPPED_APART', {}, about))
  if (status === 'failed' && !partial) causes.push(causeOf('AGENT_FAILED', { reason }, about))

  const noticed = processesOf(row).flatMap(({ result }) => noticedIn(result, row.agent))
  const isLimit = ({ code }: Cause): boolean => rowOf(code)?.severity === 'limit'
  causes.push(...noticed.filter((cause) => !isLimit(cause)))
  // Nobody asks what limited work that is in no figure.
  if (isCounted) causes.push(...noticed.filter(isLimit))

  return causes
}

/** The causes that an agent has noticed by itself. */
function noticedIn(result: AgentStage['result'], agent: string): Cause[] {
  return (result.diagnostics ?? []).map(({ code, values }) => {
    if (rowOf(code) !== undefined) return { code, agents: [agent], values }

    // A code of a later release may mean that work is missing.
    return causeOf('OTHER_PROBLEM', { text: `${code} ${JSON.stringify(values)}` }, { agents: [agent] })
  })
}
