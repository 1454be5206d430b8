/** Names that tell the runs of a record apart: one plan may have run on two volumes, on two hosts, or twice. Pure. */

import { listed } from '../../shared/format.ts'
import type { RunInRecord } from './types.ts'

/**
 * Returns the names with details in brackets after those that are equal. It tries each detail in turn, and adds it if it differs between
 * them. `at`: the position of a name.
 */
export function madeDistinct(names: readonly string[], ...details: readonly ((at: number) => string)[]): string[] {
  const distinct = [...names]

  for (const detailAt of details) {
    for (const namesakes of Map.groupBy(distinct.keys(), (at) => distinct[at]).values()) {
      if (new Set(namesakes.map(detailAt)).size === 1) continue
      for (const at of namesakes) distinct[at] += ` (${detailAt(at)})`
    }
  }

  return distinct
}

/** Returns a title for each run of a record: "etcd", or among several runs "etcd on /var/lib/etcd (node2)". */
export function titlesOf(runs: readonly RunInRecord[]): string[] {
  const places = placesOf(runs)
  return runs.map(({ name }, at) => (runs.length === 1 || places[at] === '' ? name : `${name} on ${places[at]}`))
}

/** Returns the target of each run, followed by its hosts or its number if another run has the same name and target. */
export function placesOf(runs: readonly RunInRecord[]): string[] {
  const withNames = madeDistinct(
    runs.map(({ name, target }) => `${name} ${target}`),
    (at) => listed(runs[at]?.hosts ?? []) || 'no host',
    (at) => `run ${at + 1}`,
  )
  return runs.map(({ name }, at) => withNames[at]?.slice(name.length).trim() ?? '')
}
