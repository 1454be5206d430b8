/** Plays generated plans on storage that loses puts, and on healthy storage that only makes trouble. */

import type { Case } from '../case.ts'
import type { Finding } from '../oracle/evidence.ts'
import { keyOf, objectsBefore } from '../storage.ts'
import { play } from './play.ts'
import type { Fault } from './site.ts'

/** The names of puts. Copies end otherwise. */
const PUT = /obj_[^/]*_\d+$/
const PREPARED = /(^|\/)prepared-\d+\.dat$/

/** After these, the names or the contents of some puts are unknown. */
const BLURRING = ['delete', 'multi_delete', 'rename', 'write']

const opsOf = ({ plan }: Case): string[] => plan.stages.flatMap(({ workload = [] }) => workload.map(({ op }) => op))

/** Whether the plan ends with a cleanup that knows all names and contents. */
function isCheckable(given: Case): boolean {
  const { plan, loss, impossibleStage } = given
  const hasCommands = plan.stages.some(({ type, before }) => type === 'custom' || before !== undefined)
  const isPlain = loss === undefined && impossibleStage === undefined && !hasCommands && plan.skip === undefined

  return isPlain && plan.stages.at(-1)?.type === 'cleanup' && !opsOf(given).some((op) => BLURRING.includes(op))
}

/** Whether the plan's cleanup must notice each lost put: see "Lost and truncated objects" in docs/guide/plans.md. */
export function checksAllPuts(given: Case): boolean {
  return isCheckable(given) && opsOf(given).includes('put')
}

/** Whether it must notice that all prepared objects have wrong contents. Sets on several endpoints may replace each other. */
export function checksPrepared(given: Case): boolean {
  const hasEarlier = given.existing.some(({ kind }) => kind === 'prepared')
  return isCheckable(given) && !hasEarlier && !/two|endpoint/.test(given.site)
}

/** Fills the objects of prepared sets with zeros before each iteration. The run must end with DATA LOST if it has any. */
export async function playWithZeroedSets(given: Case): Promise<Finding[]> {
  const foreign = new Set(objectsBefore(given).map(keyOf))
  let hits = 0
  const run = await play(given, (site) => {
    for (const object of site.snapshot()) {
      if (!PREPARED.test(object.name) || object.size < 2 || foreign.has(keyOf(object))) continue
      site.damage(object, 'zero')
      hits++
    }
  })
  if ('problems' in run || hits === 0 || run.verdict === 'data_lost') return []

  return [
    { kind: 'a loss went unnoticed', detail: `the prepared objects have zeros, and the verdict is ${run.verdict}` },
  ]
}

/** Does `fault` to each `every`th put before the next iteration. The run must end with DATA LOST if it has hit one. */
export async function playWithFault(given: Case, fault: Fault, every: number): Promise<Finding[]> {
  const seen = new Set<string>()
  let hits = 0
  const run = await play(given, (site) => {
    for (const object of site.snapshot()) {
      if (
        !PUT.test(object.name) ||
        object.size < 2 ||
        seen.has(keyOf(object)) ||
        seen.add(keyOf(object)).size % every !== 0
      )
        continue
      site.damage(object, fault)
      hits++
    }
  })
  if ('problems' in run || hits === 0 || run.verdict === 'data_lost') return []

  return [
    {
      kind: 'a loss went unnoticed',
      detail: `${hits} of ${seen.size} puts were hit, and the verdict is ${run.verdict}`,
    },
  ]
}

/** Lets a bucket fail, lag or refuse reads, by the seed. The run may fail, but it has lost nothing. */
export async function playWithTrouble(given: Case): Promise<Finding[]> {
  const trouble = (['errors', 'lagging listings', 'write only'] as const)[given.seed % 3] ?? 'errors'
  const plan = { ...given.plan, error_handling: { max_error_share: 1 } }
  const run = await play({ ...given, plan }, (site, sequence) => sequence === 1 && site.makeTrouble(trouble))
  if ('problems' in run || run.verdict !== 'data_lost') return []

  return [{ kind: 'a false loss', detail: `${trouble}: ${run.causes?.map(({ code }) => code).join(', ')}` }]
}
