/** Refuses `--set target` if a part of the plan would still work somewhere else, such as in the old bucket. Pure. */

import { listed } from '../../shared/format.ts'
import { shortUri } from '../../shared/schemes.ts'
import { placeIn } from '../in-folder.ts'
import { fullPathsAmong } from '../keys/full-paths.ts'
import { planSchema } from '../keys/schema.ts'
import { jobDevices, jobLeaves } from '../kinds/fio/job-places.ts'
import { isNamedLikeTrace } from '../kinds/mod.ts'
import { startsWith, textsIn, valueAt } from '../language/plain-values.ts'
import { knownKeysOf, type Path } from '../language/schema-walk.ts'
import { setFlag } from '../language/set-flag.ts'
import { isRelative } from '../language/storage.ts'
import type { Plan } from '../types.ts'
import { type Experiment, planWith, worksIn } from './effect.ts'
import { keyOf, pathsOf } from './key-paths.ts'
import { refusal, type Setting, withSettings } from './settings.ts'

const PLACES_MAX = 8

const hasAny = (path: Path, keys: readonly string[]): boolean => keys.some((key) => path.includes(key))

/** Throws PlanError if `--set target` moves the plan, but a part of it would still use a location outside the new target. */
export function checkOtherPlaces(experiment: Experiment): void {
  const { original, settings } = experiment
  const changed = withSettings(original, settings)
  const target = valueAt(changed, ['target'])
  if (typeof target !== 'string' || target === valueAt(original, ['target'])) return

  const folder = `${placeIn(shortUri(target))}/`
  const setPaths = settings.flatMap(({ changes }) => changes.map(({ path }) => path))
  const others = placesIn(original, changed)
    .filter(({ path }) => !setPaths.some((one) => startsWith(path, one)))
    .filter(({ text }) => !`${placeIn(text)}/`.startsWith(folder))

  const [first] = others
  if (first !== undefined) {
    const places = new Set(others.map(({ path, text }) => `${keyOf(changed, path)} (${text})`))
    const advice = `Set them as well, as in ${setFlag(keyOf(changed, first.path))}`
    throw refusal('target', `the plan names other places too: ${listed([...places], PLACES_MAX)}`, advice)
  }

  const ofJobs = unmovedPlacesOfJobs(experiment).filter((place) => !` ${place}/`.includes(` ${folder}`))
  if (ofJobs.length > 0) {
    const advice = `Write directory=\${DIR} in the job, and use ${setFlag('stages.NAME.env.DIR')}`
    throw refusal('target', `fio doesn't use the target, and its job names other places: ${listed(ofJobs)}`, advice)
  }
}

/**
 * Returns the `--set` settings that move a plan to other storage: `--set target`, and those that change its other locations. Empty unless
 * there are both. `checkOtherPlaces` demands them, so they must not be refused for having no effect.
 */
export function settingsOfMove({ original, settings }: Experiment): Setting[] {
  const places = placesIn(original, original).filter(({ path }) => path[0] !== 'target')
  const ofPlaces = settings.filter(({ changes }) =>
    changes.some(({ path }) => places.some((place) => startsWith(place.path, path))),
  )

  const ofTarget = settings.find(({ key }) => key === 'target')
  return ofTarget === undefined || ofPlaces.length === 0 ? [] : [ofTarget, ...ofPlaces]
}

function placesIn(original: unknown, changed: unknown): { readonly path: Path; readonly text: string }[] {
  const uris = knownKeysOf(planSchema, changed).flatMap(({ path, value, meta }) => {
    if (meta.storage === undefined || typeof value !== 'string') return []
    return meta.storage === 'target' || !isRelative(value) ? { path, text: value } : []
  })

  // In a plan without a target, /data is a full path. A target would turn it into a path below itself.
  const fullPaths = fullPathsAmong(knownKeysOf(planSchema, original)).map(({ key, text }) => ({ path: key, text }))

  const ofLogs = pathsOf(changed, ['stages', '*', 'log']).paths.flatMap((log) => {
    const path = log.with(-1, 'target')
    const own = valueAt(changed, path)
    // A trace names no places, so it uses the plan's target.
    const hasBlocks = ['cache_blocks', 'block_size'].some((key) => valueAt(changed, log.with(-1, key)) !== undefined)
    const isTrace = hasBlocks || isNamedLikeTrace(String(valueAt(changed, log)))
    if (own === undefined && isTrace) return []

    return { path, text: String(own ?? 'the places in its log') }
  })

  const old = placeIn(String(valueAt(original, ['target']) ?? ''))
  const ofCommands = textsIn(changed)
    .filter(({ path, text }) => old !== '' && hasAny(path, ['command', 'args', 'env']) && text.includes(old))
    .map(({ path }) => ({ path, text: old }))

  return [...uris, ...fullPaths, ...ofLogs, ...ofCommands]
}

/** The places of fio jobs that are the same without the settings of jobs and variables. */
function unmovedPlacesOfJobs(experiment: Experiment): string[] {
  const { settings } = experiment
  const others = settings.filter(({ changes }) => !changes.some(({ path }) => hasAny(path, ['job', 'job_file', 'env'])))

  const before = placesOfJobs(planWith(experiment, others))
  return placesOfJobs(planWith(experiment, settings)).filter((place) => before.includes(place))
}

function placesOfJobs(plan: Plan | null): string[] {
  const works = plan?.stages.flatMap((stage) => worksIn(plan, stage)) ?? []
  const jobs = works.filter((work) => 'job' in work)
  return [...new Set(jobs.flatMap(({ job, env }) => [...jobLeaves(job, env), ...jobDevices(job, env)]))]
}
