/** Says what to do if a bucket has denied the requests of a command that has no plan to edit. */

import { supports } from '../../shared/schemes.ts'
import type { Outcome } from '../session/outcome.ts'

/**
 * Returns the next step, with `--set` for encryption or headers, if a bucket has denied the run's requests; otherwise none. A bucket policy
 * that demands a header only answers "access denied".
 */
export function adviceOnDenial(end: Outcome, parents: readonly string[]): string[] {
  if (!wasDenied(end) || !parents.some((parent) => supports(parent, 'encryption'))) return []

  return [
    "Check the permissions. If the bucket's policy demands encryption or a header, add one of these:",
    '  --set encryption=sse-s3, --set encryption=sse-kms, or --set headers.NAME=VALUE',
  ]
}

/** Tells whether the storage has refused a stage or some operations, without a known cause. */
function wasDenied({ summary }: Outcome): boolean {
  return (summary?.stages ?? []).some(({ agents, failures }) => {
    // A denial with a cause, such as a wrong key or a wrong clock, has its own advice.
    const isStageDenied = agents.some(({ code, cause }) => code === 'FORBIDDEN' && (!cause || cause === code))
    return isStageDenied || failures.some(({ classes }) => classes.includes('denied'))
  })
}
