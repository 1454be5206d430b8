/** Plans for a log or a fio job alone. */

import path from 'node:path'
import { stringify } from 'yaml'
import { IoError } from '../../shared/io-errors.ts'
import { jobWithOptions } from '../../work/kinds/fio/given-options.ts'
import { jobGroups } from '../../work/kinds/fio/groups.ts'
import { JobLineError } from '../../work/kinds/fio/job-file.ts'
import { knownVariables } from '../../work/kinds/fio/known-options.ts'
import { nameFrom, variablesOf } from '../kinds/mod.ts'
import { PlanError } from '../language/errors.ts'

/** The name of the stage that plays the log. */
export const REPLAY_STAGE = 'replay'

type Settings = Readonly<Record<string, string | number | null>>

/**
 * Returns the YAML of a plan that replays one log. `log`: a full path. `settings`: keys of the stage; null: its default. `cleans`: delete
 * the blocks of a trace afterwards.
 */
export function planOfLog(log: string, settings: Settings, cleans = false): string {
  return planOfStage(
    { name: REPLAY_STAGE, order: 2, type: 'replay', log, ...givenIn(settings) },
    ...(cleans ? [{ order: 3, type: 'cleanup' }] : []),
  )
}

/** Returns the YAML of a plan that plays copies of a log in `folder`, and then removes that. Several numbers of `copies` are a sweep. */
export function planOfCopies(
  log: string,
  folder: string,
  copies: readonly number[] | null,
  settings: Settings,
): string {
  const counts = copies?.toSorted((a, b) => a - b) ?? [1]
  const amount = counts.length > 1 ? { steps: { copies: counts } } : { copies: counts[0] }
  const stages = [
    { type: 'validation' },
    { name: REPLAY_STAGE, type: 'replay_copies', log, ...amount, ...givenIn(settings) },
    { type: 'cleanup', remove_folders: true },
  ]
  return stringify({ target: folder, stages }, { lineWidth: 0 })
}

function givenIn(settings: Settings): Settings {
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== null))
}

/** Validates the stages, then runs them. */
function planOfStage(...own: readonly Readonly<Record<string, unknown>>[]): string {
  const stages = [{ name: 'validation', order: 1, type: 'validation' }, ...own]
  return stringify({ distributed: { stages } }, { lineWidth: 0 })
}

/**
 * Returns the YAML of a plan that runs one fio job file. The job's variables get their values from `environment`, as in fio. Throws
 * PlanError if one isn't set, or if the job is invalid. `options`: each NAME=VALUE of fio on the command line.
 */
export function planOfJob(
  text: string,
  file: string,
  environment: Readonly<Record<string, string | undefined>>,
  options: readonly string[] = [],
): string {
  const job = checkedJob(text.replace(/^\uFEFF/, ''), file, options)
  const names = variablesOf(job)
  const unset = names.filter((name) => environment[name] === undefined)
  if (unset.length > 0) throw unsetError(file, unset)

  const known = knownVariables(job)
  const byKey = Map.groupBy(names, (name) => (known.includes(name) ? 'env' : 'inherited_env'))
  const variables = [...byKey].map(([key, own]) => [
    key,
    Object.fromEntries(own.map((name) => [name, environment[name]])),
  ])
  const name = nameFrom(path.basename(file).replace(/\.(fio|ini|job|txt)$/, '')).slice(0, 60)
  return planOfStage({
    name: /^[A-Za-z0-9]/.test(name) ? name : 'fio',
    order: 2,
    type: 'fio',
    job,
    ...Object.fromEntries(variables),
  })
}

/** Returns the error for a job in `file` that uses these variables, which the user's shell doesn't have. */
export function unsetError(file: string, names: readonly string[]): PlanError {
  const settings = names.map((name) => `${name}=...`).join(' ')
  const what = names.map((name) => `\${${name}}`).join(', ')
  return new PlanError('PLAN_INVALID', `${file} uses ${what}, which is not set: put ${settings} before the command`)
}

/** The file is checked alone, so that a message has the number of its own line. */
function checkedJob(text: string, file: string, options: readonly string[]): string {
  try {
    jobGroups(text)
    return jobWithOptions(text, options)
  } catch (error) {
    if (!(error instanceof IoError)) throw error
    // A line of the plan around the job would mean nothing to its author.
    const line = error instanceof JobLineError ? error.line : 1
    throw new PlanError('PLAN_INVALID', `${file}: ${error.message}`, {
      problems: [{ line, column: 1, message: error.message }],
    })
  }
}
