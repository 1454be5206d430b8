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
import { patienceOf } from '../../../work/progress.ts'
import { type AgentCause, withCauses } from '../../../work/results/causes.ts'
import { failResult } from '../../../work/results/result.ts'
import { signedBy } from '../../../work/store-options.ts'
import type { StageContext, StageResult, StageWork, ValidationWork } from '../../../work/types.ts'
import type { PlanRuntime, Runner } from '../../engine/plan/runtime.ts'
import { probeName } from '../../engine/targets/retention.ts'
import { inThread } from '../../engine/tasks/run-task.ts'
import { connectionWarnings } from '../../stores/remote.ts'
import { RemoteProbe } from '../../stores/remote-probe.ts'
import { longWork, whileAnswering } from '../../system/answering.ts'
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
    return await runStage(options, (startedAt) => new Validation(work, context, runtime, options.signal).run(startedAt))
  },
}

/** Returns a validation without these places, and without the stages that use them. Those stages check them before their first write. */
function withoutPlaces(
  work: ValidationWork,
  isLeftOut: (uri: string) => boolean,
  runtime: PlanRuntime,
): ValidationWork {
  const { targets, marked = [], space, works = [] } = work
  const staysIn = (one: StageWork): boolean => {
    const uris = runtime.runnerOf(one).needsAnswer?.(one).uris ?? runtime.effectsOf(one).fills ?? []
    return !uris.some(isLeftOut)
  }
  const isKept = ({ baseUris }: { readonly baseUris: readonly string[] }): boolean => !baseUris.some(isLeftOut)
  return {
    ...work,
    targets: targets.filter(({ uri }) => !isLeftOut(uri)),
    marked: marked.filter((uri) => !isLeftOut(uri)),
    works: works.filter(staysIn),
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

/** Makes the checks of one validation stage. It goes on after a failure, so that the user learns of all problems at once. */
class Validation {
  readonly #work: ValidationWork
  readonly #context: StageContext
  readonly #runtime: PlanRuntime
  readonly #signal: AbortSignal
  /** `uri`: the target that was checked, if it was one. */
  readonly #failures: { readonly error: unknown; readonly uri?: string | undefined }[] = []
  readonly #warnings: (AgentCause | null)[] = []
  #fioVersion = ''

  constructor(work: ValidationWork, context: StageContext, runtime: PlanRuntime, signal: AbortSignal) {
    this.#work = work
    this.#context = context
    this.#runtime = runtime
    this.#signal = signal
  }

  async run(startedAt: number): Promise<StageResult> {
    const { works = [] } = this.#work
    await this.#checkStages()
    this.#runtime.retention.expect(works)
    await this.#checkTargets()
    if (this.#failures.length === 0) await this.#checkSpaceAndLock()

    // Deno may hide the size of the memory.
    const memoryWarnings = works.map((one) => fitsInMemory(one, orElse(totalmem, null)))
    const deviceIds = this.#context.agents.length > 1 ? this.#runtime.devices.ids : []
    const found = {
      ...resultSince(startedAt),
      ...(this.#fioVersion !== '' && { fioVersion: this.#fioVersion }),
      ...(deviceIds.length > 0 && { forInventory: { deviceIds } }),
    }
    const result = withCauses(found, [...this.#warnings, ...memoryWarnings])
    const errors = this.#failures.map(({ error }) => error)
    return errors.length === 0 ? result : failResult(result, joinFailures(errors))
  }

  /** Runs a check under the lease, and notes its error. */
  async #attempt(check: () => unknown, uri?: string): Promise<void> {
    // Further checks would wait for the same mount.
    if (this.#failures.some(({ error }) => codeOf(error) === 'LANE_LOST')) return
    try {
      await this.#runtime.lease.untilValid(this.#signal)
      this.#signal.throwIfAborted()
      await check()
    } catch (error) {
      // A fio job only shows its folders when it is checked.
      if (this.#work.mayMountLater === true && codeOf(error) === 'NOT_MOUNTED') return

      // A failure isn't noted if a folder above its target has failed for the same reason.
      const above = this.#failures.filter((one) => one.uri?.endsWith('/') && uri?.startsWith(one.uri))
      if (!above.some((one) => rootReasonOf(one.error) === rootReasonOf(error))) this.#failures.push({ error, uri })
    }
  }

  /** Checks the plan's commands, fio jobs, stages and logs. */
  async #checkStages(): Promise<void> {
    const context = this.#context
    const runtime = this.#runtime
    const { containment } = runtime
    const { commands, agents = [], jobs = [], works = [], logs = [] } = this.#work

    // The permission is the same for all commands.
    for (const command of commands.slice(0, 1)) await this.#attempt(() => checkExecAllowed(command, containment))
    for (const agent of agents.filter((name) => !context.agents.includes(name))) {
      const fault = `A command of "during" runs on ${agent}, which isn't an agent of this run`
      const advice = `Write "on" with one of ${context.agents.slice(0, 10).join(', ')}`
      this.#failures.push({ error: new IoError('BAD_WORK', `${fault}. ${advice}`) })
    }
    for (const job of jobs) {
      await this.#attempt(async () => {
        await holdDevicesOf(placeJob(job, context, containment), context, runtime.devices)
        const { version, warnings } = await checkJob(job, context, runtime, this.#signal)
        this.#fioVersion = version
        this.#warnings.push(...warnings)
      })
    }
    for (const one of works) {
      await this.#attempt(() => runtime.checkConsent(one, context, true))
      await this.#attempt(() => runtime.runnerOf(one).check?.(one, context, runtime))
    }
    for (const log of logs) await this.#attempt(() => checkReplayLog(log, containment, this.#work))
  }

  async #checkTargets(): Promise<void> {
    const { targets, store, opTimeoutMs } = this.#work
    const tenants = byTenant(targets).map((own) => {
      const options = signedBy(store, own[0]?.credentials)
      return { own, options, remote: new RemoteProbe(this.#runtime, options, this.#signal, opTimeoutMs) }
    })

    const checks = tenants.flatMap(({ own, remote }) => own.map((target) => ({ target, remote })))
    // A folder that is written to may have to be created before it can be read.
    checks.sort((a, b) => Number(b.target.writes) - Number(a.target.writes))
    for (const { target, remote } of checks) await this.#attempt(() => this.#checkTarget(target, remote), target.uri)

    for (const { own, options, remote } of tenants) {
      const folders = own.map(({ uri }) => uri)
      this.#warnings.push(...remote.notes, ...(await connectionWarnings(folders, this.#runtime, options)))
    }
  }

  async #checkTarget(target: ValidationWork['targets'][number], remote: RemoteProbe): Promise<unknown> {
    const context = this.#context
    const { containment, devices, pool, retention } = this.#runtime
    if (isDevice(target.uri) && target.writes) return await devices.hold(target.uri, context)
    if (isDevice(target.uri) && target.blocks !== undefined) return devices.look(target.uri)

    const folder = target.uri.endsWith('/') ? target.uri : parsePattern(target.uri).folder
    if (kindOf(folder) === 'files') {
      const ms = patienceOf(this.#work).silenceMs
      const watched = {
        what: 'The validation',
        uris: [folder],
        ms,
        stillMs: Math.max(ms, CHECK_MS_MIN),
        signal: this.#signal,
      }
      const probe = probeName(context, folder)
      return await inThread(pool, watched, 'checkFolder', { ...target, uri: folder }, probe, containment)
    }

    checkAllowed(folder, containment)
    if (!isRemote(folder)) return
    if (!target.writes) return await remote.checkReads(asFolder(folder), sampleIn(folder, this.#work, context))

    const probe = retention.probe(remote, asFolder(folder), context)
    this.#warnings.push(await (target.credentials === undefined ? probe : probe.catch(adviseOtherOwner)))
  }

  async #checkSpaceAndLock(): Promise<void> {
    const work = this.#work
    const context = this.#context
    const signal = this.#signal
    const { containment, pool, locks, markers, closing } = this.#runtime
    const uris = work.targets.map(({ uri }) => uri).filter((uri) => kindOf(uri) === 'files' && !isDevice(uri))

    if (uris.length > 0) {
      await this.#attempt(async () => {
        const watched = longWork('The check of free space', uris, work, signal)
        this.#warnings.push(...(await inThread(pool, watched, 'checkSpace', work, context, containment.safeguards)))
      })
    }
    if (this.#failures.length > 0) return

    const lock = () => locks.make(work, context, signal, (folder) => markers.findOthers(folder, context, signal))
    await this.#attempt(() => whileAnswering(longWork('Locking the folders', uris, work, closing), lock))
  }
}

/** Adds advice to a refused write. A tenant that only reads a folder is still asked to prepare it, unless the plan names another owner. */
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

/** Returns the reason of an error's innermost cause, which doesn't name a place, so that equal problems can be compared. */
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
  const shown = reasons.slice(0, REASONS_MAX)
  const rest = reasons.length - shown.length
  const text = rest > 0 ? `${shown.join('; ')}; and ${rest} more` : shown.join('; ')
  return new IoError(first instanceof IoError ? first.code : 'FAILED', text, { cause: first })
}
