/** Keeps what the audits have found right, and removes that in a cleanup. */

import { codeOf, describeReason } from '../../../shared/io-errors.ts'
import { unlessAborted } from '../../../shared/system/at-most.ts'
import { isRepeated } from '../../../work/attempts.ts'
import type { IntegrityWork } from '../../../work/kinds/integrity/data.ts'
import { folderOf, writerOf } from '../../../work/kinds/integrity/folder.ts'
import { checkedTopic, EVIDENCE_MAX } from '../../../work/kinds/integrity/topic.ts'
import { SILENCE_MS } from '../../../work/progress.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { Removed } from '../../../work/results/result.ts'
import type { StageContext } from '../../../work/types.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import { type Permit, permitOf, untilPermitted } from '../../engine/targets/permit.ts'
import { now } from '../../system/clock.ts'
import { closing } from '../../system/disposables.ts'
import { onAnyEndpoint, type Place } from './access.ts'
import type { Checked } from './audit-stage.ts'
import { type Removable, removedBefore, withLostAudits } from './lost-auditors.ts'

type Open = (work: IntegrityWork) => Promise<Place>

/** Remembers by the ID of each run which objects are right, and deletes them in a cleanup. Wrong ones stay as evidence. */
export class Removal {
  readonly #runtime: PlanRuntime
  /** The loads before this process came back. */
  readonly #missed: ReadonlyMap<string, IntegrityWork>
  readonly #open: Open
  readonly #removable = new Map<string, Removable>()
  /** The runs whose own part this agent has removed. A make-up adds the parts of lost agents. */
  readonly #cleaned = new Map<string, Removable>()

  constructor(runtime: PlanRuntime, missed: ReadonlyMap<string, IntegrityWork>, open: Open) {
    this.#runtime = runtime
    this.#missed = missed
    this.#open = open
  }

  /** The loads whose objects a cleanup may have to delete. */
  get works(): IntegrityWork[] {
    return [...this.#missed.values(), ...[...this.#removable.values()].map(({ work }) => work)]
  }

  /** Remembers what an audit has checked, and tells the other agents. */
  add(found: Checked, work: IntegrityWork, context: StageContext): void {
    // A cleanup leaves a device as it is.
    const one = work.device === undefined ? found : { ...found, writers: [] }
    this.#removable.set(one.run, { ...one, work, auditedIn: context.sequence })
    this.#tellChecked(one, context, false)
  }

  /** Returns the names of a run's objects that a cleanup must leave. */
  evidenceOf(run: string): ReadonlySet<string> {
    return this.#removable.get(run)?.evidence ?? new Set()
  }

  /** Learns from their notes what this agent's former processes have written and audited before a restart. */
  catchUp(context: StageContext): void {
    const notes = this.#runtime.channel.snapshot(checkedTopic)
    for (const { run, agent, serial, writers, evidence, idle = [], isCut, isRemoved } of notes) {
      const work = this.#missed.get(run)
      // A note is of an audit or, with `isRemoved`, of a cleanup. `serial` is its iteration. The former process never reported the current
      // iteration, so a cleanup in it is repeated, and an audit in it doesn't count.
      const needsCleanup = serial === context.sequence ? isRemoved : !isRemoved
      if (work === undefined || agent !== context.agent || !needsCleanup || this.#removable.has(run)) continue

      const removed = removedBefore(context.sequence, run, notes)
      // Without all names of the evidence, no object is safe to remove.
      this.#removable.set(run, {
        run,
        work,
        auditedIn: serial,
        writers: isCut ? [] : writers.filter((writer) => !removed.includes(writer)),
        evidence: new Set(evidence),
        untouched: [],
        idle,
      })
    }
  }

  #tellChecked({ run, writers, evidence, untouched, idle }: Checked, context: StageContext, isRemoved: boolean): void {
    const names = [...evidence].filter((name) => writers.includes(writerOf(name) ?? ''))
    this.#runtime.channel.send(checkedTopic, {
      ...{ run, agent: context.agent, serial: context.sequence, isRemoved },
      writers: writers.filter((writer) => !untouched.includes(writer)),
      evidence: names.slice(0, EVIDENCE_MAX),
      ...(idle.length > 0 && { idle }),
      isCut: names.length > EVIDENCE_MAX,
    })
  }

  /** Deletes what the audits so far have found right. */
  async remove(signal: AbortSignal, context: StageContext): Promise<Removed> {
    this.catchUp(context)
    // A former process or attempt, or the pass before this one, may have removed the folders.
    const mayBeGone = context.lateByMs !== undefined || context.makeUp !== undefined || isRepeated(context)
    const notes: AgentCause[] = []
    const silentStorage = new Set<string>()
    let deleted = 0
    let failure: string | undefined

    const { lease } = this.#runtime
    const permit = permitOf(lease, signal)
    // This clock stands still while the agent waits for its lease, which isn't the storage's silence.
    const leasedNow = (): number => now() - lease.lapsedMs
    const runs = context.makeUp === undefined ? this.#removable : this.#cleaned
    for (const own of [...runs.values()]) {
      const { removable, unsettled } = withLostAudits(own, context, this.#runtime)
      const { work, run, writers, evidence } = removable
      const uri = work.bases[0] + folderOf(run)
      this.#removable.delete(run)
      if (work.device !== undefined) continue
      this.#cleaned.set(run, { ...own, writers: [], evidence: new Set() })
      if (context.makeUp === undefined) this.#tellChecked(removable, context, true)
      // The evidence also names objects on the storage of other hosts.
      const kept = [...evidence].filter((name) => writers.length === 0 || writers.includes(writerOf(name) ?? ''))
      if (kept.length > 0) notes.push(causeOf('EVIDENCE_KEPT', { count: kept.length, folder: uri }))
      for (const auditor of unsettled) notes.push(causeOf('AUDITOR_LOST', { auditor, folder: uri }))
      // Each run would wait for the same storage again.
      if (silentStorage.has(work.bases.join())) continue

      const from = leasedNow()
      try {
        deleted += await this.#removeRun(removable, permit, signal)
      } catch (error) {
        if (leasedNow() - from >= SILENCE_MS) silentStorage.add(work.bases.join())
        else if (mayBeGone && codeOf(error) === 'NOT_REACHABLE') continue
        failure ??= `Could not clean up ${uri}: ${describeReason(error)}`
      }
    }
    return { deleted, notes, failure }
  }

  /** Deletes a run's objects through every endpoint, because they may have diverged, and counts them. One that works is enough. */
  async #removeRun({ work, run, writers, evidence }: Removable, permit: Permit, signal: AbortSignal): Promise<number> {
    if (writers.length === 0) return 0
    using place = closing(await this.#open(work))
    const deleted = new Set<string>()
    const remove = onAnyEndpoint(work, run, async (folder) => {
      const [access] = place.lanes
      await untilPermitted(permit)
      // A listing also finds objects whose writes were never acknowledged.
      const listed = (await access?.list(folder, permit)) ?? []
      const names = listed.filter((name) => writers.includes(writerOf(name) ?? '') && !evidence.has(name))
      await access?.remove(folder, names, permit)
      for (const name of names) deleted.add(name)
    })
    await unlessAborted(signal, remove)
    return deleted.size
  }
}
