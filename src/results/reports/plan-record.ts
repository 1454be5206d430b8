/** What the decisions of a plan contain about its stages so far. No I/O. */

import { z } from 'zod'
import {
  type AbortDecision,
  type Decision,
  describeEnding,
  type Exclusion,
  mayReturnAs,
  type PeerId,
  type Policy,
  policyOf,
  type StageReport,
  type StartDecision,
  schemas,
} from '../../barrier/mod.ts'
import { KIND_FILES, type Outline } from '../../criteria/mod.ts'
import type { About } from '../../shared/about.ts'
import type { FaultKind } from '../../shared/deeds.ts'
import { compareNames } from '../../shared/names.ts'
import { attemptsBefore, beginsAttempt, firstSequenceOf, keptNoteSchema, noteOf } from './plan-note.ts'
import { type AgentStage, joinProcesses, processesOf } from './processes.ts'
import { decodeReport, ifReadable, type ReportContent, type ToldKill } from './stage-report.ts'
import { isPartial } from './stage-result.ts'

export type { AgentStage }

export interface StageRecord {
  /** The plan runs commands during it. */
  readonly hasActions?: boolean
  readonly sequence: number
  readonly name: string
  readonly optional: boolean
  readonly policy: Policy
  /** With the warm-up; null if no duration ends it. */
  readonly plannedSeconds: number | null
  /**
   * By name, and then in the order in which the processes began. A process has the newest report that a decision contained, and
   * after it a newer one if only this peer has that.
   */
  readonly reports: AgentStage[]
  /** One for each name, sorted: its processes together. */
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
const mark = z.literal(true).optional()

/** A line of decisions.jsonl. */
export const decisionLineSchema = z.object({
  plan: z.number(),
  sequence: z.number().int().min(0),
  kind: z.enum(['start', 'release', 'abort']),
  stage: z.string().max(1000).nullable(),
  term: z.number(),
  leader: name,
  /** The agent on whose clock its times are. Missing if that is the leader. */
  clock: name.optional(),
  policy: schemas.policy.nullable(),
  members: z.array(name),
  excluded: z.array(z.object({ name, reason: schemas.exclusionReason, lostAt: time, backAt: time, dueAt: time })),
  /** If a member was lost, one for each of `excluded`: how long it was heard in the load, and what is known about its end. */
  losses: z
    .array(
      z.object({
        heardForMs: time,
        isSilent: mark,
        hasEnded: mark,
        silentMs: time,
        isRefusing: mark,
        path: schemas.pathFault.optional(),
      }),
    )
    .optional(),
  /** From format 10 on: when members didn't answer for over 5 s, in the leader's clock. */
  silences: z.array(z.object({ name, from: z.number(), until: z.number() })).optional(),
  /** A witness didn't answer in time, so a later decision may add work of lost processes. */
  lacksWitness: z.literal(true).optional(),
  /** Members that were admitted during the stage under the name of a lost one, and when. */
  returned: z.array(name).optional(),
  returnedAt: z.array(z.number()).optional(),
  /** If members were admitted: when the stage began, in the leader's clock. */
  openedAt: time,
  /** From format 12 on, if the leader was elected during the stage: when, in the clock of the decision. */
  electedAt: time,
  /** In the leader's clock, ms; null if no stage starts. */
  startAt: z.number().nullable(),
  /** From the first ready to the proposal, ms; null if no agent waited. */
  waitedMs: z.number().nullable().default(null),
  /** From format 13 on: the agent that came last, if the others have waited for it. */
  waitedFor: name.optional(),
  /** Of the start, from format 4 on: SHA-256 of the plan's file that reports read. */
  hash: z.string().max(64).optional(),
  /** Of the start, from format 7 on: the unique ID of the plan, and what `--resume` needs. */
  id: z.string().max(1000).optional(),
  note: keptNoteSchema.optional(),
  /** Of an abort: why, in words and as a code. */
  reason: z.string().optional(),
  ending: schemas.ending.optional(),
  /** Of an abort, from format 11 on: the members that haven't reported, and when it was proposed, in the leader's clock. */
  unreported: z
    .array(z.object({ name, state: z.enum(['stopped', 'unknown']), forMs: time, wasExcluded: mark }))
    .optional(),
  at: time,
  unilateral: z.literal(true).optional(),
})
export type DecisionLine = z.infer<typeof decisionLineSchema>

export interface CountedFault extends ToldKill {
  readonly kind: FaultKind
  /** How often one node has the flag. Two of `random@read` kill two agents. */
  readonly times: number
}

export type SentReport = Pick<AgentStage, 'agent' | 'payload'>

/** Reads the payload of a report; throws if it is damaged. */
export type ReadReport = (payload: string) => ReportContent

/** Collects the decisions of a plan in memory, and keeps the newest decoded report of each process in each iteration. */
export class PlanRecord {
  readonly start: StartDecision
  outline: Outline
  readonly lines: DecisionLine[] = []
  /** By agent: what it runs on, from its first report. */
  readonly machines = new Map<string, About>()
  readonly #attemptOfMachine = new Map<string, number>()
  /** By attempt, from 0: the values of `--kill` and the like on any node, by their kind and text. */
  readonly faultFlags = new Map<number, Map<string, CountedFault>>()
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

  /**
   * Adds a decision and its reports, and returns the sequences of the stages that changed. Call it in order of sequences. It decodes all
   * reports, which takes time.
   */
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
    // Reports that this peer got before the decision may no longer be in the figures.
    for (const { agent } of [...stage.agents]) renewRow(stage, agent)
    for (const report of decision.reports) {
      changed.add(report.sequence)
      const how = { late: report.sequence < decision.sequence, delivered: true, read }
      this.#addReport(report, this.#names.get(report.peer) ?? report.name, how)
    }
    if (decision.kind === 'release') {
      for (const { peer, name } of decision.returned ?? []) this.#names.set(peer, name)
      this.#members = decision.members.map(({ peer, name }) => this.#names.get(peer) ?? name)
    }
    return [...changed].sort((a, b) => a - b)
  }

  /** Adds a report that no decision contained. Returns false if it adds nothing, or isn't from a member of this plan. */
  addUndelivered(report: StageReport): boolean {
    const { peer, name, sequence } = report
    // Only a release names the processes that came back, and the plan may end before it.
    // Decisions that are restored from a folder have names in the place of peer IDs.
    const agent = this.#names.get(peer) ?? (this.#names.has(name) || mayReturnAs(this.start, name) ? name : undefined)
    if (agent === undefined) return false
    const known = this.#stages.find((stage) => stage.sequence === sequence)
    const how = { late: known?.decision?.kind === 'release', delivered: false }
    return this.#addReport(report, agent, { ...how, read: decodeReport })
  }

  /** Drops the details of a stage, and keeps only its summary. */
  forget(stage: StageRecord): void {
    stage.isForgotten = true
    for (const agent of new Set([...stage.reports, ...stage.agents])) {
      const result = { ...agent.result, stats: [], perf: [] }
      for (const { field } of KIND_FILES) delete result[field]
      agent.result = result
      agent.payload = ''
      delete agent.printed
    }
  }

  /** Restores what `forget` dropped, unless some of it can't be read. `saved`: the reports in the stage's files. */
  remember(stage: StageRecord, saved: readonly SentReport[]): void {
    const read = saved.map((one) => ({
      ...one,
      result: ifReadable(() => this.decode(one, stage, decodeReport), one.payload)?.result,
    }))
    const found = stage.reports.map(({ agent, result }) =>
      read.find(
        (one) =>
          one.agent === agent && one.result?.endedAt === result.endedAt && one.result.soFar?.at === result.soFar?.at,
      ),
    )
    if (found.includes(undefined)) return

    for (const [at, report] of stage.reports.entries()) {
      report.payload = found[at]?.payload ?? ''
      report.result = found[at]?.result ?? report.result
    }
    for (const row of stage.agents) row.result = rowOf(stage, row.agent)?.result ?? row.result
    stage.isForgotten = false
  }

  /** Decodes an agent's report of a stage; throws if it is damaged. The reader of result folders migrates old reports here. */
  protected decode({ payload }: SentReport, _stage: StageRecord, read: ReadReport): ReportContent {
    return read(payload)
  }

  /** An agent's first machine in its newest attempt counts. `resumed` has those of the earlier attempts. */
  #noteMachine(agent: string, about: About, sequence: number): void {
    const attempt = this.#attemptOf(sequence)
    if (attempt <= (this.#attemptOfMachine.get(agent) ?? -1)) return

    this.#attemptOfMachine.set(agent, attempt)
    this.machines.set(agent, about)
  }

  #noteFaults({ kills = [], delays = [] }: ReportContent, sequence: number): void {
    const faults = [...kills.map((one) => ({ ...one, kind: 'kill' as const })), ...delays]
    if (faults.length === 0) return

    const known = this.faultFlags.getOrInsert(this.#attemptOf(sequence), new Map())
    for (const [key, same] of Map.groupBy(faults, ({ kind, flag }) => `${kind} ${flag}`)) {
      const times = Math.max(same.length, known.get(key)?.times ?? 0)
      for (const fault of same) known.set(key, { ...fault, times })
    }
  }

  #attemptOf(sequence: number): number {
    return attemptsBefore(this.start.spec).filter((one) => one.sequence <= sequence).length
  }

  /** False if it adds nothing to the reports that the stage has of this process. */
  #addReport(
    { sequence, peer: process, payload }: StageReport,
    agent: string,
    { read, late, delivered }: Pick<AgentStage, 'late' | 'delivered'> & { readonly read: ReadReport },
  ): boolean {
    const stage = this.#stage(sequence)
    if (stage.isForgotten) return false

    try {
      const report = this.decode({ agent, payload }, stage, read)
      const { result } = report
      this.#noteMachine(agent, report.about, sequence)
      this.#noteFaults(report, sequence)

      const partial = isPartial(result)
      const samples = stage.hasActions || result.pauses?.length ? result.perf : undefined
      const how = { late: late && !partial, partial, delivered }
      if (!keep(stage, { ...report, agent, process, samples, ...how, payload })) return false
    } catch (error) {
      // A damaged report must not cost the results of the other agents.
      stage.unreadable.push(`${agent}: ${error instanceof Error ? error.message : String(error)}`)
    }
    stage.version += 1
    return true
  }

  #stage(sequence: number): StageRecord {
    const known = this.#stages.find((stage) => stage.sequence === sequence)
    if (known !== undefined) return known
    const spec = this.start.spec.stages[sequence - 1]
    const planned = this.outline.stages.flatMap(({ iterations }) => iterations).find((one) => one.sequence === sequence)
    // The mesh has other rules for the barriers that a resumed plan only passes.
    const ofPast = sequence < firstSequenceOf(this.start.spec) ? planned : undefined
    const stage: StageRecord = {
      sequence,
      name: spec?.name ?? `stage-${sequence}`,
      optional: ofPast?.optional ?? spec?.optional ?? false,
      policy: ofPast?.policy ?? spec?.barrier.policy ?? 'all_or_nothing',
      hasActions: Boolean(planned?.actions?.length),
      plannedSeconds: planned?.expectedSeconds ?? null,
      reports: [],
      agents: [],
      members: beginsAttempt(this.start.spec, sequence) ? this.start.members.map(({ name }) => name) : this.#members,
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

/** The final report of a process is newer than all its editions. */
function madeAt({ result }: AgentStage): number {
  return result.soFar?.at ?? Number.MAX_VALUE
}

/** Puts a report in the place of older ones of its process. False if it is the older one. */
function keep(stage: StageRecord, report: AgentStage): boolean {
  const { reports } = stage
  const own = reports.filter(({ agent }) => agent === report.agent)
  const same = own.filter((one) => one.process === report.process)
  const weightOf = (one: AgentStage): number => (one.delivered ? 2 : isAddedToAbort(one, stage) ? 1 : 0)
  const replaces = (a: AgentStage, b: AgentStage): boolean => madeAt(a) >= madeAt(b) && weightOf(a) >= weightOf(b)
  if (same.some((one) => replaces(one, report))) return false

  for (const one of same) if (replaces(report, one)) reports.splice(reports.indexOf(one), 1)
  const order = (one: AgentStage): number =>
    compareNames(one.agent, report.agent) ||
    (one.result.lateByMs ?? -1) - (report.result.lateByMs ?? -1) ||
    madeAt(one) - madeAt(report)
  reports.splice(1 + reports.findLastIndex((one) => order(one) <= 0), 0, report)
  renewRow(stage, report.agent)
  return true
}

/** An agent whose work is in no figure still has a row, with what this peer knows. */
function rowOf(stage: StageRecord, name: string): AgentStage | undefined {
  const own = stage.reports.filter(({ agent }) => agent === name)
  const figured = figuredProcesses({ ...stage, reports: own })
  const [first, ...later] = figured.length > 0 ? figured : own
  return first && joinProcesses([first, ...later])
}

/** A row stays the same object as long as it has the same reports, so that the logs get it only once. */
function renewRow(stage: StageRecord, name: string): void {
  const { agents } = stage
  const row = rowOf(stage, name)
  if (row === undefined) return

  const at = agents.findIndex(({ agent }) => agent === name)
  const known = agents[at]
  if (known === undefined) agents.splice(1 + agents.findLastIndex((one) => compareNames(one.agent, name) <= 0), 0, row)
  else if (!hasSameReports(known, row)) agents[at] = row
}

function hasSameReports(a: AgentStage, b: AgentStage): boolean {
  const others = processesOf(b)
  return processesOf(a).length === others.length && processesOf(a).every((one) => others.includes(one))
}

/**
 * One report for each process whose work the results of a stage contain. A report in a decision comes first, so that all peers have
 * the same results. Until the stage has a decision, the processes that only this peer knows count too. After an abort, a newer report that
 * was added from an agent's folder takes the place of the decision's.
 */
export function figuredProcesses(stage: Pick<StageRecord, 'reports' | 'decision'>): AgentStage[] {
  const { reports } = stage
  const decided = new Set(reports.filter(({ delivered }) => delivered).map(({ process }) => process))
  const added = new Set(reports.filter((one) => isAddedToAbort(one, stage)).map(({ process }) => process))

  return reports.filter((one) => {
    if (added.has(one.process)) return isAddedToAbort(one, stage)
    return one.delivered || (stage.decision === null && !decided.has(one.process))
  })
}

/** Later stages build on the figures of a release, so those never change. Nothing follows an abort. */
function isAddedToAbort(
  { isAdded, countsAfterAbort }: AgentStage,
  { decision }: Pick<StageRecord, 'decision'>,
): boolean {
  return (isAdded ?? countsAfterAbort) === true && decision?.kind === 'abort'
}

/** Returns one entry for each agent whose work the results of a stage contain, with the reports of its processes joined. */
export function figuredAgents(stage: StageRecord): AgentStage[] {
  return stage.agents.filter((one) => one.delivered || isAddedToAbort(one, stage) || stage.decision === null)
}

/** The newest report of each process, whether or not it is in the figures. */
export function newestProcesses({ reports }: StageRecord): AgentStage[] {
  return [...new Map(reports.map((one) => [one.process, one])).values()]
}

/** Returns the field `returned`: the names of the lost agents that a decision admits again. It is missing if there are none. */
export function returnedAt(decision: Decision | null): { returned?: string[] } {
  const returned = decision?.kind === 'release' ? (decision.returned ?? []) : []
  return returned.length === 0 ? {} : { returned: returned.map(({ name }) => name) }
}

function lossesIn(decision: Decision): Pick<DecisionLine, 'losses'> {
  const excluded = decision.kind === 'start' ? [] : decision.excluded
  const losses = excluded.map(({ heardForMs, isSilent, hasEnded, silentMs, isRefusing, path }) => ({
    heardForMs,
    isSilent,
    hasEnded,
    silentMs,
    isRefusing,
    path,
  }))
  return losses.some((loss) => Object.values(loss).some((value) => value !== undefined)) ? { losses } : {}
}

function silencesIn(decision: Decision): Pick<DecisionLine, 'silences'> {
  const silences = decision.kind === 'start' ? undefined : decision.silences
  return silences === undefined ? {} : { silences: silences.map(({ name, from, until }) => ({ name, from, until })) }
}

function unreportedIn({ unreported, at }: AbortDecision): Pick<DecisionLine, 'unreported' | 'at'> {
  if (unreported === undefined) return {}
  return { unreported: unreported.map(({ peer: _, ...one }) => one), ...(at !== undefined && { at }) }
}

function exclusionOf({ name, reason, lostAt, backAt, dueAt }: Exclusion): DecisionLine['excluded'][number] {
  return {
    name,
    reason,
    ...(lostAt === undefined ? {} : { lostAt }),
    ...(backAt === undefined ? {} : { backAt, dueAt }),
  }
}

function notedIn({ plan, spec }: StartDecision): Pick<DecisionLine, 'id' | 'note'> {
  const note = noteOf(spec)
  return note === undefined ? {} : { id: plan.uid, note: keptNoteSchema.parse(note) }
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
    ...(decision.clock !== undefined && { clock: decision.clock }),
    policy: policyOf(decision),
    members: decision.members.map(({ name }) => name),
    excluded: decision.kind === 'start' ? [] : decision.excluded.map(exclusionOf),
    ...lossesIn(decision),
    ...silencesIn(decision),
    ...(decision.kind === 'release' && decision.lacksWitness && { lacksWitness: true }),
    ...returnedAt(decision),
    ...(decision.kind === 'release' &&
      decision.openedAt !== undefined && {
        returnedAt: decision.returned?.map(({ at }) => at),
        openedAt: decision.openedAt,
      }),
    ...(decision.kind !== 'start' && decision.electedAt !== undefined && { electedAt: decision.electedAt }),
    startAt: decision.kind === 'abort' ? null : decision.startAt,
    waitedMs: decision.kind === 'release' ? decision.waitedMs : null,
    ...(decision.kind === 'release' && decision.waitedFor !== undefined && { waitedFor: decision.waitedFor }),
    ...(decision.kind === 'start' ? { hash: decision.spec.hash, ...notedIn(decision) } : {}),
    ...(decision.kind === 'abort'
      ? { reason: describeEnding(decision.ending), ending: decision.ending, ...unreportedIn(decision) }
      : {}),
    ...(unilateral ? { unilateral } : {}),
  }
}

/** Tells whether another run may have changed the plan's objects by the end of this iteration. The agent that keeps a lock knows it for all. */
export function wasExposedIn(stage: StageRecord): boolean {
  return newestProcesses(stage).some(({ result }) => result.wasExposed === true)
}
