/** The causes that one agent can notice by itself. Their rows are a part of the table in src/criteria/causes. Pure. */

import { KIND_CAUSES } from '../kinds/table.ts'
import { type CauseRow, type CauseRows, type CauseValues, fillIn, type ValuesOf } from './cause-row.ts'
import { CLEANUP_CAUSES } from './cleanup-causes.ts'
import { DEPTH_CAUSES } from './depth-causes.ts'
import { NAME_CAUSES } from './name-causes.ts'
import { SETUP_CAUSES } from './setup-causes.ts'
import { SPACE_CAUSES } from './space-causes.ts'

const missing = { severity: 'warning', effect: 'degraded', checks: ['complete'], result: 'broken' } as const
const afterPause = { explainedBy: ['PAUSED', 'OUTAGE'] } as const
/** At a fixed rate, operations also pile up while an agent waits for its lease. */
const afterStandstill = { explainedBy: [...afterPause.explainedBy, 'WAITED_FOR_LEASE'] } as const
const belowRate = { ...missing, ...afterPause, checks: ['rate_reached'], result: 'broken', tells: 'slow' } as const
const limit = { severity: 'limit' } as const
const ofClient = { ...limit, explainedBy: ['client_had_room'] } as const
const belowRow = { severity: 'note', shown: 'as_answer' } as const

const numbersOf = (all: readonly CauseValues[], name: string): number[] => all.map((values) => Number(values[name]))
const sumOf = (all: readonly CauseValues[], name: string): number => numbersOf(all, name).reduce((a, b) => a + b, 0)

export const IO_CAUSES = {
  STALLED: {
    ...missing,
    checks: ['client_had_room'],
    result: 'broken',
    // The storage could rest meanwhile.
    direction: 'either',
    text: 'This agent was stalled for {seconds} s (suspended or starved of CPU)',
  },
  WAITED_FOR_LEASE: {
    severity: 'warning',
    shown: 'for_run',
    when: "An agent [paused its I/O](../guide/lost-agents.md#leases) for {seconds} s, because it couldn't reach a majority of the agents",
    text: 'The work waited for {seconds} s, because no majority of the agents was in reach to renew its lease',
  },
  RATE_NOT_REACHED: { ...belowRate, text: 'Only {reached} of {planned} ops/s were reached' },
  RATE_LAGGED: {
    ...belowRate,
    merge: { worstBy: 'lagMs' },
    text: 'Only {reached} of {planned} ops/s were reached. Operations started up to {lagMs} ms late',
  },
  NEIGHBOUR_BELOW_RATE: { ...belowRate, text: 'The neighbour only reached {moved} of {wanted} {unit}' },
  BYTE_RATE_NOT_REACHED: { ...belowRate, text: 'Only {moved} of {wanted} {unit} were reached' },
  BYTE_RATE_LAGGED: {
    ...belowRate,
    merge: { worstBy: 'lagMs' },
    text: 'Only {moved} of {wanted} {unit} were reached. Operations started up to {lagMs} ms late',
  },
  WAITED_FOR_LANES: {
    ...afterStandstill,
    merge: { worstBy: 'ms' },
    severity: 'warning',
    tells: 'slow',
    when: '{percent} % of the operations waited for a free lane, {ms} ms on average. The latencies include this',
    text: '{percent} % of the {op}s queued in the client, for {ms} ms on average. The latencies include this',
    // A mix has no `op`.
    phrases: ({ op = 'operation' }: { op?: string }) => ({ op }),
  },
  ERROR_SHARE_EXCEEDED: {
    ...missing,
    checks: ['no_errors'],
    result: 'broken',
    verdict: 'failed',
    tells: 'errors',
    when: 'More than {percent} % of the operations failed, which exceeds `max_error_share`. Errors during a fault that you inject are exempt',
    text: 'More than {percent} % of the operations failed. max_error_share allows that only within the window of a fault, or for the overload at the end of a search',
  },
  LANES_ABANDONED: {
    ...missing,
    text: '{count} {count:lane hangs|lanes hang} in an operation and {count:was|were} abandoned',
  },
  SHARE_UNFINISHED: {
    ...missing,
    tells: 'absence',
    text: '{agent} did not finish its share of the prepared objects, so some may be missing',
  },
  MAKE_UP_FAILED: {
    ...missing,
    when: "An agent couldn't finish the work of the lost agents {lost}: {reason}",
    text: 'Could not finish the share of {lost}: {reason}',
  },
  FIGURES_NOT_SENT: {
    severity: 'warning',
    checks: ['complete'],
    result: 'unchecked',
    when: 'This folder lacks the results from before the run was resumed, because they were too large to transfer',
    text: 'This folder lacks the figures from before the run was resumed, because they were too large to be sent',
    advice: 'Use the folder of the command that resumed it, or the one that it was resumed from',
  },
  OBJECTS_RAN_OUT: {
    ...missing,
    when: 'The operation {op} ran out of objects before the stage ended',
    text: '{op} ran out of objects before the stage ended',
    advice: 'Prepare more, or reduce the weight, warm-up or duration of the deletes in this and earlier stages',
  },
  OBJECTS_MISSING: {
    ...missing,
    merge: { worstBy: 'count' },
    when: 'The listing of {uri} lacks at least {count} objects that the plan wrote and never deleted',
    text: 'The listing of {uri} lacks at least {count} of the objects that this plan has written and not deleted',
    advice: 'Unless another program has removed them, the storage has lost them, or lists them late',
  },
  ENTRY_WITHOUT_AGENTS: {
    ...missing,
    when: "The workload entry {entry} didn't run, because none of its agents ({named}) took part",
    text: 'Nobody performed {entry}: none of its agents ({named}) takes part in this stage',
  },
  VERSIONS_END_LOAD: {
    severity: 'note',
    when: 'Each agent stopped after {count} operations, to avoid filling the bucket with old versions',
    text: 'The bucket may keep old versions, so each agent ended an iteration with operation number {count}',
    advice: 'For a longer load, raise the --size of a profile, or the versioned_tasks of a plan',
  },
  ...SETUP_CAUSES,
  ...DEPTH_CAUSES,
  WORK_ENDS_LOAD: {
    ...belowRow,
    when: 'The load finished all {count} operations after {seconds} of {duration} s',
    text: 'ended early, after {seconds} of {duration} s: it had done all its {count:operation}',
    merge: {
      same: ['duration'],
      total: (all) => ({ ...all[0], seconds: Math.max(...numbersOf(all, 'seconds')), count: sumOf(all, 'count') }),
    },
  },
  TIME_ENDS_LOAD: {
    ...belowRow,
    when: 'The load hit its time limit of {duration} s with {left} operations left',
    text: 'ended at its time limit of {duration} s, with {left:operation} not done',
    merge: { same: ['duration'], total: (all) => ({ ...all[0], left: sumOf(all, 'left') }) },
  },
  TOO_FEW_FOR_DEPTH: {
    ...belowRow,
    when: 'An agent had only {count} operations, too few for a queue depth of {lanes}',
    text: 'too few objects or blocks for a depth of {lanes}: an agent had only {count:operation}',
    merge: { same: ['lanes'], total: (all) => ({ ...all[0], count: Math.min(...numbersOf(all, 'count')) }) },
  },
  DEVICE_NOT_FILLED: {
    severity: 'note',
    text: 'This run read {device} without filling it first. An SSD or a thin volume may answer unwritten blocks without using the medium',
    merge: { same: ['device'], total: (all) => ({ ...all[0] }) },
  },
  HOLLOW_NOT_VERIFIED: {
    severity: 'warning',
    when: "Reads of files with `fill: none` weren't verified, because their blocks may never have been written",
    text: 'Reads of files with fill: none were not verified, because their blocks may never have been written',
    advice:
      'Write them first in a stage with epochs: 1, with a block_size that divides their size, or read with blocks: written',
  },
  DEVICE_NOT_VERIFIED: {
    severity: 'warning',
    text: 'Reads of {device} were not verified, because this plan may not have written all of their blocks',
    advice:
      'Write them first in a stage with epochs: 1. With several hosts, begin the plan with a validation stage, or set shared_filesystem',
  },
  NO_WRITTEN_BLOCKS: {
    ...missing,
    when: 'The workload entry {entry} found no completely written block to read',
    text: '{entry} had nothing to read, because no whole block is known to be written',
    advice: 'Write for longer, or read with the block_size of the writes',
  },
  WRITTEN_BLOCKS_UNKNOWN: {
    ...missing,
    when: '{entry} should read all blocks written earlier, but may have missed some: the record of what {writers} wrote is incomplete',
    text: '{entry} may have left out blocks that {writers} wrote, because not all of them are known, as after a lost process or many errors',
  },
  WRITTEN_BLOCKS_SCATTERED: {
    ...missing,
    when: '{entry} should read all blocks written earlier, but skipped some: Paceline tracks at most a million separate ranges',
    text: '{entry} left out some blocks of interleaved writes, because they form more than a million ranges',
    advice: 'Use one block_size for these writes and reads, and one concurrency for the writes',
  },
  WRITTEN_BYTES_LEFT_OUT: {
    severity: 'note',
    when: "The workload entry {entry} didn't read {bytes} bytes, because earlier stages wrote only part of those blocks",
    text: '{entry} left out {bytes:written byte} in blocks that are only partly written',
    advice: 'Choose a block_size that divides that of the writes',
  },
  EMPTY_LISTINGS: {
    severity: 'warning',
    shown: 'as_answer',
    when: '{count} listings of {uri} were empty, and so unrealistically fast',
    text: '{count:listing} of {uri} {count:was|were} empty, and a listing without names is faster than a real one',
    advice: 'Correct the path, or prepare objects there',
  },
  FILE_ENDS_LEFT_OUT: {
    severity: 'note',
    when: 'The workload entry {entry} skipped {bytes} bytes at the ends of files, because epochs use whole blocks',
    text: 'The epoch uses whole blocks only, so {entry} left out {bytes:byte} at the ends of files',
    advice: 'Choose a block_size that divides the size of the files',
  },
  LOG_ENDS_EARLY: {
    ...missing,
    when: 'The replay log {where} is truncated, so only {count} operations were replayed',
    text: 'The log ends early, in {where}: only {count:operation} can be repeated',
  },
  LOG_ROWS_MISSING: {
    ...missing,
    when: 'A replay skipped over a tenth of its log ({count} of {all} rows), not counting operations that had failed. One of them is {example}',
    text: 'The replay left out {count:} of {all:row} of its log, such as {example}',
    advice:
      'Name each operation GET, PUT, HEAD, LIST or DELETE, with its object, or remove such rows from the log. If it was captured, include all programs that change its folder',
  },
  // Only in folders of format 12 or older.
  LOG_WITHOUT_SIZES: {
    ...missing,
    when: 'The replay log has no column "bytes", so {count} puts wrote 0 bytes',
    text: 'The log has no column "bytes", so {count:put} wrote 0 bytes',
  },
  OP_LOG_INCOMPLETE: { ...missing, text: 'The operation log {file} is incomplete: {reason}' },
  CACHE_NOT_DROPPED: {
    ...missing,
    checks: ['reached_storage'],
    result: 'unchecked',
    direction: 'better',
    verdict: 'doubtful',
    when: 'Dropping the page cache failed: {reason}',
    text: 'Cached files were not dropped, so reads may come from memory: {reason}',
  },
  ...CLEANUP_CAUSES,
  ...NAME_CAUSES,

  PAUSE_UNSURE: {
    severity: 'warning',
    checks: ['no_pause'],
    result: 'unchecked',
    tells: 'slow',
    when: 'No operation of one type succeeded for {seconds} s, but a slow agent or normally slow operations could explain that',
    text: 'No operation of one kind succeeded for {seconds} s, but this agent or its usual operations were too slow to tell whether the storage paused',
    advice: 'Repeat the test with less load on the host',
  },
  // Only in folders of format 12 or older.
  OUTAGE_UNSURE: {
    shown: 'in_events',
    severity: 'note',
    when: 'An older Paceline version wrote these results, and estimated that failed {op} operations may be one outage of {seconds} s',
    text: 'Too few {op}s succeeded between the failures to rule out an outage of {seconds} s',
    advice: 'For a more exact longest pause, read a few objects again and again',
  },
  SLOW_OPERATIONS: {
    ...afterPause,
    severity: 'warning',
    checks: ['no_pause'],
    result: 'broken',
    tells: 'pause',
    text: '{operations}',
    when: 'Some operations only finished long after the stage should have ended',
  },
  RETRIED: {
    severity: 'warning',
    tells: 'slow',
    text: '{count} failed attempts were repeated. The latencies include this',
  },
  RETRIED_WHEN_BUSY: {
    severity: 'warning',
    tells: 'slow',
    text: '{count} failed attempts were repeated, {busy} of them because the storage was too busy. The latencies include this',
  },
  FEWER_LANES: {
    severity: 'warning',
    when: 'The plan asks for {wanted} lanes, but only {possible} are possible: {reason}',
    text: 'The plan asks for {wanted} lanes; only {possible} are possible ({limit})',
    // Results before format 9 have no reason.
    phrases: ({ reason = 'see ulimit -n' }: { reason?: string }) => ({ limit: reason }),
  },
  LATENCIES_ROUNDED: {
    severity: 'warning',
    when: 'Percentiles may be up to {percent} % too high, because [large reports were shortened](../guide/results.md#results-of-very-many-agents)',
    text: 'Percentiles may be up to {percent} % too high: latencies were rounded up, so that the results of all agents fit into one message. Counts, rates, means and maxima are exact',
  },
  DETAILS_LEFT_OUT: {
    severity: 'note',
    when: 'The results lack {details}, because [large reports were shortened](../guide/results.md#results-of-very-many-agents)',
    text: 'The results lack {details}, so that those of all agents fit into one message',
  },
  LISTING_SAMPLED: { severity: 'warning', text: '{uri} has {found} objects; only a random {used} are used' },
  ROWS_SKIPPED: {
    severity: 'warning',
    when: 'A replay skipped some rows of its log: {rows}',
    text: 'Not repeated: {rows}',
  },
  ...SPACE_CAUSES,
  LINKS_SKIPPED: {
    severity: 'warning',
    when: '{count} symbolic links in {uri} were skipped, such as {example}. Only `get` and `stat` operations follow links, and only into folders that the run may access',
    text: 'Symbolic links in {uri} were left out ({count}, such as {example}): only gets and stats follow links, and only to files in allowed places',
    advice: 'Add --allow for the place that they point to',
  },
  ONE_STRIPE: {
    severity: 'note',
    text: 'By default, a file on Lustre has one stripe, so a shared file in {folder} may have measured only one storage target',
    advice:
      '"lfs getstripe" shows the layout. To use all targets, run "lfs setstripe -c -1" on the target before the files are created',
  },
  CACHE_UNKNOWN: {
    explainedBy: ['HIDDEN_BY_FUSE'],
    severity: 'note',
    text: 'The page cache was dropped, but the program behind this mount ({fileSystem}) may have a cache of its own',
  },
  // Rows say "buffered" because of this cause. It has the value `load` if its stage has several loads.
  DIRECT_NOT_USED: {
    severity: 'note',
    text: 'Direct I/O was not used in {path}, because {reason}',
  },
  SOFT_DELETE: {
    severity: 'warning',
    text: "Google keeps and bills deleted objects of the new bucket {bucket} for 7 days, and an HMAC key can't turn this soft delete off",
    advice: 'Run: gcloud storage buckets update {bucket} --clear-soft-delete',
  },
  PROBE_LEFT: {
    severity: 'warning',
    when: "Objects in {folder} can't be permanently deleted ({reason}), so the plan's objects and `.paceline-probe-*` stay there. Paceline writes no lock file there, so other runs aren't kept out",
    text: "Objects in {folder} can't be deleted for good, so each agent's .paceline-probe-* stays there with all that the plan writes, and the run keeps no lock file: {reason}",
  },
  OBJECTS_NOT_HELD: {
    severity: 'warning',
    when: 'Objects were missing or changed, and the run had no [lock](../guide/many-hosts.md#lock-files) in {folder}: it could write none, or its lock was removed or taken over',
    text: 'This run had no lock in {folder}, so another run may have deleted or changed objects there',
    advice: 'Run it again while nothing else uses this folder',
  },
  OBJECTS_RESTORED: {
    severity: 'note',
    merge: { same: [], total: (all) => ({ deleted: sumOf(all, 'deleted'), prepared: sumOf(all, 'prepared') }) },
    when: "To [undo the interrupted iteration](../guide/long-runs.md#what-it-restores), a resumed run deleted {deleted} new objects and recreated {prepared} prepared ones. This work isn't measured",
    text: 'The resume first deleted {deleted:object} and prepared {prepared} again, which is in no figure',
  },
  PUTS_STAY: {
    severity: 'warning',
    when: "Objects that the interrupted stage put into {folders} couldn't be deleted ({reason}). No later stage uses them",
    text: 'What the interrupted stage has put into {folders} stays there. No later stage uses it: {reason}',
  },
  SETS_NOT_COMPARED: {
    severity: 'warning',
    shown: 'for_run',
    when: 'Objects in {folders} have equal names, and may be the same objects. The data set may then be smaller than Paceline assumes: {reason}',
    text: "The sets in {folders} have equal names, and a marker couldn't tell whether they are the same objects: {reason}",
    advice: 'On one storage they count twice, so give each set its own folder',
  },
  INSECURE: {
    severity: 'warning',
    text: 'The certificate of {server} was not checked, because of {setting}',
  },
  PROXY_NOT_USED: {
    severity: 'warning',
    when: 'Requests to {server} bypassed the proxy in {variable}',
    text: 'Requests to {server} were direct, although {variable} names a proxy',
    advice: 'Add --proxy to measure the way through it, or list the server in NO_PROXY',
  },
  PROXY_USED: {
    severity: 'warning',
    when: 'Requests to {server} used the proxy in {variable}, so the figures include the proxy',
    text: 'Requests to {server} used the proxy in {variable}, so it was measured too',
  },
  PROXY_NOT_SET: {
    severity: 'warning',
    when: "Despite --proxy, requests to {server} used no proxy, because the agent's environment specifies none for that server",
    text: 'Requests to {server} were direct despite --proxy, because the agent has no proxy for that server',
    advice: 'Check HTTPS_PROXY, HTTP_PROXY and NO_PROXY on its host; --env-file sets them there',
  },
  NAME_SERVER_LATE: {
    severity: 'warning',
    when: 'Connections to {host} failed while DNS was slow or failing, so they may have used outdated addresses',
    text: 'Connections to {host} failed while DNS was slow or failing. If its addresses changed, DNS may have caused errors or prolonged a pause',
    advice: "Check the name servers in the agent's /etc/resolv.conf",
  },
  ONLY_ONE_ENDPOINT: {
    severity: 'warning',
    when: '`least_connections` had no effect on {uri}, because only one endpoint serves its bucket',
    text: 'least_connections: {uri} has no other host with the same bucket; using round robin',
  },
  OBJECTS_ASSUMED: {
    severity: 'note',
    text: '{count} {count:object was|objects were} assumed to exist (skip_verification)',
  },

  LANES_IDLE: {
    ...ofClient,
    when: 'Paceline was the bottleneck: lanes spent only {percent} % of their time in operations',
    text: 'Paceline was the limit, not the storage: lanes spent only {percent} % of their time in operations',
  },
  THREAD_BUSY: {
    ...ofClient,
    when: 'Paceline was the bottleneck: a thread was {percent} % busy, which raised the latencies',
    text: 'Paceline was the limit, not the storage: a thread was busy for {percent} % of the time, and latencies include waiting for it',
  },
  LANE_THREAD_BUSY: {
    ...ofClient,
    when: "The client was the bottleneck: a lane's thread was {percent} % busy",
    text: "The client was the limit, not the storage: a lane's thread was busy for {percent} % of the time",
  },
  NO_MORE_THREADS: {
    ...limit,
    checks: ['client_had_room'],
    result: 'unchecked',
    direction: 'worse',
    verdict: 'doubtful',
    when: 'The agent ran out of threads, so {count} operations blocked a shared thread. This delayed other lanes and inflated the measured latency',
    text: 'The agent could start no more threads, so {count:operation} held up other lanes, whose latencies include this',
    advice: 'Allow one thread for each lane (ulimit -u, TasksMax, or the PID limit of the pod)',
  },
  LANES_STARVED: {
    ...limit,
    when: 'One of {lanes} lanes did only {fewest} operations, while the average was {mean}',
    text: 'Some lanes were starved: one of {lanes} did {fewest} operations, the average is {mean}',
  },
  CPU_SATURATED: {
    ...ofClient,
    when: "The client's CPUs were saturated",
    text: 'Client CPU was saturated; the storage may be faster than these results',
  },
  CPU_SATURATED_BY_CACHE: {
    ...limit,
    explainedBy: ['client_had_room', 'READ_FROM_MEMORY'],
    text: 'Client CPU was saturated: mostly the page cache was measured, not the storage',
  },
  CPU_THROTTLED: {
    ...ofClient,
    when: 'A CPU quota throttled the client for {percent} % of the time',
    text: 'A CPU quota held the client back for {percent} % of the time; the storage may be faster than these results',
  },
  DIRECT_FROM_CACHE: {
    ...limit,
    explainedBy: ['COMPRESSED_CACHED'],
    text: 'The device delivered only {percent} % of the data read: btrfs serves compressed files from the page cache, even with direct://',
    advice: 'Use files that are not compressed, or more data than the host has memory',
  },
  DIRECT_IGNORED: {
    ...limit,
    text: 'ZFS before 2.3 ignores direct I/O, so the data may come from the memory of the host',
    advice: 'Set primarycache=metadata on the dataset, or use more data than the host has memory',
  },
  FITS_IN_MEMORY: {
    ...limit,
    shown: 'for_run',
    explainedBy: ['READ_FROM_MEMORY'],
    text: 'The data to read ({size}) fits into the memory of the host ({memory}), so it may not come from the storage',
    advice: 'Use direct:// instead of file://, cache: drop, or more data',
    adviceFor: {
      line: 'Use direct:// instead of file://, or raise --size or --count',
      job: 'Set direct=1, or raise size',
      log: 'Use direct:// instead of file:// in the target',
    },
  },
  NO_NATIVE_MODULE: {
    ...limit,
    when: "Paceline couldn't use its native module, so its file access was several times slower: {reason}",
    text: "Files were reached through the runtime, which is several times slower than Paceline's own module: {reason}",
  },
  OBJECTS_STAY: {
    ...limit,
    shown: 'for_run',
    text: '{count} {count:object stays|objects stay} in {folder}, because this run did not create {count:it|them}: {examples}',
  },

  MORE_WARNINGS: { severity: 'note', when: 'An agent had more warnings than fit into its report', text: '{text}' },

  // Sentences without a code: those of the oldest result folders.
  OTHER_PROBLEM: { ...missing, text: '{text}', when: 'An agent reported a problem that has no code' },
  OTHER_LIMIT: {
    ...limit,
    shown: 'for_run',
    when: 'Something other than the storage limited the speed, as {text} explains',
    text: '{text}',
  },

  ...KIND_CAUSES,
} as const satisfies CauseRows

/** A cause as one agent reports it, in `StageResult.diagnostics`. */
export interface AgentCause {
  /** The key of its row in IO_CAUSES. */
  readonly code: string
  /** The values that fill in the row's sentence. */
  readonly values: CauseValues
}

type IoCode = keyof typeof IO_CAUSES

/** Makes a cause (a warning or note with a code) from the values that its sentence needs. The compiler checks that none is missing. */
export function causeOf<Code extends IoCode>(code: Code, values: ValuesOf<(typeof IO_CAUSES)[Code]>): AgentCause {
  return { code, values }
}

const ROWS: Readonly<Record<string, CauseRow & { readonly text: string }>> = IO_CAUSES

/** Returns the sentence that tells people about a cause, followed by its advice. An unknown code is returned as it is. */
export function describeAgentCause({ code, values }: AgentCause): string {
  const { text = code, advice, phrases } = ROWS[code] ?? {}
  return fillIn(advice === undefined ? text : `${text}. ${advice}`, { ...phrases?.(values as never), ...values })
}

/** Tells whether a cause says that something other than the storage limited the speed. */
export function isLimit({ code }: AgentCause): boolean {
  return ROWS[code]?.severity === 'limit'
}

/** Tells whether a cause is known to change no verdict. False for an unknown code. */
export function isHarmless({ code }: AgentCause): boolean {
  const row = ROWS[code]
  return row !== undefined && row.checks === undefined
}

export interface Diagnosed {
  readonly diagnostics?: readonly AgentCause[]
  /** The sentences of the diagnostics that aren't limits. */
  readonly warnings: readonly string[]
  /** The sentences of the diagnostics that say that something other than the storage limited the speed. */
  readonly limits: readonly string[]
}

/**
 * Returns the fields of a result for these causes: the causes, and their sentences in `warnings` and `limits`, which are made only here.
 */
export function diagnosedWith(diagnostics: readonly AgentCause[]): Diagnosed {
  return {
    ...(diagnostics.length === 0 ? {} : { diagnostics }),
    warnings: diagnostics.filter((one) => !isLimit(one)).map(describeAgentCause),
    limits: diagnostics.filter(isLimit).map(describeAgentCause),
  }
}

/** Returns the result with more causes and their sentences. It leaves out nulls and duplicates. */
export function withCauses<Result extends Diagnosed>(result: Result, more: readonly (AgentCause | null)[]): Result {
  const all = [...(result.diagnostics ?? []), ...more.filter((one) => one !== null)]
  const unique = new Map(all.map((one) => [JSON.stringify([one.code, one.values]), one]))
  return all.length === 0 ? result : { ...result, ...diagnosedWith([...unique.values()]) }
}
