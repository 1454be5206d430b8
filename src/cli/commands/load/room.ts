/** Probes the targets of a line on this machine: how much room they have, and whether the line may use them. */

import { opendir, stat } from 'node:fs/promises'
import path from 'node:path'
import { checkOwnFile, reclaimSpaceIn, unsupportedOps } from '../../../io/mod.ts'
import { inputError } from '../../../shared/errors.ts'
import { IoError } from '../../../shared/io-errors.ts'
import { isMark } from '../../../work/objects/ownership.ts'
import { whileAnswering } from '../../session/mounts.ts'
import { badTarget, checkLocalDevice, type Target, writableDisk } from '../own-target.ts'
import { contentsOf } from './data-set.ts'
import { changesNothing, type LoadLine, lineText, opsIn, plainOp, valueSet } from './line.ts'
import { lineOfNeighbour } from './neighbour.ts'
import type { Room } from './refusals.ts'
import type { Targets } from './site.ts'

/** A look at this many files finds most foreign ones before the start. The agents look at all. */
const FILES_CHECKED = 1000
const SECTOR_BYTES_MIN = 512

/**
 * Probes the targets on this machine, and returns the limits that hold for all of them: free space and inodes, the sector size, and
 * unsupported operations. Throws if a folder or a device of this machine can't be used. The agents check other storage themselves.
 */
export async function roomOf(line: LoadLine, targets: Targets, neighbour: Target): Promise<Room> {
  const rooms: TargetRoom[] = []
  for (const target of targets) rooms.push(await roomIn(line, target))

  const beside = line.beside && (await roomIn(lineOfNeighbour(line, line.beside), neighbour))

  // Folders on one file system divide its space.
  const leastOf = (key: 'bytes' | 'files'): number | null => {
    const shares = rooms.flatMap(({ volume, [key]: free }) => {
      const sharers = volume === undefined ? 1 : rooms.filter((room) => room.volume === volume).length
      return free == null ? [] : Math.floor(free / sharers)
    })
    return shares.length === 0 ? null : Math.min(...shares)
  }
  return {
    bytes: leastOf('bytes'),
    files: leastOf('files'),
    keptBytes: Math.max(0, ...rooms.map(({ keptBytes = 0 }) => keptBytes)),
    sectorBytes: Math.max(SECTOR_BYTES_MIN, ...rooms.map(({ sectorBytes = 0 }) => sectorBytes)),
    lacks: rooms.flatMap(({ lacks = [] }) => lacks),
    hasDataSet: rooms.some(({ hasDataSet }) => hasDataSet),
    ...(beside && { neighbour: { ...beside, isShared: rooms.some(({ volume }) => volume === beside.volume) } }),
  }
}

/** Makes the folders of this machine report the space of deleted files. Returns whether any of them may have more room now. */
export async function reclaimSpaceOf(targets: readonly Target[]): Promise<boolean> {
  const folders = new Set(targets.flatMap(({ kind, isHere, place }) => (kind === 'files' && isHere ? place : [])))
  let mayHaveMore = false
  for (const folder of folders) if (await reclaimSpaceIn(folder)) mayHaveMore = true
  return mayHaveMore
}

interface TargetRoom extends Room {
  /** The number of its file system. */
  readonly volume?: number
}

async function roomIn(line: LoadLine, { kind, place, isHere }: Target): Promise<TargetRoom> {
  const onlyReads = opsIn(...line.phases).every(changesNothing)
  if (!isHere || kind === 'objects') return {}
  if (kind === 'device') return checkLocalDevice(place, onlyReads ? [] : line.allow)

  if (line.existing) {
    await checkExists(line, place)
    if (onlyReads) return {}
    if (valueSet(line, 'path') === undefined) await whileAnswering(place, checkFirstFiles(line, place))
  }

  const disk = await writableDisk('load', place, 'Name a folder, or read this file with --existing', line.set)
  // If no file can be written, the validation says why.
  const trying = unsupportedOps(place, opsIn(...line.phases).map(plainOp)).catch(() => [])
  return {
    bytes: disk.usableBytes,
    files: disk.usableFiles,
    keptBytes: disk.keptBytes,
    lacks: await whileAnswering(place, trying),
    volume: (await whileAnswering(place, stat(place))).dev,
    hasDataSet: await hasDataSet(line, place),
  }
}

async function hasDataSet({ data }: LoadLine, place: string): Promise<boolean> {
  if (data === null) return false

  const looking = stat(path.join(place, data)).catch(() => null)
  const found = await whileAnswering(place, looking)
  if (found?.isDirectory() === false)
    throw badTarget('load', place, `${data} isn't a folder. Choose another name for --data`)
  return found !== null
}

async function checkExists(line: LoadLine, place: string): Promise<void> {
  const looking = stat(place).catch(({ code }: NodeJS.ErrnoException) => {
    throw badTarget('load', place, `this folder can't be found (${code}). Correct its name, or mount its file system`)
  })
  if ((await whileAnswering(place, looking)).isDirectory()) return
  if (line.otherTargets.length > 0)
    throw badTarget('load', place, "it isn't a folder. Name its folder, and add --set path=NAME")

  const allow = line.allow.map((one) => (path.resolve(one) === place ? path.dirname(place) : one))
  const inFolder = {
    ...line,
    allow,
    target: path.dirname(line.target),
    set: [...line.set, `path=${path.basename(place)}`],
  }
  throw badTarget('load', place, `it isn't a folder\nThis line would work:\n${lineText(inFolder)}`)
}

/** Throws if one of the first files in the folder isn't Paceline's own, because the line would overwrite it. */
async function checkFirstFiles(line: LoadLine, place: string): Promise<void> {
  let seen = 0
  try {
    for await (const entry of await opendir(place, { recursive: true })) {
      if (entry.isFile() && !isMark(entry.name)) checkOwnFile(path.join(entry.parentPath, entry.name), contentsOf(line))
      if (++seen === FILES_CHECKED) return
    }
  } catch (error) {
    // The agents report a folder that can't be read.
    if (error instanceof IoError && error.code === 'NOT_ALLOWED') throw inputError('BAD_TARGET', error.message)
  }
}
