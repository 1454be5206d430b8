/** Finds problems of a fio job on this host before any host starts. */

import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempDisposableSync, statSync, writeFileSync } from 'node:fs'
import { cpus, tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { codeOf, IoError, messageOf } from '../../../shared/io-errors.ts'
import { datalessEngine } from '../../../work/kinds/fio/engines.ts'
import { jobVariables, optionIn, optionOf, readJobFile } from '../../../work/kinds/fio/job-file.ts'
import { masked } from '../../../work/private-texts.ts'
import type { AgentCause } from '../../../work/results/causes.ts'
import type { Containment, FioWork, StageContext } from '../../../work/types.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import { checkMounted } from '../../engine/targets/missing-mounts.ts'
import { checkAllowed, checkExecAllowed } from '../../system/containment.ts'
import { commandEnvironment } from '../../system/environment.ts'
import { allowedFolder, checkWritable, workingFolder } from './folder.ts'
import { gatedJob, gateVariables } from './gate.ts'
import { withOwnLogs } from './logs.ts'
import { describeNewFiles, missingFilesOf } from './new-files.ts'
import { sharedFileNotes, withFiles } from './own-names.ts'
import { jobsIn, namesDevice, type PlacedJob } from './paths.ts'
import { masksOfJob } from './private-output.ts'
import { withOwnSeed } from './seeds.ts'
import { checkSpaceOfJob } from './space.ts'

const run = promisify(execFile)

/** The first version that writes the numbers of latencies. */
const VERSION_MIN = { major: 3, minor: 18 }

/** If a section has more files than this, only their folders are checked. */
const CHECKED_MAX = 100

/**
 * Resolves a fio job for this host: its variables, its working folder and the paths of its files. It creates the job's folders within the
 * allowed folder. Throws IoError BAD_JOB, or NOT_ALLOWED for a forbidden path or if fio itself isn't allowed.
 */
export function placeJob(work: FioWork, context: StageContext, containment: Containment): PlacedJob {
  checkExecAllowed('fio', containment)
  const env = commandEnvironment(work.env, context)
  const unset = jobVariables(work.job).find((name) => !Object.hasOwn(env, name))
  if (unset !== undefined) {
    const text = `\${${unset}} in the fio job is not set; set it under "env" of the stage or of the agent`
    throw new IoError('BAD_JOB', text)
  }
  const root = allowedFolder(containment)
  const folder = workingFolder(containment)
  if (folder === root) makeFolder(root, containment)
  const text = work.job
  const written = readJobFile(text).map((section) => {
    // fio replaces variables in the whole line, so they may also stand for the name of an option.
    const options = section.options.map(({ name, value, line }) =>
      optionIn(expanded(value === null ? name : `${name}=${value}`, env), line),
    )
    return { ...section, options }
  })
  const sections = withFiles(written, folder, context)
  for (const section of sections) {
    const { folders, files } = section
    const places = files.length > CHECKED_MAX ? new Set(files.map((file) => path.dirname(file))) : files
    // The job of a user's own plan may use any path; losses.ts finds what it would destroy there.
    if (containment.planPlaces === undefined)
      for (const one of [...folders, ...places]) checkAllowed(`file://${one}`, containment)
    checkMounted([...folders, ...places], containment.safeguards)
    // fio needs existing folders. Elsewhere, a missing one may be a forgotten mount.
    for (const one of folders) if (`${one}/`.startsWith(`${root}/`)) mkdirSync(one, { recursive: true })
  }
  // The job may have had earlier groups. Seeds count on from their threads.
  const threadsBefore = (work.earlierNumjobs ?? []).reduce((sum, value) => sum + jobsIn(expanded(value, env)), 0)
  const seeded = sections.map((section) => withOwnSeed(section, threadsBefore))
  return { text, sections: seeded, threadsBefore, env, folder, isCurrentFolder: folder === containment.currentFolder }
}

function makeFolder(folder: string, { safeguards }: Containment): void {
  checkMounted([folder], safeguards)
  mkdirSync(folder, { recursive: true })
}

/** A line as fio reads it. */
function expanded(written: string, env: PlacedJob['env']): string {
  return written
    .replace(/\$\{([^}]+)\}/g, (_, name: string) => env[name] ?? '')
    .replaceAll('$ncpus', () => String(cpus().length))
}

/**
 * Checks that a fio job can run on this host: fio's version, the job's folders and devices, the free space, and its options. Returns the
 * version and warnings. Throws IoError with what to do about the first problem.
 */
export async function checkJob(
  work: FioWork,
  context: StageContext,
  { containment, options }: PlanRuntime,
  signal: AbortSignal,
): Promise<{ version: string; warnings: AgentCause[] }> {
  const job = await withOwnLogs(placeJob(work, context, containment), work, context, options.logFile)
  const version = await versionOf(job.env, signal)
  for (const section of job.sections) {
    const { name, folders, files } = section
    const folder = folders.find((one) => !existsSync(one))
    if (folder !== undefined) {
      throw new IoError('NOT_REACHABLE', `The folder ${folder} of fio job ${name} does not exist: create or mount it`)
    }
    // fio would create a regular file there and measure memory instead.
    const device = files.find((file) => namesDevice(file) && !existsSync(file))
    if (device !== undefined) {
      throw new IoError('NOT_REACHABLE', `The device ${device} of fio job ${name} does not exist on this host`)
    }
    // Without a filename, fio uses what has the name of the section, even a folder.
    const [file = ''] = files
    const needsFiles = datalessEngine(optionOf(section, 'ioengine'))?.on !== 'folders'
    if (needsFiles && statSync(file, { throwIfNoEntry: false })?.isDirectory() === true) {
      throw new IoError(
        'BAD_JOB',
        `${file} is a folder, so fio job ${name} cannot use it as a file: rename one of them`,
      )
    }
  }
  if (job.isCurrentFolder) checkWritable(job.sections, job.folder)
  const warnings = [...checkSpaceOfJob(job, context, containment), ...sharedFileNotes(job, context)]
  // These throw if the job's files can't be recorded.
  describeNewFiles(missingFilesOf(job))
  await checkOptions(job, signal)
  return { version, warnings }
}

async function versionOf(env: PlacedJob['env'], signal: AbortSignal): Promise<string> {
  let version: string
  try {
    version = (await run('fio', ['--version'], { env, signal })).stdout.trim()
  } catch (error) {
    const missing = codeOf(error) === 'ENOENT'
    const text = missing
      ? 'fio is not installed on this host: install it'
      : `fio could not be started: ${messageOf(error)}`
    throw new IoError('COMMAND_FAILED', text, { cause: error })
  }
  const [major, minor] = /^fio-(\d+)\.(\d+)/.exec(version)?.slice(1).map(Number) ?? []
  if (major === undefined || minor === undefined) return version
  if (major < VERSION_MIN.major || (major === VERSION_MIN.major && minor < VERSION_MIN.minor)) {
    const text = `${version} on this host is too old: install fio ${VERSION_MIN.major}.${VERSION_MIN.minor} or later`
    throw new IoError('COMMAND_FAILED', text)
  }
  return version
}

/** An option that fio doesn't know, for the end of a job. If fio complains about it, it has accepted all others, and started nothing. */
const UNKNOWN_OPTION = 'end_of_check'

/** fio checks the options of the job, also those that contradict each other. */
async function checkOptions(job: PlacedJob, signal: AbortSignal): Promise<void> {
  const { text, sections, folder } = job
  using own = mkdtempDisposableSync(path.join(tmpdir(), 'paceline-fio-'))
  try {
    const file = path.join(own.path, 'job.fio')
    writeFileSync(file, `${gatedJob(text, sections)}\n[end]\n${UNKNOWN_OPTION}=1\n`)
    await run('fio', ['--output-format=json', file], { env: gateVariables(own.path, job), cwd: folder, signal })
  } catch (error) {
    const output = ['stderr', 'stdout'].map((name) => String((error as Record<string, unknown>)[name] ?? '')).join('\n')
    if (output.includes(UNKNOWN_OPTION)) return
    const lines = masked(output, masksOfJob(job))
      .split('\n')
      .filter((line) => line.trim() !== '' && !/^note:|dropped$/.test(line))
    throw new IoError('BAD_JOB', `fio refuses the job: ${lines.slice(0, 3).join('; ') || messageOf(error)}`, {
      cause: error,
    })
  }
}
