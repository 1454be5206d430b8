/**
 * Decides which steps of a load curve, or rounds of a stage, are left out, and the rates of a search. It only reads reports that decisions
 * contain, so all members come to the same result, also under a new leader.
 *
 * A curve has steps, such as one for each concurrency. Each step has a series of iterations: its runs, or its rounds. Three rules read them:
 * - `until_steady` ends a series of rounds when their rates are steady (`#judgeRound`).
 * - `stop_when` ends a curve after a step, such as one whose latency is too high (`judgeStep`).
 * - A search chooses the rate of its next step from the steps so far, or ends (`#search`).
 */

import { isFinal, type ReleaseDecision, type StartDecision } from '../barrier/mod.ts'
import { describeOutside, type IterationOutline, outsideValues, type StageOutline } from '../criteria/mod.ts'
import { NEVER, type Plan, type PlanStage, type StopRule } from '../plan/mod.ts'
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

/** The last iteration of a curve or a series that has ended early, and why. */
interface End {
  readonly sequence: number
  readonly reason: string
}

class Curve {
  /** Of its steps so far. */
  readonly rates: Rate[] = []
  /** The steps that a search has tried. */
  readonly tried: Tried[] = []
  /** The storage has carried one of its steps. Only after that does an overload end the curve. */
  hasGoodStep = false
  end: End | undefined
}

class Series {
  /** Of its iterations so far. */
  readonly rates: Rate[] = []
  readonly runs: Run[] = []
  end: End | undefined
}

/** `agents`: how many agents work in it; 0 for all. `steady`: null unless it is a round. */
interface Iteration extends IterationOutline, Pick<PlanStage, 'stopWhen' | 'agents'>, Pick<StageOutline, 'steady'> {
  readonly curve: Curve
  readonly series: Series
  /** A key that all iterations of one step share. */
  readonly step: string
}

type SteadyRule = NonNullable<Iteration['steady']>
/** The rate of one agent, and how many have reported. */
type Rate = StepRate & { readonly agents?: number }

/** What one process has done in an iteration. `isCutShort`: the process was lost, left or was late, so this is only a part of its work. */
type ProcessLoad = StepLoad & { readonly name: string; readonly isCutShort: boolean }

/** A run of a step, and how many agents worked when it began. */
type Run = StepRun & { readonly agents: number }

/** A round in which no operation ended. It counts, or the rounds around it would look steady. */
const STANDSTILL: StepRate = { opsPerSecond: 0, p99Ns: Number.POSITIVE_INFINITY }

export class StepWatch {
  readonly #iterations: readonly Iteration[]
  /** The number of members of each iteration, by its sequence. */
  readonly #memberCounts = new Map<number, number>()
  /** Names of the agents at the start. Their order says who works if only some do. */
  #roster: readonly string[] = []
  /** The members that began the running iteration. */
  #beganWith: StartDecision['members'] = []
  /** The number of members that begin the next iteration. */
  #nextMemberCount = 0
  /** The rate that a search has chosen for each step but its first, by `Iteration.step`. */
  readonly #searchedRates = new Map<string, number>()

  constructor(
    { outline, stages }: Pick<Plan, 'outline' | 'stages'> = { outline: { name: '', stages: [] }, stages: [] },
  ) {
    const curves = new Map<string, Curve>()
    const allSeries = new Map<string, Series>()
    this.#iterations = outline.stages.flatMap(({ iterations, steady }, at) =>
      iterations.map((one) => {
        const { stopWhen = null, agents = 0 } = stages[one.sequence - 1] ?? {}
        // The first setting changes along a curve. Each combination of the other settings has a curve of its own.
        const [ownSetting, ...otherSettings] = one.steps
        const curveKey = JSON.stringify([at, one.part, otherSettings])
        const step = `${curveKey} ${JSON.stringify(ownSetting)}`
        const curve = curves.getOrInsert(curveKey, new Curve())
        const series = allSeries.getOrInsert(`${step} ${one.repeat?.word}`, new Series())
        return { ...one, stopWhen, agents, steady: one.repeat?.word === 'round' ? steady : null, curve, step, series }
      }),
    )
  }

  /**
   * Judges the iteration that a release ends, and remembers the members. Call it for the start and for each release, in order. `members`:
   * of the next iteration.
   */
  note(decision: StartDecision | ReleaseDecision, members: StartDecision['members'] = decision.members): void {
    this.#nextMemberCount = members.length
    if (decision.kind === 'start') this.#roster = members.map(({ name }) => name)
    else if (this.mayEndAfter(decision.sequence)) this.#judge(decision)
    this.#beganWith = members
  }

  /** Applies the three rules to a finished iteration. Those for steps only act after a step's last run. */
  #judge(decision: ReleaseDecision): void {
    const { sequence } = decision
    const iteration = this.#iterations[sequence - 1]
    if (iteration === undefined || endBefore(iteration) !== undefined) return
    const { stopWhen, step, series } = iteration
    const loads = loadsIn(decision)

    if (iteration.steady === null) {
      const rate = rateOfAgents(loads)
      if (rate !== null) series.rates.push(rate)
    } else this.#judgeRound(iteration, iteration.steady, loads)

    if (stopWhen == null) return
    const isSearch = stopWhen.searchFrom !== undefined
    if (!isSearch && this.reasonToSkip(sequence) !== undefined) return
    series.runs.push(this.#runOf(decision, loads, iteration))

    const stepGoesOn = this.#iterations.slice(sequence).some((later) => later.step === step && !endBefore(later))
    if (stepGoesOn) return
    if (isSearch) this.#search(iteration, decision, countedIn(iteration, series.runs))
    else judgeStep(iteration, stopWhen)
  }

  /** Records the rate of a round, and ends the series if its last rounds are steady. */
  #judgeRound({ sequence, series, repeat }: Iteration, steady: SteadyRule, loads: readonly ProcessLoad[]): void {
    const hasRun = this.reasonToSkip(sequence) === undefined
    const rate = rateOfAgents(loads) ?? (hasRun ? STANDSTILL : null)
    if (rate === null) return

    series.rates.push(rate)
    const isSteady = reasonToStop({ ...NEVER, steady }, series.rates) !== null
    if (isSteady) series.end = { sequence, reason: `steady after ${repeat?.number} rounds` }
  }

  /** Describes a finished iteration as the results do. Agents that were back in time, or that a planned fault has hit, don't count as workers. */
  #runOf(decision: ReleaseDecision, loads: readonly ProcessLoad[], iteration: Iteration): Run {
    const { sequence, excluded, reports } = decision
    const working = this.#roster
      .filter((name) => this.#beganWith.some((one) => one.name === name))
      .slice(0, iteration.agents || undefined)
    const workers = working.flatMap((name) => {
      const finals = reports.filter((one) => one.sequence === sequence && one.name === name && isFinal(one))
      const losses = excluded.filter((one) => one.name === name)
      const isBackInTime =
        losses.length > 0 && losses.every(({ backAt, dueAt = 0 }) => backAt !== undefined && backAt <= dueAt)
      const ownReports = losses.length === 0 ? [] : finals.map(({ payload }) => stepIn(payload))
      const hadPlannedFault = ownReports.some(({ killedBy, delayedBy }) => (killedBy ?? delayedBy) !== undefined)
      if (isBackInTime || hadPlannedFault) return []

      const isDone = finals[0]?.status === 'ok' && losses.every(({ backAt }) => backAt === undefined)
      return { name, isDone, hungMs: loads.findLast((load) => load.name === name)?.hungMs }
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
    // Whether the storage has carried this step within the limit on its p99.
    const isWithin = outsideOf(runs, (stopWhen?.p99AboveMs ?? 0) * 1000) === null
    const agents = workingIn(iteration, this.#nextMemberCount)
    // If an agent was lost, the storage surely carried the load of the others, and at most that of all.
    const stayed = workingIn(iteration, members.length - returned.length)
    const began = runs[0]?.agents ?? agents
    const total = (this.rateOf(sequence) ?? 0) * (isWithin ? stayed : began)
    curve.tried.push({ total, isWithin })

    const later = this.#iterations.slice(sequence).filter((one) => one.curve === curve && one.step !== step)
    const stepsLeft = new Set(later.map((one) => one.step)).size
    const next = nextSearchRate(curve.tried, agents, stepsLeft, lowestRateOf(stopWhen ?? NEVER))
    const [following] = later
    if ('ended' in next) curve.end = { sequence, reason: next.ended }
    else if (following !== undefined) this.#searchedRates.set(following.step, next.rate)
  }

  /** The rate of each agent in a step of a search. Null until the step before it is decided; undefined outside a search. */
  rateOf(sequence: number): number | null | undefined {
    const { curve, step = '', stopWhen } = this.#iterations[sequence - 1] ?? {}
    if (stopWhen?.searchFrom === undefined) return undefined
    const isFirst = this.#iterations.find((one) => one.curve === curve)?.step === step
    return isFirst ? stopWhen.searchFrom : (this.#searchedRates.get(step) ?? null)
  }

  /** Records how many members an iteration has. Call it when the stage is armed. If it is armed again, the last call counts. */
  noteMembers(sequence: number, count: number): void {
    this.#memberCounts.set(sequence, count)
  }

  /** Tells whether `stop_when` or `until_steady` reads this iteration's results, so that its curve or its rounds may end after it. */
  mayEndAfter(sequence: number): boolean {
    const { stopWhen = null, steady = null } = this.#iterations[sequence - 1] ?? {}
    return stopWhen !== null || steady !== null
  }

  /** Why an iteration is left out; undefined if it runs. */
  reasonToSkip(sequence: number): string | undefined {
    const iteration = this.#iterations[sequence - 1]
    const members = this.#memberCounts.get(sequence) ?? Number.POSITIVE_INFINITY
    if (members < (iteration?.agents ?? 0)) return `the run had only ${plural(members, 'agent')}`
    return iteration && endBefore(iteration)
  }
}

/**
 * Returns why an iteration's series or curve ended before it; undefined if neither did. An agent that is late may ask about an iteration
 * that ran before its curve ended.
 */
function endBefore({ sequence, series, curve }: Iteration): string | undefined {
  return [series.end, curve.end].find((end) => end !== undefined && end.sequence < sequence)?.reason
}

/** Ends a curve after this step if the storage was overloaded, or if a rule of `stop_when` says so. Call it after the step's last iteration. */
function judgeStep(iteration: Iteration, stopWhen: StopRule): void {
  const { sequence, curve, series, steps } = iteration
  const runs = countedIn(iteration, series.runs)
  const overload = curve.hasGoodStep ? overloadIn(runs) : null
  curve.hasGoodStep ||= wasCarried(runs)

  // If agents have hung or not finished, the step has no rate to compare.
  const lateAgents = stopWhen.p99AboveMs === null ? null : leftOutOf(runs, stopWhen.p99AboveMs * 1000)
  const hasRate = !lateAgents && series.rates.length > 0
  if (hasRate) curve.rates.push(medianRate(countedIn(iteration, series.rates), steps[0]?.setting === 'agents'))

  const outside = overload ?? lateAgents
  const ofRates = hasRate ? reasonToStop(stopWhen, curve.rates) : null
  const reason = outside ? describeOutside(outsideValues(outside)) : ofRates
  if (reason !== null) curve.end = { sequence, reason: `${reason}, at ${steps[0]?.setting} ${steps[0]?.value}` }
}

/** Returns the values that count for a step: those of all its runs, or of its last rounds. */
function countedIn<T>({ steady }: Iteration, values: readonly T[]): T[] {
  return values.slice(steady === null ? 0 : -steady.window)
}

/** Returns what each process has done in the iteration that a release ends. */
function loadsIn({ sequence, reports }: ReleaseDecision): ProcessLoad[] {
  return reports.flatMap((report) => {
    if (report.sequence !== sequence) return []
    const load = isFinal(report) ? stepIn(report.payload).load : loadSoFarIn(report.payload)
    return load === undefined ? [] : { ...load, name: report.name, isCutShort: !isFinal(report) }
  })
}

/** Computes the load of an edition from its result. Editions don't carry their load, because that would double their size. */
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
