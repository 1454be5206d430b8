/** The table of diagnostics: those that the engine reports, and those that only the results of all agents show. Pure. */

import { type DiagnosticValues, IO_DIAGNOSTICS } from '../../io/mod.ts'
import { KIND_RULES } from '../kinds/findings.ts'
import { formatShare } from '../shared/format.ts'
import { sum } from '../shared/numbers.ts'
import type { StageDiagnostic } from './answer-schema.ts'
import { type Diagnose, diagnoserOf, diagnosticOf, failure, type Rule } from './rules.ts'

const absence = { ...failure, tells: 'absence' } as const
const afterLoss = { ...absence, follows: 'AGENT_LOST' } as const
const afterEnd = { ...failure, followsEnd: true } as const
const pageCache = { cause: 'page cache' } as const

function failedInAll(all: readonly DiagnosticValues[]): DiagnosticValues {
  const [failed = 0, of = 0] = ['failed', 'of'].map((name) => sum(all, (values) => Number(values[name])))
  return { ...all[0], failed, of, share: formatShare(failed / of) }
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

/** A text may begin with `{agents}`, and `{was}` agrees with them. Other texts about agents follow their names and a colon. */
export const DIAGNOSTICS = {
  NOT_RELEASED: { ...afterEnd, text: 'The run ended before this stage was released' },
  RELEASED_ALONE: { ...failure, text: 'Released without a quorum: only the work of this peer is included' },
  ABORTED: { ...afterEnd, text: 'aborted: {reason}' },
  OPERATIONS_FAILED: {
    ...failure,
    breaks: ['no_errors'],
    tells: 'errors',
    text: '{failed:} of {of:} {op}s failed ({share}){details}',
    phrases: failurePhrases,
    total: { keys: ['op', 'onlyOn', 'error1', 'error2', 'error3', 'otherErrors', 'details'], of: failedInAll },
  },
  WARMUP_FAILED: {
    ...failure,
    breaks: ['no_errors'],
    tells: 'errors',
    text: '{count:operation} failed during the warm-up',
  },
  AGENT_FAILED: { ...failure, text: '{agents} failed: {reason}' },
  WORK_DROPPED: {
    ...failure,
    text: 'After the return of {agents}, nobody did the rest of that work, so the storage had less load than planned',
    advice: 'Only a load with a duration goes on after a restart',
  },
  AGENT_LOST: { ...absence, text: '{agents} {was} lost', consequence: "Results don't include {them}" },
  AGENT_LEFT: { ...absence, text: '{agents} left the run' },
  AGENT_UNREACHABLE: { ...absence, text: '{agents} {was} not reachable' },
  EXCLUDED_FAILED: { ...afterEnd, text: '{agents} {was} excluded because its stage failed' },
  EXCLUDED_LATE: { ...absence, text: '{agents} {was} excluded because it was too late' },
  RESULTS_LACKING: { ...afterLoss, text: "Results don't include {agents}" },
  RESULTS_TOO_LATE: { ...absence, text: "Results don't include {agents}: too late for the barrier" },
  AGENT_ABSENT: { ...afterLoss, text: '{agents} took no part: lost or excluded in an earlier stage' },
  AGENT_STOPPED: { ...afterEnd, ...absence, text: 'Incomplete: {agents} {was} stopped before the end' },
  AGENT_CAME_BACK: {
    ...afterLoss,
    text: 'The results have the work of {agents} only from {seconds} s on, after it came back',
  },
  AGENT_WAS_AWAY: {
    ...absence,
    isExact: true,
    text: 'The results have no work of {agents} from second {from} to {until}',
  },
  AGENT_KNOWN_UNTIL: {
    ...absence,
    isExact: true,
    text: 'The results have the work of {agents} up to second {seconds}',
  },
  AGENT_WITHOUT_FIGURES: { ...absence, text: '{agents} had reported no figures yet' },
  AGENT_STOPPED_APART: {
    ...absence,
    text: '{agents} {was} stopped before the end; its work is listed separately and not included in the totals',
  },
  AGENT_LATE: { ...failure, text: '{agents} finished after the barrier was released' },
  AGENT_LATE_APART: {
    ...failure,
    text: '{agents} finished after the barrier was released; its work is listed separately and not included in the totals',
  },
  REPORT_UNREADABLE: { ...failure, text: 'Cannot read the report of {reason}' },

  ACTION_FAILED: {
    ...failure,
    effect: 'failed',
    breaks: ['commands_ran'],
    text: 'The test did not take place, because "{name}" failed: {reason}',
  },
  ACTION_UNKNOWN: {
    severity: 'warning',
    doubts: ['commands_ran'],
    text: 'The agents never heard from the submitter whether "{name}" succeeded',
    advice: 'Keep the command that submitted the plan running and connected, or name an agent with "on"',
  },
  KILL_MISSED: {
    severity: 'warning',
    doubts: ['commands_ran'],
    text: '--kill {kill} killed nobody, so the run did not test that loss',
  },
  // Only in folders of format 4 or older.
  ACTION_ELSEWHERE: {
    severity: 'warning',
    doubts: ['commands_ran'],
    text: 'Only the results of the process that submitted the plan say whether "{name}" ran',
  },
  PAUSED: {
    severity: 'warning',
    breaks: ['no_pause'],
    tells: 'pause',
    isExact: true,
    text: 'No {ops} succeeded on {agents} for {seconds} s, from second {from} ({time} UTC){rest}',
    phrases: ({ continued, ...ending }: Ending & { continued?: string }) => ({
      rest: (continued ? `; ${continued} continued` : '') + endingPhrase('pause', ending),
    }),
  },
  MORE_PAUSES: { severity: 'warning', text: 'summary.json lists {count:shorter pause} too' },
  OUTAGE: {
    severity: 'warning',
    breaks: ['no_pause'],
    tells: 'pause',
    isExact: true,
    text: 'Some {ops} {what} on {agents} for {seconds} s while others worked, from second {from} ({time} UTC){rest}',
    phrases: ({ hasHung, ...ending }: Ending & { hasHung?: number }) => ({
      what: hasHung ? 'hung' : 'failed',
      rest: endingPhrase('outage', ending),
    }),
  },
  MORE_OUTAGES: { severity: 'warning', text: 'summary.json lists {count:shorter outage} too' },
  SLOW_ANSWER: { severity: 'note', text: 'The slowest {op} took {seconds} s while others went on' },
  ENDED_BY_TIMEOUT: {
    isAnswer: true,
    severity: 'warning',
    isExact: true,
    text: "Paceline's own op_timeout ended the wait that began at second {from}, so the storage may have been back earlier",
    advice: 'Lower op_timeout to measure the storage',
  },
  OUTSIDE_FAULT: {
    severity: 'warning',
    isAnswer: true,
    isExact: true,
    text: 'No fault that you asked for explains what went wrong from second {from}',
  },
  STILL_FAILING: {
    severity: 'warning',
    breaks: ['no_errors'],
    tells: 'errors',
    text: 'Operations on {agents} were still failing when the stage ended',
    advice: 'If the storage only needs more time, let the stage run longer',
  },
  FAULT_OUTLASTED: {
    severity: 'warning',
    doubts: ['commands_ran'],
    text: 'The load ended before "{name}" did, so nothing shows how the storage works after it',
    advice: 'Let the stage run longer',
  },
  RECOVERED: {
    isAnswer: true,
    severity: 'note',
    isExact: true,
    text: 'Recovery took {seconds} s after "{name}"',
  },
  NOT_RECOVERED: {
    severity: 'warning',
    isExact: true,
    text: 'The stage ended before the rate and the p99 were steady at their level before "{name}": that takes at least {seconds} s',
  },

  NOT_STEADY: {
    severity: 'warning',
    breaks: ['steady'],
    isExact: true,
    text: 'Not steady after {rounds:round}: {reason}',
    advice: 'Raise until_steady.at_most, or make the rounds longer',
  },
  NOTHING_VERIFIED: {
    severity: 'warning',
    doubts: ['no_corruption'],
    verdict: 'doubtful',
    text: 'Nothing was verified: the stage read no object whose contents Paceline knows',
  },
  WRONG_DATA: { ...failure, breaks: ['no_corruption'], text: '{count:read} returned wrong data, such as {example}' },
  WRONG_DATA_UNSURE: {
    ...failure,
    doubts: ['no_corruption'],
    text: '{count:read} returned unexpected data, such as {example}. The storage may have changed it, or it was written that way: by another program, with other settings, or by writes that overlapped',
    advice: 'To be sure, let this plan write the objects (force_overwrite: true), and keep puts away from them',
  },
  VERIFIED: { severity: 'note', text: 'Verified {reads:read} ({mib} MiB)' },
  AGENT_CUT_OFF: { severity: 'warning', text: '{agents} {was} cut off from {from} to {until} UTC, and is back' },
  STARTS_APART: {
    severity: 'warning',
    breaks: ['in_step'],
    direction: 'better',
    text: "Agents started up to {apart} s apart in a stage of {seconds} s: they didn't load the storage together all the time",
    advice: 'The sum of their rates is too high. Look for busy hosts, and for delays that differ between agents',
  },
  SLOW_AGENT: {
    severity: 'warning',
    text: '{agents} {was} {percent} % slower than the median agent',
    tells: 'slow',
    worstBy: 'percent',
    isAnswer: true,
  },
  SLOW_AGENT_LATENCY: {
    severity: 'warning',
    text: '{agents} {was} slower than the median agent: the {metric} of {op}s was {ms} ms instead of {usualMs} ms',
    tells: 'slow',
    worstBy: 'ms',
    isAnswer: true,
  },
  SLOW_ENDPOINT: {
    severity: 'warning',
    text: '{endpoint} was slower than the other endpoints: its p50 was {ms} ms instead of {usualMs} ms',
    isAnswer: true,
  },
  ENDPOINT_FAILED: {
    severity: 'warning',
    text: '{percent} % of the attempts at {endpoint} failed while other endpoints worked',
    isAnswer: true,
  },
  LINK_FULL: {
    severity: 'warning',
    text: 'The link of {agents} was full: {interface} ({gbps} Gb/s) carried {mib} MiB/s of {load}',
    isAnswer: true,
  },
  READ_FROM_MEMORY: {
    severity: 'warning',
    ...pageCache,
    text: '{percent} % of the data read came from the storage, the rest from the page cache',
    advice: 'Use direct:// instead of file://, cache: drop, or more data',
  },
  WRITTEN_TO_MEMORY: {
    severity: 'warning',
    text: 'At most {percent} % of the data written had reached the storage when the stage ended, the rest was in the page cache',
  },

  ...KIND_RULES,

  ...IO_DIAGNOSTICS,
  STALLED: { ...IO_DIAGNOSTICS.STALLED, text: '{agents} {was} stalled for {seconds} s (suspended or starved of CPU)' },
  CPU_SATURATED_BY_CACHE: { ...IO_DIAGNOSTICS.CPU_SATURATED_BY_CACHE, ...pageCache },
  FITS_IN_MEMORY: { ...IO_DIAGNOSTICS.FITS_IN_MEMORY, ...pageCache, isAboutRun: true },
  OBJECTS_STAY: { ...IO_DIAGNOSTICS.OBJECTS_STAY, isAboutRun: true },
  OTHER_LIMIT: { ...IO_DIAGNOSTICS.OTHER_LIMIT, isAboutRun: true },
  // A note in a summary of format 1 or 2.
  OTHER_NOTE: { severity: 'warning', text: '{text}' },
} as const satisfies Readonly<Record<string, Rule>>

export type DiagnosticCode = keyof typeof DIAGNOSTICS

/** Undefined for a code of a later release. */
export function ruleOf(code: string): Rule | undefined {
  return Object.hasOwn(DIAGNOSTICS, code) ? DIAGNOSTICS[code as DiagnosticCode] : undefined
}

/** An entry of `stages[].diagnostics`. */
export const diagnose: Diagnose<typeof DIAGNOSTICS> = diagnoserOf(DIAGNOSTICS)

/** The same for a code that is only known at run time. `who`: how to name the agents. */
export function diagnosed(
  code: string,
  values: DiagnosticValues,
  agents: readonly string[],
  who?: string,
): StageDiagnostic {
  return diagnosticOf(ruleOf(code), code, values, agents, who)
}

/** The values of a diagnostic as a cause: without the phrases that can be made from the others. */
export function causeValues({ code, values }: Pick<StageDiagnostic, 'code' | 'values'>): DiagnosticValues {
  const phrases = ruleOf(code)?.phrases?.(values as never) ?? {}
  return Object.fromEntries(Object.entries(values).filter(([name, value]) => phrases[name] !== value))
}

/** The sentence with its advice. */
export function withAdvice({ text, advice }: Pick<StageDiagnostic, 'text' | 'advice'>): string {
  return advice === '' ? text : `${text}. ${advice}`
}
