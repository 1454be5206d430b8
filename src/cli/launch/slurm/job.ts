/** What Slurm says about a job and its nodes. Pure. */

import { readHostList } from '../remote/host-list.ts'

/** For `squeue`: number, ID, state, time limit, time left, nodes and reason. The reason is last, because it is free text. */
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
export function secondsOf(time: string): number | null {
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

/** Says why Slurm has ended a job, such as its time limit or scancel. Null if the job still runs, or has completed by itself. */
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

/** Counts the usable nodes in the output of `sinfo -N -o '%N %P %t'`. `partitions`: names with commas; '' for the default, which has a star. */
export function nodesUpIn(rows: string, partitions: string): number {
  const isWanted = (partition: string): boolean =>
    partitions === '' ? partition.endsWith('*') : partitions.split(',').includes(partition.replace(/\*$/, ''))

  const up = rows.split('\n').flatMap((row) => {
    const [node = '', partition = '', state = ''] = row.trim().split(/\s+/)
    return isWanted(partition) && !NODE_IS_DOWN.test(state) ? node : []
  })
  return new Set(up).size
}
