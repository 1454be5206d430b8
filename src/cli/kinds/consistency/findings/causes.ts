/** The rows of consistency stages in the table of causes. */

import { causeMakerOf, rowsAbout } from '../../../model/findings.ts'
import { describeBroken, describeHeld, whyNotRetested, whyUnchecked } from './sentences.ts'

/** `promise` stands for the check of each promise. */
const { held, unchecked, broken } = rowsAbout('promise')
const open = { ...unchecked, text: whyUnchecked }

const untested = {
  ...unchecked,
  text: whyNotRetested,
  advice: 'Make sure that it recovers, and let the stage run longer, or set max_duration',
} as const

export const causes = {
  ONE_MOUNT: {
    severity: 'warning',
    shown: 'as_answer',
    when: 'All agents used the same mount on one host, so the results say little about consistency between hosts',
    text: 'All agents shared one mount of one host, so these results prove little about several hosts',
    advice: 'Use several hosts, or two mounts: paceline check A B',
  },

  PROMISE_HELD: {
    ...held,
    when: 'It passed [enough test rounds](consistency.md#enough-rounds), and none broke it',
    text: describeHeld,
  },
  PROMISE_BROKEN: { ...broken, when: 'At least one test round broke it', text: describeBroken },
  PROMISE_UNCHECKED: {
    ...open,
    when: "The storage doesn't offer the feature, or the competing calls never overlapped in time",
  },
  PROMISE_LACKS_ROUNDS: {
    ...open,
    verdict: 'doubtful',
    when: 'It had [too few test rounds](consistency.md#enough-rounds)',
  },
  NAMED_PROMISE_UNCHECKED: {
    ...open,
    verdict: 'not_met',
    when: "The plan explicitly asks for it, and it couldn't be checked",
  },
  PROMISE_NOT_MADE: {
    ...open,
    verdict: 'doubtful',
    when: 'No test round broke it, but this kind of mount is known to break it',
  },
  PROMISE_NOT_RETESTED: {
    ...untested,
    verdict: 'doubtful',
    when: 'It had too few test rounds after the last fault',
  },
  NAMED_PROMISE_NOT_RETESTED: {
    ...untested,
    verdict: 'not_met',
    when: 'The plan explicitly asks for it, and it had too few test rounds after the last fault',
  },
  ALL_PROMISES_UNCHECKED: { ...open, verdict: 'failed', when: 'No promise of the stage could be checked' },
  STORAGE_NOT_SHARED: { ...open, verdict: 'failed', when: "The agents don't seem to share one storage" },
  PROMISE_STOPPED: { ...open, verdict: 'unfinished', when: 'The stage was aborted before the promise was checked' },
  NO_PROMISE_TESTED: { checks: ['complete'], result: 'unchecked', text: 'No promise was tested in {iteration}' },
} as const

export const causeOf = causeMakerOf<typeof causes>()
