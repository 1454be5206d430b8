/** How each type of work runs. The kinds of stages that ask for this work are in src/cli/kinds. */

import { placeJob } from '../fio/check.ts'
import { lossesOfJob } from '../fio/losses.ts'
import type { LaneWork } from '../lanes/jobs.ts'
import { isWorkload, urisOf } from '../lanes/lane-plan.ts'
import { checkLoss } from '../shared/containment.ts'
import { withDiagnostics } from '../shared/diagnostics.ts'
import { IoError } from '../shared/errors.ts'
import { failResult, plainResult } from '../shared/result.ts'
import type {
  CleanupWork,
  CustomWork,
  ExecuteWork,
  FioWork,
  StageContext,
  StageWork,
  ValidationWork,
  Works,
} from '../shared/types.ts'
import { now } from '../system/clock.ts'
import { runCustom } from './custom.ts'
import { devicesOf } from './devices.ts'
import { dropCache } from './drop-cache.ts'
import { LaneStage } from './lane-stage.ts'
import { lossesOfWorkload } from './losses.ts'
import { watchDirectReads } from './own-caches.ts'
import type { PlanRuntime, Runner } from './runtime.ts'
import { measureTraffic } from './traffic.ts'
import { runValidation } from './validation.ts'

const lanes: Required<Omit<Runner<LaneWork>, 'targets'>> = {
  needsAnswer: (work) => ({ uris: urisOf(work), ms: work.opTimeoutMs }),
  ahead(work, { memory, containment, pool }) {
    if ('replay' in work && work.replay != null) memory.logs.readAhead(work.replay, containment)
    return pool.take(1)
  },
  losses: (work, ...rest) => (isWorkload(work) ? lossesOfWorkload(work, ...rest) : []),
  async arm(work, context, runtime) {
    const stage = new LaneStage({ ...runtime, work, context })
    await stage.arm(runtime.closing)
    return stage
  },
}

const workload: Runner<ExecuteWork> = {
  ...lanes,
  async arm(work, context, runtime) {
    const stage = await lanes.arm(work, context, runtime)
    const judge = watchDirectReads(urisOf(work))
    return {
      disarm: async () => await stage.disarm?.(),
      run: (options) => stage.run(options).then((result) => withDiagnostics(result, [judge(result)])),
    }
  },
}

const cleanup: Runner<CleanupWork> = {
  ...lanes,
  losses: () => [],
  async arm(work, context, runtime) {
    const stage = await lanes.arm(work, context, runtime)
    const untilFree = await runtime.locks.guard(work, context, runtime)
    return {
      disarm: async () => await stage.disarm?.(),
      async run(options) {
        try {
          await untilFree(options.signal)
        } catch (error) {
          // After a cancellation, the stage itself says so.
          if (!options.signal.aborted) {
            await stage.disarm?.()
            return failResult(plainResult({ startedAt: now(), endedAt: now() }), error)
          }
        }
        const result = (await runtime.integrity.removeObjects(options.signal))(await stage.run(options))
        // Only fio's stages know the names of its files.
        const { deleted, failures } = runtime.fio.removeFiles()
        const cleaned = { ...result, objects: { ...result.objects, deleted: result.objects.deleted + deleted } }
        if (failures.length === 0) return cleaned
        const text = `${failures.length} files of fio could not be deleted: ${failures[0]}`
        return failResult(cleaned, new IoError('CLEANUP_INCOMPLETE', text))
      },
    }
  },
}

const fio: Runner<FioWork> = {
  losses(work, context, { containment, harmless, fio }, isAhead) {
    if (work.phase !== 'layout') return []
    for (const file of fio.made) harmless.add(file)
    try {
      return lossesOfJob(placeJob(work, context, containment), harmless)
    } catch (error) {
      // The check of jobs reports it, unless the stage is optional.
      if (isAhead) return []
      throw error
    }
  },
  targets: ({ phase }, { fio }) => (phase === 'run' ? fio.targets : []),
  async arm(work, context, { fio, closing }) {
    if (work.phase === 'layout') return { run: (options) => fio.layOut(work, context, options) }
    const warning = work.dropsCache === true ? await dropCache(fio.files, closing) : null
    const devices = fio.places === null ? null : devicesOf(fio.places)
    return {
      async run(options) {
        const measured = measureTraffic(devices, { child: fio.pid })
        const result = await fio.run(options)
        const traffic = measured()
        return { ...withDiagnostics(result, [warning]), ...(traffic === undefined ? {} : { traffic }) }
      },
    }
  },
}

const validation: Runner<ValidationWork> = {
  needsAnswer: ({ targets, opTimeoutMs }) => ({ uris: targets.map(({ uri }) => uri), ms: opTimeoutMs }),
  losses: () => [],
  arm(work, context, runtime) {
    const place = { ...runtime, checkConsent: (later: StageWork) => checkConsent(later, context, runtime, true) }
    return { run: (options) => runValidation(work, context, place, options) }
  },
}

const custom: Runner<CustomWork> = {
  // A user who allows commands allows all that they do.
  losses: () => [],
  arm(work, context, { containment, harmless }) {
    // A command may mount or copy data, so later stages are checked again.
    harmless.clear()
    return { run: (options) => runCustom(work, context, containment, options) }
  },
}

const runners: { readonly [Type in keyof Works]: Runner<Works[Type]> } = {
  validation,
  prepare: lanes,
  execute: workload,
  hybrid: workload,
  cleanup,
  custom,
  integrity: {
    losses: () => [],
    arm: (work, context, { integrity, memory }) =>
      integrity.arm(work, context, memory.gaps.membersOf(context.sequence - 1).began),
  },
  fio,
}

export function runnerOf({ type }: StageWork): Runner {
  return runners[type]
}

/** The one check for everything that can destroy. Throws IoError NOT_ALLOWED, with the flags that would allow the stage. */
export async function checkConsent(
  work: StageWork,
  context: StageContext,
  runtime: PlanRuntime,
  isAhead: boolean,
): Promise<void> {
  // An operator who names places with --allow has given consent for all of them.
  if (runtime.containment.mayDestroyIn === undefined) return
  for await (const loss of runnerOf(work).losses(work, context, runtime, isAhead)) checkLoss(loss, runtime.containment)
}
