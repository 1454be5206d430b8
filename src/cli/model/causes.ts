/** The table of causes: what each one says about its checks, its weight in the verdict, and its sentence. Pure. */

import { fillIn } from '../../io/mod.ts'
import { KIND_CAUSES } from '../kinds/findings.ts'
import { formatBytes, formatMilliseconds, listed, plural } from '../shared/format.ts'
import type { Claim } from './check-schema.ts'
import { DIAGNOSTICS, diagnosed, ruleOf, withAdvice } from './diagnostics.ts'
import { LIMIT_CAUSES } from './limit-causes.ts'
import { type CauseRule, type Claimer, claimerOf, rowsAbout } from './rules.ts'

const complete = rowsAbout('complete')
const storage = rowsAbout('reached_storage')
const client = rowsAbout('client_had_room')
const inStep = rowsAbout('in_step')
/** It takes the place of any check that held. `complete` says what the gap means for the verdict. */
const unseen = { doubts: [], verdict: 'passed', direction: 'none' } as const

/** More files are only counted. */
const FILES_MAX = 5

/** "plan.yaml is missing, decisions.jsonl is cut short". */
export function describeDamage(damaged: readonly { readonly file: string; readonly problem: string }[]): string {
  const named = damaged.slice(0, FILES_MAX).map(({ file, problem }) => `${file} is ${problem}`)
  const others = damaged.length - named.length
  return `${named.join(', ')}${others === 0 ? '' : `, and ${plural(others, 'other file')} can't be used`}`
}

const only = (percent: number | undefined): string =>
  percent === undefined ? '' : `Only ${percent} % of the data read came from the storage. `

const holes = ({ percent, file }: { percent: number | undefined; file: string }): string =>
  `${only(percent)}Files such as ${file} have holes: blocks that were never written, which read as zeros. Write the files first; "fill: none" and fallocate don't`

const NAME_ADVICE: Readonly<Record<string, string>> = {
  stat: 'To measure the server, use direct://, or mount with actimeo=0',
  list: 'The client keeps a listing until its folder changes, so list each folder only once. To accept the cache, use file:// without "cache: drop"',
}

const fromClient = ({ percent, op }: { percent: number; op: string }): string =>
  `The NFS server got a request for only ${percent} % of the ${op} operations. The client answered the rest from its cache. ${NAME_ADVICE[op] ?? 'Use more files, or turn off delegations on the server'}`

const received = ({ percent, bytes }: { percent: number; bytes: number }): string =>
  `${percent} % of the ${formatBytes(bytes)} written`

const overlap = ({ count, withinMs, longestMs }: { count: number; withinMs: number; longestMs: number }): string =>
  `${count} agents began within ${formatMilliseconds(withinMs)}, and worked for up to ${formatMilliseconds(longestMs)}`

/** A file system keeps its traffic from the kernel's counters. */
function hidden(why: string, advice: string) {
  const text = (values: { transfer: 'get' | 'put'; fileSystems: string }): string => {
    const what = values.transfer === 'get' ? 'reads came from' : 'synced writes reached'
    const because = fillIn(why, { fileSystems: values.fileSystems || 'this target' })
    return `It is unknown whether ${what} the storage, because ${because}`
  }
  return { ...storage.unchecked, direction: 'none', when: why, text, advice } as const
}

function roomUnknown<Why extends string>(why: Why, advice: string) {
  const text = `It is unknown whether the client had CPU time to spare, because ${why}` as const
  return { ...client.unchecked, direction: 'none', text, advice } as const
}

const FASTER = 'so the storage may be faster than these results'

/** More threads only help if each gets a lane and a CPU: `useful` is missing otherwise. */
function ofThreads(what: string) {
  const text = (values: { percent: number; threads?: number; cpus?: number; useful?: number }): string => {
    const advice =
      values.useful === undefined
        ? 'Spread the load over more agents or jobs, or use a fixed rate'
        : 'It had {threads:thread} and {cpus} CPUs: set threads in the plan, up to {useful}'
    return fillIn(`${what}, ${FASTER}. ${advice}`, values)
  }
  return { ...client.broken, direction: 'worse', when: what, text } as const
}

/** Lists of agents. `away`: all their processes are in the results. `resumed`: only the last one is. */
type WorkValues = { count: number; killed: string; back: string; resumed?: string; away?: string }

const GENERAL = {
  WORK_COUNTED: {
    ...complete.held,
    when: 'The results have the work of all agents, except for absences after --kill or within rejoin',
    text: ({ count, killed, back, resumed = '', away = '' }: WorkValues) =>
      `The results have the work of ${plural(count, 'agent')}${killed && `, without ${killed}, which --kill ended`}${back && `, without ${back}, which came back within rejoin`}${resumed && `; that of ${resumed} only since the return`}${away && `; ${away} worked for a part of the time`}`,
  },
  WORK_NOT_FINISHED: {
    ...complete.broken,
    text: 'Every agent was lost before its end, and no new process could continue its work',
    advice: 'Keep one agent running, or use a load with a duration',
  },
  STEP_WAS_LIGHTER: {
    ...complete.broken,
    text: 'The answer comes from a step that had less load than planned, because of the absence of {away}',
    advice: 'Repeat that step',
  },
  PLAN_COMPLETED: { ...complete.held, text: 'The plan ran to its end, with results of {count:iteration}' },
  PLAN_NOT_COMPLETED: { ...complete.unchecked, followsEnd: true, text: 'The plan did not complete' },
  CONTINUED_ALONE: {
    ...complete.broken,
    text: 'This agent lost the others and continued alone: from then on, results contain only its own work',
  },
  STAGE_STOPPED: {
    ...complete.broken,
    verdict: 'unfinished',
    sumsUp: true,
    when: 'Somebody stopped the run',
    text: 'The stage was aborted',
  },
  STAGE_ABORTED: {
    ...complete.broken,
    verdict: 'failed',
    sumsUp: true,
    when: 'Agents caused an abort',
    text: 'The stage was aborted',
  },
  STAGE_FAILED: { ...complete.broken, verdict: 'failed', sumsUp: true, text: 'The stage failed' },
  STAGE_DEGRADED: { ...complete.broken, sumsUp: true, text: 'Operations failed, or work is missing' },
  NOT_RUN: { ...complete.unchecked, text: 'There are no results of {iteration}' },
  FOLDER_DAMAGED: {
    ...complete.unchecked,
    when: 'Files of the result folder are not whole. Its values have the problem of each',
    text: (files: Record<string, string>) =>
      `The result folder is incomplete: ${describeDamage(Object.entries(files).map(([file, problem]) => ({ file, problem })))}`,
    advice: 'Copy the folder again, or use the folder of another agent',
  },
  FOLDER_UNWRITTEN: { ...complete.unchecked, text: 'The result folder is incomplete: {reason}' },

  UNSEEN_ITERATION: { ...unseen, text: 'There are no results of {iteration}' },
  UNSEEN_AGENTS: { ...unseen, text: 'The work of {count:agent} is missing', advice: 'Repeat the test with all agents' },
  UNSEEN_REST: { ...unseen, text: 'The stage was stopped early, so some checks are open' },
  NO_AGENT_RESULTS: {
    doubts: ['reached_storage', 'client_had_room'],
    direction: 'either',
    text: 'There are no results of {agent}',
  },

  SERVER_ANSWERED: {
    ...storage.held,
    text: 'The server itself answered all {count:operation}. Its caches count as part of the storage',
  },
  READS_DELIVERED: {
    ...storage.held,
    when: 'The storage delivered the data that was read',
    text: ({ percent, bytes }: { percent: number; bytes: number }) =>
      `The storage delivered ${percent} % of the ${formatBytes(bytes)} read`,
  },
  WRITES_RECEIVED: {
    ...storage.held,
    when: 'The storage received the data that was written',
    text: (values: Parameters<typeof received>[0]) => `The storage received ${received(values)}`,
  },
  NAMES_ANSWERED: { ...storage.held, text: 'The NFS server got a request for {percent} % of the {op} operations' },
  NOT_MOUNTED: {
    ...storage.broken,
    direction: 'better',
    text: "/etc/fstab lists {mountPoint}, but it isn't mounted, so the file system above it was measured",
    advice: 'Mount it',
  },
  CREATED_ON_ROOT: {
    ...storage.broken,
    direction: 'better',
    text: '{folder} had to be created on the root file system, so a mount may be missing at {mountPoint}',
    advice: 'Mount the storage, or create the folder yourself if you mean the root file system',
  },
  EMPTY_ON_ROOT: {
    ...storage.unchecked,
    direction: 'none',
    text: 'It is unknown whether the right storage was measured, because {folder} was an empty folder on the root file system',
    advice: 'Make sure that no mount is missing there',
  },
  TARGET_IN_MEMORY: {
    ...storage.broken,
    direction: 'better',
    text: '{folder} is in memory ({fileSystem}), so no storage was measured',
    advice: 'Choose a target on the storage',
  },
  HOLES_READ: {
    ...storage.broken,
    direction: 'better',
    when: 'Files have blocks that were never written',
    text: holes,
  },
  HOLES_CACHED: {
    ...storage.broken,
    direction: 'better',
    verdict: 'passed',
    when: 'The same, and the plan asks for the cache',
    text: holes,
  },
  COMPRESSED_CACHED: {
    ...storage.broken,
    direction: 'better',
    text: 'Only {percent} % of the data read came from the storage: btrfs serves compressed files from the page cache',
    advice: DIAGNOSTICS.DIRECT_FROM_CACHE.advice,
  },
  DIRECT_READS_SHORT: {
    ...storage.broken,
    direction: 'better',
    text: 'Only {percent} % of the data read came from the storage. Direct I/O bypasses the cache, so the other blocks were probably never written, or the file system ignores direct I/O',
    advice: 'Write the files first, and check the mount options',
  },
  CACHE_ASKED_FOR: {
    ...storage.broken,
    direction: 'better',
    verdict: 'passed',
    when: 'Reads came from the page cache, as the plan asks',
    text: 'Only {percent} % of the data read came from the storage. The rest came from the page cache',
    advice: 'To measure the storage, use direct I/O or "cache: drop"',
  },
  CACHE_REFILLED: {
    ...storage.broken,
    direction: 'better',
    when: 'Reads came from the page cache, although it was dropped',
    text: 'Only {percent} % of the data read came from the storage. The rest came from the page cache',
    advice: '"cache: drop" only helps the first read of each block: use direct I/O, or more data',
  },
  NAMES_FROM_CACHE: {
    ...storage.broken,
    direction: 'better',
    when: 'The NFS client answered stat, list or setattr from its cache',
    text: fromClient,
  },
  NAME_CACHE_ASKED_FOR: {
    ...storage.broken,
    direction: 'better',
    verdict: 'passed',
    when: 'The NFS client answered from its cache, as the plan asks',
    text: fromClient,
  },
  NAME_REQUESTS_UNCLEAR: {
    ...storage.unchecked,
    direction: 'none',
    text: 'It is unknown whether the {op} operations reached the NFS server, because they were too few, or other operations sent the same requests',
    advice: 'Measure them in a longer stage of their own',
  },
  TOO_FEW_READS: {
    ...storage.unchecked,
    direction: 'none',
    text: 'It is unknown whether reads came from the storage, because there were too few of them',
    advice: 'Make the stage longer',
  },
  WRITES_MAY_BE_MERGED: {
    ...storage.unchecked,
    direction: 'none',
    when: 'The storage received less than was written, and the page cache may have merged or kept the rest',
    text: (values: Parameters<typeof received>[0]) =>
      `It is unknown whether synced writes reached the storage, because the storage received ${received(values)}, and the page cache may have merged or kept the rest`,
    advice: 'Use direct I/O',
  },
  WRITES_NOT_RECEIVED: {
    ...storage.broken,
    direction: 'better',
    when: 'The storage received less than was written, although each write was direct or synced',
    text: (values: Parameters<typeof received>[0]) =>
      `The storage received only ${received(values)}, although each write was direct or synced`,
    advice: 'Check whether the mount ignores syncs, or compresses the data',
  },
  TOO_FEW_WRITES: {
    ...storage.unchecked,
    direction: 'none',
    text: 'It is unknown whether synced writes reached the storage, because logs and results on the same disk could explain so little traffic',
    advice: 'Write more than 100 KB/s on each agent',
  },
  // Only an acceptance record has the next four, because a run may measure the cache on purpose.
  WRITES_NOT_SYNCED: {
    ...storage.broken,
    verdict: 'passed',
    direction: 'better',
    text: 'Writes went into the page cache, and no sync waited for the storage',
    advice: 'Use "sync: true" or direct I/O; in a fio job, fsync=1 or direct=1',
  },
  WRITES_STAYED_IN_CACHE: {
    ...storage.broken,
    verdict: 'passed',
    direction: 'better',
    text: 'The storage received only {percent} % of the data written. The page cache merged or kept the rest',
    advice: 'Sync each write, or use direct I/O',
  },
  LATENCY_WITHOUT_SYNC: {
    ...storage.broken,
    verdict: 'passed',
    direction: 'better',
    text: 'This is the latency of writes into the page cache, without the sync that followed',
    advice: 'Use "sync: true" or direct I/O; for a fio job, limit all operations, or its syncs',
  },
  WITHIN_ONE_MOUNT: {
    ...storage.broken,
    verdict: 'passed',
    direction: 'better',
    when: "A promise wasn't tested between different hosts or mounts",
    text: "It wasn't tested between different hosts or mounts",
  },
  HIDDEN_BY_FUSE: hidden(
    'a FUSE or shared-folder mount hides that, and its program may have a cache of its own',
    "Turn that program's cache off, and compare with the counters of the storage",
  ),
  HIDDEN_BY_OVERLAY: hidden("the container's own file system hides its disk", 'Measure a mounted volume'),
  HIDDEN_BY_OWN_CACHE: hidden(
    'this file system has a cache of its own',
    'Use more data than the host has memory, and compare with the counters of the storage',
  ),
  NO_COUNTERS: hidden(
    'an agent found no counters of the kernel for {fileSystems}',
    'Compare with the counters of the storage',
  ),
  REACH_NOT_REPORTED: {
    ...storage.unchecked,
    direction: 'none',
    text: "It is unknown whether the load reached the storage, because these results come from a command or an older release, and don't say where the load went",
    advice: 'Measure again with a workload',
  },

  NO_OPERATION_WAITED: {
    ...client.held,
    text: 'The client reached its fixed rate, and no operation waited more than {ms} ms',
  },
  CPU_TO_SPARE: { ...client.held, text: 'The client had CPU time to spare: its CPUs were {percent} % busy' },
  CLIENT_THROTTLED: {
    ...client.broken,
    direction: 'worse',
    when: 'A CPU quota held the client back',
    text: ({ quota, percent }: { quota: number | undefined; percent: number }) =>
      `${quota === undefined ? 'A CPU quota' : `A quota of ${quota} CPU`} held the client back for ${percent} % of the time, ${FASTER}`,
    advice: 'Raise the CPU limit of its pod, container or service',
  },
  CLIENT_SATURATED: {
    ...client.broken,
    direction: 'worse',
    text: `The client's CPUs were saturated, ${FASTER}`,
    advice: 'Use more hosts, or stop other programs on them',
  },
  CLIENT_CONFINED: {
    ...client.broken,
    direction: 'worse',
    text: `The client may use only {cpus} of {hostCpus:CPU}, and had no time to spare there, ${FASTER}`,
    advice: 'Give it more CPUs (taskset, cpuset, srun --cpus-per-task)',
  },
  CLIENT_LANES_IDLE: ofThreads("The client's lanes spent only {percent} % of their time in operations"),
  CLIENT_THREAD_BUSY: ofThreads('A thread of the client was busy for {percent} % of the time'),
  ROOM_NOT_REPORTED: roomUnknown(
    'these results come from a command or an older release, and lack its CPU limits',
    'Measure again with a workload',
  ),
  TOO_SHORT_FOR_CPU: roomUnknown('the stage took less than {seconds} s', 'Make it longer'),
  CPU_UNREADABLE: roomUnknown("the agent can't read /proc/stat", 'Run it on Linux, and on Deno with -A'),
  QUOTA_UNREADABLE: roomUnknown("the agent can't read the CPU quota of its control group", 'Mount /sys/fs/cgroup'),
  THREADS_UNSEEN: roomUnknown(
    "the agent's runtime doesn't say how busy its threads are",
    'Run it on Node or a newer Deno',
  ),

  LOADS_OVERLAPPED: { ...inStep.held, when: "The agents' loads overlapped", text: overlap },
  OVERLAP_UNSURE: {
    ...inStep.unchecked,
    direction: 'none',
    when: 'The loads are too short, or their starts too uncertain, to show that they overlapped',
    text: (values: Parameters<typeof overlap>[0]) =>
      `${overlap(values)}. That doesn't show that they worked together: let the load run longer`,
  },
  OFFSETS_MISSING: { ...inStep.unchecked, direction: 'none', text: 'The results lack the clock offsets of the agents' },
  CLOCK_NOT_COMPARED: {
    ...inStep.unchecked,
    direction: 'none',
    text: "The clock of {agents} wasn't compared with the leader's before the stage began",
    advice: 'Run it again',
  },

  NONE_FAILED: { proves: ['no_errors'], text: '{count:operation} succeeded, and none failed' },
  NO_PAUSE_SEEN: { proves: ['no_pause'], text: 'The agents saw no pause in {seconds} s' },
  NO_WHOLE_PAUSE_SEEN: {
    proves: ['no_pause'],
    text: 'The agents saw no pause in {seconds} s, without looking for outages',
  },
  RATE_KEPT: { proves: ['rate_reached'], text: 'The agents kept up with the planned rate' },
  BECAME_STEADY: { proves: ['steady'], text: 'The rate was steady after {rounds:round}' },
  COMMANDS_SUCCEEDED: {
    proves: ['commands_ran'],
    when: 'All commands succeeded',
    text: ({ names }: { names: string }) => `${names} succeeded`,
  },

  ...LIMIT_CAUSES,
  ...KIND_CAUSES,
} as const satisfies Readonly<Record<string, CauseRule>>

/** A diagnostic is a cause of the checks that its row `breaks` or `doubts`. */
export const CAUSES: Readonly<Record<string, CauseRule>> = { ...GENERAL, ...DIAGNOSTICS }

export const claim: Claimer<typeof GENERAL> = claimerOf(GENERAL)

/** Undefined for a code of a later release. */
export function causeRuleOf(code: string): CauseRule | undefined {
  return Object.hasOwn(CAUSES, code) ? CAUSES[code] : undefined
}

/** The sentence with its advice. `isLine`: as reports show it. */
export function describeCause(
  { code, values, agents = [] }: Pick<Claim, 'code' | 'values' | 'agents'>,
  isLine = false,
): string {
  const who = listed(agents)
  const diagnostic = ruleOf(code)
  // A total says in its values whose it is.
  if (diagnostic !== undefined) return withAdvice(diagnosed(code, values, diagnostic.total ? [] : agents, who))
  const { text = code, line = text, advice = '' } = causeRuleOf(code) ?? {}
  const own = isLine ? line : text
  if (typeof own === 'string') return withAdvice({ text: fillIn(own, { ...values, agents: who }), advice })
  try {
    return withAdvice({ text: own(values as never), advice })
  } catch {
    // The values come from a file, so they may not be those that the sentence needs.
    return `${code} ${JSON.stringify(values)}`
  }
}
