/** Makes twins: sets with equal names, each of which is prepared through another endpoint alone. */

import type { Case } from '../case.ts'

/** The prepares take turns at the endpoints. Unchanged unless the agents have the same ones, and two prepares meet in a folder. */
export function withTwins(original: Case): Case {
  const given = structuredClone(original)
  const { plan, site, existing } = given
  const { endpoints = [] }: { endpoints?: string[] } = plan.multi_endpoint ?? {}
  const hasOwnEndpoints = plan.distributed.agents?.some((agent) => agent.multi_endpoint)
  if (!site.includes('with two') || endpoints.length < 2 || hasOwnEndpoints) return original
  if (existing.some(({ kind }) => kind === 'prepared')) return original

  const sets = [plan.prepare, ...plan.stages].flatMap((prepare) => prepare?.ensure_objects ?? [])
  // Such a plan already mixes a set on one endpoint with sets on all.
  if (sets.some((set) => set.use_multi_endpoint === false)) return original

  // An entry on the target alone needs `--allow` if only the other endpoint has a set.
  if (plan.stages.some(({ workload }) => workload?.some((entry) => entry.use_multi_endpoint === false))) return original

  const meeting = [...Map.groupBy(sets, (set) => set.base_uri).values()].filter(({ length }) => length > 1)
  for (const [at, set] of meeting.flat().entries()) {
    // Without a scheme, the path would be below the target.
    set.base_uri = (endpoints[at % endpoints.length] + set.base_uri).replace(/^\//, 'direct:///')
    set.use_multi_endpoint = false
  }
  return meeting.length === 0 ? original : given
}
