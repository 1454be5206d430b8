/** The parts of a fio job that a plan has to know. */

import { datalessEngine } from './engines.ts'
import { groupsOf, type JobSection, jobOfGroup, optionOf, readJobFile, writes } from './job-file.ts'
import { checkOptions } from './refused.ts'

/** Names of its sections. */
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

/** Where its sections write, as the job names it. */
export function jobWrites(text: string, env: Readonly<Record<string, string>>): string[] {
  const writtenIn = optionsWith(env)
  return readJobFile(text)
    .filter((section) => writes(section) || datalessEngine(writtenIn(section, 'ioengine'))?.does !== undefined)
    .map((section) => {
      const folder = writtenIn(section, 'directory') ?? writtenIn(section, 'opendir')
      const device = section.heading.startsWith('/') ? section.heading : null
      const file = writtenIn(section, 'filename') ?? device ?? writtenIn(section, 'filename_format') ?? 'files'
      return folder === null && file.startsWith('/') ? file : `${file} in ${folder ?? "fio's working folder"}`
    })
}

/** Reads options with the values of these variables. */
function optionsWith(env: Readonly<Record<string, string>>): (section: JobSection, name: string) => string | null {
  return (section, name) =>
    optionOf(section, name)?.replace(/\$\{(\w+)\}/g, (written, variable: string) => env[variable] ?? written) ?? null
}
