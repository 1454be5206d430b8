/** Finds out how this host runs a plan, and creates its engine. It changes nothing on the storage. */

import {
  allowPlan,
  checkInterfacesAhead,
  createEngine,
  type EngineOptions,
  sizeOfObject,
  untilAnswering,
} from '../io/mod.ts'
import { formerObjectsOf, type Plan } from '../plan/mod.ts'
import { attemptsBefore, firstSequenceOf } from '../results/mod.ts'
import { IoError } from '../shared/io-errors.ts'
import { uriFault } from '../shared/uri.ts'
import { EMPTY_INVENTORY } from '../work/inventory/inventory.ts'
import type { DirectUnits } from '../work/paths.ts'
import { patienceOf } from '../work/progress.ts'
import type { Containment, Engine, StageWork } from '../work/types.ts'
import { type OwnPart, OwnParts, type Participant } from './own-parts.ts'
import { findDirectUnits, planWithUnits } from './path-target.ts'

/** What the operator of a node has chosen for all its plans. */
export interface NodeRules {
  /** The places that this node may use, and whether it may run commands. */
  readonly containment: Containment
  /** SHA-256 of the plan for which the user has started this node; null if there is none. The places that this plan names are allowed. */
  readonly ownPlan: string | null
  /** The endpoint for S3 targets that name no host. Null: take it from the environment. */
  readonly endpoint: string | null
}

export interface OpenPlan {
  readonly parts: OwnParts
  readonly units: DirectUnits
  /** The node's, with the places and safeguards of this plan. */
  readonly containment: Containment
  readonly engine: Engine
}

interface Opening
  extends Participant,
    NodeRules,
    Pick<EngineOptions, 'channel' | 'lease' | 'logFile' | 'resultFolders'> {
  readonly isReturned: boolean
}

/** Rejects if the plan names a place that this node doesn't allow. */
export async function openPlan(agreed: Plan, opening: Opening): Promise<OpenPlan> {
  const { start, agent, course, endpoint, isReturned, channel, lease, logFile, resultFolders } = opening
  // Steps that may be left out get their threads when they are armed.
  const sureWorksOf = ({ stages }: Plan): StageWork[] =>
    stages.filter(({ position }) => !course.steps.mayEndAfter(position)).map((stage) => stage.workFor(agent))
  const works = sureWorksOf(agreed)
  // The other agents only wait for a part of a long op_timeout.
  const timeouts = works.flatMap((work) => ('opTimeoutMs' in work ? patienceOf(work).silenceMs : []))
  const answerMs = Math.min(agreed.agentReadyTimeoutMs / 2, ...new Set(timeouts))

  const containment = await containmentFor(agreed, opening, answerMs)
  const isFirstTry = !isReturned && attemptsBefore(start.spec).length === 0
  if (isFirstTry) await refuseFormerObjects(agreed, agent, { containment, endpoint }, answerMs)
  if (!isReturned) await checkInterfacesAhead(works, { containment, endpoint }, answerMs)
  const units = await findDirectUnits(agreed, agent, containment, answerMs)
  const plan = planWithUnits(agreed, units)
  const parts = new OwnParts(plan, opening)

  const names = start.members.map(({ name }) => name)
  const engine = createEngine(containment, {
    endpoint,
    channel,
    lease,
    logFile,
    resultFolders,
    works: plan === agreed ? works : sureWorksOf(plan),
    stages: parts.works,
    interruptions: parts.interruptions(),
    inventory: plan.objects?.beforeRun(agent, names) ?? EMPTY_INVENTORY,
    released: (sequence) => parts.released(sequence),
    surroundings: {
      commandsIn: plan.stages.flatMap(({ position }) => (isFollowedByCommand(plan, position) ? position : [])),
      targets: [...new Set(names.flatMap((name) => plan.targetsFor(name)))],
    },
    opLog: plan.opLog === null ? null : logFile(plan.opLog),
    mayBeReplaced: plan.stages.some(({ spec }) => spec.barrier.rejoinMs !== undefined),
  })
  if (!isReturned && firstSequenceOf(start.spec) === 1) engine.checkAllowed(unvalidatedIn(parts))
  return { parts, units, containment, engine }
}

async function containmentFor(
  plan: Plan,
  { agent, containment, ownPlan }: Opening,
  answerMs: number,
): Promise<Containment> {
  const { safeguards } = plan
  if (plan.hash !== ownPlan) return { ...containment, safeguards }

  // Allowing the plan's places resolves their paths, which blocks on a mount that hangs.
  const named = plan.placesFor(agent).flatMap(({ uri }) => (uriFault(uri) === null ? uri : []))
  await untilAnswering(named, answerMs)
  return { ...allowPlan(containment, named), safeguards }
}

/**
 * Throws IoError FORMER_SIZE if this agent finds, within `ms`, a prepared object with the size that an earlier release read from the plan.
 * Most plans have no such sizes, and send no request.
 */
async function refuseFormerObjects(
  plan: Plan,
  agent: string,
  access: Omit<NodeRules, 'ownPlan'>,
  ms: number,
): Promise<void> {
  const objects = formerObjectsOf(plan, agent)
  const sizes = await Promise.all(objects.map((one) => sizeOfObject(one, access, plan.store, ms)))

  const found = objects.find(({ bytes }, at) => sizes[at] === bytes)
  if (found !== undefined) throw new IoError('FORMER_SIZE', found.refusal)
}

/** Returns the stages whose missing `--allow` can be known at the start, but would only show when they begin. */
function unvalidatedIn(parts: OwnParts): OwnPart[] {
  const { plan } = parts
  if (plan.stages.some(({ validates }) => validates)) return []

  // A command may change links and files, so nothing is known about the stages after it.
  if (plan.stages[0]?.before !== undefined) return []
  const command = plan.stages.find(({ isCommand, position }) => isCommand || isFollowedByCommand(plan, position))
  const later = plan.stages.slice(1, command?.position).filter(({ spec }) => !spec.optional)
  return later.map(({ position }) => parts.partIn(position))
}

/** Tells whether a command runs between the start of an iteration and the arming of the next one. It may change anything on the storage. */
function isFollowedByCommand({ stages }: Plan, sequence: number): boolean {
  return (stages[sequence - 1]?.during ?? []).length > 0 || stages[sequence]?.before !== undefined
}
