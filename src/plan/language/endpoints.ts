/** Ranges among the endpoints of a plan or a command line. Pure. */

import { type Expanded, expandRanges } from './ranges.ts'

export const endpointsMax = 256

/** `/mnt/disk[1]` and `s3://host:9000/bucket/run[2024-01]/` are names of folders. */
function hasRangeOfEndpoints(uri: string): boolean {
  const server = /^\w+:\/\/([^/]+)/.exec(uri)?.[1] ?? ''
  return /[[{]/.test(server) || (server === '' && /\[\d+[,-][\d,-]*\]|\{\d+\.{2,3}\d+\}/.test(uri))
}

/**
 * Expands the ranges in a list of endpoints, such as gw[1-4]. A range may be in the server of a URI, or in the path of a mount. Returns a
 * fault for a malformed range, or for too many endpoints.
 */
export function expandEndpoints(written: readonly string[]): Expanded {
  const names: string[] = []
  for (const uri of written) {
    const expanded = hasRangeOfEndpoints(uri) ? expandRanges([uri], endpointsMax, 'endpoints') : { names: [uri] }
    if ('fault' in expanded) return expanded

    const odd = expanded.names.find((name) => /^\w+:\/\/(?!\[[^\]/]*:)[^/]*[[\]{}]/.test(name))
    if (odd !== undefined) return { fault: `${uri} has no range such as gw[1-4] or gw{1...4}` }
    if (names.push(...expanded.names) > endpointsMax) return { fault: `it has more than ${endpointsMax} endpoints` }
  }
  return { names }
}
