/** Makes decisions again from what a result folder has recorded about them. Pure. */

import path from 'node:path'
import type { Decision, Member, StageReport, StartDecision } from '../../barrier/mod.ts'
import type { Outline, RunSummary } from '../../criteria/mod.ts'
import { sha256 } from '../../shared/sha256.ts'
import type { DecisionLine } from '../reports/plan-record.ts'
import type { AgentReport } from './agent-report.ts'
import { ResultsError } from './errors.ts'
import { migrateRelease } from './migrations/reports.ts'

export type Report = Pick<AgentReport, 'agent' | 'process' | 'sequence' | 'payload'>
type End = Pick<RunSummary, 'run' | 'status' | 'ending' | 'unilateral'>

/** Peers are known by name here. */
function membersOf(names: readonly string[]): Member[] {
  return names.map((name) => ({ peer: name, name, incarnation: '' }))
}

/** Rebuilds the decision that started a plan from the first line of decisions.jsonl. Throws ResultsError if that line isn't the start. */
export function startOf(line: DecisionLine, spec: StartDecision['spec']): StartDecision {
  if (line.sequence !== 0) throw new ResultsError('RESULTS_DAMAGED', 'decisions.jsonl does not begin with the start')

  // The folder's plan may be damaged, so the recorded hash counts.
  const { hash = spec.hash, note } = line
  const noted = { ...spec, hash, ...(note !== undefined && { note: JSON.stringify(note) }) }
  return { ...baseOf(line), kind: 'start', sequence: 0, spec: noted, startAt: line.startAt ?? 0, armMs: 0 }
}

/**
 * Rebuilds the spec of a plan from its YAML and outline, without timeouts, on which results don't depend. If this version couldn't read the
 * plan of an old folder, the decisions in `lines` still name its stages.
 */
export function specOf(lines: readonly DecisionLine[], yaml: string, outline: Outline): StartDecision['spec'] {
  const outlined = outline.stages.flatMap(({ iterations }) => iterations).sort((a, b) => a.sequence - b.sequence)
  const decided = lines.flatMap(({ sequence, stage, policy }) =>
    sequence === 0 || policy === null ? [] : [{ name: stage ?? `stage-${sequence}`, optional: false, policy }],
  )
  const stages = (outlined.length > 0 ? outlined : decided).map(({ name, optional, policy }) => ({
    name,
    optional,
    barrierName: name,
    barrier: { ...NO_TIMES, policy },
  }))
  return {
    submission: '',
    wanted: { kind: 'all' },
    agentReadyTimeoutMs: 0,
    yaml,
    hash: sha256(yaml),
    stages,
  }
}

/** Results don't depend on these. */
const NO_TIMES = {
  heartbeatIntervalMs: 0,
  missedThreshold: 0,
  queryTimeoutMs: 0,
  queryRetries: 0,
  barrierTimeoutMs: 0,
  stragglerGraceMs: 0,
}

function baseOf(line: DecisionLine) {
  return {
    plan: { number: line.plan, uid: line.id ?? '' },
    sequence: line.sequence,
    ballot: { term: line.term, peer: line.leader },
    leader: line.leader,
    ...(line.clock !== undefined && { clock: line.clock }),
    members: membersOf(line.members),
  }
}

/**
 * Rebuilds a release or an abort from its line in decisions.jsonl. `here`: the reports that it contained. `ready`: the names of the members
 * that had reached the barrier.
 */
export function decisionOf(line: DecisionLine, here: readonly Report[], ready: readonly string[]): Decision {
  const common = {
    ...baseOf(line),
    policy: line.policy ?? 'all_or_nothing',
    excluded: line.excluded.map((one, at) => ({ peer: one.name, ...one, ...line.losses?.[at] })),
    reports: here.map(stageReport),
    ...(line.electedAt !== undefined && { electedAt: line.electedAt }),
    ...(line.silences && { silences: line.silences.map((one) => ({ peer: one.name, ...one })) }),
  }
  if (line.kind === 'abort') {
    const unreported = line.unreported?.map((one) => ({ peer: one.name, ...one }))
    return {
      ...common,
      kind: 'abort',
      ending: line.ending ?? { code: 'other', text: '' },
      ...(unreported && { unreported, at: line.at }),
    }
  }
  const returned = membersOf(line.returned ?? []).map((member, index) => ({
    ...member,
    at: line.returnedAt?.[index] ?? 0,
  }))
  const { openedAt } = line
  return migrateRelease({
    ...common,
    kind: 'release',
    ready,
    returned,
    openedAt,
    ...(line.lacksWitness && { lacksWitness: true }),
    waitedMs: line.waitedMs ?? 0,
    ...(line.waitedFor !== undefined && { waitedFor: line.waitedFor }),
    startAt: line.startAt ?? 0,
  })
}

/**
 * Turns a report that a result folder has stored into the form that decisions carry. Its status is always `ok`: the payload has the true
 * one.
 */
export function stageReport({ agent, process = agent, sequence, payload }: Report): StageReport {
  return { peer: process, name: agent, sequence, status: 'ok', payload }
}

/** Returns the sequence of the last barrier that these decisions have released; 0 if there was only the start. */
export function lastReleasedIn(lines: readonly DecisionLine[]): number {
  return lines.findLast(({ kind }) => kind !== 'abort')?.sequence ?? 0
}

/**
 * Returns how the plan of a result folder ended. `told`: what the folder says, if anything. A peer that was killed couldn't write the end,
 * but its decisions may show it. If they don't, the status is `running`.
 */
export function endOf(dir: string, told: End | null, lines: readonly DecisionLine[], outline: Outline): End {
  if (told !== null && told.status !== 'running') return told
  const last = lines.at(-1)
  const run = told?.run ?? path.basename(path.resolve(dir)).replace(/-\d+-\d{8}T\d{6}Z(-\d+)?$/, '')
  const unilateral = lines.some((line) => line.unilateral === true)
  if (last?.kind === 'abort') return { run, status: 'aborted', ending: last.ending ?? null, unilateral }
  // Only the outline says how many stages there are. Without it, any decision could be the last.
  const planned = outline.stages.flatMap(({ iterations }) => iterations).length
  return { run, status: planned > 0 && last?.sequence === planned ? 'completed' : 'running', ending: null, unilateral }
}
