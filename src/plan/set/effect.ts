/**
 * Finds out what a setting changes, by comparing the work of plans. So no list has to repeat which key overrides which.
 * Leaving the setting out isn't enough: `concurrency=16` is the default, and still decides. So other values are tried too.
 */

import { isDeepStrictEqual } from 'node:util'
import { planSchema } from '../keys/schema.ts'
import { PlanError } from '../language/errors.ts'
import type { JobFiles } from '../language/job-files.ts'
import { textsIn, valueAt, withValueAt } from '../language/plain-values.ts'
import { choicesOf, type Path, schemaAt } from '../language/schema-walk.ts'
import { parsePlan } from '../parse.ts'
import type { Plan, PlanStage } from '../types.ts'
import { localPeerNames, severalAgents } from '../wanted.ts'
import { type Setting, withSettings } from './settings.ts'

export interface Experiment {
  /** The values of the plan without any setting. */
  readonly original: unknown
  readonly settings: readonly Setting[]
  readonly jobFiles: JobFiles
}

export interface Effect {
  readonly hasEffect: boolean
  /** The measured stages whose work doesn't depend on the setting. */
  readonly unreached: readonly string[]
}

/** Each text of a list or mapping that is varied costs a reading of the plan. */
const VARIED_TEXTS_MAX = 4
/** For the steps of a search. */
const ANY_RATE = 100

/** Parses the original plan with only these settings of `--set` applied. Null if that plan isn't valid. */
export function planWith({ original, jobFiles }: Experiment, settings: readonly Setting[]): Plan | null {
  try {
    return parsePlan(JSON.stringify(withSettings(original, settings)), 'the plan', jobFiles)
  } catch (error) {
    if (error instanceof PlanError) return null
    throw error
  }
}

/** The work of an iteration, once for each group of agents with equal work. */
export function worksIn(plan: Plan, { workFor }: PlanStage): ReturnType<PlanStage['workFor']>[] {
  const members = localPeerNames(plan, severalAgents(plan))
  return plan.alike(members).map(([agent = '']) => workFor(agent, members, ANY_RATE))
}

/** Reduces a plan to its settings and the work of its stages, without its text. Plans that do the same give deeply equal values. */
export function behaviourOf(plan: Plan): { readonly settings: unknown; readonly stages: readonly unknown[] } {
  const { yaml, hash, shownHash, notices, objects, stages, ...rest } = plan
  const iterations = stages.map((one) => ({ ...one, workFor: worksIn(plan, one) }))

  return {
    settings: Object.entries(rest).filter(([, value]) => typeof value !== 'function'),
    stages: plan.outline.stages.map((stage) => stage.iterations.map(({ sequence }) => iterations[sequence - 1])),
  }
}

function countRefusals({ notices }: Plan): number {
  return notices.filter(({ refusal }) => refusal !== undefined).length
}

/**
 * Finds out whether one `--set` changes what the plan does, and which measured stages it doesn't change. It compares `plan`, which has all
 * settings, with the plans that lack this setting or have other values for it.
 */
export function effectOf(experiment: Experiment, plan: Plan, setting: Setting): Effect {
  const without = planWith(
    experiment,
    experiment.settings.filter((one) => one !== setting),
  )
  // A setting may also be what makes the plan valid, such as by removing a key that a run would refuse.
  if (without === null || countRefusals(without) > countRefusals(plan)) return { hasEffect: true, unreached: [] }

  const varied = variedPlans(experiment, setting)
  const actual = behaviourOf(plan)
  const others = [without, ...varied].map(behaviourOf)
  const differs = others.some((other) => !isDeepStrictEqual(other, actual))
  // No other value is known to be valid, so the key may well decide.
  if (!differs && varied.length === 0) return { hasEffect: true, unreached: [] }

  const isSame = (at: number): boolean => others.every(({ stages }) => isDeepStrictEqual(stages[at], actual.stages[at]))
  const stages = plan.outline.stages.map(({ name, metrics, iterations }, at) => {
    const { isCommand, cleans, validates } = plan.stages[(iterations[0]?.sequence ?? 0) - 1] ?? {}
    return { name, isLoad: metrics.length > 0 && !isCommand, isChore: cleans || validates, isReached: !isSame(at) }
  })
  const unreached = stages.filter(({ isLoad, isReached }) => isLoad && !isReached).map(({ name }) => name)

  // Cleanups take the plan's concurrency too, but a user who sets it means the load.
  const missesLoad = unreached.length > 0 && stages.every(({ isChore, isReached }) => isChore || !isReached)
  return { hasEffect: differs && !(setting.key === 'concurrency' && missesLoad), unreached }
}

/** The valid plans in which the setting has another value. */
function variedPlans(experiment: Experiment, setting: Setting): Plan[] {
  const { original, settings } = experiment
  const changed = withSettings(original, settings)
  const { path = [], value: own } = setting.changes[0] ?? {}
  const value = own ?? valueAt(original, path) ?? '1'

  const values = textsIn(value)
    .slice(0, VARIED_TEXTS_MAX)
    .flatMap(({ path: below, text }) =>
      otherTexts(changed, [...path, ...below], text).map((other) => withValueAt(value, below, other)),
    )

  return values.flatMap((other) => {
    const isOtherWord = (one: unknown): boolean => one === undefined && own !== undefined
    const changes = setting.changes.map((one) => (isOtherWord(one.value) ? one : { ...one, value: other }))
    return planWith(experiment, settings.with(settings.indexOf(setting), { ...setting, changes })) ?? []
  })
}

function otherTexts(plan: unknown, path: Path, text: string): readonly string[] {
  const schema = schemaAt(planSchema, plan, path)?.schema
  const choices = schema === undefined ? [] : choicesOf(schema)
  if (choices.length > 0) return choices.filter((choice) => choice !== text.toLowerCase())
  if (/^true$/i.test(text)) return ['false']
  if (/^false$/i.test(text)) return ['true']

  const [, number, unit] = /^([\d.]+)(.*)$/.exec(text) ?? []
  if (number === undefined) return [`${text}x`, '1']

  // Another key may cap the value on one side.
  const numbers = [2 * Number(number) || 1, Math.floor(Number(number) / 2)]
  return numbers.filter((other) => other > 0).map((other) => `${other}${unit}`)
}
