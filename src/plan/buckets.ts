/** Refuses the buckets that an agent would refuse when it opens them. */

import { isRemote } from '../shared/uri.ts'
import { bucketFault } from '../work/bucket-names.ts'
import { planSchema } from './keys/schema.ts'
import { type PlanContext, usedPlaces } from './kinds/mod.ts'
import { servicesIn } from './language/object-storage.ts'
import { groupByOwnSettings } from './language/places.ts'
import { knownKeysOf, type Path } from './language/schema-walk.ts'
import type { PlanSource } from './language/source.ts'
import { asFolder } from './language/storage.ts'
import type { Schedule } from './stages/schedule.ts'

/**
 * Reports a problem to `source` for each bucket that an agent would refuse to open. It checks whole URIs instead of single keys: with
 * `target: s3://host:9000/`, each path starts with its own bucket.
 */
export function checkBuckets(source: PlanSource, context: PlanContext, schedule: Schedule): void {
  if (servicesIn(source).length === 0) return

  const names = context.agents.length === 0 ? [''] : context.agents.map(({ name }) => name)
  const places = groupByOwnSettings(context, names).flatMap(([name = '']) =>
    usedPlaces(context, schedule.whole, schedule.placeOf(name)),
  )

  const told = new Set<string>()
  for (const { uri } of places.filter((place) => isRemote(place.uri))) {
    const fault = bucketFault(uri, context.settings.store?.addressing === 'virtual_host')
    if (fault === null || told.has(fault)) continue

    told.add(fault)
    source.problem(keyOf(source, uri), `: Cannot use ${uri}: ${fault}`)
  }
}

/** The first key that names this place, a folder above it, or objects in it. */
function keyOf(source: PlanSource, uri: string): Path {
  const key = knownKeysOf(planSchema, source.value).find(({ meta, value }) => {
    if (meta.storage === undefined || typeof value !== 'string' || !isRemote(value)) return false
    return asFolder(uri).startsWith(asFolder(value)) || value.startsWith(uri)
  })
  return key?.path ?? []
}
