/** Keeps the private texts of a job out of fio's messages and its JSON, which results quote. Pure. */

import { type JobSection, optionOf } from '../../../work/kinds/fio/job-file.ts'
import { isKnownOption, knownVariables } from '../../../work/kinds/fio/known-options.ts'
import { type Masks, masksOf } from '../../../work/private-texts.ts'
import type { PlacedJob } from './paths.ts'

/** Variables that Paceline sets, and not the plan; see `commandEnvironment`. */
const OWN_VARIABLE = /^(PATH|HOME|TMPDIR|PACELINE_\w+)$/
const HIDDEN = '...'
/** The beginnings of fio's own messages about failures. */
const OF_FIO = /^(fio: |verify: |[\w-]+: verify failed|file:\w+\.c:)/

/** Returns the masks for fio's messages. Words of known options stay, such as a folder that `exec_postrun` names too. */
export function masksOfJob({ text, sections, env }: PlacedJob): Masks {
  const variables = knownVariables(text)
  const given = Object.entries(env).filter(([name]) => !OWN_VARIABLE.test(name) && !variables.includes(name))

  const options = sections.flatMap((section) => section.options)
  const { known = [], others = [] } = Object.groupBy(options, ({ name }) => (isKnownOption(name) ? 'known' : 'others'))
  const masks = masksOf(Object.fromEntries(given), [...new Set(others.flatMap(({ value }) => value ?? []))])

  const shown = [...new Set(known.map(({ value }) => value))].join('\n')
  return new Map([...masks].filter(([word]) => !shown.includes(word)))
}

/** Returns the lines that a reason may quote. If the job starts programs, their output is among fio's, and must stay private. */
export function quotableLines(sections: readonly JobSection[], lines: readonly string[]): readonly string[] {
  const startsPrograms = sections.some((one) => optionOf(one, 'exec_postrun') || optionOf(one, 'ioengine') === 'exec')
  return startsPrograms ? lines.filter((line) => OF_FIO.test(line)) : lines
}

/** Returns fio's JSON on one line, with values only for the known options. fio repeats all options there, with their variables filled in. */
export function shownJson(json: string): string {
  if (json === '') return ''

  return JSON.stringify(JSON.parse(json), (key, value: unknown) => {
    if (key === 'desc') return HIDDEN
    if (key !== 'global options' && key !== 'job options') return value

    const options = Object.entries(value ?? {})
    return Object.fromEntries(options.map(([name, text]) => [name, isKnownOption(name) || text === '' ? text : HIDDEN]))
  })
}
