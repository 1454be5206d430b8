/** Consistency stages let agents race for names and locks, and look for each other's changes. */

import { z } from 'zod'
import { formatCount } from '../../../shared/format.ts'
import { durationText } from '../../../shared/quantities.ts'
import { isRemote } from '../../../shared/uri.ts'
import { type ConsistencyWork, PROMISES, type PromiseName, promisesOn } from '../../../work/kinds/consistency/data.ts'
import { consistencyFolder } from '../../../work/kinds/consistency/folder.ts'
import { patienceOf } from '../../../work/progress.ts'
import { ioRate } from '../../language/schema-storage.ts'
import { flag, oneOf } from '../../language/schema-values.ts'
import { expectOf, length, repeat } from '../keys.ts'
import { type Reading, type Scene, stageKind } from '../kind.ts'
import { isStored, opIn, placesText, storeOf, urisOf } from '../work.ts'

const keys = {
  duration: length
    .optional()
    .describe('Total time for testing all promises (guarantees of the storage). Default: that of the plan.'),
  max_duration: length
    .optional()
    .describe(
      "Extend the stage up to this total time if a promise hasn't been tested often enough. Default: the duration.",
    ),
  promises: z
    .array(oneOf(PROMISES))
    .min(1)
    .max(PROMISES.length)
    .optional()
    .describe(
      "The promises to test. Default: all that apply to this kind of storage. If you list a promise that can't be checked, the verdict is NOT MET.",
    ),
  one_mount: flag()
    .prefault(true)
    .describe(
      'With false, the stage fails before its first round if all agents are on one host and use one mount of a network or FUSE file system.',
    ),
  io_rate: ioRate.optional().describe("Rate limit for each agent's calls to the storage. Default: that of the plan."),
  ...repeat,
  ...expectOf(['read', 'write']),
}

export const consistency = stageKind({
  about:
    'Checks locks, exclusive creates, conditional puts and renames between agents, and whether each agent sees the changes of the others; see acceptance.md.',
  keys,
  completion: 'duration',
  ends: 'after its duration',
  read(written, at) {
    const isOnObjects = checkTargets(at)
    const { promises: named, duration: durationMs = at.plan.durationMs, io_rate: rate } = written
    for (const [index, name] of (named ?? []).entries()) {
      const fault = promiseFault(name, isOnObjects)
      if (fault !== null) at.source.problem([...at.keys, 'promises', index], `: ${fault}`)
    }

    const extraMs = (written.max_duration ?? durationMs) - durationMs
    if (extraMs < 0)
      at.source.problem(
        [...at.keys, 'max_duration'],
        `: it includes the duration, so it must be at least ${durationText(durationMs)}`,
      )

    if ((rate ?? at.plan.settings.rate).throughput !== undefined) {
      const advice = 'Give it an io_rate in calls per second, or max'
      const path = rate === undefined ? ['io_rate'] : [...at.keys, 'io_rate']
      at.source.problem(path, `is in bytes, but stage "${at.name}" counts calls. ${advice}`)
    }
    // A cleanup lists this folder to find the objects, so it shouldn't be the whole bucket.
    const folder = [opIn(isOnObjects ? 'consistency' : '', 'put', 0)]
    const promises = promisesOn(isOnObjects ? 'objects' : 'files').filter((name) => named?.includes(name) ?? true)
    const work = ({ plan, place }: Scene): ConsistencyWork => ({
      type: 'consistency',
      ...storeOf(plan),
      bases: urisOf(folder, place),
      durationMs,
      ...(extraMs > 0 && { extraMs }),
      promises,
      ...(named === undefined ? {} : { areNamed: true }),
      ...(!written.one_mount && { refusesOneMount: true }),
      opsPerSecond: (rate ?? plan.settings.rate).opsPerSecond,
      // The objects of its measured calls are small, so their whole time is silence.
      opTimeoutMs: patienceOf(plan.settings).silenceMs,
    })
    // An agent whose storage hangs ends late, and may have seen a broken promise.
    const part = { isUneven: true, isDelayed: true, time: { durationMs, warmupMs: 0, extraMs }, work }
    const mayPut = isOnObjects ? folder : []
    return { metrics: ['broken_promises'], promises, parts: [part], mayPut, needsSeveral: 'a consistency stage' }
  },
  describe({ promises, opsPerSecond, extraMs }) {
    const rate = opsPerSecond === null ? '' : `; ${formatCount(opsPerSecond)} ops/s`
    const extra = extraMs === undefined ? '' : `; up to ${durationText(extraMs)} longer if rounds are lacking`
    return `checks ${promises.join(', ')}${rate}${extra}`
  },
  needs: ({ bases }) => ({ folders: bases }),
  leaves: {
    what: 'Files of the consistency stage',
    appliesTo: ({ bases }) => !bases.some(isRemote),
    places: ({ bases }) => bases,
    folder: consistencyFolder,
  },
  effects({ iterations, isCleaned }) {
    const bases = iterations.flat().flatMap(({ work }) => work.bases)
    const things = bases.some(isRemote) ? 'small objects, and a few of 10 MiB,' : 'small files'
    const rest = isCleaned ? 'The cleanup deletes the rest' : 'Without a cleanup stage, a few of them stay'
    const text = `A consistency stage creates, replaces and deletes ${things} in a new folder in ${placesText(bases)}. ${rest}.`
    return { sentences: bases.length === 0 ? [] : [text] }
  },
})

/** Returns why a promise (a consistency guarantee) can't be tested on this kind of storage, objects or files; null if it can. */
export function promiseFault(name: PromiseName, isOnObjects: boolean): string | null {
  const possible = promisesOn(isOnObjects ? 'objects' : 'files')
  if (possible.includes(name)) return null
  return `${isOnObjects ? 'object storage' : 'a file system'} has no ${name}. Choose among ${possible.join(', ')}`
}

/** True if the targets are object storage. */
function checkTargets({ source, plan, name, path }: Reading): boolean {
  const targets = [plan, ...plan.agents].flatMap(({ target, endpoints }) => endpoints ?? target ?? [])
  if (targets.length === 0 || !targets.every(isStored)) {
    source.problem(path, `: stage "${name}" needs a target that stores data, such as /mnt/test or s3://bucket/test/`)
  } else if (targets.some(isRemote) && !targets.every(isRemote)) {
    source.problem(path, `: stage "${name}" can't mix folders and object storage: give all agents the same kind`)
  }
  return targets.some(isRemote)
}
