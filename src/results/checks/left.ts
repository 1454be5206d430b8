/** Judges what a run couldn't remove after its last barrier. Pure. */

import { type Cause, causeOf, type Outline } from '../../criteria/mod.ts'

const EXAMPLES = 3

/** Returns a cause for each folder in which a lock file or the run's own folder stays. They belong to the whole run. */
export function leftCauses({ left = [] }: Pick<Outline, 'left'>): Cause[] {
  return [...Map.groupBy(left, ({ folder }) => folder)].map(([folder, all]) => {
    const names = [...new Set(all.flatMap((one) => one.names))]
    const examples = names.slice(0, EXAMPLES).join(', ') + (names.length > EXAMPLES ? ', …' : '')
    const reason = all[0]?.reason
    return causeOf('OBJECTS_LEFT', { folder, count: names.length, examples, ...(reason !== undefined && { reason }) })
  })
}
