/** Before 0.12.0, `4k` in a plan meant 4,000 bytes. Old result folders and prepared objects still have such sizes. Pure. */

import { formatCount } from '../shared/format.ts'
import { shortSizeText } from '../shared/quantities.ts'
import { agentFolder, type Collection, collectionOf, setsIn } from '../work/objects/collections.ts'
import { planSchema } from './keys/schema.ts'
import { withValueAt } from './language/plain-values.ts'
import { knownKeysOf } from './language/schema-walk.ts'
import { YamlText } from './language/yaml.ts'
import { readablePlan } from './parse.ts'
import { numbersOfSteps } from './pitfalls.ts'
import type { Plan } from './types.ts'

const BARE_UNIT = /(?<=\d\s*)[kmgtp](?=\s*(?:\/\s*s\s*)?$)/i
/** With a mix of sizes, the first objects may have one that hasn't changed. */
const OBJECTS_TRIED = 100

/** Rewrites each size such as `4k` as `4KB`. It returns the same text if there is none. */
export function withFormerSizes(yaml: string): string {
  if (!/\d\s*[kmgtp]\b/i.test(yaml)) return yaml

  const { value: written } = new YamlText(yaml)
  const known = knownKeysOf(planSchema, written)
  let former = written
  for (const { path, value, meta } of [...known, ...known.flatMap(numbersOfSteps)]) {
    const isSize = meta.kind === 'size' || meta.kind === 'throughput'
    if (!isSize || typeof value !== 'string' || !BARE_UNIT.test(value)) continue

    const decimal = value.replace(BARE_UNIT, (unit) => `${unit.toUpperCase()}B`)
    former = withValueAt(former, path, decimal)
  }
  return former === written ? yaml : JSON.stringify(former)
}

/** An object that an earlier release would have prepared for a plan, in another size than the plan means now. */
export interface FormerObject {
  /** The URI of a folder, and the object's path below it. */
  readonly base: string
  readonly path: string
  readonly bytes: number
  /** What to tell the user if it exists. */
  readonly refusal: string
}

/**
 * Returns one such object for each of an agent's prepared sets whose size has changed. There are none for a plan that only deletes, or that
 * overwrites its objects anyway.
 */
export function formerObjectsOf(plan: Plan, agent: string): FormerObject[] {
  const yaml = withFormerSizes(plan.yaml)
  const former = yaml === plan.yaml ? null : readablePlan(yaml)
  if (former === null || plan.stages.every(({ cleans, validates }) => cleans || validates)) return []

  const works = plan.stages.map(({ workFor }) => workFor(agent))
  if (works.some((work) => 'forceOverwrite' in work && work.forceOverwrite)) return []

  const present = Map.groupBy(collectionsOf(plan, agent), ({ id }) => id)
  return collectionsOf(former, agent).flatMap((set) => {
    const numbers = Array.from({ length: Math.min(set.count, OBJECTS_TRIED) }, (_, number) => number)
    const same = present.get(set.id) ?? []
    const changed = numbers.find((number) => same.every((one) => one.sizeOf(number) !== set.sizeOf(number)))
    return changed === undefined ? [] : formerObject(set, changed)
  })
}

function collectionsOf(plan: Plan, agent: string): Collection[] {
  const claim = plan.claimFor(agent)
  return setsIn(claim).map((set) => collectionOf(set, agentFolder(claim.sharing, agent)))
}

function formerObject(set: Collection, number: number): FormerObject {
  const base = set.bases[set.baseOf(number)] ?? ''
  const path = set.pathOf(number)
  const bytes = set.sizeOf(number)

  const own = set.size.kind === 'fixed' ? shortSizeText(bytes) : '4KB'
  const fault = `${base}${path} has ${formatCount(bytes)} bytes: it was prepared when 4k in a plan meant 4KB, and now 4k is 4KiB`
  const advice = `To use these objects, write decimal units such as ${own}. To prepare them anew, write binary units such as 4KiB`
  return { base, path, bytes, refusal: `${fault}. ${advice}` }
}
