/**
 * Lets a fio job wait for all hosts. fio creates its files and starts its threads; then each thread runs the command of
 * `exec_prerun`, which reports its arrival and waits until a FIFO is opened. Each `startdelay` has a FIFO of its own, because
 * delays count from the common start, and fio would count them from its own.
 */

import { lineWithUserUmask } from '../../../shared/system/user-umask.ts'
import { isOn, type JobSection, jobWithLines, optionOf } from '../../../work/kinds/fio/job-file.ts'
import { msIn, numbersOf } from '../../../work/kinds/fio/values.ts'
import { jobsOf, type PlacedJob } from './paths.ts'
import { delayOf, fixedDelayOf } from './timing.ts'

/**
 * fio looks for this file in its TMPDIR, deletes it, and writes a report. SIGUSR1 would ask for the same, but aborts a fio that is
 * already ending.
 */
export const REPORT_REQUEST = 'fio-dump-status'

/**
 * Returns the environment for a fio process, with the variables that the lines of `gatedJob` expect. `folder`: the temporary folder of the
 * gate, at which fio's threads wait for the common start.
 */
export const gateVariables = (folder: string, { sections, env }: PlacedJob): Record<string, string> => ({
  ...env,
  // No other fio may take the requests for reports. The job's lines still get the user's folder.
  TMPDIR: folder,
  PACELINE_TMPDIR: env.TMPDIR ?? '',
  PACELINE_GATE: folder,
  // In a job file, this sign would begin a comment of fio.
  PACELINE_COMMENT: '#',
  ...Object.fromEntries(sections.flatMap(overridesOf).map(({ variable, value }) => [variable, value])),
})

/** The values reach fio in variables, because a path may contain a sign that begins a comment. */
function overridesOf(section: JobSection): { name: string; variable: string; value: string }[] {
  const { from } = section
  const overrides = { ...postrunAsUser(section), ...section.overrides }
  return Object.entries(overrides).map(([name, value]) => ({ name, value, variable: `PACELINE_${name}_${from}` }))
}

/** The job's own command gets the user's temp folder and umask, and not those of fio. */
function postrunAsUser(section: JobSection): Record<string, string> {
  const postrun = optionOf(section, 'exec_postrun')
  return postrun ? { exec_postrun: lineWithUserUmask(`TMPDIR=$PACELINE_TMPDIR; ${postrun}`) } : {}
}

/**
 * `$1`: the position of the section. `$2`: its FIFO. `$3`: the width of its range of delays in ms. `$4`: the number of threads
 * in the sections before it. Multiples of the golden ratio spread threads over the range, in the same way on every host.
 */
export const WAIT_SCRIPT = `cd "$PACELINE_GATE" || exit
echo "$1 $$" >> came
: < "$2"
[ "$3" = 0 ] || sleep "$(LC_ALL=C awk -v section="$1" -v pid=$$ -v ms="$3" -v thread="$4" '
  $1 == section { thread++; if ($2 == pid) { printf "%.3f", (thread * 0.618034 % 1) * ms / 1000; exit } }' came)"
: > "gone/$1.$$"
`

/** How a section passes the gate. */
export interface Passage {
  readonly threads: number
  /** fio starts its threads as soon as the files are created, so the barrier waits for them. */
  readonly isFirst: boolean
  /** Its FIFO is opened this long after the common start. */
  readonly opensMs: number
  readonly spreadMs: number
  /**
   * The delay that fio gets. fio can't report while a thread waits at the gate, so later threads should arrive late. Null if
   * only fio can read the delay, which then stays as it is.
   */
  readonly arrivesMs: number | null
}

/**
 * Returns for each section of a fio job when its threads arrive at the gate, where they wait for the common start, and when they may leave
 * it, which is after the section's `startdelay`. `isFirst` marks the sections that arrive at once, for which the barrier waits; there is at
 * least one.
 */
export function passagesOf(sections: readonly JobSection[]): Passage[] {
  const fixed = sections.flatMap((section) => fixedDelayOf(section)?.ms ?? [])
  const shortest = fixed.length === 0 ? 0 : Math.min(...fixed)
  return sections.map((section) => {
    const delay = delayOf(section)
    const arrivesMs = delay === null ? null : Math.max(0, delay.ms - shortest)
    const isFirst = optionOf(section, 'wait_for') === null && (arrivesMs === 0 || fixed.length === 0)
    return { threads: jobsOf(section), isFirst, opensMs: delay?.ms ?? 0, spreadMs: delay?.spreadMs ?? 0, arrivesMs }
  })
}

/** Returns the name of the FIFO that releases fio's threads `opensMs` after the common start. */
export const fifoOf = (opensMs: number): string => `go-${opensMs}`

/** Returns the text of a fio job with added options, which make its threads wait for the common start and report each section's figures. */
export function gatedJob(text: string, sections: readonly JobSection[]): string {
  let threadsBefore = 0
  const gateLines = passagesOf(sections).map(({ threads, opensMs, spreadMs, arrivesMs }, at) => {
    const wait = `sh "$PACELINE_GATE/wait" ${at} ${fifoOf(opensMs)} ${spreadMs} ${threadsBefore}`
    threadsBefore += threads
    return [
      ...(arrivesMs === null ? [] : [`startdelay=${Math.floor(arrivesMs)}ms`]),
      // fio writes the output to a file that it names after the section, in the shell. The comment sign prevents that.
      `exec_prerun=${wait} > /dev/null 2>&1 \${PACELINE_COMMENT}`,
    ]
  })
  const withUsersTemp = text.replace(/(?<=\$\{)TMPDIR(?=\})/g, 'PACELINE_TMPDIR')
  return jobWithLines(withUsersTemp, sections, (section) => [
    ...['thread=1', 'group_reporting=1', 'new_group=1', 'lat_percentiles=1'],
    // Without completion latencies, fio counts neither syncs nor the operations of engines such as filestat.
    'disable_clat=0',
    // `exitall` ends the group of a section, which is now the section alone.
    ...(optionOf(section, 'exit_what') === null ? ['exit_what=all'] : []),
    ...overridesOf(section).map(({ name, variable }) => `${name}=\${${variable}}`),
    ...(gateLines[sections.indexOf(section)] ?? []),
  ])
}

/** fio ends other threads after 5 s. */
const SLOW_MS = 3000
/** With `rate_process=poisson`, one gap in 20,000 is this many times as long as the mean. */
const POISSON_TIMES = 10

/**
 * Tells whether a fio section may do nothing for 3 s or more between two operations, because of a low rate, `thinktime` or `pre_read`. fio
 * can't report its figures in such a time.
 */
export function isSlow(section: JobSection): boolean {
  const valuesOf = (name: string): number[] => numbersOf(section, name).flatMap((one) => one || [])
  const size = Math.max(...numbersOf(section, 'bs', '4k').map((one) => one ?? 0))
  const gaps = [...valuesOf('rate').map((bytes) => size / bytes), ...valuesOf('rate_iops').map((count) => 1 / count)]
  const gapMs = Math.max(0, ...gaps) * 1000 * (optionOf(section, 'rate_process') === 'poisson' ? POISSON_TIMES : 1)
  const thinkMs = msIn(optionOf(section, 'thinktime') ?? '0', 'us') ?? SLOW_MS
  return Math.max(thinkMs, gapMs) >= SLOW_MS || isOn(section, 'pre_read')
}
