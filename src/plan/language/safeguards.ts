/** The keys `keep_free` and `require_mount`. */

import { z } from 'zod'
import type { Safeguards } from '../../work/safeguards.ts'
import { flag, sizeOrShare } from './schema-values.ts'

export const safeguardKeys = {
  keep_free: sizeOrShare()
    .optional()
    .describe(
      'Free space that writes leave on each file system, such as 20GiB or 10%. With 0, a test may fill the disk. Default: 5% of its size, or 1GiB if that is less; see files.md#free-space.',
    ),
  require_mount: flag()
    .prefault(true)
    .describe("Refuse a folder below a mount point that /etc/fstab lists, and that isn't mounted."),
}

const schema = z.object(safeguardKeys)

export function safeguardsOf({ keep_free, require_mount }: z.output<typeof schema>): Safeguards {
  return { ...(keep_free !== undefined && { keepFree: keep_free }), requiresMount: require_mount }
}

/**
 * Reads the safeguards from the KEY=VALUE words of `--set`, for a command that looks at its target before it has a plan. A wrong value
 * counts as the default: the plan refuses it afterwards.
 */
export function safeguardsIn(settings: readonly string[]): Safeguards {
  const pairs = settings.map((word) => word.split('=', 2).map((part) => part.trim().replace(/^(['"])(.*)\1$/, '$2')))
  const { data } = schema.safeParse(Object.fromEntries(pairs))
  return data === undefined ? {} : safeguardsOf(data)
}
