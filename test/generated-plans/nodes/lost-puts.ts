/** Plays generated plans on storage that loses puts, and on healthy storage that only makes trouble. */

import { type Case, MKDIR_FOLDER, type Stage, yamlOf } from '../case.ts'
import { type Finding, findingFor } from '../oracle/evidence.ts'
import { keyOf, objectsBefore } from '../storage.ts'
import { iterationsOf, validate } from '../validate.ts'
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

export const MOMENTS = ['at once', 'at a command'] as const
export type Moment = (typeof MOMENTS)[number]

const RESTART: Stage = { name: 'restart', type: 'custom', command: 'true' }

/** Whether the plan puts, and may run. */
export function hasPuts(given: Case): boolean {
  return given.impossibleStage === undefined && opsOf(given).includes('put')
}

/**
 * The storage forgets all puts that it has: before each iteration, or at a command that is added after the last stage with puts. The run
 * must not pass, unless its workloads have deleted all those objects without reading them.
 */
export async function playForgetting(original: Case, moment: Moment): Promise<Finding[]> {
  const { stages } = original.plan
  const afterPuts = 1 + stages.findLastIndex(({ workload = [] }) => workload.some(({ op }) => op === 'put'))
  const given =
    moment === 'at once'
      ? original
      : { ...original, plan: { ...original.plan, stages: stages.toSpliced(afterPuts, 0, RESTART) } }

  const plan = validate(given, yamlOf(given.plan))
  if ('problems' in plan)
    return findingFor(
      'a possible plan was refused',
      plan.problems.map(({ message }) => message),
    )
  const iterations = iterationsOf(plan)
  const stageOf = (sequence: number): Stage | undefined =>
    given.plan.stages.find(({ name }) => name === iterations.find((one) => one.sequence === sequence)?.stage)

  const foreign = new Set(objectsBefore(given).map(keyOf))
  const forgotten = new Set<string>()
  const run = await play(given, (site, sequence) => {
    if (moment === 'at a command' && stageOf(sequence) !== RESTART) return
    for (const object of site.snapshot()) {
      if (!PUT.test(object.name) || object.name.startsWith(MKDIR_FOLDER) || foreign.has(keyOf(object))) continue
      site.damage(object, 'lose')
      forgotten.add(keyOf(object))
    }
  })
  if ('problems' in run || run.verdict !== 'passed') return []

  // A bucket confirms the delete of a missing object, and the workload may have listed it before it was lost.
  for (const request of run.log)
    if (request.op === 'delete' && stageOf(request.iteration)?.type !== 'cleanup') forgotten.delete(keyOf(request))
  return findingFor('a run has passed although puts were lost', [...forgotten])
}

/** Lets a bucket fail or refuse reads, by the seed. The run may fail, but it has lost nothing. */
export async function playWithTrouble(given: Case): Promise<Finding[]> {
  const trouble = given.seed % 2 === 0 ? 'errors' : 'write only'
  const plan = { ...given.plan, error_handling: { max_error_share: 1 } }
  const run = await play({ ...given, plan }, (site, sequence) => sequence === 1 && site.makeTrouble(trouble))
  if ('problems' in run || run.verdict !== 'data_lost') return []

  return [{ kind: 'a false loss', detail: `${trouble}: ${run.causes?.map(({ code }) => code).join(', ')}` }]
}
