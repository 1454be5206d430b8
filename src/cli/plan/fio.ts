/** fio stages of a plan: a job file becomes two stages for each group that a stonewall separates. */

import path from 'node:path'
import { type FioWork, IoError, jobGroups, jobVariables } from '../../io/mod.ts'
import { PlanError } from '../language/errors.ts'
import { type JobFiles, scalarOf } from '../language/job-files.ts'
import type { Path } from '../language/schema-walk.ts'
import type { PlanSource } from '../language/source.ts'
import { planOfStage } from './replay.ts'

/** One phase of one group. */
export interface FioDraft extends FioWork {
  /** Name of the stage: `<stage>-<section>` if the job has several groups, with `-layout` for the first phase. */
  readonly name: string
}

interface WrittenFio {
  readonly job?: string | undefined
  readonly job_file?: string | undefined
  readonly env: Readonly<Record<string, string>>
}

/** Name of a first phase, after that of the second one. */
export const layoutSuffix = '-layout'

/** Each group of a job has a layout and a run. */
export const phasesOfGroup = 2

/** Variables that every command has; see `commandEnvironment` in src/io. */
const ALWAYS_SET = /^(PATH|HOME|TMPDIR|PACELINE_(RUN_ID|PEER|PLAN|STAGE|SEQUENCE|MEMBERS))$/

/** `files`: texts of job files by name. `setLater`: names of variables that agents or steps set. */
export function readFio(
  source: PlanSource,
  written: WrittenFio,
  { name, at, files, setLater }: { name: string; at: Path; files: JobFiles; setLater: ReadonlySet<string> },
): FioDraft[] {
  const { env, job_file: file } = written
  if ((written.job === undefined) === (file === undefined)) {
    source.problem(
      at,
      `: stage "${name}" needs either job, with the text of a fio job file, or job_file, with its name`,
    )
    return []
  }
  const job = written.job ?? files.get(file ?? '')
  const key = [...at, written.job === undefined ? 'job_file' : 'job']
  if (job === undefined) {
    source.problem(key, ': job files are read by run, submit and validate; put the text under job instead')
    return []
  }
  // Other hosts don't have the file.
  if (written.job === undefined) source.replace(key, (before) => `job: ${scalarOf(job, before)}`)
  const unset = jobVariables(job).filter((one) => !(one in env) && !setLater.has(one) && !ALWAYS_SET.test(one))
  if (unset.length > 0)
    source.problem(key, `: ${unset.map((one) => `\${${one}}`).join(', ')} is not set; add it to env`)
  try {
    const groups = jobGroups(job)
    return groups.flatMap((group) => {
      const own = groups.length === 1 ? name : `${name}-${nameFrom(group.first)}`
      const work = { type: 'fio', job: group.job, env } as const
      return [
        { ...work, phase: 'layout', name: `${own}${layoutSuffix}` },
        { ...work, phase: 'run', name: own },
      ]
    })
  } catch (error) {
    if (!(error instanceof IoError)) throw error
    source.problem(key, `: ${error.message}`)
    return []
  }
}

/** Names of sections and values of variables may have any characters. */
export function nameFrom(text: string): string {
  return text.replace(/[^A-Za-z0-9._-]+/g, '_') || 'job'
}

/**
 * The plan that runs a job file alone. Variables of the job that are set here come along, as fio would take them. Throws PlanError
 * for those that are not set.
 */
export function planOfJob(
  job: string,
  file: string,
  environment: Readonly<Record<string, string | undefined>>,
): string {
  const names = jobVariables(job).filter((name) => !ALWAYS_SET.test(name))
  const unset = names.filter((name) => environment[name] === undefined)
  if (unset.length > 0) {
    const settings = unset.map((name) => `${name}=...`).join(' ')
    const what = unset.map((name) => `\${${name}}`).join(', ')
    throw new PlanError('PLAN_INVALID', `${file} uses ${what}, which is not set: put ${settings} before the command`)
  }
  try {
    jobGroups(job.replace(/^\uFEFF/, ''))
  } catch (error) {
    if (!(error instanceof IoError)) throw error
    // A line of the plan around the job would mean nothing to its author.
    const line = Number(/^Line (\d+)/.exec(error.message)?.[1] ?? 1)
    throw new PlanError('PLAN_INVALID', `${file}: ${error.message}`, {
      problems: [{ line, column: 1, message: error.message }],
    })
  }
  const env = Object.fromEntries(names.map((name) => [name, environment[name]]))
  const name = nameFrom(path.basename(file).replace(/\.(fio|ini|job|txt)$/, '')).slice(0, 60)
  return planOfStage({
    name: /^[A-Za-z0-9]/.test(name) ? name : 'fio',
    order: 2,
    type: 'fio',
    job: job.replace(/^\uFEFF/, ''),
    ...(names.length === 0 ? {} : { env }),
  })
}
