/** What a node or a command knows about the running plan or the last one, for the live page and the metrics. */

import type { PlanRef, StageReport, StartDecision } from '../../barrier/mod.ts'
import { NO_OUTLINE, type Outline, type RunSummary } from '../../criteria/mod.ts'
import { shownPlan } from '../../results/folder/plan-outline.ts'
import { clientName, clientRowsOf } from '../../results/machines/clients.ts'
import { MachineHistory } from '../../results/machines/history.ts'
import { type Decided, Editions, inWholeRun, type ResultFolder, ResultsSoFar } from '../../results/mod.ts'
import { now } from '../../shared/system/clock.ts'
import { machineInText } from '../../work/machines/sample-text.ts'
import { sampleInLine } from '../../work/results/sample-cells.ts'
import type { NodeDocument } from '../control/client-protocol.ts'
import type { AgentProgress } from '../control/feed.ts'
import * as views from '../control/progress.ts'
import { LiveStage } from './live-stage.ts'

/** A plan that runs, or one that is only known by its result folder. */
export interface ShownPlan {
  readonly uid: string
  readonly view: views.PlanView
  summary(): RunSummary
  folder(): ResultFolder
}

/** Calls `onChange` when there is something new for the report of the shown plan. */
export class RunWatch {
  /** The plan whose decisions were heard last. */
  plan: WatchedPlan | null = null
  /** Increases whenever there is something new for the report. */
  revision = 0
  /** What the clients and the servers have done in the plan. It may get rows before the plan starts. */
  machines = new MachineHistory()
  /** The result folder of the shown plan. Null until it is written. */
  resultsDir: string | null = null
  /** Why the last plan didn't start. The next start clears it. */
  startFailure: string | null = null
  /** The results that a command has written or fetched. They replace the watched plan. */
  #concluded: ShownPlan | null = null
  /** A node's own store of editions, which may come before the start of its plan. */
  #nodeEditions: { readonly uid: string; readonly editions: Editions } | null = null
  readonly #runId: string
  readonly #onChange: () => void

  constructor(runId: string, onChange: () => void) {
    this.#runId = runId
    this.#onChange = onChange
  }

  get shown(): ShownPlan | null {
    return this.#concluded ?? this.plan
  }

  /**
   * Updates the plan with a document; a start begins a new plan. It must be quick, because other agents may be waiting for this one, so
   * reports are made later.
   */
  take(document: NodeDocument): void {
    const at = now()
    if (document.type === 'decision' && document.decision.kind === 'start') {
      if (this.plan !== null && this.plan.uid !== document.decision.plan.uid) this.machines = new MachineHistory()
      this.resultsDir = null
      this.startFailure = null
      this.plan = new WatchedPlan(this.#runId, document.decision, at, this.machines)
      if (this.#nodeEditions?.uid === this.plan.uid) this.plan.editions = this.#nodeEditions.editions
    }

    if (this.plan?.take(document, at) === true) this.#changed()
  }

  /** Shows why a plan didn't start. It does nothing while a plan runs. */
  failToStart(reason: string): void {
    const isRunning = this.shown?.view.end === null
    if (!isRunning) this.startFailure = reason
  }

  /** Records the progress of any agent, if it is about the running stage. */
  progress(peer: string, report: AgentProgress): void {
    if (this.plan?.uid !== report.uid || report.sequence !== this.plan.view.sequence) return
    this.plan.progress(peer, report, now())
  }

  /** Gives the plan its outline. Until then, only the names of its stages are known. */
  outline({ uid }: PlanRef, outline: Outline): void {
    if (this.plan?.uid !== uid || outline.stages.length === 0) return
    this.plan.describe(outline)
    this.#changed()
  }

  /** Makes a plan read a node's own store of editions; a command gets them as documents. It may come before the start of its plan. */
  editions({ uid }: PlanRef, editions: Editions): void {
    this.#nodeEditions = { uid, editions }
    if (this.plan?.uid === uid) this.plan.editions = editions
  }

  /** Adds the reports of a finished plan that no decision contained. */
  undelivered({ uid }: PlanRef, reports: readonly StageReport[]): void {
    if (this.plan?.uid !== uid) return
    for (const report of reports) this.plan.addLater((results) => results.addUndelivered(report))
    this.#changed()
  }

  /** Shows the results that a command has written or fetched in place of the watched plan. They may have more than it has heard. */
  conclude(folder: ResultFolder): void {
    const { summary, decisions } = folder
    const uid = this.plan?.uid ?? decisions[0]?.id ?? ''
    this.#concluded = { uid, view: endedView(folder), summary: () => summary, folder: () => folder }
    this.#changed()
  }

  #changed(): void {
    this.revision += 1
    this.#onChange()
  }
}

/** Keeps one plan's progress, samples and results so far in memory, from the documents that a node or a command hears. */
export class WatchedPlan implements ShownPlan {
  readonly uid: string
  readonly machines: MachineHistory
  view: views.PlanView
  stage = new LiveStage(0, [])
  /** The editions (agents' results so far) that a command has got as documents. */
  readonly #receivedEditions = new Editions()
  /** The editions that the live page reads. On a node, `RunWatch` replaces them with the node's own store. */
  editions = this.#receivedEditions
  /** The names of the agents at the start, in the order that chooses their witnesses. */
  readonly roster: readonly string[]
  /** When agents finished the running stage, own clock, ms. */
  readonly changedAt = new Map<string, number>()
  /** Decoding reports takes time, so they are only added when somebody asks for the results. */
  readonly #pendingAdditions: ((results: ResultsSoFar) => void)[] = []
  /** Without what is in `#pendingAdditions`. */
  readonly #results: ResultsSoFar
  /** Null after a change. With many agents, it takes too long to make for each scrape. */
  #summary: RunSummary | null = null
  /** By peer ID: the name in this plan, which differs from the peer's own if another peer has the same. */
  readonly #names = new Map<string, string>()
  /** When the last decision let the running stage begin: Unix ms on its leader's clock. */
  #releasedAt = 0
  /** The agents' rows up to this time are in `machines`. */
  #machineRowsUntil = 0

  constructor(runId: string, start: StartDecision, now: number, machines: MachineHistory) {
    this.uid = start.plan.uid
    this.machines = machines
    this.roster = start.members.map(({ name }) => name)
    const named = start.spec.stages.map(({ name }) => ({ name, type: '', expectedSeconds: null }))
    this.view = views.newPlanView(runId, named, now)
    this.#results = new ResultsSoFar(runId, start, NO_OUTLINE)
  }

  nameOf(peer: string): string | undefined {
    return this.#names.get(peer)
  }

  describe(outline: Outline): void {
    this.#results.outline = outline
    this.view = { ...this.view, stages: views.stageViews(outline) }
    this.#summary = null
  }

  addLater(add: (results: ResultsSoFar) => void): void {
    this.#pendingAdditions.push(add)
    this.#summary = null
  }

  results(): ResultsSoFar {
    for (const add of this.#pendingAdditions.splice(0)) add(this.#results)
    return this.#results
  }

  summary(): RunSummary {
    this.#summary ??= this.results().summary(this.#end())
    return this.#summary
  }

  folder(): ResultFolder {
    const folder = this.results().folder(this.#end())
    // Add the machines' rows from the results, because progress reports lack the end of each stage, and the time in which nobody listened.
    const unseen = folder.perf.filter(({ at }) => at > this.#machineRowsUntil)
    for (const row of clientRowsOf(folder.summary, unseen)) this.machines.clients.add(row)
    this.#machineRowsUntil = unseen.at(-1)?.at ?? this.#machineRowsUntil
    return { ...folder, plan: shownPlan(this.#results.start.spec.yaml), machines: this.machines }
  }

  #end() {
    return { status: 'running' as const, ending: null, ...this.view.end, unilateral: this.view.unilateral }
  }

  /** Adds an agent's report to the view and the lines of the stage, and its host's counters to `machines`. */
  progress(peer: string, { sequence, progress, latencies, row = '', host }: AgentProgress, now: number): void {
    this.view = views.withProgress(this.view, peer, sequence, progress, now)
    const name = this.#names.get(peer)
    if (name === undefined) return
    this.stage.hear(peer, name, { ...progress, latencies, row: sampleInLine(row, ',') ?? undefined })

    const sample = machineInText(host?.sample ?? '')
    if (!host || !sample) return
    const { loadAt, openedAt } = this.view
    // The start of the load on the leader's clock: as an edition says, or else the release plus the time that the preparing took.
    const startedAt = this.stage.startedAt ?? this.#releasedAt + (loadAt ?? openedAt) - openedAt
    const endedAt = startedAt + 1000 * progress.seconds - host.ageMs
    this.machines.clients.add({ name: clientName(name, host.name), endedAt, sample })
  }

  /** Updates the plan with a document, and returns true if that changes the report. */
  take(document: NodeDocument, now: number): boolean {
    switch (document.type) {
      case 'decision':
        if (document.decision.plan.uid !== this.uid) return false
        this.#decided(document, now)
        return true
      case 'finished':
        if (document.plan.uid !== this.uid) return false
        this.view = views.withEnd(this.view, document.status, document.ending, document.unilateral)
        this.#summary = null
        return true
      case 'observed':
        return this.view.end === null && this.#results.observe(document.observation)
      case 'members':
        this.view = views.withMembers(this.view, document)
        for (const { peer, name } of document.members) this.#names.set(peer, name)
        return false
      case 'digest':
        if (document.digest.plan.uid === this.uid) this.view = views.withDigest(this.view, document.digest)
        this.#noteStates(now)
        return false
      case 'editions':
        for (const edition of document.editions) this.#receivedEditions.add(edition)
        return false
      default:
        this.view = views.withNews(this.view, document)
        return false
    }
  }

  /** Begins the stage that follows a decision. */
  #decided(decided: Decided, now: number): void {
    const { decision, unilateral } = decided
    this.addLater((results) => {
      for (const one of inWholeRun(results.start, decided)) results.add(one.decision, one.unilateral, one.waitedMs)
    })
    this.view = views.withDecision(this.view, decision, unilateral, now)

    const names = decision.members.map(({ name }) => name)
    this.stage = new LiveStage(this.view.sequence, names, (row) => this.machines.clients.add(row))
    if (decision.kind !== 'abort') {
      this.#releasedAt = decision.startAt
      this.machines.cutAt(decision.startAt)
    }
    this.#receivedEditions.settle(decision)
    this.changedAt.clear()
    for (const { peer, name } of decision.members) this.#names.set(peer, name)
  }

  /** Notes which agents are silent, and when each has stopped working. */
  #noteStates(now: number): void {
    this.stage.happenings.noteSilent(this.view.agents, now - (this.view.loadAt ?? this.view.openedAt))
    for (const { peer, state } of this.view.agents) {
      if (state === 'working') this.changedAt.delete(peer)
      else if (!this.changedAt.has(peer)) this.changedAt.set(peer, now)
    }
  }
}

/** How the plan of a folder has ended for each agent. A folder has no peer IDs, so names take their place. */
function endedView({ summary, decisions }: ResultFolder): views.PlanView {
  const { run, plan, status, reason, ending, unilateral, outline } = summary
  const states = { dead: 'dead', left: 'dead', unreachable: 'dead', failed: 'failed', straggler: 'excluded' } as const
  const out = new Map<string, views.AgentState>()
  for (const { kind, members, excluded } of decisions) {
    for (const { name, reason: why } of excluded) out.set(name, states[why])
    if (kind !== 'abort') for (const name of members) out.delete(name)
  }

  const last = decisions.at(-1)
  return {
    ...views.newPlanView(run, views.stageViews(outline), now()),
    plan,
    unilateral,
    sequence: (last?.sequence ?? 0) + (last?.kind === 'abort' ? 0 : 1),
    leader: last?.leader ?? '',
    agents: summary.agents.map((name) => ({ peer: name, name, state: out.get(name) ?? 'ready', progress: null })),
    end: status === 'running' ? null : { status, reason, ending },
  }
}
