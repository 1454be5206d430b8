/** The plan of `paceline check`. */

import { stringify } from 'yaml'
import { formatSeconds, withoutZeros } from '../../../shared/format.ts'
import { durationText } from '../../../shared/quantities.ts'
import type { PromiseName } from '../../../work/kinds/consistency/data.ts'

const USUAL_SECONDS = 25
const LONGEST_SECONDS = 60

/** Says how long `paceline check` takes, such as "about 10 s". `durationMs`: null if the user gave none. */
export function timeOfCheck(durationMs: number | null): string {
  if (durationMs === null) return `about ${USUAL_SECONDS} s, or up to ${LONGEST_SECONDS} s if a promise lacks rounds`
  return `about ${withoutZeros(formatSeconds(durationMs / 1000))}`
}

/**
 * Returns the YAML of the plan that `paceline check` runs: a validation, a consistency stage and a cleanup.
 * `uris`: the new folder, through each endpoint or mount. `promises`: the guarantees to test. It and `durationMs` are null if the user gave
 * none. `allowsOneMount`: see the key `one_mount`.
 */
export function planOfCheck(
  uris: readonly string[],
  durationMs: number | null,
  promises: readonly PromiseName[] | null,
  allowsOneMount = true,
): string {
  const time =
    durationMs === null
      ? { duration: `${USUAL_SECONDS}s`, max_duration: `${LONGEST_SECONDS}s` }
      : { duration: durationText(durationMs) }

  const plan = {
    name: 'check',
    made_by: 'check',
    target: uris[0],
    ...(uris.length > 1 ? { multi_endpoint: { endpoints: uris } } : {}),
    barrier: { type: 'majority' },
    stages: [
      { type: 'validation', barrier: { type: 'all_or_nothing' } },
      {
        type: 'consistency',
        ...time,
        ...(promises === null ? {} : { promises }),
        ...(!allowsOneMount && { one_mount: false }),
      },
      // Storage that breaks promises often fails here too, and that must not replace the answer.
      {
        type: 'cleanup',
        optional: true,
        remove_folders: true,
        barrier: { type: 'best_effort', wait_for_silent: true },
      },
    ],
  }
  const head = '# Made by "paceline check". You can edit this plan, and start it with "paceline run".\n'
  return head + stringify(plan, { lineWidth: 0, aliasDuplicateObjects: false })
}
