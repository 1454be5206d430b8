/** `paceline profile`: measures a folder or a bucket with a generated plan, in a new subfolder that it always removes. */

import { reclaimSpaceIn } from '../../../io/mod.ts'
import { formatBytes, formatSeconds, withoutZeros } from '../../../shared/format.ts'
import type { Options } from '../../arguments/command-table.ts'
import { type Disk, usableText } from '../../launch/disk.ts'
import { launchInOwnFolder } from '../../launch/own-folder.ts'
import { ownFolderIn } from '../../session/own-folders.ts'
import { say } from '../../terminal/say.ts'
import { badTarget, chooseTarget, writableDisk } from '../own-target.ts'
import { adviceOnProfile, BYTES_MIN, noteOnData, noteOnEarlyEnds } from './advice.ts'
import { profileDevice } from './device.ts'
import { profileLoadOf } from './load.ts'
import { planOfProfile } from './plan.ts'

/** For each agent. On other hosts the free space is unknown, so less is used there. */
const USUAL_BYTES = { here: 4 * 2 ** 30, elsewhere: 2 ** 30 }

/** Runs `paceline profile`: measures a folder, a bucket or a raw device with a generated plan, and returns the exit code. */
export async function profileTarget(given: Options<'profile'>): Promise<number> {
  const chosen = await chooseTarget('profile', given.target, given)
  if (chosen.kind === 'device') return await profileDevice(given, chosen)
  if (given.allow.length > 0) throw badTarget('profile', given.target, '--allow is only for a raw device. Leave it out')

  const { place, isHere, command } = chosen
  const { agents } = command
  const isFolder = chosen.kind === 'files'
  const disk = isFolder && isHere ? await checkedDisk(place, given, agents ?? 1) : null
  const target = `${isFolder ? schemeFor(given, disk) : ''}${ownFolderIn(place, command.runId)}/`

  const bytes = bytesOf(given, disk, agents ?? 1, isHere || !isFolder)
  const files = disk?.usableFiles == null ? null : disk.usableFiles / (agents ?? 1)
  const { text, notes } = planOfProfile({ ...profileLoadOf(given, disk !== null), target, bytes, files })
  for (const note of notes) say(`note: ${note}`)

  const who = agents === 1 ? 'It stores' : 'Each agent stores'
  const announcement = `The profile takes about ${withoutZeros(formatSeconds(given.time / 1000))}. ${who} up to ${withoutZeros(formatBytes(bytes))} in a new folder, overwrites and reads that data, and deletes it at the end: ${target}`
  return await launchInOwnFolder(command, { text, announcement }, [place], {
    advise: (end) => [
      ...noteOnData(end, bytes),
      ...noteOnEarlyEnds(end, given.only !== null),
      ...adviceOnProfile(end, command, bytes),
    ],
  })
}

/** Empty for a path, so that each agent finds out whether it can use direct I/O. If this host can't, the plan is made for the page cache. */
function schemeFor({ target, buffered }: Options<'profile'>, disk: Disk | null): string {
  const typed = /^(file|direct):\/\//.exec(target)?.[0]
  if (buffered && typed === 'direct://') throw badTarget('profile', target, 'it contradicts --buffered. Leave one out')
  return typed ?? (buffered || disk?.hasDirect === false ? 'file://' : '')
}

async function checkedDisk(folder: string, { set, size }: Options<'profile'>, agents: number): Promise<Disk> {
  const look = () => writableDisk('profile', folder, 'For a single file, use a plan with read and write', set)
  const first = await look()
  const isShort = (first.usableBytes ?? Number.POSITIVE_INFINITY) < agents * (size ?? 2 * USUAL_BYTES.here)
  const disk = isShort && (await reclaimSpaceIn(folder)) ? await look() : first

  if (disk.isMemory) say(`note: ${folder} is in memory, not on a disk`)
  else if (!disk.hasDirect) {
    say(`note: ${folder} has no direct I/O, so writes are synced, and the cache is dropped before reads`)
  }
  return disk
}

/** Without `--size`, all agents together use at most half of the free space. */
function bytesOf({ size, target }: Options<'profile'>, disk: Disk | null, agents: number, isRoomy: boolean): number {
  const free = disk?.usableBytes ?? Number.POSITIVE_INFINITY
  const bytes = size ?? Math.min(isRoomy ? USUAL_BYTES.here : USUAL_BYTES.elsewhere, free / agents / 2)
  if (bytes >= BYTES_MIN && bytes * agents <= free) return bytes
  const needed = formatBytes(agents * (size ?? 2 * BYTES_MIN))
  const advice = size === null ? 'Free some space' : 'Use a smaller --size'
  throw badTarget('profile', target, `${needed} are needed, but ${usableText(free, disk?.keptBytes)}. ${advice}`)
}
