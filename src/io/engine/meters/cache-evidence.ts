/** Collects what may keep the load of a stage from reaching the storage: memory, a missing mount, holes. */

import { fileSystemKind, isFuse } from '../../../shared/file-systems.ts'
import { kindOf, localPath } from '../../../shared/schemes.ts'
import { isBlockDevice, resolvePath } from '../../../shared/system/paths.ts'
import { transferOf } from '../../../work/operations.ts'
import { withSoFar } from '../../../work/results/editions.ts'
import { REACHED_MIN } from '../../../work/results/evidence.ts'
import type { CacheEvidence, Run, RunOptions, StageResult } from '../../../work/types.ts'
import { type Mount, mountOf } from '../../stores/mounts.ts'
import { isAnswering } from '../../system/answering.ts'
import { within } from '../../system/clock.ts'
import { withAmendedEditions } from '../running/editor.ts'
import type { MissingMounts } from '../targets/missing-mounts.ts'
import { devicesOf } from './devices.ts'
import { findSparseFile } from './holes.ts'
import { measureTraffic } from './traffic.ts'

export interface LoadPath extends Pick<CacheEvidence, 'reads' | 'syncs' | 'writes'> {
  /** The folders and devices that the stage uses. */
  readonly uris: readonly string[]
  /** Default: what `uris` say. */
  readonly on?: CacheEvidence['on']
  /** Paths of a few files that it reads. */
  readonly samples?: readonly string[]
}

/** Files that are searched for holes. */
export const SAMPLES_MAX = 4
const FILE_SYSTEMS_MAX = 8
/** The search for holes delays the barrier by at most this time, ms. */
const SEARCH_MS = 1000

/** Adds the evidence to a result. */
export interface CacheEvidenceWatch {
  /** It searches no holes, because that would read files beside the load. */
  soFar(result: StageResult): StageResult
  finish(result: StageResult): Promise<StageResult>
}

/**
 * Looks up what may keep a load from reaching the storage: a file system in memory, a missing mount, sparse files. Returns a watch that
 * adds this evidence to results. Call it when the stage is armed and its mounts answer.
 */
export function watchCacheEvidence(load: LoadPath, mounts: MissingMounts): CacheEvidenceWatch {
  const { uris, reads, syncs, samples = [] } = load
  const paths = [...new Set(uris.flatMap((uri) => localPath(uri) ?? []))].map(resolvePath)
  const places = paths.map((folder) => ({ folder, mount: mountOf(folder) }))
  const fileSystems = [...new Set(places.flatMap(({ mount }) => mount?.fileSystem ?? []))].slice(0, FILE_SYSTEMS_MAX)
  const [inMemory = null] = places.flatMap(({ folder, mount }) =>
    mount !== null && isInMemory(folder, mount) ? { folder, fileSystem: mount.fileSystem } : [],
  )
  const missingMount = mounts.signFor(paths)
  const on =
    load.on ?? (['files', 'objects'] as const).find((kind) => uris.some((uri) => kindOf(uri) === kind)) ?? 'nothing'
  const modes = new Map(load.writes?.map((mode) => [`${mode.isDirect} ${mode.sync}`, mode]))
  const writes = on === 'files' && modes.size > 0 && { writes: [...modes.values()] }
  const evidence: CacheEvidence = { on, reads, syncs, ...writes, fileSystems, inMemory, missingMount, hollowFile: null }
  // The program behind a FUSE mount may report any number of blocks.
  const showsHoles = inMemory === null && !fileSystems.some(isFuse)
  // After a failure the mount may hang, and after Ctrl-C nobody wants to wait.
  const suspects = (result: StageResult): readonly string[] =>
    showsHoles && result.status === 'ok' && mayHaveReadHoles(result) ? samples : []

  return {
    soFar: (result) =>
      withSoFar({ ...result, reach: evidence }, { unknown: suspects(result).length > 0 ? ['holes'] : [] }),
    async finish(result) {
      const search = findSparseFile(suspects(result), readFromDisks(result) !== null)
      const hollowFile = await within(SEARCH_MS, search).catch(() => null)
      return { ...result, reach: { ...evidence, hollowFile } }
    },
  }
}

/**
 * Returns a function that runs the `load` of a stage without lanes, and adds to its result the traffic of the devices and the signs that it
 * may not have reached the storage (see `watchCacheEvidence`). If a mount hangs now, that function adds neither.
 */
export async function armCacheEvidence(
  path: LoadPath,
  mounts: MissingMounts,
): Promise<(options: RunOptions, load: Run) => Promise<StageResult>> {
  if (!(await isAnswering(path.uris, SEARCH_MS))) return (options, load) => load(options)

  const evidence = watchCacheEvidence(path, mounts)
  const devices = devicesOf(path.uris.flatMap((uri) => localPath(uri) ?? []))
  return async (options, load) => {
    const traffic = measureTraffic(devices)
    const result = await load(withAmendedEditions(options, (soFar) => evidence.soFar({ ...soFar, ...traffic() })))
    return await evidence.finish({ ...result, ...traffic() })
  }
}

function isInMemory(place: string, { fileSystem, device }: Mount): boolean {
  const isRamDisk = (name: string): boolean => /^\/dev\/(z?ram|nullb)\d/.test(name)
  // The name of a disk may be in memory, but the disk isn't.
  if ((place.startsWith('/dev/') || isBlockDevice(place)) && devicesOf([place]) !== null) return isRamDisk(place)
  // In a container, /dev is a tmpfs whose devices can't be looked up.
  if (/^\/dev\/(?!shm(\/|$)|hugepages(\/|$)|null$|zero$|u?random$)/.test(place)) return false
  return fileSystemKind(fileSystem).home === 'memory' || isRamDisk(device)
}

/** Null on a file server, which sends the zeros of a hole like other data. */
function readFromDisks({ traffic }: StageResult): number | null {
  return traffic === undefined || traffic.devices.length === 0 ? null : traffic.ownRead
}

function mayHaveReadHoles(result: StageResult): boolean {
  const bytes = result.stats.reduce((sum, one) => sum + (transferOf(one.op) === 'get' ? one.bytes : 0), 0)
  return (readFromDisks(result) ?? 0) < REACHED_MIN * bytes
}
