/** fio stages run a job on all agents at once. Each group of the job is a part, whose files are laid out first. */

import { joinedLoads, loadFrom } from '../../../criteria/mod.ts'
import { IoError } from '../../../shared/io-errors.ts'
import {
  describeJobs,
  isTimeBased,
  jobAmounts,
  jobCommands,
  jobGroups,
  jobHasLogs,
  jobNames,
  jobNumjobs,
  jobOptions,
  measuresNothing,
} from '../../../work/kinds/fio/groups.ts'
import { jobVariables } from '../../../work/kinds/fio/job-file.ts'
import { isChecksum } from '../../../work/private-texts.ts'
import { limitsOfUnmeasuredWork } from '../../../work/progress.ts'
import type { FioWork } from '../../../work/types.ts'
import { scalarOf } from '../../language/job-files.ts'
import { commandTextSchema, text } from '../../language/schema-values.ts'
import { cache, environment, expectOf, nameFrom, programOps, repeat, steppedProgram, untilSteady } from '../keys.ts'
import { type Reading, type StagePart, stageKind, type Written } from '../kind.ts'
import { slowSeconds } from '../slow-storage.ts'
import { environmentOf, placesText } from '../work.ts'
import { jobDevices, jobFileWrites, jobGetsPrefix, jobLeaves } from './job-places.ts'

/** Variables that every command has; see `commandEnvironment` in src/io. */
const ALWAYS_SET = /^(PATH|HOME|TMPDIR|PACELINE_(RUN_ID|PEER|PLAN|STAGE|SEQUENCE|MEMBERS))$/

/** The options that change fio's requests. */
const LOAD_OPTIONS = [
  ...['rw', 'rwmixread', 'rwmixwrite', 'bs', 'bsrange', 'bssplit', 'size', 'kb_base', 'random_distribution'],
  ...['iodepth', 'numjobs', 'ioengine', 'direct', 'rate', 'rate_iops', 'sync', 'fsync', 'fdatasync'],
]

const keys = {
  job: commandTextSchema()
    .optional()
    .describe('Text of a fio job file. At each stonewall, all agents wait for each other before they continue.'),
  job_file: text('the name of a job file')
    .optional()
    .describe('Path of a fio job file, relative to the plan. Use either this key or the key job.'),
  env: environment.describe(
    'Variables for the job file. To override them for one agent, set env under distributed.agents.',
  ),
  inherited_env: environment.describe(
    'Variables that "paceline run job.fio" has taken from your shell. Result folders only keep their checksums, so a stored plan takes them from your shell again.',
  ),
  cache,
  ...steppedProgram,
  ...repeat,
  ...untilSteady,
  ...expectOf(programOps),
}

export const fio = stageKind({
  about:
    'Runs a fio job on all agents at once. Each host needs fio, and agents that you start with paceline node need --allow-exec.',
  keys,
  completion: 'script_exit',
  isExternal: true,
  waitsUntilArmed: true,
  ends: 'with fio; to limit the time, set runtime in the job',
  varies: ['env', 'agents'],
  programs: ['fio'],
  read(written, at) {
    if (written.until_steady?.round !== undefined) {
      at.source.problem([...at.keys, 'until_steady', 'round'], 'has no effect on fio: set runtime in the job')
    }
    const groups = readGroups(written, at)
    // An agent refuses a job that lacks a variable, so fio never gets a checksum in its place.
    const inherited = Object.entries(written.inherited_env).filter(([, value]) => !isChecksum(value))
    const variables = { ...Object.fromEntries(inherited), ...written.env }
    const dropsCache = written.cache === 'drop'
    const hasDelays = groups.some(({ job }) => job.includes('startdelay'))
    const numjobs = groups.map(({ job }) => jobNumjobs(job))
    const parts = groups.map(
      (group, position): StagePart<FioWork> => ({
        name: groups.length === 1 ? at.name : `${at.name}-${nameFrom(group.first)}`,
        setup: '-layout',
        // The first groups may only prepare the disk.
        ...(group === groups.at(-1) ? {} : { judged: [] }),
        dropsCache,
        timesItself: isTimeBased(group.job),
        work: (on) => ({
          type: 'fio',
          phase: on.isSetup ? 'layout' : 'run',
          job: group.job,
          ...(hasDelays &&
            position > 0 && { group: groupAfter(groups.slice(0, position), environmentOf(on, variables)) }),
          ...(position > 0 && { earlierNumjobs: numjobs.slice(0, position).flat() }),
          ...limitsOfUnmeasuredWork(on.plan.settings),
          env: environmentOf(on, variables),
          ...(dropsCache && !on.isSetup ? { dropsCache } : {}),
        }),
      }),
    )
    return { metrics: ['ops', 'throughput', 'p99'], parts, variables: groups.flatMap(({ job }) => variablesOf(job)) }
  },
  describe: ({ phase, job, env }) =>
    phase === 'layout'
      ? 'creates the files of the next stage'
      : `fio ${jobNames(job).join(', ')}: ${[...new Set(describeJobs(job, env))].join('; ')}`,
  load: ({ job, env }) => ({
    ...joinedLoads(jobOptions(job, env, LOAD_OPTIONS).map(loadFrom)),
    ...(measuresNothing(job, env) && { operations: 'none' }),
  }),
  needs: (work) => (work.phase === 'layout' ? { jobs: [work] } : {}),
  leaves: { what: 'Files that fio created', places: ({ job, env }) => jobLeaves(job, env), causes: ['FIO_FILES_LEFT'] },
  estimate({ phase, job, env, group }, agents) {
    const { ms, bytes, blocks } = jobAmounts(job, env, group?.plannedAtMs)
    if (phase === 'run' && ms !== null) return ms / 1000
    return bytes === null
      ? null
      : slowSeconds({ ops: phase === 'run' ? blocks : 0, bytes }, Number.POSITIVE_INFINITY, agents)
  },
  effects({ iterations, isCleaned }) {
    const works = iterations.flat().map(({ work }) => work)
    const places = works.flatMap(({ job, env }) => jobFileWrites(job, env))
    const devices = [...new Set(works.flatMap(({ job, env }) => jobDevices(job, env)))]
    const raw = `the raw device${devices.length > 1 ? 's' : ''} ${devices.join(', ')}`
    const end = isCleaned ? 'The cleanup deletes the data files that fio creates.' : 'Files that fio creates stay.'
    const hasPrefix = works.some(({ job, env }) => jobGetsPrefix(job, env))
    const hasLogs = works.some(({ job }) => jobHasLogs(job))
    const sentences = [
      'This plan runs fio jobs on each agent.',
      ...(devices.length === 0 ? [] : [`They overwrite ${raw}. The data there is lost.`]),
      ...(places.length === 0 ? [] : [`They write to ${placesText(places)}.`]),
      ...(hasPrefix ? ['With several agents, each puts its name before the names that fio generates.'] : []),
      ...(hasLogs ? ["fio's logs go to agents/<name>/ in the result folder."] : []),
      ...(devices.length > 0 && places.length === 0 ? [] : [end]),
    ]
    const commands = works
      .flatMap(({ job }) => jobCommands(job))
      .map(({ when, line }) => `${when === 'after' ? 'After' : 'As'} a fio job, this runs on each agent: ${line}`)
    return { sentences: [sentences.join(' '), ...new Set(commands)] }
  },
})

function groupAfter(earlier: readonly { job: string }[], env: FioWork['env']): NonNullable<FioWork['group']> {
  const plannedAtMs = earlier.reduce((spentMs, { job }) => spentMs + (jobAmounts(job, env, spentMs).ms ?? 0), 0)
  return { position: earlier.length, plannedAtMs }
}

/**
 * Returns the names of the environment variables that a fio job uses and that its plan must set. It leaves out those that Paceline always
 * sets, such as PATH and PACELINE_RUN_ID.
 */
export function variablesOf(job: string): string[] {
  return jobVariables(job).filter((name) => !ALWAYS_SET.test(name))
}

function readGroups(written: Written<typeof keys>, at: Reading): ReturnType<typeof jobGroups> {
  const { source } = at
  if ((written.job === undefined) === (written.job_file === undefined)) {
    const needs = 'needs either job, with the text of a fio job file, or job_file, with its name'
    source.problem(at.keys, `: stage "${at.name}" ${needs}`)
    return []
  }
  const job = written.job ?? at.jobFiles.get(written.job_file ?? '')
  const key = [...at.keys, written.job === undefined ? 'job_file' : 'job']
  if (job === undefined) {
    source.problem(key, ': job files are read by run, submit and validate; put the text under job instead')
    return []
  }
  // Other hosts don't have the file.
  if (written.job === undefined) source.replace(key, (before) => `job: ${scalarOf(job, before)}`)
  const isSet = (name: string): boolean =>
    at.varied.includes(`env.${name}`) ||
    Object.hasOwn(written.inherited_env, name) ||
    [written, ...at.plan.agents].some(({ env }) => Object.hasOwn(env, name))
  const unset = variablesOf(job).flatMap((name) => (isSet(name) ? [] : `\${${name}}`))
  if (unset.length > 0) source.problem(key, `: ${unset.join(', ')} is not set; add it to env`)
  try {
    return jobGroups(job)
  } catch (error) {
    if (!(error instanceof IoError)) throw error
    source.problem(key, `: ${error.message}`)
    return []
  }
}
