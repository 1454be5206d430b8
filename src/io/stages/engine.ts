/** The engine runs the stages of one plan, one at a time, and keeps its lanes from stage to stage. */

import { FioStages } from '../fio/stage.ts'
import { LanePool } from '../lanes/pool.ts'
import { describeDiagnostic } from '../shared/diagnostics.ts'
import { IoError } from '../shared/errors.ts'
import type { LedgerLink } from '../shared/failover.ts'
import { failResult, plainResult } from '../shared/result.ts'
import type { ArmedStage, Containment, Engine, StageContext, StageResult, StageWork } from '../shared/types.ts'
import { untilAnswering } from '../system/answering.ts'
import { now } from '../system/clock.ts'
import { Gaps } from './gaps.ts'
import { IntegrityStages } from './integrity.ts'
import { Locks } from './locks.ts'
import { OpLog } from './op-log.ts'
import { ReplayLogs } from './replay-logs.ts'
import { checkConsent, runnerOf } from './runners.ts'
import type { Armed, PlanRuntime } from './runtime.ts'
import { TargetLog } from './target-log.ts'

export interface EngineOptions {
  /** The plan's stages. If they need lanes, the engine starts their thread before the first stage is armed. */
  readonly works?: readonly StageWork[]
  /** S3 endpoint for `s3:` targets without a host. Default: from the environment and `~/.aws`. */
  readonly endpoint?: string | null
  /** A new file for a log of every operation (TSV, zstd); its name may be given later. Default: no log. */
  readonly opLog?: string | Promise<string | null> | null
  /** Connects integrity stages with those of the other agents. Default: this agent is alone. */
  readonly ledgers?: LedgerLink
}

/** `containment` applies to every stage. Close the engine, or its threads keep the process alive. */
export function createEngine(containment: Containment, options: EngineOptions = {}): Engine {
  return new PlanEngine(containment, options)
}

class PlanEngine implements Engine {
  readonly #runtime: PlanRuntime
  readonly #targets = new TargetLog()
  #armed: Armed | null = null
  /** Settles when the last requested stage is armed. Stages are armed one after another. */
  #arming: Promise<unknown>
  readonly #closing = new AbortController()

  constructor(containment: Containment, { works = [], endpoint = null, ledgers, opLog = null }: EngineOptions) {
    this.#runtime = {
      containment,
      endpoint,
      opLog: opLog === null ? null : new OpLog(opLog),
      pool: new LanePool(),
      memory: {
        consumed: new Map(),
        overwritten: new Set(),
        filled: new Set(),
        written: [],
        places: new Map(),
        gaps: new Gaps(),
        logs: new ReplayLogs(),
        lastStart: 0,
      },
      locks: new Locks(),
      fio: new FioStages(containment),
      harmless: new Set(),
      putFolders: new Set(),
      integrity: new IntegrityStages(containment, endpoint, ledgers),
      closing: this.#closing.signal,
    }
    // If a preparation fails, the stage that needs it reports that.
    this.#arming = Promise.allSettled(works.map((work) => runnerOf(work).ahead?.(work, this.#runtime)))
  }

  arm(work: StageWork, context: StageContext): Promise<ArmedStage> {
    const armed = this.#arming.then(() => this.#arm(work, context))
    this.#arming = armed.catch(() => {})
    return armed
  }

  async #arm(work: StageWork, context: StageContext): Promise<ArmedStage> {
    const { endpoint, memory, locks, closing } = this.#runtime
    const { uris = [], ms = Number.POSITIVE_INFINITY } = runnerOf(work).needsAnswer?.(work) ?? {}
    try {
      await untilAnswering(uris, ms, closing)
    } catch (error) {
      if (closing.aborted) throw new IoError('CLOSED', 'The engine was closed')
      await this.#disarm()
      return { run: () => Promise.resolve(failed(error)) }
    }
    const describe = await this.#targets.watch(
      [...(context.targets ?? []), ...(runnerOf(work).targets?.(work, this.#runtime) ?? [])],
      endpoint,
      'store' in work ? work.store : undefined,
    )
    if (closing.aborted) throw new IoError('CLOSED', 'The engine was closed')
    await this.#disarm()
    try {
      if (context.agents[context.agentIndex] === undefined) {
        throw new IoError('BAD_WORK', `${context.agent} is not one of the agents of this stage`)
      }
      memory.gaps.enter(context)
      await checkConsent(work, context, this.#runtime, false)
    } catch (error) {
      return { run: () => Promise.resolve(failed(error)) }
    }
    // If the storage fails, the stage itself reports that.
    await locks.inherit(context).catch(() => {})
    const agents = context.agents.slice(0, context.working)
    const armed =
      context.agentIndex < agents.length ? await runnerOf(work).arm(work, { ...context, agents }, this.#runtime) : idle
    this.#armed = armed
    return {
      run: async (options) => {
        if (this.#armed !== armed) return failed(new IoError('BAD_WORK', 'Another stage has been armed since'))
        this.#armed = null
        const result = await armed.run(options)
        // A mount on which lanes hang would stop this thread too.
        return { ...result, storage: result.code === 'LANE_LOST' ? [] : describe() }
      },
    }
  }

  /** For a stage that was armed and not run: the members changed, or the plan is over. */
  async #disarm(): Promise<void> {
    const armed = this.#armed
    this.#armed = null
    await armed?.disarm?.()
  }

  async close(): Promise<void> {
    const { fio, pool, locks, opLog } = this.#runtime
    this.#closing.abort()
    await this.#disarm()
    await fio.close()
    await pool.close()
    // Without lanes, the stage that is being armed fails soon.
    await this.#arming
    await this.#disarm()
    await locks.close()
    const unlogged = (await opLog?.close()) ?? null
    if (unlogged !== null) throw new IoError('FAILED', describeDiagnostic(unlogged))
  }
}

const idle: Armed = {
  run: ({ startAt }) => Promise.resolve(plainResult({ startedAt: startAt, endedAt: startAt })),
}

function failed(error: unknown): StageResult {
  const at = now()
  return failResult(plainResult({ startedAt: at, endedAt: at }), error)
}
