import { localPath } from '../../../shared/schemes.ts'
import { asFolder } from '../../../shared/uri.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { patienceOf } from '../../../work/progress.ts'
import type { CleanupWork, StageContext } from '../../../work/types.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import { untilAnswering } from '../../system/answering.ts'
import { hostName } from '../../system/environment.ts'

const ADVICE =
  'Mount the former volume, and clean up again. To delete on this one, name the original plan, and an empty folder for --out'

/**
 * Checks that the folders to clean up are on the same volumes as during the earlier run. Throws IoError OTHER_STORAGE if they aren't. Does
 * nothing if the run's mounts are unknown.
 */
export async function checkFormerMounts(
  work: CleanupWork,
  { agent }: StageContext,
  runtime: PlanRuntime,
): Promise<void> {
  const { mounts = [], bases = [] } = work.leftBehind ?? {}
  if (mounts.length === 0) return

  // The cleanup may have other agents than the run.
  const host = hostName()
  const ofHost = mounts.filter((one) => one.host === host)
  const candidates = ofHost.length > 0 ? ofHost : mounts
  const former = candidates.find((one) => one.agent === agent) ?? candidates[0]

  const cleaned = [...urisOf(work), ...bases]
  const used = (former?.all ?? []).filter(({ uri }) => cleaned.some((place) => overlap(place, uri)))
  const uris = used.map(({ uri }) => uri)
  await untilAnswering(uris, patienceOf(work).silenceMs, runtime.closing)

  const isSameHost = ofHost.length > 0
  const elsewhere = `The run used other hosts, such as ${former?.host}. Clean up on those, as with --hosts, or mount their storage here`
  runtime.knownMounts.checkSameAs(used, isSameHost, isSameHost ? ADVICE : elsewhere)
}

/** Whether one folder contains the other. It compares paths, because a folder has both a file:// and a direct:// URI. */
function overlap(oneUri: string, otherUri: string): boolean {
  const one = asFolder(localPath(oneUri) ?? oneUri)
  const other = asFolder(localPath(otherUri) ?? otherUri)
  return one.startsWith(other) || other.startsWith(one)
}
