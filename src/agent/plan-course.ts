/** What the decisions so far say about the course of a plan: its members, and the steps that come next. All members know the same. */

import {
  isFinal,
  type Member,
  type Output,
  type ReleaseDecision,
  type StageReport,
  type StartDecision,
} from '../barrier/mod.ts'
import type { Plan } from '../plan/mod.ts'
import { beginsAttempt } from '../results/mod.ts'
import { Releases } from './releases.ts'
import { StepWatch } from './step-watch.ts'
import { TurnWatch } from './turn-watch.ts'

/**
 * For each agent's name, how often another process has taken it over. Names such as `constructor` must not find anything, so it has no
 * prototype.
 */
export type Incarnations = Readonly<Record<string, number>>
export const FIRST_PROCESSES: Incarnations = Object.create(null)

/** A decision that begins a stage. */
export type Beginning = StartDecision | ReleaseDecision

/** The barrier core's order to run a stage that the members have released. */
export type RunStage = Extract<Output, { type: 'run_stage' }>

export class PlanCourse {
  readonly steps: StepWatch
  readonly turns: TurnWatch
  readonly releases: Releases
  /** As they are now. */
  incarnations = FIRST_PROCESSES
  /** Reports of replaced members that no release has repeated yet. */
  keptReports: readonly StageReport[] = []
  readonly #start: StartDecision
  /** As they were at the start of each stage, by its sequence. */
  readonly #incarnationsAt = new Map<number, Incarnations>()
  /** Members that had not finished a stage when it was released, by its sequence. */
  readonly #unfinished = new Map<number, readonly string[]>()

  /** `plan`: undefined if this version can't read it. */
  constructor(start: StartDecision, plan: Plan | undefined) {
    this.#start = start
    this.steps = new StepWatch(plan)
    this.turns = new TurnWatch(plan?.stages)
    this.releases = new Releases(start)
  }

  /** Records a decision, and returns it with the members that really began the next stage. A new attempt has members of its own. */
  note(agreed: Beginning): Beginning {
    const next = agreed.sequence + 1
    const members = beginsAttempt(this.#start.spec, next) ? this.#start.members : agreed.members
    this.steps.noteMembers(next, members.length)
    this.steps.note(agreed, members)
    this.turns.note({ ...agreed, members })
    this.#incarnationsAt.set(next, this.incarnations)
    this.keptReports = []

    if (agreed.kind === 'release') {
      this.#unfinished.set(agreed.sequence, unfinishedIn({ ...agreed, members }))
      this.releases.note(agreed, members)
    }
    return { ...agreed, members }
  }

  /** Records the processes that have come back, and keeps the reports of those that they replace. */
  noteChange({ returned = [], reports }: ReleaseDecision): void {
    const next = returned.map(({ name }) => [name, (this.incarnations[name] ?? 0) + 1])
    this.incarnations = Object.assign(Object.create(null), this.incarnations, Object.fromEntries(next))
    this.keptReports = [...this.keptReports, ...reports]
  }

  /** Undefined until the stage is released. */
  incarnationsAt(sequence: number): Incarnations | undefined {
    return this.#incarnationsAt.get(sequence)
  }

  /** Returns the members that begin a stage without having finished the one before. */
  unfinishedBefore(sequence: number): readonly string[] {
    return this.#unfinished.get(sequence - 1) ?? []
  }

  /** Sorts members as they were at the start of the plan. Shares go by position, so an agent that has come back takes its old share. */
  inOrder(members: readonly Member[]): Member[] {
    const byName = new Map(members.map((member) => [member.name, member]))
    return this.#start.members.flatMap(({ name }) => byName.get(name) ?? [])
  }

  /** Why a step of a load curve is left out; undefined if the stage runs. */
  reasonToSkip(sequence: number): string | undefined {
    return this.steps.reasonToSkip(sequence) ?? this.turns.reasonToSkip(sequence)
  }

  /** Returns the rate that a search has chosen for this step. Undefined if it isn't a step of a search, or its rate isn't decided yet. */
  searchedRate(sequence: number): number | undefined {
    return this.steps.rateOf(sequence) ?? undefined
  }

  /** Whether the load curve that the stage belongs to may end after it, or later turns depend on it. */
  mayEndAfter(sequence: number): boolean {
    return this.steps.mayEndAfter(sequence) || this.turns.isCompared(sequence)
  }
}

/**
 * Returns the names of the members that go on without having finished the released stage. Some policies keep members that were late or
 * failed, and a member that has come back may only have waited.
 */
function unfinishedIn({ sequence, members, ready, reports, returned = [] }: ReleaseDecision): string[] {
  const own = reports.filter((report) => report.sequence === sequence && isFinal(report))
  const failed = own.filter(({ status }) => status === 'failed').map(({ name }) => name)
  return members.flatMap(({ peer, name }) => {
    const isDone = returned.some((one) => one.peer === peer)
      ? own.some((report) => report.name === name && report.status === 'ok')
      : ready.includes(peer) && !failed.includes(name)
    return isDone ? [] : [name]
  })
}
