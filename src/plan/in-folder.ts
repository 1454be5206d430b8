/** Moves a plan into a new folder of the storage under test, and makes sure that it names no other place. */

import { isRemote } from '../shared/uri.ts'
import { printable } from '../shared/width.ts'
import { withChanges } from './changes.ts'
import { checkPlan } from './keys/check-keys.ts'
import { kinds, type StageType } from './kinds/mod.ts'
import { PlanError } from './language/errors.ts'
import type { JobFiles } from './language/job-files.ts'
import { PlanSource } from './language/source.ts'
import { parsePlan } from './parse.ts'
import type { Plan } from './types.ts'

/** As the target of a plan, this path stands for any folder or bucket. With `file://` or `direct://` before it, it must be a folder. */
const ANY_FOLDER = '/TARGET'
const SCHEME_OF_FILES = /^(file|direct):\/\//
/** A stage with a job is refused whatever the job says, so its file isn't read. */
const UNREAD_JOBS: JobFiles = { get: () => '[job]\n' }

/**
 * Returns a URI or path without `file://` or `direct://` and without trailing slashes, so that two spellings of a location compare equal.
 */
export const placeIn = (uri: string): string => uri.replace(SCHEME_OF_FILES, '').replace(/\/+$/, '')

/**
 * Parses a plan for an acceptance test, with its target moved into a new folder. Throws PlanError if the plan is invalid, skips stages,
 * could use storage outside that folder, or would leave objects in a bucket.
 * `parent`: the storage under test, as a full path or a URI. `folders`: the new folder in it, through each mount or endpoint that the plan
 * is to use.
 */
export function planInFolder(text: string, file: string, parent: string, ...folders: readonly string[]): Plan {
  const source = new PlanSource(text, file)
  const { target, skip, cleanup_run: cleanupRun, error_handling: errorHandling } = checkPlan(source)
  if (target !== undefined && placeIn(target) === ANY_FOLDER) {
    if (isRemote(parent) && SCHEME_OF_FILES.test(target))
      source.problem(['target'], `: this plan needs a file system, and ${parent} is object storage`)
  } else if (target !== undefined && placeIn(target) !== placeIn(parent)) {
    source.problem(['target'], `names another place than ${parent}. Remove it, or write ${ANY_FOLDER}`)
  }
  if (skip.length > 0 || cleanupRun !== undefined)
    source.problem([skip.length > 0 ? 'skip' : 'cleanup_run'], ': an acceptance test runs all stages. Remove this key')
  if (folders.length > 1 && source.has(['multi_endpoint']))
    source.problem(['multi_endpoint'], ': the two targets are the endpoints of this plan. Remove this key')
  source.finish()

  const scheme = (SCHEME_OF_FILES.exec(target ?? '') ?? SCHEME_OF_FILES.exec(parent))?.[0] ?? ''
  const endpoints = folders.map((folder) => `${scheme}${placeIn(folder)}/`)
  let moved = withChanges(text, [{ path: ['target'], value: endpoints[0] }])
  if (endpoints.length > 1) moved = withChanges(moved, [{ path: ['multi_endpoint'], value: { endpoints } }])

  let plan = parsePlan(moved, file, UNREAD_JOBS)
  // With `errors_below: 20%`, the default of max_error_share would fail the stage at 10 %. The record judges all errors anyway.
  if (!source.has(['error_handling']) && errorsAllowedBy(plan) >= 100 * errorHandling.max_error_share) {
    moved = withChanges(moved, [{ path: ['error_handling', 'max_error_share'], value: '1' }])
    plan = parsePlan(moved, file, UNREAD_JOBS)
  }

  const refusal = (why: string) => new PlanError('PLAN_INVALID', printable(`${file} ${why}`))
  const other = placesOf(plan).find((uri) => !folders.some((folder) => isInside(uri, folder)))
  if (other !== undefined) throw refusal(`names another place, ${other}. Use paths that are relative to the target`)
  const foreign = plan.outline.stages.find(({ type }) => kinds[type as StageType].programs !== undefined)
  if (foreign !== undefined) {
    const advice = 'Start it with "paceline run", and join the runs with "paceline report --record"'
    throw refusal(`has the ${foreign.type} stage "${foreign.name}", which chooses its own places. ${advice}`)
  }
  // Only agents can delete objects.
  if (isRemote(parent) && plan.stages.at(-1)?.cleans !== true)
    throw refusal('would leave objects behind. End it with { type: cleanup }')
  return plan
}

/** The highest limit on errors, %. */
function errorsAllowedBy({ outline }: Plan): number {
  const limits = outline.stages.flatMap((stage) => stage.limits ?? stage.expect)
  return Math.max(0, ...limits.filter(({ metric }) => metric === 'errors').map(({ limit }) => limit))
}

function placesOf(plan: Plan): string[] {
  const agents = ['', ...(plan.wanted.kind === 'names' ? plan.wanted.names : [])]
  return agents.flatMap((agent) => [...plan.targetsFor(agent), ...plan.placesFor(agent).map(({ uri }) => uri)])
}

function isInside(uri: string, folder: string): boolean {
  const [place, base] = [`${placeIn(uri)}/`, `${placeIn(folder)}/`]
  return place.startsWith(base) && !place.slice(base.length).split('/').includes('..')
}
