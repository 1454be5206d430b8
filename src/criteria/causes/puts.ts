/** Causes about whether the storage still has what the run has put. Pure. */

import { type CauseRows, type CauseValues, fillIn } from '../../work/results/cause-row.ts'
import { failure, rowsAbout } from './cause.ts'

const ofData = rowsAbout('no_loss', 'no_corruption')

/** Why some puts weren't checked. */
const DOUBTS: Readonly<Record<string, string>> = {
  agent: 'an agent was lost or late',
  failed: 'an agent has failed',
  deletes: "a delete or a rename has failed, or its stage didn't finish",
  expiry: 'the objects have an expiry, so the storage may remove them',
  listing: "the cleanup's listing is incomplete",
  uncounted: 'only a cleanup can count them, and none follows',
  unreadable: "the objects can't be read",
  unseen: 'a workload deleted them before they could be read',
  // Only in the results of 0.12.0.
  command: 'a command has run, which may have removed objects',
  replay: 'a replay may have removed objects',
  resume: 'the run was resumed',
  shards: "with more than 256 shards, the agents delete each other's objects",
}

function describeDoubt({ doubt = '', error }: CauseValues): { puts: string; because: string } {
  return {
    puts: doubt === 'unreadable' ? "The run's puts" : 'Some puts',
    because: `${DOUBTS[doubt] ?? doubt}${error === undefined ? '' : `: ${error}`}`,
  }
}

const SUSPECTS: Readonly<Record<string, string>> = {
  command: 'a command of the plan',
  replay: 'a replay',
  agent: 'an agent that was lost or late',
  resume: 'the interruption of the run',
  age: "a lifecycle rule, which this service doesn't announce",
  lock: "another run (this run had lost its lock file, or couldn't write it)",
}

export interface Missing {
  readonly count: number
  readonly differing?: number
  /** Missing if only the number is known, or the storage didn't say whether it has the objects. */
  readonly examples?: string
  readonly suspect?: string
}

function describeMissing({ count, differing = 0, examples, suspect }: Missing): string {
  const values = { count, differing }
  const faults = [
    ...(count > 0 ? [fillIn('{count:object} that the run had put {count:is|are} missing', values)] : []),
    ...(differing > 0 ? [fillIn('{differing:object} {differing:differs|differ} from what was put', values)] : []),
  ].join(', and ')

  const other = suspect === undefined ? '' : (SUSPECTS[suspect] ?? suspect)
  if (examples !== undefined) return `${faults}: ${examples}. The cause is either the storage, or ${other}`

  const removed = other === '' ? 'The storage has lost them' : `The storage or ${other} has removed them`
  return `${faults} from the listing. ${removed}, or they are listed late and still exist`
}

const ON_PURPOSE = 'If this server discards data on purpose, set check_puts: false'

export const PUT_CAUSES = {
  PUTS_LOST: {
    ...failure,
    checks: ['no_loss'],
    when: 'At least {count} objects are gone [although their puts succeeded](../guide/plans.md#lost-and-truncated-objects), such as {examples}',
    text: 'At least {count:object} {count:is|are} gone although the storage had acknowledged {count:it|them}: {examples}{listing}',
    phrases: ({ unlisted }: { unlisted?: number }) => ({
      listing:
        unlisted === undefined
          ? ''
          : ` (the listing lacks ${unlisted.toLocaleString('en-US')} in all, but Paceline only asks for a few to confirm a loss)`,
    }),
    advice: ON_PURPOSE,
  },
  PUTS_DAMAGED: {
    ...failure,
    checks: ['no_corruption'],
    when: 'At least {count} objects have [another size or other contents than were put](../guide/plans.md#lost-and-truncated-objects), such as {examples}',
    text: 'At least {count:object} {count:differs|differ} from what was put: {examples}',
    advice: ON_PURPOSE,
  },
  PUTS_MISSING: {
    ...failure,
    ...ofData.unchecked,
    verdict: 'doubtful',
    when: '{count} objects that the run had put [are missing](../guide/plans.md#lost-and-truncated-objects), but nothing proves that the storage has lost them. A command of the plan may have removed them, for example',
    text: describeMissing,
    advice: 'If the plan removes or changes objects on purpose, set check_puts: false, or add --set check_puts=false',
  },
  PUTS_UNCHECKED: {
    ...ofData.unchecked,
    verdict: 'passed',
    direction: 'none',
    when: "Paceline [couldn't check](../guide/plans.md#lost-and-truncated-objects) some of the run's puts, for example those of a lost agent",
    text: '{puts} were not checked, because {because}',
    phrases: describeDoubt,
  },
  PUTS_FOUND: {
    ...ofData.held,
    when: 'The cleanup found the {count} objects that the run had put and not deleted, and the {verified} that it read back were right',
    text: 'The cleanup found {count:object} that the run had put and not deleted, and read back {verified:} of them{byName}',
    phrases: ({ foundByName }: { foundByName?: number }) => ({
      byName:
        foundByName === undefined
          ? ''
          : fillIn('. The listing lacked {foundByName:}, which it deleted by name', { foundByName }),
    }),
  },
} as const satisfies CauseRows

/** Tells whether a cause comes from a check of the puts. */
export function isAboutPuts({ code }: { readonly code: string }): boolean {
  return Object.hasOwn(PUT_CAUSES, code)
}

/** Tells whether a cause comes from the check that each cleanup makes unasked, and shows no fault. */
export function isRoutinePutCheck({ code }: { readonly code: string }): boolean {
  return code === 'PUTS_FOUND' || code === 'PUTS_UNCHECKED'
}

/** Tells whether a cause says that the puts are unchecked because an agent was lost or late. */
export function lacksPutsOfAgent({ code, values }: { readonly code: string; readonly values: CauseValues }): boolean {
  return code === 'PUTS_UNCHECKED' && values.doubt === 'agent'
}
