/** The diagnostics of one iteration: what readers must know about its results. Pure. */

import {
  type DiagnosticCode,
  diagnose,
  diagnosed,
  type Facts as FactsOf,
  FINDINGS,
  ruleOf,
  type StageDiagnostic,
  type StageSummary,
  tenths,
} from '../../model/mod.ts'
import { formatTimeOfDay } from '../../shared/format.ts'
import { startsApart } from '../checks/in-step.ts'
import { type AgentStage, figuredAgents, figuredProcesses, type StageRecord } from '../reports/plan-record.ts'
import { isWhole, knownSpanOf, processesOf, shiftOf } from '../reports/processes.ts'
import { failureDiagnostic } from './failures.ts'

type Facts = FactsOf<StageSummary>

export function diagnosticsOf(stage: StageRecord, facts: Facts): StageDiagnostic[] {
  const { decision } = stage
  const figured = figuredAgents(stage)
  const reports = { figured: figuredProcesses(stage), all: stage.agents, isReleased: decision?.kind === 'release' }
  const found = FINDINGS.flatMap((kind) => kind.diagnose?.(facts, reports) ?? [])
  if (decision === null) found.push(diagnose('NOT_RELEASED', {}))
  if (stage.unilateral) found.push(diagnose('RELEASED_ALONE', {}))
  for (const failure of facts.failures) found.push(failureDiagnostic(failure, figured.length))
  const count = figured.reduce((sum, { result }) => sum + result.warmup.errors, 0)
  if (count > 0) found.push(diagnose('WARMUP_FAILED', { count }))
  found.push(...missingWork(stage, facts), ...droppedWork(stage, figured))
  found.push(...joinAgents(stage.agents.flatMap((one) => ofAgent(one, figured.includes(one)))))
  for (const reason of stage.unreadable) found.push(diagnose('REPORT_UNREADABLE', { reason }))
  if (decision?.kind === 'abort') found.push(diagnose('ABORTED', { reason: decision.reason }))
  for (const { agent, from, until } of facts.outages) {
    found.push(diagnose('AGENT_CUT_OFF', { from: formatTimeOfDay(from), until: formatTimeOfDay(until) }, [agent]))
  }
  return [...found, ...startsApart(facts)]
}

/** An edition is up to a second old, and a successor doesn't begin in the last seconds of a load, ms. */
const IDLE_MS_MAX = 4000

/** `rejoin` excuses an absence, but not a successor that only waits: a replay that lacks a third of its load may meet any limit. */
function droppedWork({ decision, isBeforeEditions }: StageRecord, figured: readonly AgentStage[]): StageDiagnostic[] {
  if (decision?.kind !== 'release' || isBeforeEditions) return []

  const endMs = Math.max(...figured.map(({ result }) => knownSpanOf(result).untilMs))
  // If nobody has reached the end, the check `complete` says so.
  const hasLoad = figured.some(({ partial, result }) => !partial && result.pauses !== undefined)
  const lastLosses = new Map(decision.excluded.map((loss) => [loss.name, loss]))
  const idle = [...lastLosses.values()].filter(({ name, lostAt, backAt }) => {
    const own = figured.find(({ agent }) => agent === name)
    if (!hasLoad || own?.partial === false || lostAt === undefined || backAt === undefined) return false
    const workedMs = own === undefined ? 0 : knownSpanOf(own.result).untilMs
    return endMs - workedMs - (backAt - lostAt) > IDLE_MS_MAX
  })
  return idle.map(({ name }) => diagnose('WORK_DROPPED', {}, [name]))
}

const EXCLUSIONS = {
  dead: 'AGENT_LOST',
  left: 'AGENT_LEFT',
  failed: 'EXCLUDED_FAILED',
  straggler: 'EXCLUDED_LATE',
  unreachable: 'AGENT_UNREACHABLE',
} as const

function missingWork(
  { decision, agents }: StageRecord,
  { missing, absent, partial, returned = [] }: Facts,
): StageDiagnostic[] {
  // The reason of an abort names the agents that caused it.
  const release = decision?.kind === 'release' ? decision : null
  // A `best_effort` barrier stops waiting for some members, and they stay members.
  const waitedFor =
    release?.policy === 'best_effort' ? release.members.filter(({ name }) => !returned.includes(name)) : []
  const late = waitedFor.filter(({ peer, name }) => !release?.ready.includes(peer) && missing.includes(name))
  const lateNames = late.map(({ name }) => name)
  const lists: readonly (readonly [DiagnosticCode, readonly string[]])[] = [
    ...new Map(
      (release?.excluded ?? []).map(({ name, reason }) => [`${name} ${reason}`, [EXCLUSIONS[reason], [name]] as const]),
    ).values(),
    ['RESULTS_LACKING', missing.filter((name) => !lateNames.includes(name))],
    ['RESULTS_TOO_LATE', lateNames],
    ['AGENT_ABSENT', absent],
    [
      'AGENT_STOPPED',
      partial.filter((name) => agents.some((one) => one.agent === name && one.partial && !one.result.soFar)),
    ],
  ]
  return lists.flatMap(([code, names]) => (names.length === 0 ? [] : [diagnosed(code, {}, names)]))
}

/** Says which part of an agent's time is in the results, unless all of it is. */
function ofAbsences(row: AgentStage): StageDiagnostic[] {
  const processes = processesOf(row)
  if (processes.some(isWhole)) return []

  const found: StageDiagnostic[] = []
  let until: number | undefined
  for (const one of processes) {
    const { fromMs, untilMs } = knownSpanOf(one.result)
    // This successor had nothing left to do.
    if (until !== undefined && one.result.seconds === 0 && fromMs > (row.result.lateByMs ?? 0)) break

    const shift = shiftOf(one, row)
    const seconds = tenths(shift + fromMs)
    if (until !== undefined) found.push(diagnose('AGENT_WAS_AWAY', { from: until, until: seconds }, [row.agent]))
    else if (one.result.lateByMs !== undefined) found.push(diagnose('AGENT_CAME_BACK', { seconds }, [row.agent]))
    until = tenths(shift + untilMs)
  }

  const { soFar } = row.result
  if (soFar?.unknown.includes('figures')) return [...found, diagnose('AGENT_WITHOUT_FIGURES', {}, [row.agent])]
  if (soFar && row.partial) found.push(diagnose('AGENT_KNOWN_UNTIL', { seconds: until ?? 0 }, [row.agent]))
  return found
}

function ofAgent(row: AgentStage, isCounted: boolean): StageDiagnostic[] {
  const { agent, late, partial } = row
  const { status, reason } = row.result
  const diagnostics = processesOf(row).flatMap(({ result }) => result.diagnostics ?? [])
  const found = isCounted ? ofAbsences(row) : []
  if (late) found.push(diagnose(isCounted ? 'AGENT_LATE' : 'AGENT_LATE_APART', {}, [agent]))
  if (partial && !isCounted) found.push(diagnose('AGENT_STOPPED_APART', {}, [agent]))
  if (status === 'failed' && !partial) found.push(diagnose('AGENT_FAILED', { reason }, [agent]))
  const limits: StageDiagnostic[] = []
  for (const { code, values } of diagnostics) {
    const rule = ruleOf(code)
    // A code of a later release may mean that work is missing.
    if (rule === undefined)
      found.push(diagnose('OTHER_PROBLEM', { text: `${code} ${JSON.stringify(values)}` }, [agent]))
    else (rule.isLimit ? limits : found).push(diagnosed(code, values, [agent]))
  }
  return isCounted ? [...found, ...limits] : found
}

/** One entry for all agents that report the same. */
function joinAgents(all: readonly StageDiagnostic[]): StageDiagnostic[] {
  const groups = Map.groupBy(all, ({ code, values }) => JSON.stringify([code, values]))
  return [...groups.values()].flatMap((group) => {
    const agents = [...new Set(group.flatMap((one) => one.agents))]
    return group.slice(0, 1).map(({ code, values }) => diagnosed(code, values, agents))
  })
}
