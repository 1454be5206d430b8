/** Adds the options of a command line to a job file. As in fio, they are defaults: what the file sets comes first. Pure. */

import { IoError } from '../../../shared/io-errors.ts'
import { type JobSection, jobOfGroup, optionIn, readJobFile, writes } from './job-file.ts'
import { refusalOf } from './refused.ts'

/** Flags of the fio program that say how it reports. Most of its other flags have a hyphen, which no option of a job has. */
const OF_OUTPUT = ['output', 'minimal', 'eta', 'debug']

/**
 * Returns the text of a job with options from the command line, each NAME=VALUE, as defaults in a leading [global]. `section` keeps only
 * the named sections, and `readonly` refuses a job that writes. Throws IoError BAD_JOB.
 */
export function jobWithOptions(text: string, given: readonly string[]): string {
  const valuesOf = (name: string): string[] =>
    given.flatMap((word) => (word.startsWith(`${name}=`) ? word.slice(name.length + 1) : []))
  const options = given.filter((word) => !/^(section|readonly)=/.test(word))

  const chosen = withOnly(text, valuesOf('section'))
  const sections = readJobFile(chosen)
  for (const word of options) checkOption(word, sections)
  checkOneValueEach(options)

  const job = options.length === 0 ? chosen : ['[global]', ...options, chosen].join('\n')
  const writer = valuesOf('readonly').length > 0 ? readJobFile(job).find(writes) : undefined
  if (writer !== undefined) throw new IoError('BAD_JOB', `--readonly forbids the writes of [${writer.heading}]`)
  return job
}

/** The job with only these sections, or with all if none is named. */
function withOnly(text: string, headings: readonly string[]): string {
  if (headings.length === 0) return text

  const sections = readJobFile(text)
  const missing = headings.find((wanted) => !sections.some(({ heading }) => heading === wanted))
  if (missing !== undefined) {
    const all = sections.map(({ heading }) => heading).join(', ')
    throw new IoError('BAD_JOB', `--section=${missing}: the job has no such section. It has ${all}`)
  }

  const chosen = sections.filter(({ heading }) => headings.includes(heading))
  return jobOfGroup(text, sections, chosen)
}

/** fio would take the last value without a word. Only `filename` adds up. */
function checkOneValueEach(words: readonly string[]): void {
  const byName = Map.groupBy(new Set(words), (word) => optionIn(word, 0).name)
  const [first, second] = [...byName].find(([name, same]) => name !== 'filename' && same.length > 1)?.[1] ?? []
  if (second !== undefined) throw new IoError('BAD_JOB', `--${second} contradicts --${first}. Leave one out`)
}

function checkOption(word: string, sections: readonly JobSection[]): void {
  const { name, value } = optionIn(word, 0)
  const refuse = (why: string): never => {
    throw new IoError('BAD_JOB', `--${word} ${why}`)
  }

  if (/[;#\r\n]/.test(word)) refuse("can't be passed on, because a job file ends a value at ; or # or a line break")
  if (name === 'name') refuse('would begin another job. Add that as a section to the file')
  if (OF_OUTPUT.includes(name) || !/^\w+$/.test(name)) {
    refuse("isn't an option of a job. Paceline starts fio and writes the results itself; leave it out")
  }

  const refusal = refusalOf(name, value)
  if (refusal !== null) refuse(`is not supported: ${refusal}`)

  // fio would ignore it without a word, and might write to another disk than the one on the command line.
  const own = sections.map(({ options }) => options.findLast((option) => option.name === name))
  if (own.every((option) => option !== undefined && (option.value ?? '1') !== value)) {
    refuse(
      `has no effect, because the job file sets ${name} for every section, and fio prefers the file. Change it there`,
    )
  }
}
