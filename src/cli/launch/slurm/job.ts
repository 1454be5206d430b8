/** What Slurm says about a job, and how much time to ask for. Pure. */

import type { TimeNeeded } from '../../../plan/mod.ts'
import { formatSeconds, listed } from '../../../shared/format.ts'
import { readHostList } from '../remote/host-list.ts'

/** The format of `squeue` that `readJob` reads. The reason is last, because it is free text. */
export const JOB_FORMAT = '%A|%i|%T|%l|%L|%N|%r'

export interface Job {
  /** Names exactly this job: `12_3` for a task of an array, whose number may also stand for the whole array. */
  readonly id: string
  readonly state: string
  readonly reason: string
  /** As Slurm writes it. */
  readonly limit: string
  /** Infinity if it has no time limit. */
  readonly secondsLeft: number
  /** For each node, the flags with which srun starts a step there. */
  readonly nodes: ReadonlyMap<string, readonly string[]>
}

/** Parses one job from the output of `squeue` in JOB_FORMAT. Null if the output doesn't list the job. */
export function readJob(text: string, job: string): Job | null {
  const rows = text.split('\n').flatMap((line) => (line.includes('|') ? [line.split('|')] : []))
  const own = rows.filter(([number, id]) => number === job || id === job || id?.startsWith(`${job}+`))
  if (own[0] === undefined) return null
  const [, id = '', state = '', limit = '', , , reason = ''] = own[0]
  const nodes = own.flatMap(([number, name = '', , , , list = '']) => {
    // `12+1` is the second component of the heterogeneous job 12.
    const [leader, group] = name.split('+')
    const flags = group === undefined ? [`--jobid=${number}`] : [`--jobid=${leader}`, `--het-group=${group}`]
    return readHostList(list).map((node) => [node, flags] as const)
  })
  return {
    ...{ id: id.replace(/\+.*/, ''), state, reason, limit },
    secondsLeft: Math.min(...own.map(([, , , , left = '']) => secondsOf(left) ?? Number.POSITIVE_INFINITY)),
    nodes: new Map(nodes),
  }
}

/** Slurm prints `[[days-]hours:]minutes:seconds`. Null for words such as UNLIMITED and NONE. */
function secondsOf(time: string): number | null {
  const match = /^(?:(?:(\d+)-)?(\d+):)?(\d+):(\d+)$/.exec(time)
  if (match === null) return null
  const [, days = 0, hours = 0, minutes = 0, seconds = 0] = match
  return ((Number(days) * 24 + Number(hours)) * 60 + Number(minutes)) * 60 + Number(seconds)
}

/** The states in which a job has given up its nodes. In all others, such as COMPLETING, its processes may still exist. */
export const ENDED = 'COMPLETED|CANCELLED|TIMEOUT|FAILED|NODE_FAIL|PREEMPTED|BOOT_FAIL|DEADLINE|OUT_OF_MEMORY'

export function hasEnded({ state }: Job): boolean {
  return ENDED.split('|').includes(state)
}

/**
 * Returns a sentence that says why Slurm has ended a job, such as its time limit or scancel. Null if the job still runs, or has completed
 * by itself.
 */
export function whyEnded(job: Job): string | null {
  const { id, state, reason, limit } = job
  if (state === 'COMPLETED' || !(hasEnded(job) || state === 'COMPLETING')) return null
  if (state === 'TIMEOUT' || reason === 'TimeLimit') {
    return `Slurm ended job ${id} at its time limit of ${limit}. ${MORE_TIME}`
  }
  if (state === 'CANCELLED') return `Slurm job ${id} was cancelled with scancel`
  // Slurm shows the real state only once all processes of the job have ended, and this one may be among them.
  if (state === 'COMPLETING') return `Slurm is ending job ${id} before its time limit, as after scancel or preemption`
  return `Slurm ended job ${id} with the state ${state}`
}

export const MORE_TIME = 'Ask for more with SALLOC_TIMELIMIT, or with --time for a job of your own'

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
  const wanted =
    work + (work * MARGIN_PERCENT) / 100 + AROUND_SECONDS + (needed.estimatedSeconds > 0 ? SPARE_SECONDS : 0)
  const field = (line: string, name: string) => new RegExp(`\\b${name}=(\\S+)`).exec(line)?.[1] ?? ''
  const lines = partitions
    .split('\n')
    .filter((line) =>
      chosen === '' ? field(line, 'Default') === 'YES' : chosen.split(',').includes(field(line, 'PartitionName')),
    )
  const mostOf = (line: string) => secondsOf(field(line, 'MaxTime')) ?? Number.POSITIVE_INFINITY
  const usual = lines.map((line) => secondsOf(field(line, 'DefaultTime')) ?? mostOf(line))
  if (isOpenEnded(needed) && usual.length > 0 && Math.min(...usual) >= wanted) return null
  // A job that asks for more than its partition allows would wait forever, or be refused.
  const mustFitAll = /^EnforcePartLimits\s*=\s*ALL\b/im.test(config)
  const limitAmong = mustFitAll ? Math.min : Math.max
  const most = lines.length === 0 ? wanted : limitAmong(...lines.map(mostOf))
  return Math.ceil(Math.min(wanted, most) / 60)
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

/** How many CPUs a job has on a node. `counts` is written as `72(x2),36`, in the order of `nodes`. Null if they don't say. */
export function cpusOn(node: string, nodes: string, counts: string): number | null {
  let at = readHostList(nodes).indexOf(node)
  if (at === -1) return null
  for (const [, count, times = 1] of counts.matchAll(/(\d+)(?:\(x(\d+)\))?/g)) {
    at -= Number(times)
    if (at < 0) return Number(count)
  }
  return null
}

/** A star after a state says that the node doesn't respond. */
const NODE_IS_DOWN = /^(down|drain|drng|fail|futr|inval|unk)|\*$/

/**
 * Counts the nodes of a job's partitions that aren't down or drained. `rows`: from `sinfo -N -o '%N %P %t'`. `partitions`: their names,
 * with commas; '' for the default one, which has a star.
 */
export function nodesUpIn(rows: string, partitions: string): number {
  const isWanted = (partition: string): boolean =>
    partitions === '' ? partition.endsWith('*') : partitions.split(',').includes(partition.replace(/\*$/, ''))

  const up = rows.split('\n').flatMap((row) => {
    const [node = '', partition = '', state = ''] = row.trim().split(/\s+/)
    return isWanted(partition) && !NODE_IS_DOWN.test(state) ? node : []
  })
  return new Set(up).size
}
