/** Refuses a `--set` without effect, and says which stages the others don't reach. Pure. */

import { listed } from '../../shared/format.ts'
import { mayBeList } from '../../shared/quantities.ts'
import { printable } from '../../shared/width.ts'
import { planSchema, stageKeys } from '../keys/schema.ts'
import { variablesOf } from '../kinds/mod.ts'
import { servicesIn, storeKeys } from '../language/object-storage.ts'
import { startsWith, valueAt } from '../language/plain-values.ts'
import { knownKeysOf } from '../language/schema-walk.ts'
import { setFlag } from '../language/set-flag.ts'
import { PlanSource } from '../language/source.ts'
import type { Notice, Plan } from '../types.ts'
import { type Experiment, effectOf, planWith, worksIn } from './effect.ts'
import { keyOf, pathsOf } from './key-paths.ts'
import { suggestPossibleKey, suggestWrittenKey } from './meant-keys.ts'
import { settingsOfMove } from './other-places.ts'
import { refusal, type Setting, withSettings } from './settings.ts'

/** Stages take these from the top of the plan, unless they have their own. */
const INHERITED = ['duration', 'concurrency', 'threads', 'warmup_period', 'workload', 'io_rate', 'barrier']
const OF_OBJECT_STORAGE = [...Object.keys(storeKeys), 'checksum']
/** Keys that end a stage in place of a duration. */
const ENDS = [['epochs'], ['expected_tasks'], ['count'], ['until_steady', 'round'], ['log']]
const NAMES_MAX = 12

/**
 * Throws PlanError if a `--set` has no effect on the plan. Otherwise returns notices, such as about stages that a setting doesn't change.
 * Stages that flags leave out count too, so that the same settings work with --prepare-only, --skip-prepare and --cleanup-run.
 */
export function checkEffects(experiment: Experiment): Notice[] {
  const { original, settings } = experiment
  const changed = withSettings(original, settings)
  const plan = planWith(experiment, settings)
  if (plan === null) return []

  const demanded = settingsOfMove(experiment)
  const reaches = settings.map((setting) => {
    const { hasEffect, unreached } = effectOf(experiment, plan, setting)
    checkNotReplaced(setting, settings)

    const why = knownReason(setting, plan, changed) ?? (hasEffect ? undefined : "has no effect on this plan's work")
    if (why !== undefined && !demanded.includes(setting)) throw refusal(setting.key, why, adviceOn(changed, setting))
    return { setting, unreached }
  })

  const notes = reaches.flatMap(({ setting, unreached }) => {
    const alike = reaches.filter((other) => other.setting.parts.at(-1) === setting.parts.at(-1))
    const left = unreached.filter((name) => alike.every((other) => other.unreached.includes(name)))
    return [
      ...noteOnStages(changed, setting, left),
      ...noteOnOverrides(changed, setting, settings),
      ...noteOnVariable(plan, setting),
      ...noteOnComma(changed, setting),
    ].map((note) => `--set ${setting.key}: ${note}`)
  })
  return notes.map((note) => ({ message: printable(note) }))
}

function checkNotReplaced(setting: Setting, all: readonly Setting[]): void {
  const later = all
    .slice(all.indexOf(setting) + 1)
    .find(({ changes }) => setting.changes.every(({ path }) => changes.some((one) => startsWith(path, one.path))))
  if (later === undefined) return

  throw refusal(setting.key, `has no effect, because a later --set ${later.key} replaces it`, 'Leave one out')
}

/** Some keys get into the work of agents, and still do nothing there. */
function knownReason({ parts, changes }: Setting, plan: Plan, values: unknown): string | undefined {
  const given = changes.filter(({ value }) => value !== undefined)
  if (given.length === 0) return undefined

  const ignored = knownKeysOf(planSchema, values).flatMap(({ path, meta }) =>
    typeof meta.ignored === 'string' ? { path, why: `is ignored: ${meta.ignored}` } : [],
  )
  const unused = [...ignored, ...plan.notices.flatMap((notice) => notice.unused ?? [])]
  const reasons = given.map(({ path }) => unused.find((one) => startsWith(path, one.path))?.why)
  if (!reasons.includes(undefined)) return reasons[0]

  if (!OF_OBJECT_STORAGE.includes(parts[0] ?? '')) return undefined
  const hasObjects = servicesIn(new PlanSource(plan.yaml, 'the plan')).length > 0
  return hasObjects ? undefined : 'has no effect: it is for object storage'
}

function adviceOn(plan: unknown, setting: Setting): string | undefined {
  const [first = ''] = setting.parts
  const own = setting.changes.map(({ path }) => path)
  const stage = own[0]?.slice(0, own[0].findIndex((key) => typeof key === 'number') + 1) ?? []

  const written = suggestWrittenKey(plan, setting, own, stage) ?? suggestWrittenKey(plan, setting, own)
  if (written !== undefined) return written
  if (Object.hasOwn(stageKeys, first)) return suggestPossibleKey(plan, setting, setting.parts)

  const ends = ENDS.flatMap((key) => [key, ['stages', '*', ...key]]).filter((key) =>
    pathsOf(plan, key).paths.some((path) => valueAt(plan, path) !== undefined),
  )
  if (first === 'duration' && ends.length > 0)
    return `Its length comes from ${listed(ends.map((key) => key.join('.')))}`

  const hasJobs = ['job', 'job_file'].some((key) => pathsOf(plan, ['stages', '*', key]).paths.length > 0)
  if (!hasJobs || !INHERITED.includes(first)) return undefined
  return `fio takes its load from the job: write a variable there, as in runtime=\${TIME}, and use ${setFlag('stages.NAME.env.TIME')}`
}

function noteOnStages(plan: unknown, { key, parts, text }: Setting, unreached: readonly string[]): string[] {
  if (unreached.length === 0) return []

  const [first = '', item, ofStage = ''] = parts
  const isOne = unreached.length === 1
  const stages = `${isOne ? 'stage' : 'stages'} ${listed(unreached, NAMES_MAX)}`

  if (first === 'stages' && item === '*' && parts.length === 3 && INHERITED.includes(ofStage)) {
    return [`doesn't change ${stages}. Stages without this key take the plan's: ${setFlag(ofStage, text)}`]
  }
  if (!INHERITED.includes(first)) return []

  const isWritten = pathsOf(plan, ['stages', '*', ...parts]).paths.length > 0
  const advice = isWritten ? `. To change that too, add ${setFlag(`stages.*.${key}`, text)}` : ''
  return [`${stages} ${isOne ? 'keeps its' : 'keep their'} own${advice}`]
}

/** Agents and workload entries can have their own value too. */
function noteOnOverrides(plan: unknown, { parts }: Setting, all: readonly Setting[]): string[] {
  if (![...INHERITED, ...OF_OBJECT_STORAGE].includes(parts[0] ?? '')) return []

  const keys = [
    ['distributed', 'agents', '*', `${parts[0]}_override`],
    ['distributed', 'agents', '*', ...parts],
    ['workload', '*', ...parts],
    ['stages', '*', 'workload', '*', ...parts],
  ]
  const changes = all.flatMap((setting) => setting.changes)
  const kept = keys
    .flatMap((key) => pathsOf(plan, key).paths)
    .filter((path) => !changes.some((one) => startsWith(path, one.path)))
    .map((path) => keyOf(plan, path))
  return kept.length === 0 ? [] : [`doesn't change ${listed(kept, NAMES_MAX)}`]
}

/** This may be a typing error, but fio and its libraries read variables too. */
function noteOnVariable(plan: Plan, { parts }: Setting): string[] {
  const [section, name = ''] = parts.slice(-2)
  if (section !== 'env') return []

  const jobs = plan.stages.flatMap((stage) => worksIn(plan, stage)).filter((work) => 'job' in work)
  const getting = jobs.filter(({ env }) => Object.hasOwn(env, name))
  const isUnused = getting.length > 0 && !getting.some(({ job }) => variablesOf(job).includes(name))
  return isUnused ? [`no fio job has \${${name}}`] : []
}

/** In the flags of `paceline load`, commas make a sweep. */
function noteOnComma(plan: unknown, { text, changes }: Setting): string[] {
  if (!mayBeList(text)) return []

  const isQuantity = knownKeysOf(planSchema, plan).some(
    ({ path, meta }) => meta.kind !== undefined && changes.some((one) => startsWith(path, one.path)),
  )
  const number = text.replaceAll(',', '')
  return isQuantity ? [`${text} is one value here, and not a list. Write ${number} to make that clear`] : []
}
