/**
 * Lets a fio job wait for all hosts. fio creates its files and starts its threads; then each thread runs the command of
 * `exec_prerun`, which reports its arrival and waits until a FIFO is opened.
 */

import { type JobSection, jobWithLines, optionOf } from './job-file.ts'
import { bytesIn } from './paths.ts'

/** What the job's lines expect in fio's environment. `folder`: of the gate. */
export const gateVariables = (folder: string): Record<string, string> => ({
  PACELINE_GATE: folder,
  // In a job file, this sign would begin a comment of fio.
  PACELINE_COMMENT: '#',
})

/**
 * `$1`: the file that counts the threads like this one. `$2`: its delay in seconds. fio counts delays from its own start,
 * so the time from there to the common start is added, which is in the file `lead`.
 */
export const WAIT_SCRIPT = `cd "$PACELINE_GATE" || exit
echo . >> "$1"
: < go
[ "$2" = 0 ] || sleep "$(awk -v delay="$2" '{ print delay < $1 ? delay : $1 }' lead)"
echo . >> gone
`

/** fio ends other threads after 5 s. */
const SLOW_SECONDS = 3

/** The job with what the gate and the results need. */
export function gatedJob(text: string, sections: readonly JobSection[]): string {
  return jobWithLines(text, sections, (section) => {
    const delay = optionOf(section, 'wait_for') === null ? delayOf(section) : 0
    const wait = `sh "$PACELINE_GATE/wait" ${isFirst(section) ? 'first' : 'later'} ${delay}`
    return [
      ...['thread=1', 'group_reporting=1', 'new_group=1', 'lat_percentiles=1'],
      // `exitall` ends the group of a section, which is now the section alone.
      ...(optionOf(section, 'exit_what') === null ? ['exit_what=all'] : []),
      // fio writes the output to a file that it names after the section, in the shell. The comment sign prevents that.
      `exec_prerun=${wait} > /dev/null 2>&1 \${PACELINE_COMMENT}`,
    ]
  })
}

/** Whether a section may do nothing for seconds between two operations. fio can't report its figures in such a time. */
export function isSlow(section: JobSection): boolean {
  const rate = (optionOf(section, 'rate') ?? '').split(',').map(bytesIn)
  const size = bytesIn(optionOf(section, 'bs') ?? '4k')
  const gaps = rate.flatMap((bytes) => (bytes === null || size === null ? [] : size / bytes))
  return Math.max(secondsIn(optionOf(section, 'thinktime') ?? '0', 'us'), ...gaps) >= SLOW_SECONDS
}

/** False for sections that fio starts after others, so they don't wait at the gate with them. */
export function isFirst(section: JobSection): boolean {
  return optionOf(section, 'wait_for') === null && delayOf(section) === 0
}

/** The shortest delay of a section after the others, in seconds. */
const delayOf = (section: JobSection): number => secondsIn(optionOf(section, 'startdelay') ?? '0', 's')

const UNITS: Readonly<Record<string, number>> = { us: 1e-6, ms: 1e-3, s: 1, m: 60, h: 3600, d: 86_400 }

/** A long time if only fio can read it. */
function secondsIn(value: string, usualUnit: string): number {
  const [, digits, unit] = /^(\d+)(us|ms|s|m|h|d)?(,|$)/i.exec(value) ?? []
  return digits === undefined ? 1e9 : Number(digits) * (UNITS[(unit ?? usualUnit).toLowerCase()] ?? 1)
}
