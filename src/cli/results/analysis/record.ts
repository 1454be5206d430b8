/** What the decisions of a plan contain about its stages so far. No I/O. */

import { z } from 'zod'
import {
  type Decision,
  type Exclusion,
  mayReturnAs,
  type PeerId,
  type Policy,
  policyOf,
  type StageReport,
  type StartDecision,
  schemas,
} from '../../../barrier/mod.ts'
import type { Action, StageResult } from '../../../io/mod.ts'
import type { Outline } from '../../model/mod.ts'
import { FORMAT, KIND_FILES } from '../../model/mod.ts'
import type { About } from '../../shared/about.ts'
import { compareNames } from '../../shared/names.ts'
import { decodeReport, ifReadable, type ReportContent } from './stage-report.ts'
import { isPartial } from './stage-result.ts'

export interface AgentStage extends ReportContent {
  readonly agent: string
  /** Without samples and histograms once `forget` has dropped them. */
  result: StageResult
  witnessed?: ReportContent['witnessed']
  /** Kept for the timeline, if the stage has commands or this agent saw a pause. */
  readonly samples?: StageResult['perf'] | undefined
  /** It reported after the barrier had been released without it. */
  readonly late: boolean
  /** It was stopped before the end; these are its results up to then. */
  readonly partial: boolean
  /** A decision contained the report. Otherwise this peer got it from the agent itself. */
  readonly delivered: boolean
  /** The report as it was received. */
  payload: string
}

export interface StageRecord {
  /** The plan runs commands during it. */
  readonly hasActions?: boolean
  readonly sequence: number
  readonly name: string
  readonly optional: boolean
  readonly policy: Policy
  /** By name, sorted. */
  readonly agents: AgentStage[]
  /** Members of this stage, by name. */
  readonly members: readonly string[]
  decision: Exclude<Decision, StartDecision> | null
  unilateral: boolean
  waitedMs: number
  readonly unreadable: string[]
  /** Increases with each change of the above. */
  version: number
  /** `forget` has dropped the details of the results. */
  isForgotten: boolean
}

const name = z.string().max(256)
const time = z.number().optional()

/** A line of decisions.jsonl. */
export const decisionLineSchema = z.object({
  plan: z.number(),
  sequence: z.number().int().min(0),
  kind: z.enum(['start', 'release', 'abort']),
  stage: z.string().max(1000).nullable(),
  term: z.number(),
  leader: name,
  policy: schemas.policy.nullable(),
  members: z.array(name),
  excluded: z.array(z.object({ name, reason: schemas.exclusionReason, lostAt: time, backAt: time, dueAt: time })),
  /** Members that were admitted during the stage under the name of a lost one, and when. */
  returned: z.array(name).optional(),
  returnedAt: z.array(z.number()).optional(),
  /** If members were admitted: when the stage began, in the leader's clock. */
  openedAt: time,
  /** In the leader's clock, ms; null if no stage starts. */
  startAt: z.number().nullable(),
  /** From the first ready to the proposal, ms; null if no agent waited. */
  waitedMs: z.number().nullable().default(null),
  /** Of the start, from format 4 on: SHA-256 of plan.yaml. */
  hash: z.string().max(64).optional(),
  reason: z.string().optional(),
  unilateral: z.literal(true).optional(),
})
export type DecisionLine = z.infer<typeof decisionLineSchema>

/** Reads the payload of a report; throws if it is damaged. */
export type ReadReport = (payload: string) => ReportContent

export class PlanRecord {
  readonly start: StartDecision
  outline: Outline
  /** Results that are made again from the reports of formats 1 to 5 have format 5: they weren't measured by later rules. */
  format: 5 | typeof FORMAT = FORMAT
  readonly lines: DecisionLine[] = []
  /** By agent: what it runs on, from its first report. */
  readonly machines = new Map<string, About>()
  /** By agent: the flag `--kill` of its node. */
  readonly kills = new Map<string, string>()
  /** By sequence: the submitter's commands in a folder of format 4 or older. Later, the reports contain them. */
  readonly actions = new Map<number, readonly Action[]>()
  readonly #stages: StageRecord[] = []
  readonly #names: Map<PeerId, string>
  #members: readonly string[]

  constructor(start: StartDecision, outline: Outline) {
    this.outline = outline
    this.start = start
    this.#names = new Map(start.members.map(({ peer, name }) => [peer, name]))
    this.#members = start.members.map(({ name }) => name)
  }

  /** The stages that have a decision or a report, in order. */
  get stages(): StageRecord[] {
    return this.#stages
  }

  /** Call it in order of sequences. It decodes all reports, which takes time. Returns the sequences of the stages that changed. */
  add(decision: Decision, unilateral: boolean, waitedMs: number, read: ReadReport = decodeReport): number[] {
    this.lines.push(decisionLine(this.start, decision, unilateral))
    if (decision.kind === 'start') return []
    const changed = new Set([decision.sequence])
    const stage = this.#stage(decision.sequence)
    // Without the reports: they are kept by agent until they are written.
    stage.decision = { ...decision, reports: [] }
    stage.unilateral = unilateral
    stage.waitedMs = waitedMs
    stage.version += 1
    for (const report of decision.reports) {
      changed.add(report.sequence)
      const how = { late: report.sequence < decision.sequence, delivered: true, read, payload: report.payload }
      this.#addReport(report.sequence, this.#names.get(report.peer) ?? report.name, how)
    }
    if (decision.kind === 'release') {
      for (const { peer, name } of decision.returned ?? []) this.#names.set(peer, name)
      this.#members = decision.members.map(({ peer, name }) => this.#names.get(peer) ?? name)
    }
    return [...changed].sort((a, b) => a - b)
  }

  /** A report that no decision contained. False if it adds nothing, or isn't from a member of this plan. */
  addUndelivered({ peer, name, sequence, payload }: StageReport): boolean {
    // Only a release names the processes that came back, and the plan may end before it.
    const agent = this.#names.get(peer) ?? (mayReturnAs(this.start, name) ? name : undefined)
    if (agent === undefined) return false
    const known = this.#stages.find((stage) => stage.sequence === sequence)
    const how = { late: known?.decision?.kind === 'release', delivered: false }
    return this.#addReport(sequence, agent, { ...how, read: decodeReport, payload })
  }

  addAction(sequence: number, action: Action): void {
    this.actions.set(sequence, [...(this.actions.get(sequence) ?? []), action])
  }

  /** Drops the details of a stage, and keeps only its summary. */
  forget(stage: StageRecord): void {
    stage.isForgotten = true
    for (const agent of stage.agents) {
      const result = { ...agent.result, stats: [], perf: [], output: '' }
      for (const { field } of KIND_FILES) delete result[field]
      agent.result = result
      agent.payload = ''
      if (stage.decision?.excluded.length === 0) agent.witnessed = undefined
    }
  }

  /**
   * Restores what `forget` dropped, unless some of it can't be read. `payloads`: the reports of its agents, by name.
   */
  remember(stage: StageRecord, payloads: ReadonlyMap<string, string>): void {
    const results = stage.agents.map(({ agent }) => ifReadable(decodeReport, payloads.get(agent) ?? '')?.result)
    if (results.includes(undefined)) return
    for (const [at, agent] of stage.agents.entries()) {
      agent.payload = payloads.get(agent.agent) ?? ''
      agent.result = { ...(results[at] ?? agent.result), perf: [] }
    }
    stage.isForgotten = false
  }

  /** False if there is a report of this agent already. */
  #addReport(
    sequence: number,
    agent: string,
    { read, payload, ...how }: Pick<AgentStage, 'late' | 'delivered' | 'payload'> & { readonly read: ReadReport },
  ): boolean {
    const stage = this.#stage(sequence)
    if (stage.isForgotten || stage.agents.some((one) => one.agent === agent)) return false
    stage.version += 1
    try {
      const report = read(payload)
      if (report.format === undefined) this.format = 5
      if (!this.machines.has(agent)) this.machines.set(agent, report.about)
      if (report.kill !== undefined) this.kills.set(agent, report.kill)
      const partial = isPartial(report.result)
      const at = 1 + stage.agents.findLastIndex((one) => compareNames(one.agent, agent) <= 0)
      const samples = stage.hasActions || report.result.pauses?.length ? report.result.perf : undefined
      stage.agents.splice(at, 0, { agent, ...report, samples, ...how, late: how.late && !partial, partial, payload })
    } catch (error) {
      // A damaged report must not cost the results of the other agents.
      stage.unreadable.push(`${agent}: ${error instanceof Error ? error.message : String(error)}`)
    }
    return true
  }

  #stage(sequence: number): StageRecord {
    const known = this.#stages.find((stage) => stage.sequence === sequence)
    if (known !== undefined) return known
    const spec = this.start.spec.stages[sequence - 1]
    const stage: StageRecord = {
      sequence,
      name: spec?.name ?? `stage-${sequence}`,
      optional: spec?.optional ?? false,
      policy: spec?.barrier.policy ?? 'all_or_nothing',
      hasActions: this.outline.stages.some(({ iterations }) =>
        iterations.some((one) => one.sequence === sequence && one.actions?.length),
      ),
      agents: [],
      members: this.#members,
      decision: null,
      unilateral: false,
      waitedMs: 0,
      unreadable: [],
      version: 0,
      isForgotten: false,
    }
    this.#stages.push(stage)
    this.#stages.sort((a, b) => a.sequence - b.sequence)
    return stage
  }
}

/**
 * Agents whose work the results of a stage contain. For a released stage, those that decisions contain, so that all peers have
 * the same results; for others, everything that was measured.
 */
export function figuredAgents({ agents, decision }: StageRecord): AgentStage[] {
  return agents.filter(({ delivered }) => delivered || decision?.kind !== 'release')
}

/** The names that a decision admits again; nothing if there are none. */
export function returnedAt(decision: Decision | null): { returned?: string[] } {
  const returned = decision?.kind === 'release' ? (decision.returned ?? []) : []
  return returned.length === 0 ? {} : { returned: returned.map(({ name }) => name) }
}

function exclusionOf({ name, reason, lostAt, backAt, dueAt }: Exclusion): DecisionLine['excluded'][number] {
  return {
    name,
    reason,
    ...(lostAt === undefined ? {} : { lostAt }),
    ...(backAt === undefined ? {} : { backAt, dueAt }),
  }
}

/** One line of decisions.jsonl. It only depends on the decision, so that every peer writes the same line. */
export function decisionLine(start: StartDecision, decision: Decision, unilateral: boolean): DecisionLine {
  const spec = start.spec.stages[decision.sequence - 1]
  return {
    plan: decision.plan.number,
    sequence: decision.sequence,
    kind: decision.kind,
    stage: spec?.name ?? null,
    term: decision.ballot.term,
    leader: decision.leader,
    policy: policyOf(decision),
    members: decision.members.map(({ name }) => name),
    excluded: decision.kind === 'start' ? [] : decision.excluded.map(exclusionOf),
    ...returnedAt(decision),
    ...(decision.kind === 'release' &&
      decision.openedAt !== undefined && {
        returnedAt: decision.returned?.map(({ at }) => at),
        openedAt: decision.openedAt,
      }),
    startAt: decision.kind === 'abort' ? null : decision.startAt,
    waitedMs: decision.kind === 'release' ? decision.waitedMs : null,
    ...(decision.kind === 'start' ? { hash: decision.spec.hash } : {}),
    ...(decision.kind === 'abort' ? { reason: decision.reason } : {}),
    ...(unilateral ? { unilateral } : {}),
  }
}
