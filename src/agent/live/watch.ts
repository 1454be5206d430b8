/** What this node knows about the running plan or the last one, for the live page and the metrics. */

import type { PlanRef, StageReport, StartDecision } from '../../barrier/mod.ts'
import { type MeshEvent, now } from '../../mesh/mod.ts'
import { NO_OUTLINE, type Outline, type RunSummary } from '../../model/mod.ts'
import { inWholeRun, observationOf, type ResultFolder, ResultsSoFar } from '../../results/mod.ts'
import type { AgentProgress } from '../control/feed.ts'
import * as views from '../control/progress.ts'
import { StageSamples } from './live-samples.ts'

/** `results`: also a new leader or a lost agent. `progress`: news of the running stage. */
type Change = 'results' | 'progress'

export class RunWatch {
  plan: WatchedPlan | null = null
  /** Increases whenever there is something new for the report. */
  revision = 0
  readonly #runId: string
  readonly #name: string
  readonly #onChange: (change: Change) => void

  /** `name`: name of this node. */
  constructor(runId: string, name: string, onChange: (change: Change) => void) {
    this.#runId = runId
    this.#name = name
    this.#onChange = onChange
  }

  /** Must be quick, because other agents may be waiting for this one; reports are made later. */
  take(event: MeshEvent): void {
    const at = now()
    if (event.type === 'decided' && event.decision.kind === 'start')
      this.plan = new WatchedPlan(this.#runId, event.decision, at)
    const observation = observationOf(event, this.#name, at)
    if (observation !== null && this.plan?.view.end === null) this.plan.record.observe(observation)
    if (this.plan?.take(event, at) === true || observation !== null) this.#changed()
    else if (event.type === 'progress') this.#onChange('progress')
  }

  /** Progress of any agent, including this one. */
  progress(peer: string, { uid, sequence, progress }: AgentProgress): void {
    const { plan } = this
    if (plan?.uid !== uid || sequence !== plan.view.sequence) return
    plan.view = views.withProgress(plan.view, peer, sequence, progress, now())
    for (const agent of plan.view.agents) if (agent.peer === peer) plan.samples.add(agent.name, progress)
    this.#onChange('progress')
  }

  /** The agent of this node has read the plan. Until then, only the names of its stages are known. */
  outline({ uid }: PlanRef, outline: Outline): void {
    if (this.plan?.uid !== uid || outline.stages.length === 0) return
    this.plan.record.outline = outline
    this.plan.view = { ...this.plan.view, stages: views.stageViews(outline) }
    this.#changed()
  }

  /** Reports of a finished plan that no decision contained. */
  undelivered({ uid }: PlanRef, reports: readonly StageReport[]): void {
    if (this.plan?.uid !== uid) return
    for (const report of reports) this.plan.unread.push((results) => results.addUndelivered(report))
    this.#changed()
  }

  #changed(): void {
    this.revision += 1
    this.#onChange('results')
  }
}

export class WatchedPlan {
  readonly uid: string
  view: views.PlanView
  samples = new StageSamples()
  /** When agents finished the running stage, own clock, ms. */
  readonly changedAt = new Map<string, number>()
  /** Decoding reports takes time, so they are only added when somebody asks for the results. */
  readonly unread: ((results: ResultsSoFar) => void)[] = []
  /** Without what is in `unread`. */
  readonly record: ResultsSoFar

  constructor(runId: string, start: StartDecision, now: number) {
    this.uid = start.plan.uid
    const named = start.spec.stages.map(({ name }) => ({ name, type: '', expectedSeconds: null }))
    this.view = views.newPlanView(runId, named, now)
    this.record = new ResultsSoFar(runId, start, NO_OUTLINE)
  }

  results(): ResultsSoFar {
    for (const add of this.unread.splice(0)) add(this.record)
    return this.record
  }

  summary(): RunSummary {
    return this.results().summary(this.#end())
  }

  folder(): ResultFolder {
    return this.results().folder(this.#end())
  }

  #end() {
    return { status: 'running' as const, reason: '', ...this.view.end, unilateral: this.view.unilateral }
  }

  /** Returns true if the report changes. */
  take(event: MeshEvent, now: number): boolean {
    if (event.type === 'decided' && event.decision.plan.uid === this.uid) {
      this.unread.push((results) => {
        for (const one of inWholeRun(results.start, event)) results.add(one.decision, one.unilateral, one.waitedMs)
      })
      this.view = views.withDecision(this.view, event.decision, event.unilateral, now)
      this.samples = new StageSamples()
      this.changedAt.clear()
      return true
    }
    if (event.type === 'plan_finished' && event.plan.uid === this.uid) {
      this.view = views.withEnd(this.view, event.status, event.reason, event.unilateral)
      return true
    }
    if (event.type === 'members_changed') this.view = views.withMembers(this.view, event.change)
    if (event.type === 'progress') {
      if (event.digest.plan.uid === this.uid) this.view = views.withDigest(this.view, event.digest)
      for (const { peer, state } of this.view.agents) {
        if (state === 'working') this.changedAt.delete(peer)
        else if (!this.changedAt.has(peer)) this.changedAt.set(peer, now)
      }
    }
    return false
  }
}
