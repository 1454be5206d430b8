/** Runs the load and the audit of integrity stages, and removes their objects in a cleanup. */

import { createHash } from 'node:crypto'
import type { Channel } from '../../engine/channel.ts'
import { armReach } from '../../engine/meters/reach.ts'
import type { Armed, PlanRuntime, Runner } from '../../engine/runtime.ts'
import { describeReason, IoError } from '../../shared/errors.ts'
import { type Diagnostic, diagnostic, withDiagnostics } from '../../shared/results/diagnostics.ts'
import { failResult, type Removed } from '../../shared/results/result.ts'
import type { RunOptions, StageContext, StageResult } from '../../shared/types.ts'
import { failedNow, resultSince, runStage } from '../../system/begin.ts'
import { now, sleep, within } from '../../system/clock.ts'
import { openPlace, type Place } from './access.ts'
import { Audit, CLEANED, unaudited, unshared } from './audit.ts'
import { type Audited, EXCEPTIONS_MAX, type IntegrityWork, type Ledger } from './data.ts'
import { folderOf, writerOf } from './ledger.ts'
import { Load } from './load.ts'
import { IntegrityMeter } from './meter.ts'
import { isSilent, keepTelling } from './tell.ts'
import { ledgerTopic } from './topic.ts'

const clock = { now, sleep }

/** One run of a stage on this agent. */
interface Running {
  readonly work: IntegrityWork
  readonly context: StageContext
  readonly run: string
  readonly base: string
  readonly place: Place
  readonly startedAt: number
  readonly options: RunOptions
}

/** What a cleanup removes: the objects of the writers that this agent has audited, except for the evidence. */
interface Removable {
  readonly work: IntegrityWork
  readonly uri: string
  readonly writers: readonly string[]
  readonly evidence: ReadonlySet<string>
}

export const integrity: Runner<IntegrityWork> = {
  losses: () => [],
  arm: (work, context, runtime) => runtime.stateOf(IntegrityStages).arm(work, context),
}

class IntegrityStages {
  readonly #runtime: PlanRuntime
  readonly #channel: Channel
  readonly #removable: Removable[] = []

  constructor(runtime: PlanRuntime) {
    this.#runtime = runtime
    this.#channel = runtime.channel
  }

  async arm(work: IntegrityWork, context: StageContext): Promise<Armed> {
    const loadSequence = work.phase === 'load' ? context.sequence : context.sequence - 1
    const run = createHash('sha256').update(`${this.#channel.id} ${loadSequence}`).digest('hex').slice(0, 12)
    const base = work.bases[context.agentIndex % work.bases.length] ?? ''
    let place: Place
    try {
      place = await this.#open(work, base + folderOf(run), work.concurrency)
    } catch (error) {
      return { run: async ({ startAt }) => failedNow(error, startAt) }
    }
    const writers = this.#runtime.gaps.membersOf(loadSequence).began
    const path = { uris: [base], reads: 'direct', syncs: work.syncs ? 'each' : 'none' } as const
    const watched = work.phase === 'load' ? await armReach(path, this.#runtime.mounts) : null
    const perform = async (options: RunOptions, startedAt: number): Promise<StageResult> => {
      const running = { work, context, run, base, place, startedAt, options }
      const result = watched ? await watched(() => this.#load(running)) : await this.#audit(running, writers)
      return withDiagnostics(result, [place.isCached() ? diagnostic('READS_CACHED', { uri: base }) : null])
    }
    return {
      disarm: async () => place.close(),
      run: (options) => runStage(options, (startedAt) => perform(options, startedAt)).finally(place.close),
    }
  }

  #open({ size, syncs, opTimeoutMs: timeoutMs, store }: IntegrityWork, uri: string, lanes: number): Promise<Place> {
    const { containment, endpoint } = this.#runtime
    return openPlace({ uri, lanes, size, syncs, timeoutMs, store, containment, endpoint })
  }

  async #load(running: Running): Promise<StageResult> {
    const { work, context, run, base, place, startedAt, options } = running
    const meter = meterOf(running, () => Math.min(1, (now() - startedAt) / work.durationMs))
    try {
      // Storage that is frozen at the start gets as long as a write that hangs.
      const created = meter.beforeWrites(place.lanes[0]?.create() ?? Promise.resolve())
      await within(work.durationMs + work.opTimeoutMs, created, options.signal)
    } catch (cause) {
      const error = new IoError('NOT_WRITABLE', `Cannot create ${place.uri}: ${describeReason(cause)}`, { cause })
      return failResult(meter.finish(), cause instanceof IoError ? cause : error)
    }
    const { agent, sequence } = context
    const load = new Load({ work: { ...work, base }, run, sequence, agent, place, clock, measure: meter.measure })
    const heard = new Map<string, { readonly ledger: Ledger; readonly at: number }>()
    const hear = (ledger: Ledger): void => {
      load.hear(ledger)
      if (ledger.run === run && ledger.writer !== agent) heard.set(ledger.writer, { ledger, at: now() })
    }
    for (const ledger of this.#channel.snapshot(ledgerTopic)) hear(ledger)
    const stopListening = this.#channel.listen(ledgerTopic, hear)
    const stop = new AbortController()
    const tellLast = keepTelling(this.#channel, context, () => load.ledger())
    const lanes = load.run(stop.signal).then(
      () => null,
      (error: unknown) => error,
    )
    await sleep(startedAt + work.durationMs - now(), options.signal).catch(() => {})
    stop.abort()
    // Operations that hang get their time, so that a pause at the end is measured in full.
    const defect = await within(work.opTimeoutMs, lanes, options.signal).catch(() => null)
    stopListening()
    const own = load.finish()
    tellLast(own)
    // The result takes these to all agents, for the audit.
    const silent = [...heard.values()].flatMap(({ ledger, at }) => (isSilent(ledger, now() - at) ? ledger : []))
    const stopped = load.exceptions >= EXCEPTIONS_MAX ? diagnostic('WRITING_STOPPED', { count: load.exceptions }) : null
    const result = withDiagnostics({ ...meter.finish(), ledgers: [own, ...silent] }, [stopped])
    if (defect !== null) return failResult(result, defect)
    if (own.acknowledged > 0) return result
    const why = result.errorSamples[0]?.message ?? 'the storage did not answer'
    return failResult(result, new IoError('NOT_WRITABLE', `No write was acknowledged, so nothing was tested: ${why}`))
  }

  /** `writers`: the agents that began the load. */
  async #audit(running: Running, writers: readonly string[]): Promise<StageResult> {
    const { work, context, run, place, startedAt, options } = running
    const ledgers = this.#channel.snapshot(ledgerTopic).filter((one) => one.run === run && writers.includes(one.writer))
    const known = new Map(ledgers.map((ledger) => [ledger.writer, ledger]))
    const mine = auditedBy(context, writers)
    const meter = meterOf(running, () => audit.done)
    // After a network split, the agents that are gone may be alive, and audit and clean up on their own side.
    const gone = writers.length - context.agents.length
    const reader = [known.get(context.agent) ?? []].flat()
    const audit: Audit = new Audit({
      ...work,
      place,
      clock,
      measure: meter.measure,
      signal: options.signal,
      ledgers: mine.flatMap((writer) => known.get(writer) ?? []),
      readers: ledgers,
      excuse: (ledger) => (gone > context.agents.length ? CLEANED : unshared(ledger, reader)),
    })
    const audited = await audit.run().finally(() => meter.finish())
    const others = writers.flatMap((writer): Audited | [] => {
      const ledger = known.get(writer)
      if (audited.some((one) => one.writer === writer)) return []
      return ledger === undefined ? unheard(writer) : unaudited(ledger)
    })
    const checked = audited
      .map(({ writer }) => writer)
      .filter((writer) => gone < context.agents.length || context.agents.includes(writer))
    this.#removable.push({ work, uri: place.uri, writers: checked, evidence: audit.evidence() })
    // Its reads aren't a measurement: they would blur the figures of the load.
    return { ...resultSince(startedAt), audit: [...audited, ...others] }
  }

  /** Deletes what the audits so far have found right. */
  async remove(signal: AbortSignal): Promise<Removed> {
    const notes: Diagnostic[] = []
    let deleted = 0
    let failure: string | undefined
    for (const removable of this.#removable.splice(0)) {
      const { uri, evidence } = removable
      if (evidence.size > 0) notes.push(diagnostic('EVIDENCE_KEPT', { count: evidence.size, folder: uri }))
      try {
        deleted += await this.#remove(removable, signal)
      } catch (error) {
        failure ??= `Could not clean up ${uri}: ${describeReason(error)}`
      }
    }
    return { deleted, notes, failure }
  }

  async #remove({ work, uri, writers, evidence }: Removable, signal: AbortSignal): Promise<number> {
    if (writers.length === 0) return 0
    const place = await this.#open(work, uri, 1)
    const remove = async (): Promise<number> => {
      const [access] = place.lanes
      // A listing also finds objects whose writes were never acknowledged.
      const names = (await access?.list())?.filter(
        (name) => writers.includes(writerOf(name) ?? '') && !evidence.has(name),
      )
      await access?.remove(names ?? [])
      return names?.length ?? 0
    }
    return await within(Number.POSITIVE_INFINITY, remove(), signal).finally(() => place.close())
  }
}

/** Each agent audits the one before it. Writers that have gone are dealt out in turn. */
function auditedBy({ agents, agentIndex }: StageContext, writers: readonly string[]): string[] {
  const gone = writers.filter((writer) => !agents.includes(writer))
  return [agents.at(agentIndex - 1) ?? '', ...gone.filter((_, at) => at % agents.length === agentIndex)]
}

function unheard(writer: string): Audited {
  return { writer, acknowledged: 0, unknown: 0, stale: 0, staleMsMax: 0, objects: 0, heardUntil: 0 }
}

function meterOf({ work, context, place, startedAt, options }: Running, done: () => number): IntegrityMeter {
  const shape = { folder: place.uri, size: work.size, lanes: place.lanes.length, agents: context.agents.length }
  return new IntegrityMeter({ ...options, ...shape, startedAt, done })
}
