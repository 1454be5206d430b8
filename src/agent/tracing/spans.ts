/** Makes spans from the events that this node logs: one for each plan, stage and wait at a barrier. Times are on its own clock. */

import type { StartDecision } from '../../barrier/mod.ts'
import type { MeshEvent } from '../../mesh/mod.ts'
import { now } from '../../shared/system/clock.ts'
import type { LogEvent } from '../events.ts'
import { RootSpan } from './root.ts'
import { type Attributes, Span } from './span.ts'
import type { TracingOptions } from './types.ts'

type Event<T extends LogEvent['event']> = Extract<LogEvent, { event: T }>

export interface PlanSpansOptions extends TracingOptions {
  /** Gets each span when it has ended. */
  readonly done: (span: object) => void
}

interface OpenPlan {
  readonly root: RootSpan
  readonly run: Span
  readonly span: Span
  readonly common: Attributes
  stage: { readonly span: Span; readonly at: number } | null
  barrier: { readonly span: Span; readonly sequence: number } | null
}

export class PlanSpans {
  readonly #options: PlanSpansOptions
  #plan: OpenPlan | null = null

  constructor(options: PlanSpansOptions) {
    this.#options = options
  }

  /** Gets each event of the mesh before it is logged. */
  note(event: MeshEvent): void {
    if (event.type === 'decided' && event.decision.kind === 'start') this.#open(event.decision)
    else this.#plan?.root.take(event)
  }

  take(event: LogEvent): void {
    switch (event.event) {
      case 'stage.started':
        return this.#stageStarted(event)
      case 'stage.finished':
        return this.#stageFinished(event)
      case 'barrier.waiting':
        return this.#waiting(event)
      case 'barrier.released':
        if (event.sequence > 0) this.#released(event)
        return
      case 'barrier.aborted':
        return this.#aborted(event)
      case 'leader.elected':
        this.#plan?.span.addEvent(event.event, { leader: event.leader, term: event.term }, now())
        return
      case 'leader.lost':
        this.#plan?.span.addEvent(event.event, { leader: event.leader, term: event.term, reason: event.reason }, now())
        return
      case 'run.finished':
        return this.#finished(event)
    }
  }

  #open(start: StartDecision): void {
    const { runId, peer, done } = this.#options
    const { plan, spec, members } = start
    const root = new RootSpan(start, this.#options)
    const ofRun = prefixed({ run: runId, plan: plan.number })
    const attributes = {
      ...ofRun,
      'paceline.plan.hash': spec.hash,
      'paceline.plan.agents': members.map(({ name }) => name),
      'paceline.plan.stages': spec.stages.map(({ name }) => name),
    }
    const common = { ...ofRun, 'paceline.peer': peer }
    const run = new Span({ ...root.ids, name: `run ${runId}`, start: now(), attributes, done })
    const span = run.child(`plan ${plan.number}`, now(), { ...attributes, ...common })
    this.#plan = root.isSampled ? { root, run, span, common, stage: null, barrier: null } : null
  }

  #stageStarted({ sequence, stage, at, offsetMs }: Event<'stage.started'>): void {
    if (this.#plan === null) return
    const span = this.#child(this.#plan, `stage ${stage}`, at, { sequence, stage, offset_ms: offsetMs })
    this.#plan.stage = { span, at }
  }

  #stageFinished(event: Event<'stage.finished'>): void {
    const { sequence, stage, status, ops, bytes, errors, seconds, reason, code } = event
    const plan = this.#plan
    if (plan === null) return
    const at = plan.stage?.at ?? now()
    const span = plan.stage?.span ?? this.#child(plan, `stage ${stage}`, at, { sequence, stage })
    span.set(prefixed({ status, ops, bytes, errors, ...(code === undefined ? {} : { code }) }))
    if (status === 'failed') span.fail(reason ?? '')
    span.end(at + seconds * 1000)
    plan.stage = null
  }

  #waiting({ sequence, stage }: Event<'barrier.waiting'>): void {
    if (this.#plan === null) return
    const span = this.#child(this.#plan, `barrier ${stage}`, now(), { sequence, stage })
    this.#plan.barrier = { span, sequence }
  }

  #released(event: Event<'barrier.released'>): void {
    const { sequence, term, leader, policy, members, excluded, unilateral, waitedMs } = event
    const figures = { sequence, term, leader, policy, unilateral, waited_ms: waitedMs }
    const names = { members: [...members], excluded: excluded.map(({ name, reason }) => `${name} (${reason})`) }
    this.#endBarrier('released', sequence, { ...figures, ...names })
  }

  #aborted({ sequence, term, leader, reason }: Event<'barrier.aborted'>): void {
    this.#endBarrier('aborted', sequence, { sequence, term, leader, reason })
  }

  /** If this peer didn't wait at the barrier, there is no span: add an event to the plan's span. */
  #endBarrier(outcome: 'released' | 'aborted', sequence: number, attributes: Attributes): void {
    const plan = this.#plan
    if (plan === null) return
    const waited = plan.barrier?.sequence === sequence ? plan.barrier.span : null
    if (waited === null) {
      plan.span.addEvent(`barrier.${outcome}`, prefixed(attributes), now())
      return
    }
    waited.set(prefixed({ outcome, ...attributes }))
    if (outcome === 'aborted') waited.fail(String(attributes.reason ?? ''))
    waited.end(now())
    plan.barrier = null
  }

  #finished({ plan: number, status, exit, reason, unilateral }: Event<'run.finished'>): void {
    const plan = this.#plan
    if (plan === null || plan.common['paceline.plan'] !== number) return
    plan.stage?.span.end(now())
    plan.barrier?.span.end(now())
    for (const span of plan.root.isOwn ? [plan.span, plan.run] : [plan.span]) {
      span.set(prefixed({ status, exit, unilateral }))
      if (status !== 'completed') span.fail(reason)
      span.end(now())
    }
    this.#plan = null
  }

  #child({ span, common }: OpenPlan, name: string, start: number, attributes: Attributes): Span {
    return span.child(name, start, { ...common, ...prefixed(attributes) })
  }
}

function prefixed(attributes: Attributes): Attributes {
  return Object.fromEntries(Object.entries(attributes).map(([name, value]) => [`paceline.${name}`, value]))
}
