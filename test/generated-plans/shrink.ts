/** Makes a wrong case smaller, as long as it stays sound and wrong. It works with any driver. */

import { type Case, hasMarkers, isIsolated, type Stage } from './case.ts'
import { isSound } from './generator/forecast.ts'

/** Without one of these keys, a plan would be invalid, take long, or not fit its site. */
const NEEDED = new Set([
  ...['target', 'distributed', 'stages', 'prepare', 'multi_endpoint', 'id', 'target_override'],
  ...['type', 'command', 'workload', 'epochs', 'expected_tasks', 'duration', 'ensure_objects', 'directory_structure'],
  ...['op', 'path', 'base_uri', 'count', 'size', 'size_spec', 'min_size', 'max_size', 'batch_size', 'tags'],
])

type Edit = () => unknown

export async function shrink(wrong: Case, isWrong: (given: Case) => boolean | Promise<boolean>): Promise<Case> {
  let smallest = wrong
  let at = 0
  // The edits are tried round and round, until none has helped for a whole round.
  for (let failures = 0; failures < editsOf(smallest).length;) {
    const copy = structuredClone(smallest)
    const edits = editsOf(copy)
    at %= edits.length
    edits[at]?.()

    if (fitsSite(copy) && isSound(copy) && (await isWrong(copy))) {
      smallest = copy
      failures = 0
    } else {
      at++
      failures++
    }
  }
  return smallest
}

function fitsSite({ plan, loss, site, agents }: Case): boolean {
  if (site === 'folder with a mount on each host' && plan.distributed.shared_filesystem !== true && !hasMarkers(plan))
    return false
  if (plan.distributed.agents?.some((agent) => agent.multi_endpoint) && !plan.distributed.shared_filesystem)
    return false
  return (
    loss === undefined || (agents === 3 && 'barrier' in plan && plan.stages.some(({ name }) => name === loss.stage))
  )
}

const usesTopPrepare = (stage: Stage): boolean => stage.type === 'prepare' && stage.ensure_objects === undefined

/** Each edit changes `given` itself. Those that remove most come first. */
function editsOf(given: Case): Edit[] {
  const { plan, existing } = given
  const { stages } = plan
  // The objects of an earlier run depend on the prepares, and in an isolated plan on the agents.
  const hasEarlierRun = existing.some(({ kind }) => kind === 'prepared')
  const changeable = stages.filter(({ type }) => type !== 'prepare' || !hasEarlierRun)
  const prepares = hasEarlierRun ? [] : [plan.prepare ?? {}, ...stages]
  const sets = prepares.flatMap((prepare) => prepare.ensure_objects ?? [])
  const entries = stages.flatMap((stage) => stage.workload ?? [])

  const edits: Edit[] = stages.length > 1 ? changeable.toReversed().map((stage) => () => removeStage(given, stage)) : []
  if (given.loss !== undefined) edits.push(() => delete given.loss)
  for (const kind of new Set(existing.map((group) => group.kind))) {
    if (kind !== 'prepared')
      edits.push(() => Object.assign(given, { existing: existing.filter((group) => group.kind !== kind) }))
  }
  if (!hasEarlierRun || !isIsolated(plan)) {
    const namesAgents = entries.some((entry) => entry.agents) || stages.some(({ steps }) => steps?.agents)
    if (given.agents > 1 && !namesAgents) edits.push(() => removeAgent(given))
    edits.push(...keyRemovals(plan.distributed, 'agents'))
  }

  return [
    ...edits,
    ...stages.flatMap((stage) => itemRemovals(stage.workload)),
    ...prepares.flatMap((prepare) => itemRemovals(prepare.ensure_objects)),
    ...keyRemovals(plan, 'concurrency'),
    ...changeable.flatMap((stage) => keyRemovals(stage, 'name', 'io_rate')),
    // A reader's `fill` says what listed objects contain.
    ...entries.flatMap((entry) => keyRemovals(entry, entry.op === 'put' ? '' : 'fill')),
    ...[...prepares.slice(0, 1), ...sets, ...(plan.distributed.agents ?? [])].flatMap((keys) => keyRemovals(keys)),
    ...sets.flatMap((set) => halving(set, 'count')),
    ...stages.flatMap((stage) => [...halving(stage, 'expected_tasks'), ...halving(stage, 'epochs')]),
  ]
}

function removeStage({ plan }: Case, stage: Stage): void {
  plan.stages = plan.stages.filter((other) => other !== stage)
  if (!plan.stages.some(usesTopPrepare)) delete plan.prepare
}

function removeAgent(given: Case): void {
  given.agents--
  given.plan.distributed.agents?.pop()
}

function itemRemovals(list: unknown[] = []): Edit[] {
  return list.length > 1 ? list.map((_, at) => () => list.splice(at, 1)) : []
}

function keyRemovals(keys: Record<string, unknown>, ...kept: readonly string[]): Edit[] {
  const optional = Object.keys(keys).filter((key) => !NEEDED.has(key) && !kept.includes(key))
  return optional.map((key) => () => delete keys[key])
}

function halving(keys: Record<string, unknown>, key: string): Edit[] {
  const value = Number(keys[key] ?? 0)
  return value > 1 ? [() => Object.assign(keys, { [key]: Math.ceil(value / 2) })] : []
}
