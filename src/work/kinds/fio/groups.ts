/** The parts of a fio job that a plan has to know. */

import { datalessEngine } from './engines.ts'
import { groupsOf, isOn, type JobSection, jobOfGroup, logsOf, optionOf, readJobFile, writes } from './job-file.ts'
import { checkOptions } from './refused.ts'
import { kbBaseFor, msIn, numberIn } from './values.ts'

/** Returns the names of the sections of a fio job file. */
export function jobNames(text: string): string[] {
  return readJobFile(text).map(({ name }) => name)
}

/**
 * One job text per group (groups are separated by stonewalls), and the heading of its first section. Throws IoError
 * BAD_JOB.
 */
export function jobGroups(text: string): { readonly job: string; readonly first: string }[] {
  const sections = readJobFile(text)
  checkOptions(sections)
  const groups = groupsOf(sections)
  return groups.map((group) => ({
    job: groups.length === 1 ? text : jobOfGroup(text, sections, group),
    first: group[0]?.heading ?? '',
  }))
}

/** What each section does: "randread 4k, iodepth 16". Options that aren't set have fio's defaults. */
export function describeJobs(text: string, env: Readonly<Record<string, string>>): string[] {
  const writtenIn = optionsWith(env)
  return readJobFile(text).map((section) => {
    const engine = writtenIn(section, 'ioengine')
    const blocks = `${writtenIn(section, 'rw') ?? 'read'} ${writtenIn(section, 'bs') ?? '4k'}`
    const access = datalessEngine(engine) === undefined ? blocks : `engine ${engine}`
    const more = ['iodepth', 'numjobs'].flatMap((name) => {
      const value = writtenIn(section, name) ?? '1'
      return value === '1' ? [] : [`${name} ${value}`]
    })
    return [access, ...more].join(', ')
  })
}

/** Returns the values of the options `names` for each section of a job, with the variables of `env` filled in. Null if one isn't set. */
export function jobOptions(
  text: string,
  env: Readonly<Record<string, string>>,
  names: readonly string[],
): Record<string, string | null>[] {
  const writtenIn = optionsWith(env)
  return readJobFile(text).map((section) => Object.fromEntries(names.map((name) => [name, writtenIn(section, name)])))
}

/** Tells whether all sections of a job only create files, or have an engine without operations, such as `exec`. */
export function measuresNothing(text: string, env: Readonly<Record<string, string>>): boolean {
  const writtenIn = optionsWith(env)
  return readJobFile(text).every(
    (section) => isOn(section, 'create_only') || datalessEngine(writtenIn(section, 'ioengine'))?.hasNoOps === true,
  )
}

/** Tells whether any section of a job asks fio for a log file, as `write_lat_log` does. */
export function jobHasLogs(text: string): boolean {
  return readJobFile(text).some((section) => logsOf(section).size > 0)
}

/** Returns the command lines that the sections of a job run, and when. Their variables stay as they are written, as they may be secret. */
export function jobCommands(text: string): { readonly when: 'during' | 'after'; readonly line: string }[] {
  return readJobFile(text).flatMap((section) => {
    const program = ['program', 'arguments'].flatMap((name) => optionOf(section, name) || []).join(' ')
    const postrun = optionOf(section, 'exec_postrun')
    return [
      ...(program === '' ? [] : [{ when: 'during', line: program } as const]),
      ...(postrun ? [{ when: 'after', line: postrun } as const] : []),
    ]
  })
}

/** `numjobs` of each section, as written. */
export function jobNumjobs(text: string): string[] {
  return readJobFile(text).map((section) => optionOf(section, 'numjobs') ?? '1')
}

/** Describes for people where each section has its files: an absolute path, or a text such as "files in /mnt/a". */
export function placesOf(sections: readonly JobSection[], env: Readonly<Record<string, string>>): string[] {
  const writtenIn = optionsWith(env)
  return sections.map((section) => {
    const folder = writtenIn(section, 'directory') ?? writtenIn(section, 'opendir')
    const named = section.heading.startsWith('/') ? section.heading : null
    const file = writtenIn(section, 'filename') ?? named ?? writtenIn(section, 'filename_format') ?? 'files'
    return folder === null && file.startsWith('/') ? file : `${file} in ${folder ?? "fio's working folder"}`
  })
}

/**
 * Estimates how long one group of a job runs and how much it transfers. `ms` is the longest `runtime` with its delay and ramp, and `bytes`
 * the sum of the sizes; each is null unless all sections have one. `blocks` counts those bytes in blocks, or is NaN. `spentMs` is the time
 * of the groups before it, which counts for its delays.
 */
export function jobAmounts(
  text: string,
  env: Readonly<Record<string, string>>,
  spentMs = 0,
): { ms: number | null; bytes: number | null; blocks: number } {
  const writtenIn = optionsWith(env)
  // NaN stands for unknown, and stays so in sums.
  let ms = 0
  let bytes = 0
  let blocks = 0

  for (const section of readJobFile(text)) {
    const time = (name: string): number => msIn(writtenIn(section, name) ?? '0') ?? Number.NaN
    const ownMs = Math.max(0, time('startdelay') - spentMs) + time('ramp_time') + (time('runtime') || Number.NaN)
    ms = writtenIn(section, 'wait_for') === null ? Math.max(ms, ownMs) : ms + ownMs

    const number = (name: string, usual = ''): number =>
      numberIn(writtenIn(section, name) ?? usual, kbBaseFor(section, name)) ?? Number.NaN
    const ownBytes = number('numjobs', '1') * number('loops', '1') * number('size')
    bytes += ownBytes
    blocks += ownBytes / (number('bs') || 4096)
  }
  return { ms: Number.isNaN(ms) ? null : ms, bytes: Number.isNaN(bytes) ? null : bytes, blocks }
}

/** Returns the sections of a job that write or trim, or whose engine creates or deletes files or folders. */
export function writersIn(text: string, env: Readonly<Record<string, string>>): JobSection[] {
  const engineOf = (section: JobSection): string | null => optionsWith(env)(section, 'ioengine')
  return readJobFile(text).filter((section) => writes(section) || datalessEngine(engineOf(section))?.does !== undefined)
}

/** Returns a function that reads an option of a section, with the variables of `env` filled in. It gives null if there is no value. */
export function optionsWith(
  env: Readonly<Record<string, string>>,
): (section: JobSection, name: string) => string | null {
  return (section, name) =>
    optionOf(section, name)?.replace(/\$\{(\w+)\}/g, (written, variable: string) => env[variable] ?? written) ?? null
}

/** A section with one of these depends on how far its former process has come, or needs an unknown time to start. */
const NOT_RESUMED = ['wait_for', 'read_iolog', 'pre_read']

/**
 * Tells whether all sections in the text of a fio job are `time_based`, without options that keep a new process from resuming them. The job
 * then does the same from its start until a fixed time.
 */
export function isTimeBased(job: string): boolean {
  return readJobFile(job).every(runsByTime)
}

/** Tells whether a section is `time_based`, and has no option that keeps a new process from resuming it, such as `wait_for`. */
export function runsByTime(section: JobSection): boolean {
  return isOn(section, 'time_based') && !NOT_RESUMED.some((name) => isOn(section, name))
}
