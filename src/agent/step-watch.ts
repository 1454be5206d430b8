/**
 * Decides which steps of a load curve, or rounds of a stage, are left out, and the rates of a search. It only reads reports that decisions contain, so all
 * members come to the same result, also under a new leader.
 */

import { isFinal, type ReleaseDecision, type StartDecision } from '../barrier/mod.ts'
import { describeOutside, type IterationOutline, outsideValues, type StageOutline } from '../criteria/mod.ts'
import { NEVER, type Plan, type PlanStage } from '../plan/mod.ts'
import {
  leftOutOf,
  medianOf,
  outsideOf,
  overloadIn,
  reasonToStop,
  type StepLoad,
  type StepRate,
  type StepRun,
  stepIn,
  stepLoadOf,
  stepRateOf,
  type Tried,
  wasCarried,
} from '../results/mod.ts'
import { decodeReport, ifReadable } from '../results/reports/stage-report.ts'
import { plural } from '../shared/format.ts'
import { sum } from '../shared/numbers.ts'
import { lowestRateOf, nextSearchRate } from './rate-search.ts'

interface Iteration extends IterationOutline, Pick<PlanStage, 'stopWhen' | 'agents'>, Pick<StageOutline, 'steady'> {
  /**
   * A key that all iterations of one curve share. `step` is the same for one of its steps, and `series` for the runs or rounds of that
   * step.
   */
  readonly curve: string
  readonly step: string
  readonly series: string
}

/** The rate of one agent, and how many have reported. */
type Rate = StepRate & { readonly agents?: number }

/** What one process has done in an iteration. `isCutShort`: the process was lost, left or was late, so this is only a part of its work. */
type ProcessLoad = StepLoad & { readonly name: string; readonly isCutShort: boolean }

/** A run of a step, and how many agents worked when it began. */
type Run = StepRun & { readonly agents: number }

/** A round in which no operation ended. It counts, or the rounds around it would look steady. */
const STANDSTILL: StepRate = { opsPerSecond: 0, p99Ns: Number.POSITIVE_INFINITY }

/**
 * Reads the agreed results of each iteration, and decides which later steps of a load curve or rounds of a stage are left out, and which
 * rate a search tries next.
 */
export class StepWatch {
  readonly #iterations: readonly Iteration[]
  /** By series: the rates of its iterations. By curve: those of its steps. */
  readonly #rates = new Map<string, readonly Rate[]>()
  /** The last iteration of a curve or a series that ended early, and why. */
  readonly #ended = new Map<string, { readonly sequence: number; readonly reason: string }>()
  /** The curves that have had a good step. */
  readonly #carried = new Set<string>()
  /** The number of members of each iteration, by its sequence. */
  readonly #members = new Map<number, number>()
  /** The runs of each series so far. */
  readonly #runs = new Map<string, readonly Run[]>()
  /** Names of the agents at the start. Their order says who works if only some do. */
  #order: readonly string[] = []
  /** The members that began the running iteration. */
  #began: StartDecision['members'] = []
  /** The number of members that begin the next iteration. */
  #nextMembers = 0
  /** The steps that each search has tried, by curve. `#searched` has the rate of each step but the first. */
  readonly #tried = new Map<string, readonly Tried[]>()
  readonly #searched = new Map<string, number>()

  constructor(
    { outline, stages }: Pick<Plan, 'outline' | 'stages'> = { outline: { name: '', stages: [] }, stages: [] },
  ) {
    this.#iterations = outline.stages.flatMap(({ iterations, steady }, at) =>
      iterations.map((one) => {
        const { stopWhen = null, agents = 0 } = stages[one.sequence - 1] ?? {}
        const curve = JSON.stringify([at, one.part, one.steps.slice(1)])
        const step = `${curve} ${JSON.stringify(one.steps[0])}`
        const rule = one.repeat?.word === 'round' ? steady : null
        return { ...one, stopWhen, agents, steady: rule, curve, step, series: `${step} ${one.repeat?.word}` }
      }),
    )
  }

  /**
   * Judges the iteration that a release ends, and remembers the members. Call it for the start and for each release, in order. `members`:
   * of the next iteration.
   */
  note(decision: StartDecision | ReleaseDecision, members: StartDecision['members'] = decision.members): void {
    const { sequence } = decision
    this.#nextMembers = members.length
    if (decision.kind !== 'start' && (this.mayEndAfter(sequence) || this.mayEndAfter(sequence + 1))) {
      const loads: ProcessLoad[] = []
      for (const report of decision.reports) {
        if (report.sequence !== sequence) continue

        const { load } = stepIn(report.payload)
        const known = isFinal(report) ? load : loadSoFarIn(report.payload)
        if (known !== undefined) loads.push({ ...known, name: report.name, isCutShort: !isFinal(report) })
      }
      this.#judge(decision, loads)
    }
    if (decision.kind === 'start') this.#order = members.map(({ name }) => name)
    this.#began = members
  }

  /**
   * Applies the rules of a finished iteration: ends its rounds if they are steady, and after the last run of a step ends the curve or
   * continues the search.
   */
  #judge(decision: ReleaseDecision, loads: readonly ProcessLoad[]): void {
    const { sequence } = decision
    const iteration = this.#iterations[sequence - 1]
    if (iteration === undefined || !this.mayEndAfter(sequence) || this.#endBefore(iteration) !== undefined) return
    const { stopWhen, steady, curve, step, series, steps, repeat } = iteration
    const isRound = steady !== null && this.reasonToSkip(sequence) === undefined
    const each = rateOfAgents(loads) ?? (isRound ? STANDSTILL : null)
    const runs = this.#add(series, each)
    if (steady !== null && each !== null && reasonToStop({ ...NEVER, steady }, runs) !== null) {
      this.#ended.set(series, { sequence, reason: `steady after ${repeat?.number} rounds` })
    }
    // A step is judged when all its runs are done. Without runs, its last rounds count.
    const goesOn = this.#iterations.slice(sequence).some((later) => later.step === step && !this.#endBefore(later))
    if (stopWhen == null || (this.reasonToSkip(sequence) !== undefined && stopWhen.searchFrom === undefined)) return
    const all = [...(this.#runs.get(series) ?? []), this.#runOf(decision, loads, iteration)]
    this.#runs.set(series, all)
    if (goesOn) return
    const counted = <T>(each: readonly T[]): T[] => each.slice(steady === null ? 0 : -steady.window)
    if (stopWhen.searchFrom !== undefined) {
      this.#search(iteration, decision, counted(all))
      return
    }

    const overload = this.#carried.has(curve) ? overloadIn(counted(all)) : null
    if (wasCarried(counted(all))) this.#carried.add(curve)

    const leftOut = stopWhen.p99AboveMs === null ? null : leftOutOf(counted(all), stopWhen.p99AboveMs * 1000)
    const rate = runs.length === 0 ? null : medianRate(counted(runs), steps[0]?.setting === 'agents')
    const ofRule = leftOut
      ? describeOutside(outsideValues(leftOut))
      : rate && reasonToStop(stopWhen, this.#add(curve, rate))
    const reason = overload === null ? ofRule : describeOutside(outsideValues(overload))
    if (reason !== null)
      this.#ended.set(curve, { sequence, reason: `${reason}, at ${steps[0]?.setting} ${steps[0]?.value}` })
  }

  #runOf(decision: ReleaseDecision, loads: readonly ProcessLoad[], iteration: Iteration): Run {
    const { sequence, excluded, reports } = decision
    const working = this.#order
      .filter((name) => this.#began.some((one) => one.name === name))
      .slice(0, iteration.agents || undefined)
    const workers = working.flatMap((name) => {
      const finals = reports.filter((one) => one.sequence === sequence && one.name === name && isFinal(one))
      const losses = excluded.filter((one) => one.name === name)
      const isBack = losses.length > 0 && losses.every(({ backAt = Number.NaN, dueAt = 0 }) => backAt <= dueAt)
      const steps = losses.length === 0 ? [] : finals.map(({ payload }) => stepIn(payload))
      const isPlanned = steps.some(({ killedBy, delayedBy }) => (killedBy ?? delayedBy) !== undefined)
      return isBack || isPlanned
        ? []
        : {
            name,
            isDone: finals[0]?.status === 'ok' && losses.every(({ backAt }) => backAt === undefined),
            hungMs: loads.findLast((load) => load.name === name)?.hungMs,
          }
    })
    const errors = sum(loads, (load) => load.errors ?? 0)
    const p99Ns = stepRateOf(loads)?.p99Ns
    return {
      p99Us: p99Ns === undefined ? null : p99Ns / 1000,
      errorShare: errors / (errors + sum(loads, ({ ops }) => ops)) || 0,
      hasOtherErrors: loads.some((load) => load.hasOtherErrors),
      exceedsErrorShare: loads.some((load) => load.exceedsErrorShare),
      isBelowRate: loads.some((load) => load.isBelowRate),
      workers,
      agents: working.length,
    }
  }

  /** Gives the next step of a search its rate, or ends the search. Call it when the last run of a step is decided. */
  #search(iteration: Iteration, { sequence, members, returned = [] }: ReleaseDecision, runs: readonly Run[]): void {
    const { curve, step, stopWhen } = iteration
    const isWithin = outsideOf(runs, (stopWhen?.p99AboveMs ?? 0) * 1000) === null
    const agents = workingIn(iteration, this.#nextMembers)
    // If an agent was lost, the storage surely carried the load of the others, and at most that of all.
    const stayed = workingIn(iteration, members.length - returned.length)
    const total = (this.rateOf(sequence) ?? 0) * (isWithin ? stayed : (runs[0]?.agents ?? agents))
    const tried = [...(this.#tried.get(curve) ?? []), { total, isWithin }]
    this.#tried.set(curve, tried)
    const later = this.#iterations.slice(sequence).filter((one) => one.curve === curve && one.step !== step)
    const next = nextSearchRate(
      tried,
      agents,
      new Set(later.map((one) => one.step)).size,
      lowestRateOf(stopWhen ?? NEVER),
    )
    const [following] = later
    if ('ended' in next) this.#ended.set(curve, { sequence, reason: next.ended })
    else if (following !== undefined) this.#searched.set(following.step, next.rate)
  }

  /** The rate of each agent in a step of a search. Null until the step before it is decided; undefined outside a search. */
  rateOf(sequence: number): number | null | undefined {
    const { curve, step = '', stopWhen } = this.#iterations[sequence - 1] ?? {}
    if (stopWhen?.searchFrom === undefined) return undefined
    const isFirst = this.#iterations.find((one) => one.curve === curve)?.step === step
    return isFirst ? stopWhen.searchFrom : (this.#searched.get(step) ?? null)
  }

  /** Appends a rate, unless it is null, to those of a series or a curve, and returns them all. */
  #add(key: string, rate: Rate | null): readonly Rate[] {
    const rates = [...(this.#rates.get(key) ?? []), ...(rate === null ? [] : [rate])]
    this.#rates.set(key, rates)
    return rates
  }

  /**
   * Returns why an iteration's series or curve ended before it; undefined if neither did. An agent that is late may ask about an iteration
   * that ran before its curve ended.
   */
  #endBefore({ sequence, series, curve }: Iteration): string | undefined {
    return [series, curve].map((key) => this.#ended.get(key)).find((end) => end && end.sequence < sequence)?.reason
  }

  /** Records how many members an iteration has. Call it when the stage is armed. If it is armed again, the last call counts. */
  noteMembers(sequence: number, count: number): void {
    this.#members.set(sequence, count)
  }

  /**
   * Tells whether a rule (`stop_when` or `until_steady`) reads this iteration's results, so that its curve or its rounds may end after it.
   */
  mayEndAfter(sequence: number): boolean {
    const { stopWhen = null, steady = null } = this.#iterations[sequence - 1] ?? {}
    return stopWhen !== null || steady !== null
  }

  /** Why an iteration is left out; undefined if it runs. */
  reasonToSkip(sequence: number): string | undefined {
    const iteration = this.#iterations[sequence - 1]
    const members = this.#members.get(sequence) ?? Number.POSITIVE_INFINITY
    if (members < (iteration?.agents ?? 0)) return `the run had only ${plural(members, 'agent')}`
    return iteration && this.#endBefore(iteration)
  }
}

/**
 * Computes the load of an edition from its result. Editions don't carry their load beside the result, because that would double their size.
 */
function loadSoFarIn(payload: string): StepLoad | undefined {
  const result = ifReadable(decodeReport, payload)?.result
  return result && stepLoadOf(result)
}

/**
 * Returns the mean rate of one agent, with the latencies of all processes, as in the results. The rate leaves out agents that didn't reach
 * the end: if one of three is lost halfway, the storage hasn't become a sixth slower, and the curve must go on.
 */
function rateOfAgents(loads: readonly ProcessLoad[]): Rate | null {
  const all = stepRateOf(loads)
  if (all === null) return null

  const byAgent = [...Map.groupBy(loads, ({ name }) => name).values()]
  const finished = byAgent.filter((own) => own.some(({ isCutShort }) => !isCutShort))
  const counted = finished.length > 0 ? finished : byAgent
  const ops = sum(counted.flat(), (load) => load.ops)
  const seconds = Math.max(...counted.map((own) => sum(own, (load) => load.seconds)))
  return { ...all, opsPerSecond: ops === 0 ? 0 : ops / seconds / counted.length, agents: counted.length }
}

/** Returns how many of the members work in an iteration. With `steps: { agents }`, only some do. */
function workingIn({ agents }: Iteration, members: number): number {
  return Math.min(agents || members, members)
}

/**
 * Returns the medians of a step's runs. Accelerators must be busy in every run, so their lowest share counts. `isTotal`: the number of
 * agents is the setting, so the rate of all of them must grow, not that of each.
 */
function medianRate(runs: readonly Rate[], isTotal: boolean): StepRate {
  const busy = runs.flatMap((run) => run.busy ?? [])
  return {
    opsPerSecond: medianOf(runs.map(({ opsPerSecond, agents = 1 }) => opsPerSecond * (isTotal ? agents : 1))),
    meanBytes: medianOf(runs.map(({ meanBytes = 0 }) => meanBytes)),
    p99Ns: medianOf(runs.map(({ p99Ns }) => p99Ns)),
    ...(busy.length === 0 ? {} : { busy: Math.min(...busy) }),
  }
}
