/** Draws a site, its agents, and the keys at the top of a plan. */

import type { Prng } from '../../sim/prng.ts'
import { agentsOf, type Case, GATEWAYS, isBucket, type Plan, ROOT, type SiteKind } from '../case.ts'

const SITES: readonly (readonly [SiteKind, number])[] = [
  ['bucket', 6],
  ['bucket with two gateways', 3],
  ['bucket behind each endpoint', 1],
  ['bucket on each host', 2],
  ['folder', 6],
  ['folder with two mounts', 2],
  ['folder with a mount on each host', 1],
  ['folder on each host', 1],
]

/** A case without stages. */
export function drawSettings(random: Prng, seed: number): Case {
  const site = random.weighted(SITES)
  const agents = random.pick(site.endsWith('each host') ? [2, 3] : [1, 2, 2, 3, 3])
  const scheme = random.pick(['file://', 'file://', 'direct://', ''])
  const folderAt = (mount: string): string => `${scheme}${ROOT}/${mount}/bench/`

  const endpoints = endpointsOf(site, folderAt)
  const plan: Plan = {
    target: endpoints[0] ?? (isBucket(site) ? 's3://bucket/bench/' : folderAt('shared')),
    concurrency: random.int(1, 4),
    distributed: drawSharing(random, site),
    stages: [],
  }
  if (endpoints.length > 0) {
    const wantsLeastBusy = isBucket(site) && random.chance(0.3)
    // That strategy sends a request to any endpoint, so each must have all objects.
    const strategy = wantsLeastBusy && site !== 'bucket behind each endpoint' ? 'least_connections' : 'round_robin'
    plan.multi_endpoint = { endpoints, strategy }
  }
  plan.distributed.agents = agentsOf({ agents }).map((id) => ({
    id,
    ...(!isBucket(site) && site.endsWith('each host') && { target_override: folderAt(id) }),
    ...(random.chance(0.08) && { concurrency_override: random.int(1, 5) }),
  }))

  const hasOwnGateways = site === 'bucket with two gateways' && plan.distributed.shared_filesystem === true
  if (hasOwnGateways && random.chance(0.5)) {
    Object.assign(random.pick(plan.distributed.agents), { multi_endpoint: { endpoints: endpoints.toReversed() } })
  }
  if (isBucket(site) && seed % 7 === 0) plan.sign_payload = true
  if (!isBucket(site) && seed % 7 === 0) plan.huge_pages = false
  if (seed % 5 === 0) plan.keep_free = seed % 10 === 0 ? 0 : '1MiB'
  if (seed % 11 === 0) plan.require_mount = false
  if (random.chance(0.5)) plan.verify = true
  if (random.chance(0.12)) plan.dynamic_put_pool = true
  if (random.chance(0.06)) plan.warmup_period = 0.05
  if (random.chance(agents === 3 ? 0.45 : 0.1)) plan.barrier = { type: random.pick(['majority', 'best_effort']) }
  return { seed, plan, agents, site, existing: [] }
}

function endpointsOf(site: SiteKind, folderAt: (mount: string) => string): string[] {
  if (site === 'folder with two mounts') return ['mount-1', 'mount-2'].map(folderAt)

  const hasGateways = site === 'bucket with two gateways' || site === 'bucket behind each endpoint'
  return hasGateways ? GATEWAYS.map((gateway) => `s3://${gateway}/bucket/bench/`) : []
}

function drawSharing(random: Prng, site: SiteKind): Plan['distributed'] {
  const keys: Plan['distributed'] = {}
  if (site === 'folder with a mount on each host') keys.shared_filesystem = true
  else if (random.chance(site === 'bucket on each host' ? 0.6 : 0.2)) {
    if (random.chance(0.5)) keys.shared_filesystem = false
    else keys.tree_creation_mode = 'isolated'
  } else if (!site.includes('each') && random.chance(0.25)) keys.shared_filesystem = true
  else if (random.chance(0.2)) keys.tree_creation_mode = random.pick(['coordinator', 'concurrent'])

  if (random.chance(0.25)) {
    keys.path_selection = random.pick(['partitioned', 'exclusive', 'weighted'])
    if (keys.path_selection !== 'exclusive' && random.chance(0.5)) keys.partition_overlap = random.pick([0, 0.5])
  }
  return keys
}

/** Sometimes turns a path into a URI. On files, its scheme may differ from that of the target. */
export function drawUriOf(random: Prng, { site, plan }: Case, path: string): string {
  if ((site !== 'folder' && site !== 'bucket') || !random.chance(0.12)) return path
  return site === 'bucket' ? plan.target + path : `${random.pick(['file', 'direct'])}://${ROOT}/shared/bench/${path}`
}
