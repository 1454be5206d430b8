/**
 * Reads fio job files as far as Paceline needs them. The text itself goes to fio as it was written. Pure.
 */

import { IoError } from '../../../shared/io-errors.ts'

export interface JobOption {
  /** fio's main name of the option, also if the file uses another one. */
  readonly name: string
  /** Null for an option without `=`, which switches something on. */
  readonly value: string | null
  /** Line in the job file, from 1. */
  readonly line: number
}

/** A section that fio runs. */
export interface JobSection {
  readonly heading: string
  /** The name in results: that of the option `name`, else the heading. */
  readonly name: string
  /** Its options after those of the [global] sections above. The last one counts. */
  readonly options: readonly JobOption[]
  /** Its first line, and the one after its last, from 1. */
  readonly from: number
  readonly end: number
  /** Values that fio gets instead of those in the text. `options` ends with them. */
  readonly overrides?: Readonly<Record<string, string>>
}

const SECTIONS_MAX = 1000

/** Other names of options that Paceline looks at. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['readwrite', 'rw'],
  ['blocksize', 'bs'],
  ['nr_files', 'nrfiles'],
  ['wait_for_previous', 'stonewall'],
  ['io_limit', 'io_size'],
  ['fill_fs', 'fill_device'],
  ['timeout', 'runtime'],
])

/** A line without its comment. fio ends a line at either character, even inside a value. */
const withoutComment = (line: string): string => line.replace(/[;#].*$/s, '').trim()

/**
 * Parses a fio job file into the sections that fio runs, each with the [global] options above it. Throws IoError BAD_JOB, with the line
 * number if one line is at fault.
 */
export function readJobFile(text: string): JobSection[] {
  const sections: JobSection[] = []
  const defaults: JobOption[] = []
  let current: { readonly heading: string; readonly from: number; readonly options: JobOption[] } | null = null
  const lines = text.split('\n')
  // Each section gets a copy of the defaults, so they are counted first.
  const count = lines.filter((line) => /^\s*\[(?!global)/.test(line)).length
  if (count > SECTIONS_MAX) {
    throw new IoError('BAD_JOB', `The fio job has ${count} sections; at most ${SECTIONS_MAX} are supported`)
  }
  const finish = (end: number): void => {
    if (current === null) return
    const { heading, from, options } = current
    // fio takes [global-x] for [global] too. A name there has no effect.
    if (heading.startsWith('global')) defaults.push(...options.filter(({ name }) => name !== 'name'))
    else {
      const name = options.findLast((option) => option.name === 'name')?.value ?? heading
      sections.push({ heading, name, options: [...defaults, ...options], from, end })
    }
  }
  for (const [at, whole] of lines.entries()) {
    const written = withoutComment(whole)
    if (written === '') continue
    if (written.startsWith('[')) {
      finish(at + 1)
      current = { heading: written.slice(1, -1), from: at + 1, options: [] }
    } else if (current === null) {
      throw new JobLineError(at + 1, `"${written}" comes before the first [section]`)
    } else {
      current.options.push(optionIn(written, at + 1))
    }
  }
  finish(lines.length + 1)
  if (sections.length === 0) {
    throw new IoError('BAD_JOB', 'The fio job has no section besides [global], so there is nothing to run')
  }
  return sections
}

/** Parses one line of a job file, such as `bs=4k`, and replaces an alias with fio's main name. `line` is the number of that line. */
export function optionIn(written: string, line: number): JobOption {
  // `include other.fio` has no `=`.
  if (written.startsWith('include')) return { name: 'include', value: null, line }
  const [, name = '', value] = /^([^=]*)(?:=(.*))?$/s.exec(written) ?? []
  const own = name.trim()
  return { name: ALIASES.get(own) ?? own, value: value?.trim() ?? null, line }
}

/** Returns the names of the variables `${NAME}` that the options of a job file use. */
export function jobVariables(text: string): string[] {
  const options = text.split('\n').map(withoutComment)
  const used = options.flatMap((line) => (line.startsWith('[') ? [] : [...line.matchAll(/\$\{([^}]+)\}/g)]))
  return [...new Set(used.map((match) => match[1] ?? ''))]
}

/** True for a fio job file. A plan is a YAML mapping, which never starts with a section. */
export function isJobFile(text: string): boolean {
  const first = text.split('\n').map(withoutComment).find(Boolean)
  return first !== undefined && /^\[.+\]$/.test(first)
}

/** Splits sections into the groups that run at the same time. A section with `stonewall` begins a new group. */
export function groupsOf(sections: readonly JobSection[]): JobSection[][] {
  const groups: JobSection[][] = []
  for (const section of sections) {
    const current = groups.at(-1)
    if (current === undefined || isOn(section, 'stonewall')) groups.push([section])
    else current.push(section)
  }
  return groups
}

/** Tells whether a section sets an option, to anything but 0. */
export function isOn({ options }: JobSection, name: string): boolean {
  const last = options.findLast((option) => option.name === name)
  return last !== undefined && last.value !== '0'
}

/** The value of an option in a section, or null. */
export function optionOf({ options }: JobSection, name: string): string | null {
  return options.findLast((option) => option.name === name)?.value ?? null
}

/** Returns a copy of the section in which these options have these values, whatever the job file says. */
export function withOverrides<Section extends JobSection>(
  section: Section,
  values: Readonly<Record<string, string>>,
): Section {
  const added = Object.entries(values).map(([name, value]) => ({ name, value, line: section.from }))
  return { ...section, options: [...section.options, ...added], overrides: { ...section.overrides, ...values } }
}

/**
 * Returns the logs that a section asks for: by option, the log's path or the start of it. Without a value, fio names the log after the
 * section.
 */
export function logsOf(section: JobSection): Map<string, string> {
  const logs = section.options.filter(({ name }) => /^write_(bw_log|lat_log|iops_log|hist_log|iolog)$/.test(name))
  return new Map(logs.map(({ name, value }) => [name, value || section.name]))
}

/** Tells whether fio reports on a section, which it does unless `stats=0`. Its output has one job for each such section, in their order. */
export const isReported = (section: JobSection): boolean => optionOf(section, 'stats') !== '0'

/** Tells whether a section's `rw` is anything but `read` or `randread`. So trims and mixes count as writes. */
export function writes(section: JobSection): boolean {
  return !/^(rand)?read(:|$)/.test(optionOf(section, 'rw') ?? 'read')
}

/** Returns the text of a job without the sections outside `group`, and without `wait_for` lines that name earlier groups. */
export function jobOfGroup(text: string, sections: readonly JobSection[], group: readonly JobSection[]): string {
  const others = sections.filter((section) => !group.includes(section))
  const gone = new Set(others.flatMap(({ from, end }) => Array.from({ length: end - from }, (_, at) => from + at)))
  // What a section waits for in an earlier group has ended.
  const ended = new Set(others.filter(({ from }) => from < (group[0]?.from ?? 0)).map(({ name }) => name))
  for (const { name, value, line } of group.flatMap(({ options }) => options)) {
    if (name === 'wait_for' && ended.has(value ?? '')) gone.add(line)
  }
  const lines = text.split('\n').filter((_, at) => !gone.has(at + 1))
  return lines.join('\n')
}

/** The job with more lines at the end of each section, where they count instead of earlier ones. */
export function jobWithLines(
  text: string,
  sections: readonly JobSection[],
  linesFor: (section: JobSection) => readonly string[],
): string {
  const lines = text.split('\n')
  for (const section of sections.toReversed()) lines.splice(section.end - 1, 0, ...linesFor(section))
  return lines.join('\n')
}

/** A problem in one line of a job. Lines count from 1. */
export class JobLineError extends IoError {
  readonly line: number

  constructor(line: number, what: string) {
    super('BAD_JOB', `Line ${line} of the fio job: ${what}`)
    this.line = line
  }
}

/** Tells whether a section checks the blocks that it reads, and reads back those that it writes. */
export function verifies(section: JobSection): boolean {
  const isAskedFor = ['verify', 'verify_pattern'].some((name) => (optionOf(section, name) ?? '0') !== '0')
  return isAskedFor && optionOf(section, 'do_verify') !== '0'
}
