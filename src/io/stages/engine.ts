/** The engine runs the stages of one plan, one at a time, and keeps its lanes from stage to stage. */

import { FioStages } from '../fio/stage.ts'
import { needsLanes } from '../lanes/lane-plan.ts'
import { LanePool } from '../lanes/pool.ts'
import { type Diagnostic, describeDiagnostic, withDiagnostics } from '../shared/diagnostics.ts'
import { IoError } from '../shared/errors.ts'
import { failResult, plainResult } from '../shared/result.ts'
import type {
  ArmedStage,
  Containment,
  Engine,
  RunOptions,
  StageContext,
  StageResult,
  StageWork,
} from '../shared/types.ts'
import { now } from '../system/clock.ts'
import { Claims } from './claims.ts'
import { runCustom } from './custom.ts'
import { type Device, devicesOf } from './devices.ts'
import { dropCache } from './drop-cache.ts'
import { Gaps } from './gaps.ts'
import { LaneStage, type PlanMemory } from './lane-stage.ts'
import { OpLog } from './op-log.ts'
import { ReplayLogs } from './replay-logs.ts'
import { TargetLog } from './target-log.ts'
import { measureTraffic } from './traffic.ts'
import { runValidation } from './validation.ts'

export interface EngineOptions {
  /** The plan's stages. If they need lanes, the engine starts their thread before the first stage is armed. */
  readonly works?: readonly StageWork[]
  /** S3 endpoint for `s3:` targets without a host. Default: from the environment and `~/.aws`. */
  readonly endpoint?: string | null
  /** A new file for a log of every operation (TSV, zstd); its name may be given later. Default: no log. */
  readonly opLog?: string | Promise<string | null> | null
}

/** `containment` applies to every stage. Close the engine, or its threads keep the process alive. */
export function createEngine(containment: Containment, options: EngineOptions = {}): Engine {
  return new PlanEngine(containment, options)
}

class PlanEngine implements Engine {
  readonly #containment: Containment
  readonly #endpoint: string | null
  readonly #opLog: OpLog | null
  readonly #pool = new LanePool()
  readonly #memory: PlanMemory = {
    consumed: new Map(),
    overwritten: new Set(),
    written: [],
    places: new Map(),
    gaps: new Gaps(),
    logs: new ReplayLogs(),
    lastStart: 0,
  }
  readonly #targets = new TargetLog()
  readonly #claims = new Claims()
  readonly #fio: FioStages
  #armed: LaneStage | null = null
  /** Settles when the lanes are running and the last requested stage is armed. Stages are armed one after another. */
  #turn: Promise<unknown> = Promise.resolve()
  readonly #closing = new AbortController()

  constructor(containment: Containment, options: EngineOptions) {
    this.#containment = containment
    this.#fio = new FioStages(containment)
    this.#endpoint = options.endpoint ?? null
    this.#opLog = options.opLog == null ? null : new OpLog(options.opLog)
    for (const work of options.works ?? []) {
      if ('replay' in work && work.replay != null) this.#memory.logs.readAhead(work.replay, containment)
    }
    // If a thread doesn't start, the stage that needs it reports it.
    if (options.works?.some(needsLanes) === true) this.#turn = this.#pool.take(1).catch(() => {})
  }

  arm(work: StageWork, context: StageContext): Promise<ArmedStage> {
    const armed = this.#turn.then(() => this.#armWatched(work, context))
    this.#turn = armed.catch(() => {})
    return armed
  }

  async #armWatched(work: StageWork, context: StageContext): Promise<ArmedStage> {
    const describe = await this.#targets.watch(
      context.targets ?? [],
      this.#endpoint,
      'store' in work ? work.store : undefined,
    )
    const armed = await this.#arm(work, context)
    return {
      run: async (options) => {
        const result = await armed.run(options)
        return { ...result, storage: describe() }
      },
    }
  }

  async #arm(work: StageWork, context: StageContext): Promise<ArmedStage> {
    if (this.#closing.signal.aborted) throw new IoError('CLOSED', 'The engine was closed')
    await this.#disarm()
    const invalid = context.agentIndex < 0 || context.agentIndex >= context.agents.length
    if (invalid) return refusing(new IoError('BAD_WORK', `${context.agent} is not one of the agents of this stage`))
    this.#memory.gaps.enter(context)
    // If the storage fails, the stage itself reports that.
    await this.#claims.inherit(context).catch(() => {})
    if (work.type === 'validation') {
      const place = { containment: this.#containment, endpoint: this.#endpoint, claims: this.#claims }
      return { run: (options) => runValidation(work, context, place, options) }
    }
    if (work.type === 'custom') return { run: (options) => runCustom(work, context, this.#containment, options) }
    if (work.type === 'fio') {
      if (work.phase === 'layout') return { run: (options) => this.#fio.layOut(work, context, options) }
      const warning = work.dropsCache === true ? await dropCache(this.#fio.files, this.#closing.signal) : null
      const { places } = this.#fio
      const devices = places === null ? null : devicesOf(places)
      return { run: (options) => this.#runFio(options, devices, warning) }
    }
    const stage = new LaneStage({
      work,
      context,
      containment: this.#containment,
      pool: this.#pool,
      memory: this.#memory,
      endpoint: this.#endpoint,
      opLog: this.#opLog,
    })
    this.#armed = stage
    await stage.arm(this.#closing.signal)
    return {
      run: async (options) => {
        const result = await this.#run(stage, options)
        return work.type === 'cleanup' ? this.#withoutFioFiles(result) : result
      },
    }
  }

  async #run(stage: LaneStage, options: RunOptions): Promise<StageResult> {
    if (this.#armed !== stage) return failed(new IoError('BAD_WORK', 'Another stage has been armed since'))
    this.#armed = null
    return await stage.run(options)
  }

  async #runFio(
    options: RunOptions,
    devices: readonly Device[] | null,
    warning: Diagnostic | null,
  ): Promise<StageResult> {
    const measured = measureTraffic(devices, { child: this.#fio.pid })
    const result = await this.#fio.run(options)
    const traffic = measured()
    return { ...withDiagnostics(result, [warning]), ...(traffic === undefined ? {} : { traffic }) }
  }

  /** fio's files have names that only fio's stages know. */
  #withoutFioFiles(result: StageResult): StageResult {
    const { deleted, failures } = this.#fio.removeFiles()
    const { objects } = result
    const cleaned = { ...result, objects: { ...objects, deleted: objects.deleted + deleted } }
    if (failures.length === 0) return cleaned
    const text = `${failures.length} files of fio could not be deleted: ${failures[0]}`
    return failResult(cleaned, new IoError('CLEANUP_INCOMPLETE', text))
  }

  /** A stage that was armed and not run: the members changed, or the plan is over. */
  async #disarm(): Promise<void> {
    const stage = this.#armed
    this.#armed = null
    await stage?.disarm()
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#disarm()
    await this.#fio.close()
    await this.#pool.close()
    // Without lanes, the stage that is being armed fails soon.
    await this.#turn
    await this.#claims.close()
    const unlogged = (await this.#opLog?.close()) ?? null
    if (unlogged !== null) throw new IoError('FAILED', describeDiagnostic(unlogged))
  }
}

function refusing(error: IoError): ArmedStage {
  return { run: () => Promise.resolve(failed(error)) }
}

function failed(error: IoError): StageResult {
  const at = now()
  return failResult(plainResult({ startedAt: at, endedAt: at }), error)
}
