/** Arms a stage: it checks that the stage may run on its storage, and lets its kind get ready. The stage before may still run elsewhere. */

import { IoError } from '../shared/io-errors.ts'
import { crewOf } from '../work/crew.ts'
import { withCommonFolders } from '../work/inventory/common-folders.ts'
import type { Effects } from '../work/inventory/effects.ts'
import { withSameFolders } from '../work/inventory/twins.ts'
import type { AgentCause } from '../work/results/causes.ts'
import type { Run, StageContext, StageWork } from '../work/types.ts'
import { untilCommonEnd } from './engine/arming/missed-start.ts'
import type { PlanRuntime } from './engine/plan/runtime.ts'
import { type Gate, type HeldStage, hold } from './engine/running/gate.ts'
import { compareTwins, findDoubleRemoval, type ProvingStage } from './engine/same-storage/stage-proofs.ts'
import { unmountedAmong } from './engine/targets/missing-mounts.ts'
import { runnerOf } from './kinds/table.ts'
import type { PastStages } from './past-stages.ts'
import { untilAnswering } from './system/answering.ts'
import { idle } from './system/begin.ts'

/**
 * How the arming has ended.
 * - `ready`: the kind waits at its gate, possibly only to say why it can't run.
 * - `unmounted`: a volume is missing. The stage waits for it at its start, and is then armed again.
 * - `over`: this process has started in the middle of a stage that it can't take up.
 * - `refused`: a check has failed.
 */
export type Arming =
  | ReadyStage
  | ({ readonly state: 'unmounted' } & Mounts)
  | { readonly state: 'over' }
  | { readonly state: 'refused'; readonly error: unknown }

export interface Mounts {
  readonly targets: readonly string[]
  /** Whether the stage waits for a missing mount. Otherwise it runs without it. */
  readonly needsMounts: boolean
  /** Returns an error if a volume of the stage is no longer mounted, or if fstab lists one that never was. Otherwise null. */
  mountFault(): IoError | null
}

export interface ReadyStage extends Mounts {
  readonly state: 'ready'
  readonly kind: HeldStage
  /** Runs `kind`, for the time that is left. */
  readonly run: Run
  readonly effects: Effects
  readonly proving: ProvingStage
  readonly warnings: readonly AgentCause[]
  readonly describeTargets: Awaited<ReturnType<PlanRuntime['targetLog']['watch']>>
}

/** `whole`: the work as the plan has it. Throws if a check fails. */
export async function holdKind(
  whole: StageWork,
  context: StageContext,
  runtime: PlanRuntime,
  past: PastStages,
): Promise<Arming> {
  const left = workLeftOf(whole, context)
  const { uris = [], ms = Number.POSITIVE_INFINITY } = runnerOf(whole).needsAnswer?.(left ?? whole) ?? {}
  await untilAnswering(uris, ms, runtime.closing)
  await past.catchUp(context)

  const targets = targetsOf(left ?? whole, context, runtime)
  const work = beforeMounts(left ?? whole, runtime)
  const needsMounts = runnerOf(whole).mountWaitMs?.(whole, context.lateByMs) !== null
  const mounts = await watchMounts(work, needsMounts, targets, runtime)
  const isMounted = mounts.mountFault() === null
  if (!isMounted && needsMounts) return { state: 'unmounted', ...mounts }

  await past.recallBefore(work, { isMounted })
  if (left === null) return { state: 'over' }

  const describeTargets = await checkStorage(work, context, targets, runtime)
  return { state: 'ready', ...mounts, describeTargets, ...(await armKind(work, context, runtime)) }
}

/** Takes the locks that a prepare or a workload still lacks. A cleanup waits for other runs itself. */
export async function lock(
  work: StageWork,
  context: StageContext,
  runtime: PlanRuntime,
  signal: AbortSignal,
): Promise<void> {
  if (takesLocks(runtime.effectsOf(work))) await runtime.locks.takeFor(work, context, signal)
}

function takesLocks({ prepares, loads, scripts }: Effects): boolean {
  return (prepares ?? loads ?? scripts) !== undefined
}

/** Returns the work that is left for this process. Null if it has started in the middle of a stage that it can't take up. */
function workLeftOf(whole: StageWork, { lateByMs, agentIndex }: StageContext): StageWork | null {
  if (lateByMs === undefined) return whole
  if (agentIndex < 0) return null
  return runnerOf(whole).takeUp?.(whole, lateByMs) ?? null
}

function targetsOf(work: StageWork, context: StageContext, runtime: PlanRuntime): string[] {
  const ofPlan = context.targets?.length ? context.targets : runtime.targetsOfGroups
  return [...ofPlan, ...(runnerOf(work).targets?.(work, runtime, context) ?? [])]
}

/** In a plan with commands, a stage that only looks ahead leaves out the places that aren't mounted yet. */
function beforeMounts(work: StageWork, runtime: PlanRuntime): StageWork {
  const runner = runnerOf(work)
  if (runner.beforeMounts === undefined) return work

  const { stages, surroundings } = runtime.options
  const isCommand = (one: StageWork): boolean =>
    runtime.effectsOf(one).isUnknown === true && runnerOf(one).mountWaitMs?.(one) === null
  if (!stages.some(isCommand) && surroundings.commandsIn.length === 0) return work

  const isUnmounted = (uri: string): boolean => unmountedAmong([uri], runtime.containment.safeguards).size > 0
  return runner.beforeMounts(work, isUnmounted, runtime)
}

async function watchMounts(
  work: StageWork,
  needsMounts: boolean,
  targets: readonly string[],
  { mounts, knownMounts, containment: { safeguards } }: PlanRuntime,
): Promise<Mounts> {
  const places = runnerOf(work).needsAnswer?.(work).uris ?? targets
  const unmounted = await mounts.findUnmounted(places, safeguards)
  const mountFault = (): IoError | null => {
    const [stillUnmounted = null] = unmountedAmong(unmounted, safeguards).values()
    return knownMounts.fault(targets) ?? stillUnmounted
  }
  return { targets, needsMounts, mountFault }
}

/** Notes which storage the stage uses, and throws if it must not run there. */
async function checkStorage(
  work: StageWork,
  context: StageContext,
  targets: readonly string[],
  runtime: PlanRuntime,
): Promise<ReadyStage['describeTargets']> {
  const effects = runtime.effectsOf(work)
  const store = ('store' in work ? work.store : undefined) ?? {}
  const describeTargets = await runtime.targetLog.watch(targets, runtime.endpoint, store)
  runtime.knownMounts.noteFolders(runnerOf(work).needsAnswer?.(work).uris ?? [])

  runtime.closing.throwIfAborted()
  if (context.agents[context.agentIndex] === undefined) {
    throw new IoError('BAD_WORK', `${context.agent} is not one of the agents of this stage`)
  }
  runtime.attendance.enter(context)

  if (takesLocks(effects)) runtime.locks.throwIfRefused()
  await runtime.checkConsent(work, context, false)
  await runtime.retention.guard(effects.fills ?? [], context, runtime, store, runtime.closing)
  return describeTargets
}

/** Lets the stage's kind get this agent's share ready, and locks its objects against other runs. An agent without a share stays idle. */
async function armKind(
  work: StageWork,
  context: StageContext,
  runtime: PlanRuntime,
): Promise<Pick<ReadyStage, 'kind' | 'run' | 'effects' | 'proving' | 'warnings'>> {
  const { locks, markers } = runtime
  const runner = runnerOf(work)
  const effects = runtime.effectsOf(work)
  const known = await runtime.inventory.before(context)
  locks.inherit(context.makeUp === undefined ? context : crewOf(context))
  const crew = { ...crewOf(context), ...(runner.inherits === true ? {} : { heirOf: [] }) }
  const hasShare = crew.agentIndex < crew.agents.length

  // Twins are sets with equal names on two endpoints. The agents of a cleanup needn't agree on whether they are one set:
  // an agent without the proof only tries to delete its share of both.
  const twins = effects.cleans && (await compareTwins({ effects, inventory: known, context: crew, markers }))
  const inventory = withSameFolders(known, twins?.sameFolders ?? [])
  const proving = { effects, inventory, context: crew, markers }
  const refusal = effects.loads && (await findDoubleRemoval(effects.loads, proving))

  // A workload is locked now, so that its start isn't delayed. The folder of a prepare must not be created before its start.
  const locksAtStart = effects.prepares !== undefined && hasShare
  let kind = await hold(async (gate) => {
    if (!hasShare) return await idle(await gate.start())
    if (refusal) throw refusal

    const own = locksAtStart ? lockingAtStart(gate, (signal) => lock(work, context, runtime, signal)) : gate
    return await runner.run(withCommonFolders(work, inventory), { context: crew, runtime, inventory, gate: own })
  })
  try {
    if (!locksAtStart) await lock(work, context, runtime, runtime.closing)
  } catch (error) {
    await kind.drop()
    kind = await hold(() => Promise.reject(error))
  }

  const run = hasShare ? untilCommonEnd(kind, work, runner) : kind.run
  return { kind, run, effects, proving, warnings: twins?.warnings ?? [] }
}

function lockingAtStart(gate: Gate, takeLocks: (signal: AbortSignal) => Promise<void>): Gate {
  const start: Gate['start'] = async () => {
    const options = await gate.start()
    await takeLocks(options.signal)
    return options
  }
  return { ...gate, start }
}
