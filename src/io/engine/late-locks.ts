/** In a plan without a validation stage, the first stage that uses the prepared objects locks them. */

import { checkAllowed } from '../shared/containment.ts'
import { codeOf } from '../shared/errors.ts'
import { patienceOf } from '../shared/progress.ts'
import type { PrepareWork, StageContext, StageWork } from '../shared/types.ts'
import { isRemote } from '../shared/uri.ts'
import { RemoteProbe } from '../stores/remote.ts'
import { within } from '../system/clock.ts'
import type { Effects } from './inventory/effects.ts'
import { probeName } from './retention.ts'
import type { PlanRuntime } from './runtime.ts'
import { inThread } from './tasks/run-task.ts'

/** Enough to see that a lock is dead, or to check a folder, ms. */
const LOCKING_MS = 15_000

export class LateLocks {
  readonly #runtime: PlanRuntime
  readonly #stages: readonly StageWork[]
  #hasTriedAll = false

  /** `stages`: those of the plan. Without them, only a validation locks. */
  constructor(runtime: PlanRuntime, stages: readonly StageWork[] = []) {
    this.#runtime = runtime
    this.#stages = stages
  }

  /** Call it before a stage is armed. Throws IoError IN_USE or LANE_LOST. The stage itself reports all other problems of the storage. */
  async takeFor({ prepares, loads }: Effects, context: StageContext): Promise<void> {
    const runtime = this.#runtime
    const isValidated = this.#stages.slice(0, context.sequence).some((work) => runtime.runnerOf(work).takesAllLocks)
    if (isValidated || this.#stages.length === 0) return

    if (prepares !== undefined) {
      const lock = async (): Promise<void> => {
        for (const base of runtime.locks.unlocked(prepares, context)) await this.#create(base, prepares, context)
        await this.#take([prepares], context)
      }
      await lock().catch(ignoreStorageError)
    } else if (loads !== undefined && !this.#hasTriedAll) {
      // The prepare was skipped, or a former process of this agent has run it.
      await this.#take(this.#stages, context).catch(ignoreStorageError)
      this.#hasTriedAll = true
    }
  }

  async #take(works: readonly StageWork[], context: StageContext): Promise<void> {
    const { locks, closing } = this.#runtime
    await within(LOCKING_MS, locks.makeMissing(works, context, this.#runtime, closing), closing)
  }

  /** The prepare would create this folder or its bucket anyway. */
  async #create(uri: string, work: PrepareWork, context: StageContext): Promise<void> {
    const { pool, containment, closing: signal } = this.#runtime
    checkAllowed(uri, containment)
    if (isRemote(uri)) {
      await within(LOCKING_MS, new RemoteProbe(this.#runtime, work.store ?? {}, signal).createBucket(uri), signal)
      return
    }

    const ms = patienceOf(work).silenceMs
    const watched = { what: 'Locking the folders', uris: [uri], ms, stillMs: Math.max(ms, LOCKING_MS), signal }
    await inThread(pool, watched, 'checkFolder', { uri, writes: true }, probeName(context, uri), containment)
  }
}

function ignoreStorageError(error: unknown): void {
  if (codeOf(error) === 'IN_USE' || codeOf(error) === 'LANE_LOST') throw error
}
