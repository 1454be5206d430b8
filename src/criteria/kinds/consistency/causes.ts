/** The rows of consistency stages in the table of causes. */

import { causeMakerOf, rowsAbout } from '../../findings.ts'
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
  },

  PROMISE_HELD: {
    ...held,
    when: 'The storage kept the promise in every test round, and there were [enough rounds](../guide/acceptance.md#enough-rounds)',
    text: describeHeld,
  },
  PROMISE_BROKEN: { ...broken, when: 'At least one test round broke the promise', text: describeBroken },
  PROMISE_UNCHECKED: {
    ...open,
    when: "The storage doesn't support the tested call, such as `flock`, or the competing calls never overlapped in time",
  },
  PROMISE_LACKS_ROUNDS: {
    ...open,
    verdict: 'doubtful',
    when: 'No test round broke the promise, but there were [too few rounds](../guide/acceptance.md#enough-rounds)',
  },
  NAMED_PROMISE_UNCHECKED: {
    ...open,
    verdict: 'not_met',
    when: "The plan lists the promise, but it couldn't be checked",
  },
  PROMISE_NOT_MADE: {
    ...open,
    verdict: 'doubtful',
    when: 'No test round failed, but this kind of mount is known to break the promise',
  },
  PROMISE_NOT_RETESTED: {
    ...untested,
    verdict: 'doubtful',
    when: 'Too few test rounds ran after the last fault',
  },
  NAMED_PROMISE_NOT_RETESTED: {
    ...untested,
    verdict: 'not_met',
    when: 'The plan lists the promise, but too few test rounds ran after the last fault',
  },
  ALL_PROMISES_UNCHECKED: { ...open, verdict: 'failed', when: 'No promise of the stage could be checked' },
  STORAGE_NOT_SHARED: { ...open, verdict: 'failed', when: "The agents don't seem to share one storage" },
  PROMISE_STOPPED: { ...open, verdict: 'unfinished', when: 'The stage was aborted before the promise was checked' },
  NO_PROMISE_TESTED: { checks: ['complete'], result: 'unchecked', text: 'No promise was tested in {iteration}' },
} as const

export const causeOf = causeMakerOf<typeof causes>()
