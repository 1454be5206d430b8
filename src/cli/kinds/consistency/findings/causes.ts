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
    text: 'All agents shared one mount of one host, so these results prove little about several hosts',
    advice: 'Use several hosts, or two mounts: paceline check A B',
  },

  PROMISE_HELD: { ...held, when: 'It had enough rounds of each kind, and none broke it', text: describeHeld },
  PROMISE_BROKEN: { ...broken, when: 'Some rounds broke it', text: describeBroken },
  PROMISE_UNCHECKED: { ...open, when: "It isn't offered, or a race had no rival" },
  PROMISE_LACKS_ROUNDS: {
    ...open,
    verdict: 'doubtful',
    when: 'No round broke it, but it had too few rounds of some kind',
  },
  NAMED_PROMISE_UNCHECKED: { ...open, verdict: 'not_met', when: 'It is unchecked, and the plan names it' },
  PROMISE_NOT_MADE: {
    ...open,
    verdict: 'doubtful',
    when: 'No round broke the promise, but this kind of mount is known to break it',
  },
  PROMISE_NOT_RETESTED: {
    ...untested,
    verdict: 'doubtful',
    when: 'It had too few rounds of some kind after the last fault',
  },
  NAMED_PROMISE_NOT_RETESTED: { ...untested, verdict: 'not_met', when: 'The same, for a promise that the plan names' },
  ALL_PROMISES_UNCHECKED: { ...open, verdict: 'failed', when: 'No promise of the stage could be checked' },
  STORAGE_NOT_SHARED: { ...open, verdict: 'failed', when: "The agents don't seem to share one storage" },
  PROMISE_STOPPED: { ...open, verdict: 'unfinished', when: 'The stage was aborted before it was checked' },
  NO_PROMISE_TESTED: { checks: ['complete'], result: 'unchecked', text: 'No promise was tested in {iteration}' },
} as const

export const causeOf = causeMakerOf<typeof causes>()
