/** Lays out the iterations of all stages one after another, and gives each agent its work in them. */

import { isDeepStrictEqual } from 'node:util'
import { type BarrierSpec, barrierLimits, type StageSpec } from '../../barrier/mod.ts'
import { metricOf, type Outline, type StageOutline } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { OPERATIONS } from '../../work/operations.ts'
import type { StageWork } from '../../work/types.ts'
import type { WrittenPlan } from '../keys/schema.ts'
import { kinds, type PlanContext, variablesIn, type Whole } from '../kinds/mod.ts'
import { type AgentPlace, Places } from '../language/places.ts'
import { valueAt } from '../language/plain-values.ts'
import type { PlanSource } from '../language/source.ts'
import type { PrepareTemplate } from '../language/storage.ts'
import type { PlannedCommand, PlanStage } from '../types.ts'
import { resolveBarrier } from './barriers.ts'
import { countStageIterations, type Iteration, iterationsOf } from './iterations.ts'
import { PreparedSets } from './prepared-sets.ts'
import type { ParsedStage } from './read-stages.ts'
import { StepSets } from './step-sets.ts'

/** Stages that end like this have a fixed amount of work, for which one host may need hours more than another. */
const FIXED_WORK = ['tasks_done', 'duration_or_tasks', 'validation_passed']

/** Each iteration shows its whole command, in the announcement and in the results. */
const COMMAND_CHARS_MAX = 64 * 1024 * 1024

interface Scheduled extends Iteration {
  readonly stage: ParsedStage
  readonly sequence: number
}

/** Numbers the iterations of all stages in the order in which they run, and builds each agent's work in them, and the plan's outline. */
export class Schedule {
  readonly whole: Whole
  readonly preparedSets: PreparedSets
  readonly #plan: PlanContext
  readonly #all: readonly Scheduled[]
  /** As the plan has written them. */
  readonly #prepared: readonly PrepareTemplate[]
  readonly #sets: StepSets
  /** Stages are asked for the work of one member after another, with the same list of members each time. */
  readonly #places = new WeakMap<readonly string[], { all: Places; byAgent: Map<string, AgentPlace> }>()
  /** The lists with one member. */
  readonly #singles = new Map<string, readonly string[]>()
  /** Every validation stage asks for the same needs. */
  readonly #needs = new WeakMap<AgentPlace, ReturnType<Whole['needs']>>()

  /** `stages`: those that run. `written`: also the skipped ones. */
  constructor(source: PlanSource, plan: PlanContext, stages: readonly ParsedStage[], written: readonly ParsedStage[]) {
    const { stagesMax } = barrierLimits
    const count = sum(stages, ({ parts, repeats }) => countStageIterations(parts, repeats))
    if (count > stagesMax) {
      source.problem([], `this plan has ${count} stages with all its steps and runs; at most ${stagesMax} are possible`)
    }
    const isTooLong = count <= stagesMax && commandCharsOf(source, plan, stages) > COMMAND_CHARS_MAX
    if (isTooLong) {
      const limit = `more than ${COMMAND_CHARS_MAX} characters with all its steps and runs`
      source.problem([], `the commands of this plan have ${limit}. Move long arguments into files`)
    }
    this.#all = (count > stagesMax || isTooLong ? [] : stages)
      .flatMap((stage) => [...iterationsOf(stage.name, stage.parts, stage.repeats)].map((one) => ({ ...one, stage })))
      .map((one, at) => ({ ...one, sequence: at + 1 }))
    this.#plan = plan

    const prepared = written.flatMap(({ prepares }) => prepares ?? [])
    this.#prepared = [...new Set(prepared.length === 0 && plan.prepare !== null ? [plan.prepare] : prepared)]
    this.#sets = new StepSets(source, plan, written, this.#prepared)
    const createdBy = (prepare: PrepareTemplate): PrepareTemplate[] => this.#sets.createdBy(prepare)

    // Without stages that prepare or put, the plan's sections say what an earlier run has left.
    const ops = written.some((stage) => stage.ops !== undefined)
      ? written.flatMap(({ ops }) => ops ?? [])
      : plan.workload
    this.whole = {
      prepared: this.#prepared.flatMap(createdBy),
      createdBy,
      prepares: [...new Set(stages.flatMap(({ prepares }) => prepares ?? []))].flatMap(createdBy),
      ops: [...new Set(stages.flatMap(({ ops }) => ops ?? []))],
      entries: [...new Set(ops)],
      puts: [...new Set(ops)].filter(({ op }) => OPERATIONS[op.op].does === 'create'),
      mayPut: written.flatMap(({ mayPut }) => mayPut ?? []),
      cleans: stages.some(({ cleans }) => cleans),
      cleansEarlierRun: stages.every(({ ops, prepares, mayPut }) => (ops ?? prepares ?? mayPut) === undefined),
      needs: (place) => {
        const all =
          this.#needs.get(place) ??
          this.#all.flatMap((one) => {
            const needs = kinds[one.stage.type].needs?.(this.#workOf(one, place), place)
            const { before, during, common } = one.stage
            const timed = [...before, ...during]
            return needs === undefined && timed.length === 0 ? [] : { ...needs, optional: common.optional, timed }
          })
        this.#needs.set(place, all)
        return all
      },
    }
    this.preparedSets = new PreparedSets(plan, this.whole, stages, written)
  }

  stageAt(sequence: number): ParsedStage | undefined {
    return this.#all[sequence - 1]?.stage
  }

  /** Returns an agent's target, endpoints and own settings among these members. By default, it is the only member. */
  placeOf(agent: string, members: readonly string[] = this.#alone(agent)): AgentPlace {
    const places = this.#places.get(members) ?? {
      all: new Places(this.#plan, members),
      byAgent: new Map<string, AgentPlace>(),
    }
    this.#places.set(members, places)
    return places.byAgent.getOrInsertComputed(agent, () => places.all.placeOf(agent))
  }

  #alone(agent: string): readonly string[] {
    return this.#singles.getOrInsert(agent, [agent])
  }

  /** The work of an agent in each iteration of a stage. */
  worksOf(stage: ParsedStage, agent: string): StageWork[] {
    const place = this.placeOf(agent)
    return this.#all.filter((one) => one.stage === stage).map((one) => this.#workOf(one, place))
  }

  #workOf({ stage, of, steps, repeat, role, durationMs }: Scheduled, place: AgentPlace, rate?: number): StageWork {
    return of.work({
      plan: this.#plan,
      whole: this.whole,
      prepared: this.#sets.seenIn(stage, bySetting(steps).size),
      exists: this.preparedSets.existingBefore(stage, place),
      place: inTurnOfEndpoint(place, stage, steps),
      steps: bySetting(steps),
      ...(stage.repeats.stopWhen?.searchFrom === undefined ? {} : { searched: rate ?? null }),
      mayOverload: stage.repeats.mayOverload,
      isPeak: stage.repeats.isPeak,
      number: repeat?.number ?? 1,
      isSetup: role === 'setup',
      durationMs,
    })
  }

  /** Returns all iterations as agents run them, each with its barrier, timeout and work. */
  iterations(written: WrittenPlan): PlanStage[] {
    return this.#all.map((one) => {
      const { stage, of, sequence, name, role } = one
      const barrier = barrierOf(one, written)
      const before = commandsBefore(one)
      return {
        position: sequence,
        type: stage.type,
        name,
        spec: {
          barrierName: `stage-${sequence}-${name}`,
          name,
          optional: stage.common.optional,
          barrier,
          ...(barrier.policy === 'majority' && boundOf(one)),
          ...(kinds[stage.type].isMadeUp && { isMadeUp: true }),
        },
        timeoutMs: role === 'setup' ? null : (of.timeoutMs?.(one.repeat?.number ?? 1) ?? stage.timeoutMs),
        workFor: (agent, members, rate) => this.#workOf(one, this.placeOf(agent, members), rate),
        dropsCache: role !== 'setup' && of.dropsCache === true,
        validates: stage.validates === true,
        ...(kinds[stage.type].isCommand && { isCommand: true }),
        ...(before.length > 0 && { before, waitsUntilArmed: true }),
        during: commandsOf(one),
        ...(of.isDelayed && { isDelayed: true }),
        ...(role !== 'setup' && (kinds[stage.type].waitsUntilArmed || of.isDelayed) && { waitsUntilArmed: true }),
        cleans: stage.cleans === true,
        expectedSeconds: secondsOf(one),
        ...(of.time?.warmupMs ? { warmupSeconds: of.time.warmupMs / 1000 } : {}),
        ...(of.time?.extraMs ? { extraSeconds: of.time.extraMs / 1000 } : {}),
        ...agentsOf(one),
        ...this.#choiceOf(one),
        stopWhen: stage.repeats.stopWhen,
      }
    })
  }

  /** Suspects are the agents that were slow in earlier stages with the same workload. */
  #choiceOf({ stage }: Scheduled): Pick<PlanStage, 'choice'> {
    const { choice } = stage.repeats
    if (choice === undefined) return {}
    const before = this.#all.slice(
      0,
      this.#all.findIndex((one) => one.stage === stage),
    )
    const alike = before.filter((one) => haveOneWorkload(one.stage, stage))
    const among = alike.map(({ sequence }) => sequence)
    return { choice: { from: before.length + 1, among, needsSuspect: choice === 'suspects' } }
  }

  /** Returns the stages as the user wrote them, with their limits and iterations. The descriptions of their work are still empty. */
  outline(written: WrittenPlan): Outline {
    const byStage = Map.groupBy(this.#all, ({ stage }) => stage)
    const stages = [...byStage].map(([stage, own]) => ({
      name: stage.name,
      type: stage.type,
      metrics: [...stage.metrics],
      steady: stage.repeats.rounds?.steady ?? null,
      ...kindOfSteps(stage),
      ...limitOf(stage),
      expect: [...stage.expect],
      ...(stage.limits.some((one, at) => one !== stage.expect[at]) && { limits: [...stage.limits] }),
      ...(stage.promises && { promises: [...stage.promises] }),
      ...(stage.common.requirement && { requirement: stage.common.requirement }),
      ...sameWorkloadOf(stage, [...byStage.keys()]),
      ...(stage.common.sweep && { sweep: stage.common.sweep }),
      iterations: own.map((one) => {
        const { sequence, name, part, steps, repeat, role } = one
        const { policy } = barrierOf(one, written)
        const actions = commandsOf(one).map(({ name, on, atMs }) => ({ name, on, atMs }))
        const shown = {
          expectedSeconds: secondsOf(one),
          ...(one.of.timesItself && role !== 'setup' && { timesItself: true }),
          isUneven: one.of.isUneven === true,
          description: '',
        }
        return { sequence, name, optional: stage.common.optional, policy, part, steps, repeat, role, actions, ...shown }
      }),
    }))
    return {
      name: written.name ?? '',
      madeBy: written.made_by ?? null,
      ...(written.source && { source: written.source }),
      stages,
    }
  }
}

function commandCharsOf(source: PlanSource, { agents }: PlanContext, stages: readonly ParsedStage[]): number {
  const ofAgent = Math.max(0, ...agents.map(({ env }) => JSON.stringify(env).length))
  return sum(stages, ({ type, keys, parts, repeats }) => {
    const own = ['command', 'args', 'env', 'before', 'during'].map((key) => valueAt(source.value, [...keys, key]))
    return countStageIterations(parts, repeats) * (JSON.stringify(own).length + (kinds[type].isCommand ? ofAgent : 0))
  })
}

function haveOneWorkload(one: ParsedStage, other: ParsedStage): boolean {
  return one.type === other.type && isDeepStrictEqual(one.ops, other.ops)
}

function sameWorkloadOf(stage: ParsedStage, all: readonly ParsedStage[]): Pick<StageOutline, 'sameWorkloadAs'> {
  const hasTurns = ({ repeats }: ParsedStage): boolean =>
    repeats.settings.some(({ setting }) => setting === 'agent' || setting === 'endpoint')
  if (stage.parts.length > 1 || !all.some((one) => hasTurns(one) && haveOneWorkload(one, stage))) return {}

  const first = all.find((one) => haveOneWorkload(one, stage)) ?? stage
  return { sameWorkloadAs: first.name }
}

function kindOfSteps({
  repeats,
  limits,
}: ParsedStage): Pick<StageOutline, 'stepKind' | 'hasErrorShare' | 'isPeak' | 'acceptsBusy'> {
  const { stepKind, mayOverload, isPeak, acceptsBusy } = repeats
  const hasErrorShare = (stepKind === 'search' || acceptsBusy) && !mayOverload
  // Refused operations are in no latency, so a step that refuses half of its load must not prove such a limit.
  const limitsLatency = limits.some(({ metric }) => metricOf(metric)?.unit === 'us')

  return {
    ...(stepKind !== null && { stepKind }),
    ...(hasErrorShare && { hasErrorShare }),
    ...(isPeak && { isPeak }),
    ...(acceptsBusy && !limitsLatency && { acceptsBusy }),
  }
}

function limitOf({ repeats: { stopWhen: rule } }: ParsedStage): Pick<StageOutline, 'limit' | 'mayStopEarly'> {
  if (rule === null) return {}
  if (rule.p99AboveMs === null) return { mayStopEarly: true }
  const limit = { p99Us: rule.p99AboveMs * 1000, isSearch: rule.searchFrom !== undefined }
  return { limit: rule.searchUnit === undefined ? limit : { ...limit, rateUnit: rule.searchUnit } }
}

function agentsOf({ steps }: Iteration): Pick<PlanStage, 'agents' | 'turn'> {
  const { agents, agent } = bySetting(steps)
  return agents !== undefined ? { agents: Number(agents) } : agent === undefined ? {} : { turn: agent }
}

function inTurnOfEndpoint(place: AgentPlace, { repeats }: ParsedStage, steps: Iteration['steps']): AgentPlace {
  const names = repeats.settings.find(({ setting }) => setting === 'endpoint')?.values
  return names === undefined ? place : { ...place, only: names.indexOf(bySetting(steps).endpoint ?? '') }
}

function secondsOf({ of, durationMs }: Scheduled): number | null {
  return durationMs === null ? null : (durationMs + (of.time?.warmupMs ?? 0)) / 1000
}

/** The commands of `during` run once in each step and each run of a stage: in its first part, and in the first of its rounds or epochs. */
function commandsOf({ stage, of, role, repeat, steps }: Scheduled): ParsedStage['during'] {
  const isFirst = of === stage.parts[0] && (repeat === null || repeat.word === 'run' || repeat.number === 1)
  if (!isFirst || role === 'setup') return []
  return withVariables(stage.during, steps)
}

/**
 * The commands of `before` run for each step, run and epoch of a stage: an epoch is the repeat of a single pass. Rounds are one load that
 * goes on until it is steady, so only the first has them. A later part works on what the first has left, unless only it is repeated,
 * or it has a set-up of its own, as a group of a fio job does.
 */
function commandsBefore({ stage, of, role, repeat, steps }: Scheduled): ParsedStage['before'] {
  const isRepeat = repeat?.word === 'run' || repeat?.word === 'epoch'
  const beginsPass = of === stage.parts[0] || of.setup !== undefined || (isRepeat && stage.repeats.rounds !== null)
  const isDue = beginsPass && (isRepeat || (repeat?.number ?? 1) === 1)
  return isDue && role !== 'setup' ? withVariables(stage.before, steps) : []
}

function withVariables(commands: readonly PlannedCommand[], steps: Iteration['steps']): PlannedCommand[] {
  return commands.map((one) => ({ ...one, env: { ...one.env, ...variablesIn(bySetting(steps)) } }))
}

function bySetting(steps: Iteration['steps']): Record<string, string> {
  return Object.fromEntries(steps.map(({ setting, value }) => [setting, value]))
}

function barrierOf({ stage, of, role, steps }: Scheduled, written: WrittenPlan): BarrierSpec {
  // In the turn of one agent, all others are ready at once. That doesn't make it a straggler.
  const isUneven = of.isUneven === true || 'agent' in bySetting(steps)
  const mayEndApart = isUneven || FIXED_WORK.includes(kinds[stage.type].completion)
  const barrier = resolveBarrier(written, stage.type, stage.common.barrier, mayEndApart ? 'never' : 'unless_working')
  // One agent may have more to set up. The others wait for it, however long it takes.
  return role === 'setup' ? { ...barrier, untimed: true } : barrier
}

/** What ends the work of an agent that is cut off: the common end, or else its lease. */
function boundOf(one: Scheduled): Pick<StageSpec, 'isLeased' | 'loadMs'> {
  if (kinds[one.stage.type].isExternal === true) return {}

  const seconds = secondsOf(one)
  return seconds === null || one.of.isCounted === true ? { isLeased: true } : { loadMs: 1000 * seconds }
}
