/** How each type of work runs. The kinds of stages that ask for this work are in src/cli/kinds. */

import type { LaneWork } from '../lanes/jobs.ts'
import { withDiagnostics } from '../shared/diagnostics.ts'
import { IoError } from '../shared/errors.ts'
import { failResult } from '../shared/result.ts'
import type { CleanupWork, FioWork, Works } from '../shared/types.ts'
import { runCustom } from './custom.ts'
import { devicesOf } from './devices.ts'
import { dropCache } from './drop-cache.ts'
import { LaneStage } from './lane-stage.ts'
import type { Runner } from './runtime.ts'
import { measureTraffic } from './traffic.ts'
import { runValidation } from './validation.ts'

const lanes: Required<Runner<LaneWork>> = {
  ahead(work, { memory, containment, pool }) {
    if ('replay' in work && work.replay != null) memory.logs.readAhead(work.replay, containment)
    return pool.take(1)
  },
  async arm(work, context, runtime) {
    const stage = new LaneStage({ ...runtime, work, context })
    await stage.arm(runtime.closing)
    return stage
  },
}

const cleanup: Runner<CleanupWork> = {
  ahead: lanes.ahead,
  async arm(work, context, runtime) {
    const stage = await lanes.arm(work, context, runtime)
    return {
      disarm: async () => await stage.disarm?.(),
      async run(options) {
        const result = await stage.run(options)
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

export const runners: { readonly [Type in keyof Works]: Runner<Works[Type]> } = {
  validation: {
    arm: (work, context, runtime) => ({ run: (options) => runValidation(work, context, runtime, options) }),
  },
  prepare: lanes,
  execute: lanes,
  hybrid: lanes,
  cleanup,
  custom: {
    arm: (work, context, { containment }) => ({ run: (options) => runCustom(work, context, containment, options) }),
  },
  fio,
}
