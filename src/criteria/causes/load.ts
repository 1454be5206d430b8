/** Causes about the course of a load: its errors, pauses, commands and rate, and the data that it read. Pure. */

import { formatShare } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import type { CauseRows, CauseValues } from '../../work/results/cause-row.ts'
import { failure } from './cause.ts'
import { describeLatencyChange, describeRateChange } from './trends.ts'

function totalOf(all: readonly CauseValues[], name: string): number {
  return sum(all, (values) => Number(values[name]))
}

function failedInAll(all: readonly CauseValues[]): CauseValues {
  const failed = totalOf(all, 'failed')
  const of = totalOf(all, 'of')
  // The sentence adds an "s".
  const ops = [...new Set(all.map(({ op }) => op))]
  const op = ops.length > 2 ? 'operation' : ops.join('s and ')
  return { ...all[0], op, failed, of, share: formatShare(failed / of) }
}

function verifiedInAll(all: readonly CauseValues[]): CauseValues {
  return { reads: totalOf(all, 'reads'), mib: Number(totalOf(all, 'mib').toFixed(2)) }
}

/** `error1` to `error3`: the most frequent errors. `onlyOn`: the one agent of several that had them. */
type Errors = Partial<Record<'onlyOn' | 'error1' | 'error2' | 'error3', string | undefined>> & {
  otherErrors?: number | undefined
}

function failurePhrases({ onlyOn, error1, error2, error3, otherErrors }: Errors): { details: string } {
  const errors = [error1, error2, error3].filter((one) => one !== undefined)
  const more = otherErrors === undefined ? '' : ` and ${otherErrors} other reasons`
  const why = errors.length === 0 ? '' : `: ${errors.join('; ')}${more}`
  return { details: (onlyOn === undefined ? '' : `, all on ${onlyOn}`) + why }
}

type Ending = { isOpen?: number; lost?: string }

function endingPhrase(what: string, { isOpen, lost }: Ending): string {
  if (lost !== undefined) return `. After the loss of ${lost}, nobody saw this ${what} end`
  return isOpen ? `. The stage ended during this ${what}` : ''
}

function throttledInAll(all: readonly CauseValues[]): CauseValues {
  return { throttled: totalOf(all, 'throttled'), answered: totalOf(all, 'answered') }
}

/** `kill`: the value of the flag. `kind`: its name, unless that is `--kill`. */
type MissedFault = { kill: string; kind?: string }

const describeMiss = ({ kill, kind }: MissedFault): string =>
  kind === undefined ? `--kill ${kill} killed nobody` : `--${kind} ${kill} hit nobody`

export const LOAD_CAUSES = {
  NONE_FAILED: { checks: ['no_errors'], result: 'held', text: '{count:operation} succeeded, and none failed' },
  NO_PAUSE_SEEN: { checks: ['no_pause'], result: 'held', text: 'The agents saw no pause in {seconds} s' },
  NO_WHOLE_PAUSE_SEEN: {
    checks: ['no_pause'],
    result: 'held',
    when: "Operations never stopped completely in {seconds} s. Paceline didn't look for outages of only some operations",
    text: 'The agents saw no pause in {seconds} s, without looking for outages',
  },
  RATE_KEPT: { checks: ['rate_reached'], result: 'held', text: 'The agents kept up with the planned rate' },
  BECAME_STEADY: { checks: ['steady'], result: 'held', text: 'The rate was steady after {rounds:round}' },
  COMMANDS_SUCCEEDED: {
    checks: ['commands_ran'],
    result: 'held',
    when: 'All commands succeeded',
    text: ({ names }: { names: string }) => `${names} succeeded`,
  },

  OPERATIONS_FAILED: {
    ...failure,
    checks: ['no_errors'],
    result: 'broken',
    tells: 'errors',
    when: '{failed} of {of} operations of type {op} failed ({share})',
    text: '{failed:} of {of:} {op}s failed ({share}){details}',
    brief: 'operations failed',
    phrases: failurePhrases,
    merge: { same: ['onlyOn', 'error1', 'error2', 'error3', 'otherErrors', 'details'], total: failedInAll },
  },
  THROTTLED_SHARE: {
    severity: 'note',
    shown: 'as_answer',
    when: 'The storage throttled {throttled} of {answered} requests',
    text: 'throttled: {share} of the requests ({throttled:} of {answered:})',
    phrases: ({ throttled, answered }: { throttled: number; answered: number }) => ({
      share: formatShare(throttled / answered),
    }),
    merge: { same: [], total: throttledInAll },
  },
  STORAGE_THROTTLED: {
    severity: 'warning',
    checks: ['no_errors'],
    result: 'broken',
    when: 'The storage throttled requests, so the figures may only show its rate limit',
    text: 'The storage throttled requests, so the figures may show its rate limit rather than its speed',
  },
  NONE_SUCCEEDED: {
    ...failure,
    checks: ['no_errors'],
    result: 'broken',
    verdict: 'failed',
    text: 'No operation succeeded, so there is no result',
  },
  WARMUP_FAILED: {
    ...failure,
    checks: ['no_errors'],
    result: 'broken',
    tells: 'errors',
    text: '{count:operation} failed during the warm-up',
  },

  ACTION_FAILED: {
    ...failure,
    effect: 'failed',
    checks: ['commands_ran'],
    result: 'broken',
    when: 'The command {name} failed: {reason}',
    text: 'The test did not take place, because "{name}" failed: {reason}',
  },
  ACTION_UNKNOWN: {
    severity: 'warning',
    checks: ['commands_ran'],
    result: 'unchecked',
    when: 'The process that submitted the plan never reported whether the command {name} succeeded',
    text: 'The agents never heard from the submitter whether "{name}" succeeded',
    advice: 'Keep the command that submitted the plan running and connected, or name an agent with "on"',
  },
  KILL_MISSED: {
    severity: 'warning',
    checks: ['commands_ran'],
    result: 'unchecked',
    when: "The value {kill} of `--kill`, `--slow`, `--freeze` or `--cut` didn't hit any agent, so the run didn't test that fault",
    text: (values: MissedFault & { after?: string }) =>
      `${describeMiss(values)}${values.after === undefined ? '' : ` after ${values.after}`}, so the run did not test that ${values.kind === undefined ? 'loss' : 'fault'}`,
  },
  KILL_WITHOUT_STAGE: {
    severity: 'warning',
    checks: ['commands_ran'],
    result: 'unchecked',
    when: 'A node had the value {kill} for `--kill`, `--slow`, `--freeze` or `--cut`, but the plan has no such stage',
    text: (values: MissedFault & { stages: string }) =>
      `${describeMiss(values)}, because the plan has no such stage. Its stages: ${values.stages}`,
  },
  // Only in folders of format 4 or older.
  ACTION_ELSEWHERE: {
    severity: 'warning',
    checks: ['commands_ran'],
    result: 'unchecked',
    when: 'An older Paceline version wrote these results, without recording whether the command {name} ran',
    text: 'Only the results of the process that submitted the plan say whether "{name}" ran',
  },
  PAUSED: {
    shown: 'in_events',
    severity: 'warning',
    checks: ['no_pause'],
    result: 'broken',
    tells: 'pause',
    merge: 'never',
    when: 'No {ops} succeeded on {agents} for {seconds} s, from second {from} ({time} UTC)',
    text: 'No {ops} succeeded on {agents} for {seconds} s, from second {from} ({time} UTC){rest}',
    phrases: ({ continued, ...ending }: Ending & { continued?: string }) => ({
      rest: (continued ? `; ${continued} continued` : '') + endingPhrase('pause', ending),
    }),
  },
  MORE_PAUSES: {
    severity: 'warning',
    when: 'summary.json has {count} more pauses, shorter than those shown',
    text: 'summary.json lists {count:shorter pause} too',
  },
  OUTAGE: {
    shown: 'in_events',
    severity: 'warning',
    checks: ['no_pause'],
    result: 'broken',
    tells: 'pause',
    merge: 'never',
    when: 'Some {ops} hung or failed on {agents} for {seconds} s while others worked, from second {from} ({time} UTC)',
    text: 'Some {ops} {what} on {agents} for {seconds} s while others worked, from second {from} ({time} UTC){rest}',
    phrases: ({ hasHung, ...ending }: Ending & { hasHung?: number }) => ({
      what: hasHung ? 'hung' : 'failed',
      rest: endingPhrase('outage', ending),
    }),
  },
  MORE_OUTAGES: {
    severity: 'warning',
    when: 'summary.json has {count} more outages, shorter than those shown',
    text: 'summary.json lists {count:shorter outage} too',
  },
  PAUSES_LEFT_OUT: {
    checks: ['no_pause'],
    result: 'unchecked',
    tells: 'pause',
    severity: 'warning',
    when: 'An agent reached its limit of 200 pauses or 200 outages per iteration, so shorter ones may be missing',
    text: 'A report has room for {count} pauses and as many outages, so shorter ones may be missing',
    advice: 'Divide the stage with repeat',
    adviceFor: { line: 'Divide the phase with --repeat', job: 'Lower runtime, and run the job several times' },
  },
  SLOW_ANSWER: {
    shown: 'in_events',
    severity: 'note',
    explainedBy: ['SLOW_OPERATIONS'],
    when: 'The slowest {op} took {seconds} s, while other operations completed normally',
    text: 'The slowest {op} took {seconds} s while others went on',
  },
  ENDED_BY_TIMEOUT: {
    shown: 'as_answer',
    severity: 'warning',
    merge: 'never',
    when: 'The pause or outage at second {from} lasted until an operation hit `op_timeout`, so the storage may have recovered earlier',
    text: "Paceline's own op_timeout ended the wait that began at second {from}, so the storage may have been back earlier",
    advice: 'Lower op_timeout to measure the storage',
  },
  OUTSIDE_FAULT: {
    severity: 'warning',
    shown: 'as_answer',
    merge: 'never',
    when: 'Something went wrong at second {from}, outside any fault that you asked for',
    text: 'No fault that you asked for explains what went wrong from second {from}',
  },
  STILL_FAILING: {
    severity: 'warning',
    checks: ['no_errors'],
    result: 'broken',
    tells: 'errors',
    text: 'Operations on {agents} were still failing when the stage ended',
    advice: 'If the storage only needs more time, let the stage run longer',
  },
  FAULT_OUTLASTED: {
    severity: 'warning',
    checks: ['commands_ran'],
    result: 'unchecked',
    when: 'The command {name} was still running when the load ended',
    text: 'The load ended before "{name}" did, so nothing shows how the storage works after it',
    advice: 'Let the stage run longer',
  },
  COMMAND_ACTED_LATE: {
    shown: 'as_answer',
    severity: 'note',
    merge: 'never',
    when: 'The load was first affected {seconds} s after the command {name} had ended',
    text: '"{name}" acted late: the first disturbance came {seconds} s after it had ended',
  },
  COMMANDS_UNNOTICED: {
    severity: 'note',
    when: "The `during` commands didn't disturb the load",
    text: "The commands didn't disturb the load",
    advice: 'Make sure that they took effect before the stage ended',
  },
  MISSED_BY_SOME_RUNS: {
    severity: 'note',
    when: '{missed} of {runs} repeats missed {limit}, but the median of all repeats met it',
    text: '{missed} of {runs} runs missed "{limit}". The row has their median',
  },
  LIMIT_HAS_FEW_OPERATIONS: {
    severity: 'note',
    when: '{limit} was judged on only {count} operations, but needs {needed} to be meaningful',
    text: '"{limit}" is about one operation in {needed}, but was judged on only {count}',
    advice: 'Let the stage run longer',
  },
  RECOVERED: {
    shown: 'as_answer',
    severity: 'note',
    merge: 'never',
    text: 'Recovery took {seconds} s after "{name}"',
  },
  NOT_RECOVERED: {
    severity: 'warning',
    merge: 'never',
    when: 'The stage ended before the load was back to normal. Recovery from the fault {name} took at least {seconds} s',
    text: 'The stage ended before the rate and the p99 were steady at their level before "{name}": that takes at least {seconds} s',
  },

  RATE_CHANGED: {
    severity: 'note',
    shown: 'with_figures',
    merge: 'never',
    when: 'The rate [fell or rose](../guide/results.md#a-rate-that-doesnt-hold) during the iteration',
    text: describeRateChange,
  },
  LATENCY_CHANGED: {
    severity: 'note',
    shown: 'with_figures',
    merge: 'never',
    when: 'The p50 or the p99 [rose or fell](../guide/results.md#a-rate-that-doesnt-hold) during the iteration',
    text: describeLatencyChange,
  },
  NOT_STEADY: {
    severity: 'warning',
    checks: ['steady'],
    result: 'broken',
    merge: 'never',
    text: 'Not steady after {rounds:round}: {reason}',
    advice: 'Raise until_steady.at_most, or make the rounds longer',
  },
  NOTHING_VERIFIED: {
    severity: 'warning',
    checks: ['no_corruption'],
    result: 'unchecked',
    verdict: 'doubtful',
    when: 'The stage read no object whose contents Paceline knows',
    text: 'Nothing was verified: the stage read no object whose contents Paceline knows',
    advice: 'Read what the plan has written, or remove verify',
    adviceFor: { line: 'Read what the line has written, or remove --verify' },
  },
  WRONG_DATA: {
    ...failure,
    checks: ['no_corruption'],
    result: 'broken',
    when: '{count} reads returned wrong data, such as {example}',
    text: '{atLeast}{count:read} returned wrong data, such as {example}',
    phrases: lowerBound,
  },
  WRONG_DATA_UNSURE: {
    ...failure,
    checks: ['no_corruption'],
    result: 'unchecked',
    phrases: lowerBound,
    when: '{count} reads returned unexpected data, such as {example}. Other programs, other settings or overlapping writes could explain it',
    text: '{atLeast}{count:read} returned unexpected data, such as {example}. The storage may have changed it, or it was written that way: by another program, with other settings, or by writes that overlapped',
    advice: 'To be sure, let this plan write the objects (force_overwrite: true), and keep puts away from them',
    adviceFor: {
      line: 'To be sure, let this line write new data, and keep writes away from its reads',
      job: 'To be sure, let each job write and verify files of its own: use rw=write or rw=randwrite, without filename or norandommap',
    },
  },
  VERIFIED: {
    severity: 'note',
    shown: 'as_answer',
    merge: { same: [], total: verifiedInAll },
    text: 'Verified {reads:read} ({mib} MiB)',
  },
} as const satisfies CauseRows

/** `unexplained`: failed operations whose reason is in no report. */
function lowerBound({ unexplained }: { unexplained?: number }): { atLeast?: string } {
  return unexplained === undefined ? {} : { atLeast: 'At least ' }
}
