/** Runs fio stages. */

import { orElse } from '../../../shared/io-errors.ts'
import { writes } from '../../../work/kinds/fio/job-file.ts'
import { type AgentCause, withCauses } from '../../../work/results/causes.ts'
import { failResult } from '../../../work/results/result.ts'
import type { FioWork, Run, StageContext, StageResult } from '../../../work/types.ts'
import { dropCache } from '../../engine/arming/drop-cache.ts'
import { devicesOf } from '../../engine/meters/devices.ts'
import { HostMeter } from '../../engine/meters/host.ts'
import { measureTraffic } from '../../engine/meters/traffic.ts'
import type { PlanRuntime, Runner } from '../../engine/plan/runtime.ts'
import { withAmendedEditions } from '../../engine/running/editor.ts'
import { measureCpu, measureRoom } from '../../system/cpu.ts'
import { placeJob } from './check-job.ts'
import { forTimeLeft } from './job-clock.ts'
import { lossesOfJob } from './losses.ts'
import { FioStages } from './parts.ts'
import { namesDevice } from './paths.ts'
import { whileWorking } from './silence.ts'
import { watchSections } from './touches.ts'
import { placesOf, watchJob } from './watch-job.ts'

export const fio: Runner<FioWork> = {
  // This notes when the plan has begun.
  prepareAhead: async (_, runtime) => runtime.stateOf(FioStages),
  losses(work, context, runtime, isAhead) {
    if (work.phase !== 'layout') return []
    const { ownFiles } = runtime.stateOf(FioStages)
    for (const file of ownFiles.madeBy(context.agent)) runtime.harmless.add(file)
    try {
      return lossesOfJob(placeJob(work, context, runtime.containment), runtime.harmless, (file, stats) =>
        ownFiles.isRecorded(file, stats),
      )
    } catch (error) {
      // The check of jobs reports it, unless the stage is optional.
      if (isAhead) return []
      throw error
    }
  },
  check: (_, context, runtime) => runtime.stateOf(FioStages).tellFolder(context),
  targets(work, runtime, context) {
    if (work.phase === 'run') return runtime.stateOf(FioStages).targetUris
    // If the plan ends here, its results must already say which names are devices.
    const files = orElse(() => placeJob(work, context, runtime.containment).sections.flatMap((one) => one.files), [])
    return files.filter(namesDevice).map((file) => `file://${file}`)
  },
  async recall({ work, context, ownResult }, runtime, later) {
    if (work.phase !== 'layout') return
    const jobs = runtime.stateOf(FioStages)
    const { ownFiles } = jobs
    const own = ownResult()
    if (own === null || ownFiles.notes.hasGap(context)) ownFiles.noteUnreported(work, context)
    if (own !== null)
      orElse(
        () => ownFiles.adopt(placeJob(work, context, runtime.containment), own.objects.created, context),
        undefined,
      )
    // The former process had the consent for the files that the job writes. They are older than this one, but not foreign.
    const sections = own?.status === 'ok' ? orElse(() => placeJob(work, context, runtime.containment).sections, []) : []
    const written = new Set(sections.filter(writes).flatMap(({ files }) => files))
    for (const file of written.difference(ownFiles.notes.overwritten())) runtime.harmless.add(file)

    // The fio that waited for the next stage has died with the former process.
    if (later.length > 1) return
    await runtime.checkConsent(work, context, false)
    await jobs.startAgain(work, context, runtime.closing)
  },
  noteInterrupted(work, context, runtime) {
    if (work.phase === 'layout') runtime.stateOf(FioStages).ownFiles.noteUnreported(work, context)
  },
  takeUp: (work, lateByMs) => (work.phase === 'run' ? forTimeLeft(work, lateByMs) : null),
  timeLeft: (work, missedMs) =>
    work.phase === 'run' && forTimeLeft(work, 0) !== null ? forTimeLeft(work, missedMs) : work,
  async run(work, { context, runtime, gate }) {
    const jobs = runtime.stateOf(FioStages)
    if (work.phase === 'layout') {
      // The stage itself reports a job that is wrong.
      runtime.mounts.look(orElse(() => placesOf(placeJob(work, context, runtime.containment)), []))
      return await jobs.layOut(work, context, await gate.start())
    }

    let run = await armJob(work, context, runtime)
    const options = await gate.start()
    // The fio that waits has the job's whole time.
    if (options.shortened !== undefined) {
      await jobs.startAgain(options.shortened, context, runtime.closing)
      run = await armJob(options.shortened, context, runtime)
    }
    return await run(options)
  },
}

/** Gets the job that was laid out ready, with the meters around it, and returns the function that runs it. */
async function armJob(work: FioWork, context: StageContext, runtime: PlanRuntime): Promise<Run> {
  const jobs = runtime.stateOf(FioStages)
  // The fio that `recall` has started has the job's whole time.
  if ((context.lateByMs ?? 0) > 0) await jobs.startAgain(work, context, runtime.closing)
  const lost = await jobs.holdOn(context)

  const drop = (signal: AbortSignal): Promise<AgentCause | null> => dropCache(jobs.filePaths, signal)
  const dropsCache = work.dropsCache === true
  const warning = dropsCache
    ? await whileWorking('Dropping cached files', jobs.watchOf(runtime.closing), () => 0, drop)
    : null

  const devices = jobs.meteredPaths === null ? null : devicesOf(jobs.meteredPaths)
  const evidence = jobs.job && watchJob(jobs.job, dropsCache, runtime.mounts)
  const isDropped = dropsCache && warning?.code !== 'CACHE_NOT_DROPPED'
  const addTouches = jobs.job ? await watchSections(jobs.job, isDropped) : (result: StageResult) => result
  const { pid } = jobs
  const host = new HostMeter({ devices })
  const startMeters = (): (() => Partial<StageResult>) => {
    const traffic = measureTraffic(devices, { child: pid })
    const cpu = measureCpu()
    const room = measureRoom()
    return () => ({ ...traffic(), cpu: { host: cpu().host, process: null }, room: room() })
  }

  return async (options) => {
    const inner = withAmendedEditions(options, (soFar) => {
      // The evidence reads fio's own report, which is too large to be sent each second.
      const { fioJson: _, ...result } = evidence?.soFar(soFar) ?? soFar
      return withCauses(addTouches(result), [warning])
    })
    const signal = AbortSignal.any([options.signal, lost])
    const ran = await jobs.run({ ...inner, signal }, startMeters, host, context)
    const result = withCauses(addTouches(lost.aborted ? failResult(ran, lost.reason) : ran), [warning])
    const complete = (await evidence?.finish(result)) ?? result
    // Only now, so that no meter counts these looks at the files.
    await jobs.recordEnd(complete.status === 'ok')
    return complete
  }
}
