/** Turns the iterations of a plan into this agent's work, in the forms that the engine takes. */

import type { Member, PeerId, StageReport, StartDecision } from '../barrier/mod.ts'
import { now, type ReleasedStage } from '../io/mod.ts'
import type { Plan, PlanStage } from '../plan/mod.ts'
import type { PlanObjects } from '../plan/types.ts'
import { attemptsBefore, firstSequenceOf, noteOf, pastOf } from '../results/mod.ts'
import { decodeReport, ifReadable } from '../results/reports/stage-report.ts'
import type { Attempt } from '../work/attempts.ts'
import type { Interruption } from '../work/inventory/interruption.ts'
import type { PastStage, Resumption, StageContext, StageWork, ValidationWork } from '../work/types.ts'
import { attemptsOf, formerStorageOf, interruptionOf, validationForRest } from './earlier-attempts.ts'
import { ownAbout } from './own-about.ts'
import { type Beginning, FIRST_PROCESSES, type PlanCourse } from './plan-course.ts'

/** This agent's part in one iteration. */
export interface OwnPart {
  readonly planned: PlanStage
  readonly work: StageWork
  readonly context: StageContext
}

/** One agent in one run of a plan. */
export interface Participant {
  readonly runId: string
  readonly start: StartDecision
  readonly agent: string
  readonly course: PlanCourse
  /** Whether another peer runs on this host. */
  readonly sharesHost: (peer: PeerId) => boolean
}

export class OwnParts {
  /** The plan as this host runs it: see `planWithUnits`. */
  readonly plan: Plan
  /** The work of each iteration, if all agents take part. */
  readonly works: readonly StageWork[]
  readonly #self: Participant
  /** All attempts of a resumed plan, including this one. Empty unless the plan was resumed. */
  readonly #attempts: readonly Attempt[]

  constructor(plan: Plan, self: Participant) {
    this.plan = plan
    this.works = plan.stages.map((stage) => stage.workFor(self.agent))
    this.#self = self
    this.#attempts = attemptsOf(self.start, this.works)
  }

  /** Returns what this agent does in an iteration with these members. `incarnations`: how often each agent has been restarted. */
  partIn(sequence: number, unordered = this.#self.start.members, incarnations = FIRST_PROCESSES): OwnPart {
    const { plan } = this
    const { runId, start, agent, course, sharesHost } = this.#self
    const planned = plan.stages[sequence - 1]
    if (planned === undefined) throw new Error(`The plan has no stage ${sequence}`)

    const members = course.inOrder(unordered)
    const names = members.map(({ name }) => name)
    const agentIndex = names.indexOf(agent)
    // The cleanup of an earlier run also inherits from the agents of that run that it lacks.
    const all = new Set([...start.members.map(({ name }) => name), ...(plan.outline.removal?.needs ?? [])])
    const gone = [...all].filter((name) => !names.includes(name))
    // The members take over the objects of the gone agents in rotation.
    const heirOf = gone.filter((_, at) => at % names.length === agentIndex)
    // In a turn, one agent works alone. `turn` is its name, null until it is chosen, and undefined in any other stage.
    const turn = course.turns.agentIn(sequence)
    const workingTogether = turn === undefined ? members.slice(0, planned.agents) : []
    const { policy } = planned.spec.barrier

    const context = {
      run: plan.cleanupRun ?? runId,
      plan: start.plan.number,
      stage: planned.name,
      sequence,
      agent,
      agentIndex,
      agents: names,
      incarnation: incarnations[agent] ?? 0,
      incarnations,
      ...(planned.agents === undefined ? {} : { working: planned.agents }),
      ...(turn === undefined ? {} : { turnOf: turn ?? agent }),
      agentsOnHost: 1 + workingTogether.filter(({ peer }) => sharesHost(peer)).length,
      gone,
      heirOf,
      unfinished: course.unfinishedBefore(sequence),
      mayFallBehind: names.length > 1 && policy !== 'all_or_nothing',
      isNewRun: noteOf(start.spec)?.origin.isNewRun === true,
      ...(this.#attempts.length > 0 && { attempts: this.#attempts }),
      // Depends only on the plan, so that a repeated run makes the same random choices.
      seed: Number.parseInt(plan.shownHash.slice(0, 8), 16),
      targets: plan.targetsFor(agent),
    }

    // An agent that was away must still learn who shared its places.
    const work = planned.workFor(agent, agentIndex < 0 ? [...names, agent] : names, course.searchedRate(sequence))
    if (!planned.validates) return { planned, work, context }

    // A validation checks the work of all stages. Under `best_effort` it doesn't look for other agents, because it doesn't depend on them.
    const checks = { works: plan.stages.map((one) => one.workFor(agent, names)), isAlone: policy === 'best_effort' }
    return { planned, work: { ...work, ...checks }, context }
  }

  /** Returns this agent's part in a stage that is released, with the processes that began it. */
  begunPartIn(sequence: number, members: readonly Member[]): OwnPart {
    return this.partIn(sequence, members, this.#self.course.incarnationsAt(sequence))
  }

  /** Returns a released stage for the inventory: undefined if its release isn't known, null if it was left out. See `Released`. */
  released(sequence: number): ReleasedStage | null | undefined {
    const { course } = this.#self
    const release = course.releases.take(sequence)
    if (release === undefined) return undefined
    if (course.reasonToSkip(sequence) !== undefined) return null

    const { members, ...outcome } = release
    const { work, context } = this.begunPartIn(sequence, members)
    return { work, context, ...outcome }
  }

  /** Returns the stages that ran before this process was admitted, from the decisions that began them. `offsetMs`: leader's clock minus ours. */
  pastStages(beginnings: readonly Beginning[], finalReports: readonly StageReport[], offsetMs: number): PastStage[] {
    const { agent, course } = this.#self
    const reports = new Map(finalReports.filter(({ name }) => name === agent).map((one) => [one.sequence, one]))
    return beginnings.flatMap(({ sequence: barrier, members, startAt }) => {
      const sequence = barrier + 1
      if (course.reasonToSkip(sequence) !== undefined) return []

      const own = reports.get(sequence)
      const { work, context } = this.begunPartIn(sequence, members)
      const ownResult = () => (own && ifReadable(decodeReport, own.payload)?.result) ?? null
      return {
        work,
        context,
        startAt: Math.min(now(), startAt - offsetMs),
        isFinished: own?.status === 'ok',
        ownResult,
      }
    })
  }

  /** Returns, for each earlier attempt, the stages that it had begun when it ended. */
  interruptions(): Interruption<OwnPart>[] {
    const { start, course } = this.#self
    return attemptsBefore(start.spec).map((ended, at) => {
      const attempts = this.#attempts.slice(0, at + 1)

      return interruptionOf(ended, attempts[at] as Attempt, (sequence) => {
        if (sequence > this.plan.stages.length || course.reasonToSkip(sequence) !== undefined) return null
        const part = this.partIn(sequence)
        return { ...part, context: { ...part.context, attempts } }
      })
    })
  }

  /** Returns what this attempt of a resumed plan checks before its first stage. */
  resumption(): Resumption {
    const { stages, objects } = this.plan
    const { start, agent } = this.#self
    const finished = firstSequenceOf(start.spec) - 1
    const later = stages.slice(finished).map(({ position }) => this.partIn(position))

    const validated = stages.slice(0, finished).findLast(({ validates }) => validates)
    const whole = validated && (this.partIn(validated.position).work as ValidationWork)
    const works = later.map(({ work }) => work)
    const validation = whole === undefined ? null : validationForRest(whole, works)

    const names = start.members.map(({ name }) => name)
    const cleanup = (objects as PlanObjects).cleanupFor(agent, names)
    return { later, validation, cleanup, ...formerStorageOf(agent, ownAbout().host, pastOf(start.spec)) }
  }
}
