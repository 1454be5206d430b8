/** Causes about whether the storage still has what the run has put. Pure. */

import type { CauseRows, CauseValues } from '../../work/results/cause-row.ts'
import { failure, rowsAbout } from './cause.ts'

const ofData = rowsAbout('no_loss', 'no_corruption')

const EVENTS: Readonly<Record<string, string>> = {
  command: 'a command has run, which may have removed objects',
  replay: 'a replay may have removed objects',
  deletes: "a delete or a rename has failed, or its stage didn't finish",
  agent: 'an agent was lost or late',
  resume: 'the run was resumed',
  expiry: 'the objects have an expiry, so the storage may remove them',
  shards: "with more than 256 shards, the agents delete each other's objects",
  unreadable: "the objects can't be read",
  listing: "the cleanup's listing failed or lags",
  unseen: 'a workload deleted them before they could be read',
}

function describeDoubt({ doubt = '', error }: CauseValues): { puts: string; because: string } {
  return {
    puts: doubt === 'unseen' ? 'Some puts' : "The run's puts",
    because: `${EVENTS[doubt] ?? doubt}${error === undefined ? '' : `: ${error}`}`,
  }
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
  PUTS_UNCHECKED: {
    ...ofData.unchecked,
    verdict: 'passed',
    direction: 'none',
    when: "Paceline [couldn't check](../guide/plans.md#lost-and-truncated-objects) that the run's puts are still there, for example after a command",
    text: '{puts} were not checked, because {because}',
    phrases: describeDoubt,
  },
  PUTS_FOUND: {
    ...ofData.held,
    when: 'The cleanup found the {count} objects that the run had put and not deleted, and the {verified} that it read back were right',
    text: 'The cleanup found {count:object} that the run had put and not deleted, and read back {verified:} of them',
  },
} as const satisfies CauseRows

/** Tells whether a cause comes from the check that each cleanup makes unasked, and shows no fault. */
export function isRoutinePutCheck({ code }: { readonly code: string }): boolean {
  return code === 'PUTS_FOUND' || code === 'PUTS_UNCHECKED'
}

/** Tells whether a cause says that the puts are unchecked because an agent was lost or late. */
export function lacksPutsOfAgent({ code, values }: { readonly code: string; readonly values: CauseValues }): boolean {
  return code === 'PUTS_UNCHECKED' && values.doubt === 'agent'
}
