/** Runs the load and the audit of integrity stages. */

import { describeReason, IoError } from '../../../shared/io-errors.ts'
import { withoutDeviceSlash } from '../../../shared/system/paths.ts'
import { Scope } from '../../../shared/system/scope.ts'
import { attemptOf } from '../../../work/attempts.ts'
import {
  type Disk,
  EXCEPTIONS_MAX,
  type Home,
  type IntegrityWork,
  type Ledger,
  type Region,
  timesMax,
} from '../../../work/kinds/integrity/data.ts'
import { folderOf, hashOf, runOf } from '../../../work/kinds/integrity/folder.ts'
import { ledgerTopic } from '../../../work/kinds/integrity/topic.ts'
import { patienceOf, SILENCE_MS } from '../../../work/progress.ts'
import { type AgentCause, causeOf, withCauses } from '../../../work/results/causes.ts'
import { withSoFar } from '../../../work/results/editions.ts'
import { failResult, type Removed } from '../../../work/results/result.ts'
import { mayFill } from '../../../work/safeguards.ts'
import type { Containment, RunOptions, StageContext, StageResult } from '../../../work/types.ts'
import { writerName, writerNumber } from '../../../work/writers.ts'
import type { Channel } from '../../engine/channel/channel.ts'
import { armCacheEvidence } from '../../engine/meters/cache-evidence.ts'
import { CallMeter, failForNoWrite } from '../../engine/meters/call-meter.ts'
import type { PlanRuntime, Runner, Stage } from '../../engine/plan/runtime.ts'
import { AFTER_SAMPLE_MS, beforeLoad, withAmendedEditions } from '../../engine/running/editor.ts'
import { forTimeLeft, onStageClock } from '../../engine/running/late-start.ts'
import { checkSpaceIn } from '../../engine/tasks/space.ts'
import { regionIn } from '../../stores/device/device.ts'
import { connectionWarnings } from '../../stores/remote.ts'
import { isAnswering, whileMoving } from '../../system/answering.ts'
import { resultSince, runStage } from '../../system/begin.ts'
import { now, sleep, within } from '../../system/clock.ts'
import { closing } from '../../system/disposables.ts'
import { onAnyEndpoint, openPlace, type Place } from './access.ts'
import { announce, hasNeverWritten } from './announce.ts'
import { AuditStage, type PastLoad } from './audit-stage.ts'
import { heardLoadAfterMs, missedMsOf, untilLoad } from './before-load.ts'
import { regionOf, regionOfWriter } from './device-regions.ts'
import { leasedReads } from './leased-reads.ts'
import { Load } from './load.ts'
import { Removal } from './removal.ts'
import { isSilent, keepTelling } from './tell.ts'
import { isOfAgent } from './visibility.ts'

/** One run of a stage on this agent. */
interface Running {
  readonly work: IntegrityWork
  readonly context: StageContext
  readonly run: string
  readonly place: Place
  readonly startedAt: number
  readonly options: RunOptions
  /** Only for a load on a raw device. */
  readonly held?: Held | undefined
}

/** This agent's part of a device that it may write to. */
interface Held {
  readonly region: Region
  /** The hot objects that fit. */
  readonly objects: number
  readonly lost: AbortSignal
}

export const integrity: Runner<IntegrityWork> = {
  recall: ({ work, context }, runtime) => runtime.stateOf(IntegrityStages).recall(work, context),
  losses: () => [],
  check: (work, context, { containment }) => checkRoomForLoad(work, context, containment),
  takeUp: (work, lateByMs) => (work.phase === 'load' ? forTimeLeft(work, lateByMs) : work),
  loadAfterMs: (work, { sequence }, { channel }) => (work.phase === 'load' ? heardLoadAfterMs(channel, sequence) : 0),
  // An audit waits by itself, and says which objects it couldn't read.
  mountWaitMs: (work, lateByMs = 0) =>
    work.phase === 'load' && forTimeLeft(work, lateByMs) !== null ? Math.min(work.patienceMs, work.durationMs) : null,
  prepareAhead: async (work, runtime) => runtime.stateOf(IntegrityStages).expect(work),
  run: (work, stage) => stage.runtime.stateOf(IntegrityStages).run(work, stage),
}

/** Throws IoError NO_SPACE unless the hot and the cold objects of this host's agents fit. */
function checkRoomForLoad(work: IntegrityWork, { agentsOnHost = 1 }: StageContext, { safeguards }: Containment): void {
  const { phase, device, bases, objects, size } = work
  if (phase === 'load' && device === undefined && !mayFill(safeguards))
    checkSpaceIn(bases, 2 * objects * size * agentsOnHost, safeguards)
}

/** Keeps what lasts from a load to its audit and to the cleanup, and runs each of them. */
class IntegrityStages {
  readonly #runtime: PlanRuntime
  readonly #channel: Channel
  /** The loads before this process came back, by the ID of their run. */
  readonly #missedLoads = new Map<string, IntegrityWork>()
  readonly #removal: Removal
  /** Only the latest load is kept. The audit of earlier runs has their ledgers. */
  #latest: { readonly run: string; readonly load: Load } | null = null
  /** Loads on a raw device: how many the plan has, and the sequences of those so far. Each has its own slice. */
  readonly #onDevice = { count: 0, sequences: new Set<number>() }

  constructor(runtime: PlanRuntime) {
    this.#runtime = runtime
    this.#channel = runtime.channel
    this.#removal = new Removal(runtime, this.#missedLoads, (work) => this.#open(work, 1))
    runtime.handover.addTo(ledgerTopic, (one) => this.#latestLoadOf(one.run)?.withMarks(one) ?? one)
  }

  #latestLoadOf(run: string): Load | undefined {
    return this.#latest?.run === run ? this.#latest.load : undefined
  }

  recall(work: IntegrityWork, context: StageContext): void {
    const { sequence } = context
    if (work.phase !== 'load') return
    this.#missedLoads.set(runOf(attemptOf(context)?.id ?? this.#channel.id, sequence), work)
    if (work.device !== undefined) this.#onDevice.sequences.add(sequence)
  }

  expect({ phase, device }: IntegrityWork): void {
    if (phase === 'load' && device !== undefined) this.#onDevice.count++
  }

  /** Takes this writer's part of a raw device. Undefined unless this is a load on one. Throws IoError. */
  async #holdDevice(work: IntegrityWork, context: StageContext): Promise<Held | 'no_room' | undefined> {
    if (work.phase !== 'load' || work.device === undefined) return undefined
    const { count, sequences } = this.#onDevice
    // An engine that wasn't told the plan's stages gives each load the whole device.
    const index = sequences.add(context.sequence).size - 1
    const load = index < count ? { index, count } : { index: 0, count: 1 }
    const { device, lost } = await this.#runtime.devices.hold(withoutDeviceSlash(work.bases[0] ?? ''), context)
    const whole = regionIn(device, work.device, work.size)
    const agent = { index: context.agentIndex, count: context.agents.length }
    const { region: first, objects } = regionOf(work, whole, load, agent)
    const region = regionOfWriter(first, work.size, writerNumber(context))
    return region === null ? 'no_room' : { region, objects, lost }
  }

  /** Creates the run's folder, and says where it is. An agent that has come back only writes to the disk that it had. */
  async #createHome(running: Running): Promise<Home> {
    const { work, context } = running
    const isFormer = (one: Ledger): boolean =>
      isOfAgent(one, context.agent) && this.#missedLoads.has(one.run) && work.bases.includes(one.base)
    const former = this.#channel.snapshot(ledgerTopic).findLast(isFormer)?.home?.disk
    if (running.held !== undefined && former === undefined)
      this.#runtime.devices.checkRecognized(withoutDeviceSlash(work.bases[0] ?? ''))
    return await create(running, former)
  }

  async run(work: IntegrityWork, { context, runtime, gate }: Stage): Promise<StageResult> {
    const loadSequence = work.phase === 'load' ? context.sequence : context.sequence - 1
    const run = runOf(this.#channel.id, loadSequence)
    if (context.lateByMs !== undefined) this.recall(work, context)
    else if (await isAnswering(work.bases)) checkRoomForLoad(work, context, runtime.containment)

    const held = await this.#holdDevice(work, context)
    if (held === 'no_room') {
      const noRoom = causeOf('NO_ROOM_FOR_WRITER', {})
      return await runStage(await gate.start(), async (startedAt) => withCauses(resultSince(startedAt), [noRoom]))
    }
    using place = closing(await this.#open(work, work.phase === 'load' ? work.concurrency : auditLanes(work)))
    const path = {
      uris: work.bases.map(withoutDeviceSlash),
      reads: 'direct',
      syncs: work.syncs ? 'each' : 'none',
      writes: [
        { isDirect: work.bases.every((base) => base.startsWith('direct://')), sync: work.syncs ? 'each' : 'never' },
      ],
    } as const
    const withCacheEvidence = work.phase === 'load' ? await armCacheEvidence(path, runtime.mounts) : null

    const options = await gate.start()
    if (work.phase === 'load') options.onDelayed?.()
    return await runStage(options, async (startedAt) => {
      const unchecked = await connectionWarnings(work.bases, runtime, work.store)
      const cached = causeOf('READS_CACHED', { uri: work.bases.join(', ') })
      const warned = (result: StageResult): StageResult =>
        withCauses(result, [...unchecked, place.isCached() ? cached : null])
      const running = { work, context, run, place, startedAt, held, options: withAmendedEditions(options, warned) }
      if (withCacheEvidence === null) return warned(await this.#audit(running))

      return warned(await withCacheEvidence(running.options, (inner) => this.#load({ ...running, options: inner })))
    })
  }

  #open(work: IntegrityWork, lanes: number): Promise<Place> {
    const { bases, size, syncs, store } = work
    const timeoutMs = work.opTimeoutMs
    const { containment, endpoint, openUploads } = this.#runtime
    const heard = new Map<string, Region | undefined>()
    const regionOf = (run: string, writer: string): Region | undefined => {
      const known = this.#latestLoadOf(run)?.regionOf(writer) ?? heard.get(`${run} ${writer}`)
      if (known !== undefined) return known
      for (const one of this.#channel.snapshot(ledgerTopic)) heard.set(`${one.run} ${one.writer}`, one.home?.region)
      return heard.get(`${run} ${writer}`)
    }
    return openPlace({ bases, lanes, size, syncs, timeoutMs, store, containment, endpoint, openUploads, regionOf })
  }

  /** Starts a load again for the time that is left. If none is left, the final ledger of `unused` tells the audit that nothing was written. */
  #restOfLoad(running: Running, unused: Load, missedMs: number): Promise<StageResult> {
    const work = forTimeLeft(running.work, missedMs)
    const run = async (options: RunOptions): Promise<StageResult> => {
      if (work !== null) return await this.#load({ ...running, work, options, startedAt: options.startAt }, true)

      const own = unused.finish()
      this.#latest = { run: running.run, load: unused }
      keepTelling(this.#channel, running.context, options.startAt, () => own)(own)
      return { ...resultSince(options.startAt), seconds: 0, ledgers: [own] }
    }
    return onStageClock(run, missedMs)({ ...running.options, startAt: now() })
  }

  /**
   * Runs a load. `hasMissedStart`: step 2 took so long that the others have begun, and this is the second try. Like the process that
   * replaces a lost one (a successor), it writes no cold objects and waits for nobody.
   */
  async #load(running: Running, hasMissedStart = false): Promise<StageResult> {
    const { context, run, place, options, held } = running
    const work = { ...running.work, objects: held?.objects ?? running.work.objects }
    const { agentIndex, sequence, lateByMs = 0 } = context
    const isSuccessor = context.lateByMs !== undefined || hasMissedStart
    const writer = writerName(context.agent, writerNumber(context))
    const meter = meterOf(running, (seconds) => Math.min(1, (1000 * seconds) / work.durationMs))
    const { measure } = meter
    // Other agents join the times of all ledgers, also those of a writer that was lost before it could report its offset.
    const { offsetMs = 0 } = options
    const clock = { now: () => now() + offsetMs, sleep }
    const load = new Load({ work, run, sequence, agent: writer, agentIndex, isSuccessor, place, clock, measure })

    // 1. Watch for the measured time: `begun` resolves when the ledgers show that all agents have written their cold objects.
    const heard = new HeardLedgers()
    const awaited = lateByMs > 0 || hasMissedStart ? [] : context.agents.filter((name) => name !== context.agent)
    const others = () => awaited.map((agent) => heard.latestOf(agent))
    using stop = new Scope()
    let isAnnouncing = false
    const isHeldBack = (): boolean => isAnnouncing
    const begun = untilLoad({ meter, load, others, isHeldBack, signal: AbortSignal.any([stop.signal, options.signal]) })
    const soFar = (): StageResult => this.#loadSoFar({ ...running, work }, writer, load, meter)
    options.draft?.show(soFar)

    // 2. Create the folder, and register. Other agents must know this writer before its first write.
    let missedMs = 0
    try {
      // Storage that is frozen at the start gets as long as a write that hangs.
      const created = meter.beforeWrites(this.#createHome(running))
      load.home = await within(work.durationMs + patienceOf(work).silenceMs, created, options.signal)
      isAnnouncing = !isSuccessor
      const announcedAt = now()
      if (!hasMissedStart) await announce(load.ledger(), context, this.#runtime, options.signal)
      if (!isSuccessor) missedMs = await missedMsOf(this.#runtime, context, options, now() - announcedAt)
      isAnnouncing = false
    } catch (cause) {
      const message = `Cannot create ${work.bases[0]}${folderOf(run)}: ${describeReason(cause)}`
      return failResult(
        meter.finish(),
        cause instanceof IoError ? cause : new IoError('NOT_WRITABLE', message, { cause }),
      )
    }
    if (missedMs > 0) {
      stop.end()
      await begun
      meter.finish()
      return await this.#restOfLoad(running, load, missedMs)
    }

    // 3. Exchange ledgers with the other writers from now on.
    this.#latest = { run, load }
    const hear = (ledger: Ledger): void => {
      load.hear(ledger)
      if (ledger.run === run && ledger.writer !== writer) heard.add(ledger)
    }
    for (const ledger of this.#channel.snapshot(ledgerTopic)) hear(ledger)
    this.#channel.thin(ledgerTopic, (ledger) => ledger.sequence < sequence)
    const listening = this.#channel.listen(ledgerTopic, hear)
    const tellLast = this.#keepTelling(load, running)

    // 4. Run the lanes: first the cold writes, and from `begun` on the load, for its duration.
    const orDeviceLost = (signal: AbortSignal): AbortSignal => (held ? AbortSignal.any([signal, held.lost]) : signal)
    const errorOfLanes = load.run(orDeviceLost(stop.signal), begun).then(
      () => null,
      (error: unknown) => error,
    )
    await begun
    if (!isSuccessor) load.loadAfterMs = Math.max(0, Math.round(meter.startedAt - options.startAt))
    options.draft?.show(() => withCauses(soFar(), warningsSoFar(load, running)), meter.startedAt + AFTER_SAMPLE_MS)
    await sleep(meter.startedAt + work.durationMs - now(), orDeviceLost(options.signal)).catch(() => {})
    stop.end()
    meter.endLoad()

    // 5. End the ledger, and make the result. Operations that hang get their time, so that a pause at the end is measured in full.
    const defect = await untilEnded(errorOfLanes, running).catch(() => null)
    listening[Symbol.dispose]()
    const own = load.finish()
    tellLast(own)
    // The result takes the ledgers of silent writers to all agents, for the audit.
    const measured = { ...load.pace.complete(meter.finish(), meter.waitWarning), ledgers: [own, ...heard.silent()] }
    const result = withCauses(measured, [...warningsSoFar(load, running), ...warningsAtEnd(load, work, isSuccessor)])

    if (held?.lost.aborted) return failResult(result, held.lost.reason)
    if (defect !== null) return failResult(result, defect)
    // At a low rate, a process that comes for the last second may have no write that is due.
    const hadNothingDue = isSuccessor && own.unknown === 0
    if (own.acknowledged > 0 || hadNothingDue) return result
    return failForNoWrite(result)
  }

  /** Returns the result of a running load for an edition. */
  #loadSoFar({ work, context, run }: Running, writer: string, load: Load, meter: CallMeter): StageResult {
    const measured = meter.isReporting ? load.pace.complete(meter.soFar(), meter.waitWarning) : beforeLoad()
    // Ledgers travel by themselves. An edition only needs one that shows wrong reads.
    const own = this.#channel.snapshot(ledgerTopic).filter((one) => one.run === run && one.writer === writer)
    const ledgers = own.filter(({ damaged, stale }) => damaged.length + stale > 0)
    return { ...measured, ...quotaOf(work, context, load), ledgers }
  }

  /** Keeps sending the load's ledger to the other agents, and returns the function that sends the last one. New damage urges an edition. */
  #keepTelling(load: Load, { context, options }: Running): (last: Ledger) => void {
    let hasToldDamage = false
    return keepTelling(this.#channel, context, options.startAt, () => {
      const ledger = load.ledger(timesMax(context.agents.length))
      const hasDamage = ledger.damaged.length > 0 || ledger.vanished !== undefined
      if (hasDamage && !hasToldDamage) options.draft?.urge()
      hasToldDamage = hasDamage
      return ledger
    })
  }

  async #audit(running: Running): Promise<StageResult> {
    const { work, context, place, startedAt, options } = running
    this.#removal.catchUp(context)
    const ledgers = this.#channel.snapshot(ledgerTopic)
    const pastOf = (age: number): PastLoad => {
      // Each run has two iterations.
      const sequence = context.sequence - 1 - 2 * age
      const run = runOf(this.#channel.id, sequence)
      const evidence = this.#removal.evidenceOf(run)
      const writers = this.#runtime.attendance.membersOf(sequence).began
      const heard = new Set(ledgers.flatMap((ledger) => (ledger.run === run ? ledger.writer : [])))
      const idle = writers.filter((writer) => !heard.has(writer) && hasNeverWritten(writer, writers, context.agents))
      return { run, evidence, writers, idle, load: this.#latestLoadOf(run) }
    }
    for (const ledger of ledgers) this.#latestLoadOf(ledger.run)?.hear(ledger)
    const meter = meterOf(running, () => stage.done)
    const stage: AuditStage = new AuditStage({
      work,
      context,
      place,
      ledgers,
      hasReturned: this.#missedLoads.size > 0,
      journal: this.#runtime.handover.taken(ledgerTopic),
      channel: this.#channel,
      ...leasedReads(this.#runtime.lease, meter.measure, options.signal),
      signal: options.signal,
      runs: [pastOf(0), ...Array.from({ length: work.earlierRuns ?? 0 }, (_, before) => pastOf(before + 1))],
      openAgain: () => this.#open(work, auditLanes(work)),
      onFirstWrong: () => options.draft?.urge(),
    })
    options.draft?.show(() =>
      withSoFar({ ...resultSince(startedAt), audit: stage.wrongSoFar() }, { unknown: ['findings'] }),
    )
    const { audited, checked } = await stage.run().finally(() => meter.finish())
    for (const found of checked) this.#removal.add(found, work, context)
    // Its reads aren't a measurement: they would blur the figures of the load.
    return { ...resultSince(startedAt), audit: audited }
  }

  onlyListed(): IntegrityWork[] {
    return this.#removal.works
  }

  remove(signal: AbortSignal, context: StageContext): Promise<Removed> {
    return this.#removal.remove(signal, context)
  }
}

/** The latest ledger of each other writer of a load. */
class HeardLedgers {
  readonly #byWriter = new Map<string, { readonly ledger: Ledger; readonly heardAt: number }>()

  add(ledger: Ledger): void {
    this.#byWriter.set(ledger.writer, { ledger, heardAt: now() })
  }

  latestOf(agent: string): Ledger | undefined {
    return [...this.#byWriter.values()].findLast(({ ledger }) => isOfAgent(ledger, agent))?.ledger
  }

  /** Returns the ledgers of the writers that have fallen silent. */
  silent(): Ledger[] {
    return [...this.#byWriter.values()].flatMap(({ ledger, heardAt }) =>
      isSilent(ledger, now() - heardAt) ? ledger : [],
    )
  }
}

function warningsSoFar({ exceptions }: Load, { work, held }: Running): (AgentCause | null)[] {
  const count = held?.objects ?? work.objects
  return [
    exceptions >= EXCEPTIONS_MAX ? causeOf('WRITING_STOPPED', { count: exceptions }) : null,
    count < work.objects ? causeOf('FEWER_OBJECTS', { count, wanted: work.objects }) : null,
  ]
}

/** Warns of what hasn't happened by the end of the load. */
function warningsAtEnd(load: Load, { objects, bases }: IntegrityWork, isSuccessor: boolean): (AgentCause | null)[] {
  const lacksCold = !isSuccessor && load.cold < objects
  return [
    lacksCold ? causeOf('FEW_COLD_OBJECTS', { count: load.cold, wanted: objects }) : null,
    ...load.dead.map((index) => causeOf('ENDPOINT_SILENT', { uri: bases[index] ?? '' })),
    ...load.readOnly.map((index) => causeOf('ENDPOINT_READ_ONLY', { uri: bases[index] ?? '' })),
  ]
}

/** Returns the most that a running load may do per second, if its rate is fixed. A failed read is repeated through each endpoint. */
function quotaOf(
  { opsPerSecond, bases }: IntegrityWork,
  context: StageContext,
  load: Load,
): Pick<StageResult, 'quota'> {
  if (opsPerSecond === null || context.mayFallBehind !== true || load.isWritingCold) return {}

  // Writes come before they are due, so the gaps aren't quite equal.
  return { quota: { groups: [{ ops: ['read', 'write'], perSecond: opsPerSecond * bases.length, isRandom: true }] } }
}

/** Rejects if the last operations of a load take too long. */
function untilEnded<T>(lanes: Promise<T>, { work, place, options }: Running): Promise<T> {
  if (work.opTimeoutMs !== undefined) return within(work.opTimeoutMs, lanes, options.signal)

  return whileMoving(work.bases.join(', '), SILENCE_MS, () => place.progress?.() ?? 0, lanes, options.signal)
}

function auditLanes({ concurrency, bases }: IntegrityWork): number {
  return Math.max(concurrency, bases.length)
}

async function create({ work, run, place, held }: Running, former: Disk | undefined): Promise<Home> {
  const homes: Home[] = []
  await onAnyEndpoint(work, run, async (folder) => {
    homes.push((await place.lanes[0]?.create(folder, former)) ?? { id: folder })
  })
  const ids = homes.map(({ id }) => id).sort()
  // With several endpoints, one disk says nothing about the others.
  return { ...(work.bases.length === 1 && homes[0]), ...(held && { region: held.region }), id: hashOf(ids.join('\n')) }
}

function meterOf({ work, context, place, startedAt, options }: Running, done: (seconds: number) => number): CallMeter {
  const shape = {
    size: work.size,
    lanes: place.lanes.length,
    agents: context.agents.length,
    uris: work.bases.map(withoutDeviceSlash),
  }
  return new CallMeter({ ...options, ...shape, timeoutMs: patienceOf(work).silenceMs, startedAt, done })
}
