/** How much time to ask Slurm for, and whether a job has enough. Pure. */

import type { TimeNeeded } from '../../../plan/mod.ts'
import { formatSeconds, listed } from '../../../shared/format.ts'
import { type Job, MORE_TIME, secondsOf } from './job.ts'

/** For copying the program, starting the peers and fetching the results. */
const AROUND_SECONDS = 600
/** For barriers, and for stages that end late. */
const MARGIN_PERCENT = 10
/** Once, if any work is estimated: for what no estimate covers, such as listings. */
const SPARE_SECONDS = 3600
/** For each iteration whose work can't be estimated. */
const UNKNOWN_SECONDS = 3600

function workSeconds({ seconds, limitedSeconds, estimatedSeconds, unknown }: TimeNeeded): number {
  return seconds + limitedSeconds + estimatedSeconds + unknown.length * UNKNOWN_SECONDS
}

function isOpenEnded({ estimatedSeconds, unknown }: TimeNeeded): boolean {
  return estimatedSeconds > 0 || unknown.length > 0
}

/**
 * Returns the time limit to ask Slurm for, in minutes: the plan's time plus a margin, but at most what the partition allows. Null leaves
 * the limit to the partition, if its default is long enough and the plan doesn't say how long it takes.
 * `partitions`: the output of `scontrol -o show partition`, or '' if that is unknown. `chosen`: the names in SALLOC_PARTITION. `config`:
 * the output of `scontrol show config`, or ''.
 */
export function minutesToAsk(needed: TimeNeeded, partitions: string, chosen: string, config = ''): number | null {
  const work = workSeconds(needed)
  const wantedSeconds =
    work + (work * MARGIN_PERCENT) / 100 + AROUND_SECONDS + (needed.estimatedSeconds > 0 ? SPARE_SECONDS : 0)
  const field = (line: string, name: string) => new RegExp(`\\b${name}=(\\S+)`).exec(line)?.[1] ?? ''
  const lines = partitions
    .split('\n')
    .filter((line) =>
      chosen === '' ? field(line, 'Default') === 'YES' : chosen.split(',').includes(field(line, 'PartitionName')),
    )
  const maxTimeOf = (line: string) => secondsOf(field(line, 'MaxTime')) ?? Number.POSITIVE_INFINITY
  const defaultTimes = lines.map((line) => secondsOf(field(line, 'DefaultTime')) ?? maxTimeOf(line))
  if (isOpenEnded(needed) && defaultTimes.length > 0 && Math.min(...defaultTimes) >= wantedSeconds) return null
  // A job that asks for more than its partition allows would wait forever, or be refused.
  const mustFitAll = /^EnforcePartLimits\s*=\s*ALL\b/im.test(config)
  const limitAmong = mustFitAll ? Math.min : Math.max
  const allowedSeconds = lines.length === 0 ? wantedSeconds : limitAmong(...lines.map(maxTimeOf))
  return Math.ceil(Math.min(wantedSeconds, allowedSeconds) / 60)
}

/** The least time for starting the peers and fetching the results. */
const START_SECONDS = 30

/** What the user is told about the time limit before the start. Null if the job has none, or if it surely has enough time. */
export function timeNotice({ id, secondsLeft }: Job, needed: TimeNeeded): string | null {
  if (secondsLeft === Number.POSITIVE_INFINITY) return null

  const { seconds, limitedSeconds, estimatedSeconds, unknown } = needed
  const limit = `Slurm job ${id} reaches its time limit in ${formatSeconds(secondsLeft)}`
  if (secondsLeft < seconds + START_SECONDS) {
    const takes = `${workSeconds(needed) > seconds ? 'more than ' : ''}${formatSeconds(seconds)}`
    return `warning: ${limit}, and the plan takes ${takes} after its start. ${MORE_TIME}`
  }

  const most = Math.ceil(seconds + limitedSeconds + estimatedSeconds)
  const estimate = `on a slow storage the plan takes an estimated ${formatSeconds(most)}`
  if (secondsLeft < most + START_SECONDS) {
    return `warning: ${limit}, and ${estimate}. ${MORE_TIME}. If the partition allows no more, set SALLOC_PARTITION`
  }

  const note = `note: Slurm job ${id} has ${formatSeconds(secondsLeft)} left`
  if (unknown.length > 0) return `${note}, and the plan doesn't say how long ${listed(unknown)} may take. ${MORE_TIME}`
  return estimatedSeconds > 0 ? `${note}, and ${estimate}` : null
}
