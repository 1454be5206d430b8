/** Checks before the measurement that all targets are allowed, reachable, writable if necessary, and have enough free space. */

import { totalmem } from 'node:os'
import { codeOf, describeReason, IoError, messageOf, orElse } from '../../../shared/io-errors.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { devicePath } from '../../../shared/system/paths.ts'
import { asFolder, isRemote } from '../../../shared/uri.ts'
import { byTenant } from '../../../work/lanes/lane-plan.ts'
import { fitsInMemory } from '../../../work/objects/amounts.ts'
import { collectionsIn } from '../../../work/objects/collections.ts'
import { parsePattern } from '../../../work/objects/glob.ts'
import { limitsOfUnmeasuredWork, patienceOf } from '../../../work/progress.ts'
import { type AgentCause, withCauses } from '../../../work/results/causes.ts'
import { failResult } from '../../../work/results/result.ts'
import { signedBy } from '../../../work/store-options.ts'
import type { StageContext, StageResult, StageWork, ValidationWork } from '../../../work/types.ts'
import type { PlanRuntime, Runner } from '../../engine/plan/runtime.ts'
import { probeName } from '../../engine/targets/retention.ts'
import { inThread } from '../../engine/tasks/run-task.ts'
import { connectionWarnings, RemoteProbe } from '../../stores/remote.ts'
import { whileAnswering } from '../../system/answering.ts'
import { resultSince, runStage } from '../../system/begin.ts'
import { checkAllowed, checkExecAllowed, isOrdinaryFolder } from '../../system/containment.ts'
import { checkJob, placeJob } from '../fio/check-job.ts'
import { holdDevicesOf } from '../fio/devices.ts'
import { checkReplayLog } from '../replay/log-cache.ts'

/** The check of a folder takes about ten calls, so it gets this long even if op_timeout is shorter, ms. */
const CHECK_MS_MIN = 10_000

/** Number of problems that are reported in full. The others are only counted. */
const REASONS_MAX = 5

export const validation: Runner<ValidationWork> = {
  needsAnswer: (work) => ({ uris: work.targets.map(({ uri }) => uri), ms: patienceOf(work).silenceMs }),
  losses: () => [],
  beforeMounts: withoutPlaces,
  async recall({ work, context, isFinished, ownResult }, runtime) {
    const { works = [] } = work
    runtime.retention.expect(works)
    // By now, the plan's own replays may have created what their logs name.
    if (isFinished) for (const one of works) if ('loggedOps' in one) runtime.harmless.add(JSON.stringify(one.loggedOps))
    // A storage that keeps all that is written has no locks.
    if (ownResult()?.diagnostics?.some(({ code }) => code === 'PROBE_LEFT')) runtime.locks.forgo()
    else await runtime.locks.resume(work, context, runtime.closing)
  },
  async run(work, { context, runtime, gate }) {
    const options = await gate.start()
    return await runStage(options, (startedAt) => validate(work, context, runtime, startedAt, options.signal))
  },
}

/** Returns a validation without these places, and without the stages that use them. Those stages check them before their first write. */
function withoutPlaces(
  work: ValidationWork,
  isLeftOut: (uri: string) => boolean,
  runtime: PlanRuntime,
): ValidationWork {
  const { targets, marked = [], space, works = [] } = work
  const mayUse = (one: StageWork): boolean => {
    const uris = runtime.runnerOf(one).needsAnswer?.(one).uris ?? runtime.effectsOf(one).fills ?? []
    return !uris.some(isLeftOut)
  }
  const isKept = ({ baseUris }: { readonly baseUris: readonly string[] }): boolean => !baseUris.some(isLeftOut)
  return {
    ...work,
    targets: targets.filter(({ uri }) => !isLeftOut(uri)),
    marked: marked.filter((uri) => !isLeftOut(uri)),
    works: works.filter(mayUse),
    mayMountLater: true,
    ...(space && {
      space: {
        ...space,
        objects: space.objects.filter(isKept),
        trees: space.trees.filter(isKept),
        others: space.others.filter(({ uris }) => !uris.some(isLeftOut)),
      },
    }),
  }
}

async function validate(
  work: ValidationWork,
  context: StageContext,
  runtime: PlanRuntime,
  startedAt: number,
  signal: AbortSignal,
): Promise<StageResult> {
  const { containment, locks, pool, retention } = runtime
  const { commands, jobs = [], works = [], logs = [], targets } = work
  const ms = patienceOf(work).silenceMs
  const failures: unknown[] = []
  const warnings: (AgentCause | null)[] = []
  let fioVersion = ''
  const failedFolders: { readonly folder: string; readonly reason: string }[] = []
  const attempt = async (check: () => unknown, uri?: string): Promise<void> => {
    // Further checks would wait for the same mount.
    if (failures.some((failure) => codeOf(failure) === 'LANE_LOST')) return
    try {
      await runtime.lease.untilValid(signal)
      signal.throwIfAborted()
      await check()
    } catch (error) {
      // A fio job only shows its folders when it is checked.
      if (work.mayMountLater === true && codeOf(error) === 'NOT_MOUNTED') return
      // What lies in a folder that has failed for the same reason isn't another place.
      const reason = rootReasonOf(error)
      if (failedFolders.some((one) => one.reason === reason && uri?.startsWith(one.folder))) return
      if (uri?.endsWith('/')) failedFolders.push({ folder: uri, reason })
      failures.push(error)
    }
  }
  for (const command of commands.slice(0, 1)) await attempt(() => checkExecAllowed(command, containment))
  for (const agent of work.agents?.filter((name) => !context.agents.includes(name)) ?? []) {
    const advice = `Write "on" with one of ${context.agents.slice(0, 10).join(', ')}`
    failures.push(
      new IoError('BAD_WORK', `A command of "during" runs on ${agent}, which isn't an agent of this run. ${advice}`),
    )
  }
  for (const job of jobs) {
    await attempt(async () => {
      await holdDevicesOf(placeJob(job, context, containment), context, runtime.devices)
      const checked = await checkJob(job, context, runtime, signal)
      fioVersion = checked.version
      warnings.push(...checked.warnings)
    })
  }
  for (const one of works) {
    await attempt(() => runtime.checkConsent(one, context, true))
    await attempt(() => runtime.runnerOf(one).check?.(one, context, runtime))
  }
  for (const log of logs) await attempt(() => checkReplayLog(log, containment, work))
  retention.expect(works)
  const tenants = byTenant(targets).map((own) => {
    const options = signedBy(work.store, own[0]?.credentials)
    return { own, options, remote: new RemoteProbe(runtime, options, signal, work.opTimeoutMs) }
  })
  const checks = tenants.flatMap(({ own, remote }) => own.map((target) => ({ target, remote })))
  // A folder that is written to may have to be created before it can be read.
  for (const { target, remote } of checks.sort((a, b) => Number(b.target.writes) - Number(a.target.writes))) {
    await attempt(async () => {
      if (isDevice(target.uri) && (target.writes || target.blocks !== undefined)) {
        return target.writes ? await runtime.devices.hold(target.uri, context) : runtime.devices.look(target.uri)
      }
      const folder = target.uri.endsWith('/') ? target.uri : parsePattern(target.uri).folder
      if (kindOf(folder) === 'files') {
        const watched = { what: 'The validation', uris: [folder], ms, stillMs: Math.max(ms, CHECK_MS_MIN), signal }
        const probe = probeName(context, folder)
        return await inThread(pool, watched, 'checkFolder', { ...target, uri: folder }, probe, containment)
      }
      checkAllowed(folder, containment)
      if (!isRemote(folder)) return
      if (!target.writes) return await remote.checkReads(asFolder(folder), sampleIn(folder, work, context))

      const probe = retention.probe(remote, asFolder(folder), context)
      warnings.push(await (target.credentials === undefined ? probe : probe.catch(adviseOtherOwner)))
    }, target.uri)
  }
  for (const { own, options, remote } of tenants) {
    const folders = own.map(({ uri }) => uri)
    warnings.push(...remote.notes, ...(await connectionWarnings(folders, runtime, options)))
  }
  const uris = targets.map(({ uri }) => uri).filter((uri) => kindOf(uri) === 'files' && !isDevice(uri))
  const stillMs = patienceOf(limitsOfUnmeasuredWork(work)).longCallMs
  if (failures.length === 0 && uris.length > 0) {
    const watched = { what: 'The check of free space', uris, ms, stillMs, signal }
    await attempt(async () =>
      warnings.push(...(await inThread(pool, watched, 'checkSpace', work, context, containment.safeguards))),
    )
  }
  if (failures.length === 0) {
    const watched = { what: 'Locking the folders', uris, ms, stillMs, signal: runtime.closing }
    const lock = () => locks.make(work, context, signal, (one) => runtime.markers.findOthers(one, context, signal))
    await attempt(() => whileAnswering(watched, lock))
  }
  // Deno may hide the size of the memory.
  const limits = works.map((one) => fitsInMemory(one, orElse(totalmem, null)))
  const deviceIds = context.agents.length > 1 ? runtime.devices.ids : []
  const told = {
    ...(fioVersion !== '' && { fioVersion }),
    ...(deviceIds.length > 0 && { forInventory: { deviceIds } }),
  }
  const result = withCauses({ ...resultSince(startedAt), ...told }, [...warnings, ...limits])
  return failures.length === 0 ? result : failResult(result, joinFailures(failures))
}

/** A tenant that only reads a folder may still be its owner, who prepares it. */
function adviseOtherOwner(error: unknown): never {
  if (codeOf(error) !== 'FORBIDDEN') throw error

  const advice = 'If this tenant only reads there, give the set in ensure_objects the credentials that may prepare it'
  throw new IoError('FORBIDDEN', `${messageOf(error).replace(/\.$/, '')}. ${advice}`, { cause: error })
}

function isDevice(uri: string): boolean {
  const place = devicePath(uri)
  return place !== null && !isOrdinaryFolder(place)
}

/** The path of a prepared object below the folder. Null if the plan names none. */
function sampleIn(folder: string, { works = [] }: ValidationWork, context: StageContext): string | null {
  for (const collection of works.flatMap((work) => ('ops' in work ? collectionsIn(work, context) : []))) {
    const uri = (collection.bases[0] ?? '') + collection.pathOf(0)
    if (uri.startsWith(folder)) return uri.slice(folder.length)
  }
  return null
}

/** Without the places that outer layers have added. */
function rootReasonOf(error: unknown): string {
  return error instanceof Error && error.cause instanceof Error ? rootReasonOf(error.cause) : describeReason(error)
}

function joinFailures(failures: readonly unknown[]): IoError {
  const [first] = failures
  // The groups of a fio job often have the same problem, and so do the folders of one storage.
  const distinct = new Map(failures.map((one) => [messageOf(one), one])).values()
  const reasons = [...Map.groupBy(distinct, rootReasonOf).values()].map((same) => {
    const others = same.length - 1
    return (
      messageOf(same[0]) + (others === 0 ? '' : ` (the same in ${others} more ${others === 1 ? 'place' : 'places'})`)
    )
  })
  const told = reasons.slice(0, REASONS_MAX)
  const rest = reasons.length - told.length
  const text = rest > 0 ? `${told.join('; ')}; and ${rest} more` : told.join('; ')
  return new IoError(first instanceof IoError ? first.code : 'FAILED', text, { cause: first })
}
