/** `paceline load` with fio's flags: runs nothing, and offers the same job in our flags. */

import { usageError } from '../../../../shared/errors.ts'
import { printable } from '../../../../shared/width.ts'
import { parseCommandLine } from '../../../arguments/parse-arguments.ts'
import { commandLine } from '../../../session/command-lines.ts'
import { FioJob } from './job.ts'
import { placeOf } from './place.ts'
import { requestsOf } from './requests.ts'
import { translateJob } from './translate.ts'
import { fioLineIn } from './words.ts'

const OF_AGENTS = ['--agents', '--hosts', '--hosts-file', '--slurm', '--kubernetes']

/**
 * Throws PacelineError USAGE if the words after "load" are fio's flags. Its message offers the same job as a `paceline load` line, or says
 * why there is no such line. Does nothing for our own flags.
 */
export async function refuseFioFlags(argv: readonly string[]): Promise<void> {
  const given = fioLineIn(argv)
  if (given === null) return

  const { options, operands, ownWords } = given
  const job = new FioJob(options)
  const place = await placeOf(job, operands[0])
  const { words, notes } = translateJob(job, place)
  const ours = ['load', ...words, ...ownWords]
  // This throws for a value beyond our limits, such as a runtime of a year.
  parseCommandLine(ours, {})

  const lines = [
    "These are fio's flags, so nothing was run. The same job in Paceline:",
    commandLine(['paceline', ...ours]),
  ]
  if (place.kind === 'device' && requestsOf(job).writes) {
    const which = place.targets.length > 1 ? 'each of them' : 'that device'
    lines.push(
      `It destroys the data on ${printable(place.targets.join(', '))}, so it only runs if --allow names ${which}.`,
    )
  }
  if (words.includes('--count') && ownWords.some((word) => OF_AGENTS.includes(word))) {
    lines.push('--count is for all agents together. Multiply it by their number if each should have its own files.')
  }
  if (notes.length > 0) lines.push('Where the loads still differ:', ...notes.map((note) => `- ${note}`))
  throw usageError(lines.join('\n'))
}
