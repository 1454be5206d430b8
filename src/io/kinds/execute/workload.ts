/** Finds out what a workload works on, and connects to that storage. */

import { IoError } from '../../../shared/io-errors.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { type Resolved, resolve } from '../../../work/inventory/resolve.ts'
import type { Source } from '../../../work/inventory/sources.ts'
import { isOwnOp } from '../../../work/lanes/lane-plan.ts'
import { isOnRawDevice } from '../../../work/objects/raw-devices.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { LoggedChange } from '../../../work/results/result-schema.ts'
import type { ExecuteWork, LoggedOps } from '../../../work/types.ts'
import { dropForWorkload, isRead } from '../../engine/arming/drop-cache.ts'
import type { LaneStage } from '../../engine/arming/lane-stage.ts'
import { partOf, type Scripted, timedPartOf, workOfLog } from '../../engine/scripts/scripts.ts'
import { areFew, compute } from '../../engine/tasks/run-task.ts'
import type { Times } from '../../lanes/counters/script-times.ts'
import type { LogPart } from '../../lanes/jobs.ts'
import { allowReads } from '../../system/containment.ts'
import { asBuffered, filesRead, whyLogIsBuffered } from '../replay/buffered-log.ts'
import { ReplayLogs } from '../replay/log-cache.ts'
import { loggedChanges } from '../replay/logged-changes.ts'
import { type DeviceLoad, loadOnDevices } from './on-devices.ts'
import { checkOps } from './possible-ops.ts'

/** A stage's work, with what its lanes work on. */
export type Workload = OnObjects | OnDevices | FromLog | FromScript

/** Lanes choose among files or objects. */
interface OnObjects {
  readonly kind: 'objects'
  readonly work: ExecuteWork
  readonly resolved: Resolved
}

/** Lanes choose among the blocks of raw devices. */
interface OnDevices {
  readonly kind: 'devices'
  readonly work: ExecuteWork
  readonly devices: DeviceLoad
}

/** Lanes repeat this agent's part of a log. `work` has the log's operations. */
interface FromLog {
  readonly kind: 'log'
  readonly work: ExecuteWork
  readonly part: LogPart
  readonly changes: LoggedChange[]
}

/** Lanes do the operations that a kind has chosen before the start. */
interface FromScript {
  readonly kind: 'script'
  readonly work: ExecuteWork
  readonly part: LogPart
  readonly script: Scripted
  readonly times: Times
}

interface Opening {
  readonly stage: LaneStage
  readonly inventory: Inventory
  /** Only for a kind that has chosen all operations. */
  readonly script: Scripted | undefined
  readonly signal: AbortSignal
}

/** Returns what the lanes will work on. It connects the stage to its storage, and gives it the warnings. Throws IoError. */
export async function openWorkload(work: ExecuteWork, opening: Opening): Promise<Workload> {
  const { stage } = opening
  const workload = await openByKind(work, opening)

  // Links in a data set may point to other folders of the plan's target.
  const onlyReads = workload.work.ops.every(({ op }) => OPERATIONS[op].does === 'read')
  if (onlyReads) stage.containment = allowReads(stage.containment, stage.context.targets ?? [])

  stage.warnings.push(...entriesWithoutAgents(workload.work, stage))
  if (workload.kind === 'objects') stage.warnings.push(...warningsAboutObjects(workload))
  return workload
}

/** Returns the objects or blocks from which the lanes choose, for each op. Empty if they follow a log or a script. */
export function sourcesOf(workload: Workload): readonly Source[] {
  if (workload.kind === 'objects') return workload.resolved.sources
  if (workload.kind === 'devices') return workload.devices.sources
  return []
}

/** Returns the operations that the lanes follow. Null if they choose their own. */
export function logPartOf(workload: Workload): LogPart | null {
  return workload.kind === 'log' || workload.kind === 'script' ? workload.part : null
}

/** Drops the cached pages of files, and warns if this host can't. */
export async function dropCached(
  files: Iterable<string>,
  work: ExecuteWork,
  stage: LaneStage,
  signal: AbortSignal,
): Promise<void> {
  const warning = await dropForWorkload(files, work, signal)
  if (warning !== null) stage.warnings.push(warning)
}

function openByKind(work: ExecuteWork, opening: Opening): Promise<Workload> {
  if (opening.script !== undefined) return openScript(opening.script, opening.stage)
  if (work.loggedOps != null) return openLog(work, work.loggedOps, opening)
  if (work.ops.some(isOnRawDevice)) return openDevices(work, opening)
  return openObjects(work, opening)
}

async function openObjects(work: ExecuteWork, { stage, inventory }: Opening): Promise<OnObjects> {
  const { context, runtime } = stage
  await connect(work, stage)
  checkOps(work)

  const isQuick = areFew(inventory, work) && work.ops.every(({ blocks }) => blocks === undefined)
  const resolved = isQuick
    ? resolve(inventory, work, context)
    : await compute(runtime, 'resolve', inventory, work, context)
  return { kind: 'objects', work, resolved }
}

async function openDevices(planned: ExecuteWork, { stage, inventory }: Opening): Promise<OnDevices> {
  const devices = await loadOnDevices({ work: planned, context: stage.context, runtime: stage.runtime, inventory })
  const { work } = devices
  stage.containment = devices.containment
  stage.warnings.push(...devices.warnings)

  // Only the agents that perform an op need its device.
  const ownOps = work.ops.filter((op) => isOwnOp(op, stage.context) && op.weight > 0)
  await stage.connect({ ...work, ops: ownOps }, { createsBuckets: true })
  return { kind: 'devices', work, devices }
}

async function openLog(
  planned: ExecuteWork,
  spec: LoggedOps,
  { stage, signal }: Opening,
): Promise<FromLog | FromScript> {
  const { context, runtime } = stage
  const read = await runtime.stateOf(ReplayLogs).read(spec, stage.containment, planned)
  const isTrace = 'arrivals' in read
  if (isTrace) return await openScript(await read.script(planned, stage), stage)

  const part = partOf(read, context.agentIndex, context.agents.length)
  const notDirect = await whyLogIsBuffered(part, planned, signal)
  const log = notDirect === null ? read : asBuffered(read)
  let work = workOfLog(planned, log, context.agents.length)
  if (notDirect !== null) {
    // Like any load that can't use direct I/O in its path, it syncs its puts, and begins with an empty cache.
    stage.warnings.push(causeOf('DIRECT_NOT_USED', notDirect))
    work = { ...work, syncsScripted: true, dropsCache: true }
    await dropCached(filesRead(part), work, stage, signal)
  }

  const changes = await loggedChanges(log, planned)
  stage.warnings.push(...log.warnings)
  const changesObjects = work.ops.some(({ op }) => op === 'put' || op === 'delete')
  if (!changesObjects) stage.containment = allowReads(stage.containment, log.names.bases)

  await connect(work, stage)
  return { kind: 'log', work, part: { ...part, log }, changes }
}

async function openScript(script: Scripted, stage: LaneStage): Promise<FromScript> {
  const { work, log } = script
  const { part, times } = script.part === undefined ? timedPartOf(log) : { part: script.part, times: () => null }
  stage.warnings.push(...log.warnings)

  await connect(work, stage)
  return { kind: 'script', work, part, script, times }
}

async function connect(work: ExecuteWork, stage: LaneStage): Promise<void> {
  await stage.connect(work, { createsBuckets: true })
  if (work.ops.length === 0) throw new IoError('BAD_WORK', 'This stage has no operations to do')
}

/** Returns a warning for each entry that names none of the stage's agents. */
function entriesWithoutAgents(work: ExecuteWork, { context, runtime }: LaneStage): AgentCause[] {
  // In turns, the entries of other members have their time too.
  const members = context.turnOf === undefined ? context.agents : runtime.attendance.membersOf(context.sequence).began
  const unused = work.ops.filter((op) => !members.some((agent) => isOwnOp(op, { agent })))
  return unused.map((op) =>
    causeOf('ENTRY_WITHOUT_AGENTS', { entry: op.name ?? op.op, named: op.agents?.join(', ') ?? '' }),
  )
}

function warningsAboutObjects({ work, resolved }: OnObjects): AgentCause[] {
  const readsSparse = resolved.sources.some(
    (source, at) => source.kind === 'objects' && source.isSparse && isRead(work.ops[at]),
  )
  const unverified = work.verify && readsSparse ? [causeOf('HOLLOW_NOT_VERIFIED', {})] : []
  const unfinished = resolved.unfinished.map((agent) => causeOf('SHARE_UNFINISHED', { agent }))
  return [...unverified, ...resolved.warnings, ...unfinished]
}
