/** Finds the data that a stage would destroy although its plan doesn't own it. Such a stage needs `--allow` for that place. */

import { lstat } from 'node:fs/promises'
import { codeOf } from '../../../shared/io-errors.ts'
import { isLocal, isRemote, parseUri } from '../../../shared/uri.ts'
import { EMPTY_INVENTORY } from '../../../work/inventory/inventory.ts'
import { listingOps } from '../../../work/inventory/outlook.ts'
import { namesFolders } from '../../../work/objects/folder-paths.ts'
import { patternsOf } from '../../../work/objects/glob.ts'
import { isOnRawDevice } from '../../../work/objects/raw-devices.ts'
import { isWriting, OPERATIONS, OPS } from '../../../work/operations.ts'
import type { ExecuteWork, LoggedOps, StageContext, WorkloadOp } from '../../../work/types.ts'
import { forEachInSlices, openReader, pagesIn } from '../../engine/listings/listing.ts'
import { queryOf } from '../../engine/listings/op-listing.ts'
import type { ListedObjects, Query } from '../../engine/listings/survey.ts'
import { watchListing } from '../../engine/plan/kept-listings.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import { areFew, compute, inOwnThread } from '../../engine/tasks/run-task.ts'
import type { ReplayLog } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import { settingsFor } from '../../stores/remote.ts'
import { checkLoss, isAllowed, type Loss, mayLose } from '../../system/containment.ts'
import type { Lease } from '../../system/lease.ts'
import { fsPath } from '../../system/names.ts'
import { ReplayLogs } from '../replay/log-cache.ts'

/** Files that are looked for at the same time. */
const LOOKUPS_AT_ONCE = 64

/**
 * Yields the places in which a workload or replay would overwrite or delete data that the plan doesn't own. For a workload, it leaves out
 * raw devices, and places that `--allow` names. New objects get names that contain the run's ID, so they never replace anything. `isAhead`:
 * the stage is checked before the plan has changed anything.
 */
export async function* lossesOfWorkload(
  work: ExecuteWork,
  context: StageContext,
  runtime: PlanRuntime,
  isAhead: boolean,
): AsyncGenerator<Loss> {
  if (work.loggedOps != null) return yield* lossesOfReplay(work, work.loggedOps, context, runtime, isAhead)
  // A device has stricter rules, which apply when it is held.
  const destroying = work.ops.filter((op) => OPERATIONS[op.op].destroys !== undefined && !isOnRawDevice(op))
  if (destroying.length === 0) return

  const asked = { ...work, ops: destroying }
  for (const op of areFew(EMPTY_INVENTORY, work) ? listingOps(asked) : await compute(runtime, 'listingOps', asked)) {
    // Its folders may lead to one storage, so puts through any of them count.
    const followsPuts = patternsOf(op).some(({ folder }) => runtime.ownership(context).putsInto(folder))

    for (const loss of unallowedLosses(op, runtime)) {
      const mayBeOwn = (namesFolders(op) || followsPuts) && isAllowed(loss.uri, runtime.containment)
      if (!mayBeOwn) yield loss
      // Only the check ahead looks into the folder. In the stage itself, `checkListed` sees each name that it may destroy.
      else if (isAhead && (await meetsForeign(op, loss.uri, work, context, runtime))) yield loss
    }
  }
}

/** Returns what an op could destroy: a loss for each of its folders that `--allow` doesn't name. */
function unallowedLosses(op: WorkloadOp, { containment }: PlanRuntime): Loss[] {
  const { destroys } = OPERATIONS[op.op]
  if (destroys === undefined) return []

  return patternsOf(op)
    .map(({ folder }) => ({
      uri: folder,
      what: `The workload ${destroys} ${namesFolders(op) ? 'folders' : 'objects'} in ${folder} that this plan doesn't create`,
    }))
    .filter((loss) => !mayLose(loss, containment))
}

/** Throws IoError NOT_ALLOWED if an op would overwrite or delete a listed object that the plan doesn't own, and `--allow` doesn't permit it. */
export async function checkListed(
  op: WorkloadOp,
  objects: Pick<ListedObjects, 'listing' | 'folders'>,
  context: StageContext,
  runtime: PlanRuntime,
): Promise<void> {
  const losses = unallowedLosses(op, runtime)
  if (losses.length === 0) return

  const foreign = await compute(runtime, 'foreignBases', objects, runtime.ownership(context).claims, context)
  for (const loss of losses) if (foreign.includes(loss.uri)) checkLoss(loss, runtime.containment)
}

/** Tells whether a folder has something that the plan doesn't own. A validation asks many times, so `runtime.harmless` keeps each no. */
async function meetsForeign(
  op: WorkloadOp,
  folder: string,
  work: ExecuteWork,
  context: StageContext,
  runtime: PlanRuntime,
): Promise<boolean> {
  const key = JSON.stringify([namesFolders(op) ? op.uris : folder, context.sequence])
  if (runtime.harmless.has(key)) return false

  const { watched, access } = await listingAccess(folder, work, runtime, runtime.lease)
  const { claims } = runtime.ownership(context)
  const { containment } = runtime
  const aliases = patternsOf(op).map((pattern) => pattern.folder)
  const query = (): Query => queryOf({ op }, work, { context, putShards: 1 }, containment, containment)
  const isFound = namesFolders(op)
    ? await inOwnThread(watched, 'hasForeignMatch', query(), claims, context, access)
    : await inOwnThread(watched, 'hasForeignObject', folder, aliases, claims, context, access)
  if (!isFound) runtime.harmless.add(key)
  return isFound
}

async function listingAccess(
  folder: string,
  work: ExecuteWork,
  runtime: PlanRuntime,
  lease: Lease | null,
): Promise<ReturnType<typeof watchListing>> {
  const remote = isRemote(folder) ? await settingsFor([folder], runtime, work.store) : null
  return watchListing([folder], { work, containment: runtime.containment, remote }, runtime.closing, lease)
}

/** Yields the foreign objects that a replay would change. A log names each object, so only those count that exist before it starts. */
async function* lossesOfReplay(
  work: ExecuteWork,
  spec: LoggedOps,
  context: StageContext,
  runtime: PlanRuntime,
  isAhead: boolean,
): AsyncGenerator<Loss> {
  const { containment, harmless } = runtime
  const key = JSON.stringify(spec)
  if (harmless.has(key)) return
  // If the log can't be read, its stage says so. An earlier stage may also write it yet.
  const log = await runtime
    .stateOf(ReplayLogs)
    .read(spec, containment, work)
    // A log that only hangs may be there for its stage, which must not run unchecked.
    .catch((error) => (codeOf(error) === 'LANE_LOST' ? Promise.reject(error) : null))
  // A log with `arrivals` is a trace, which only puts new objects.
  if (log === null || 'arrivals' in log) return
  // Other agents may have begun the stage, so by then each looks only for the objects that it changes itself.
  const isOwn = (share: number): boolean => isAhead || share % context.agents.length === context.agentIndex
  const owned = runtime.ownership(context)
  // A stage is armed between two stages, when nobody renews the lease.
  const lease = isAhead ? runtime.lease : null
  for (const [base, changes] of await changesIn(log, isOwn)) {
    if (!isAllowed(base, containment)) {
      yield { uri: base, what: `The replay of ${spec.log} has no target, so it writes or deletes in ${base}` }
      continue
    }
    const existing = isRemote(base)
      ? objectsAmong(base, changes, work, runtime, lease)
      : filesAmong(base, changes, lease, runtime.closing)
    for await (const name of existing) {
      const uri = base + name
      if (owned.has(uri)) continue
      yield { uri, what: `The replay of ${spec.log} ${changes.get(name)} ${uri}, which this plan doesn't create` }
    }
  }
  if (isAhead) harmless.add(key)
}

type Changes = Map<string, string>

/** For each base: the names that the log changes, with what it does to each of them first. */
async function changesIn(log: ReplayLog, isOwn: (share: number) => boolean): Promise<Map<string, Changes>> {
  const [nameOf, shares] = [new Uint32Array(log.nameOf), new Uint32Array(log.shares)]
  const names = new ListedNames(log.names)
  const all = log.names.bases.map((base): [string, Changes] => [base, new Map()])
  const place = { dir: '', name: '' }
  await forEachInSlices(new Uint8Array(log.ops), (op, at) => {
    if (!isWriting(op) || !isOwn(shares[at] ?? 0)) return
    const number = nameOf[at] ?? 0
    names.locate(number, place)
    const changes = all[names.baseOf(number)]?.[1]
    const name = place.dir + place.name
    if (changes?.has(name) === false) changes.set(name, OPS[op] === 'delete' ? 'deletes' : 'overwrites')
  })
  return new Map(all.filter(([, changes]) => changes.size > 0))
}

async function* filesAmong(
  base: string,
  changes: Changes,
  lease: Lease | null,
  signal: AbortSignal,
): AsyncGenerator<string> {
  const { scheme, path } = parseUri(base)
  if (!isLocal(scheme)) return
  const names = changes.keys()
  for (let from = 0; from < changes.size; from += LOOKUPS_AT_ONCE) {
    await lease?.untilValid(signal)
    signal.throwIfAborted()

    const batch = [...names.take(LOOKUPS_AT_ONCE)]
    const found = await Promise.all(batch.map((name) => exists(path + name)))
    yield* batch.filter((_, at) => found[at])
  }
}

/** Tells whether a file exists. After an unclear error, it is taken to exist. */
function exists(file: string): Promise<boolean> {
  return lstat(fsPath(file)).then(
    () => true,
    (error) => !['ENOENT', 'ENOTDIR', 'ENAMETOOLONG'].includes(codeOf(error)),
  )
}

async function* objectsAmong(
  base: string,
  changes: Changes,
  work: ExecuteWork,
  runtime: PlanRuntime,
  lease: Lease | null,
): AsyncGenerator<string> {
  // Only the common prefix of the names is listed.
  let [start = ''] = changes.keys()
  await forEachInSlices(changes.keys(), (name) => {
    while (!name.startsWith(start) || !start.isWellFormed()) start = start.slice(0, -1)
  })

  using reader = await openReader((await listingAccess(base, work, runtime, lease)).access, runtime.closing)
  for await (const { names } of pagesIn(base, reader, { start })) yield* names.filter((name) => changes.has(name))
}
