/** Where a fio job works: in folders or on devices. It only looks at the storage. */

import { realpath, stat } from 'node:fs/promises'
import path from 'node:path'
import { lookAtDevice } from '../../../../io/mod.ts'
import { IoError } from '../../../../shared/io-errors.ts'
import { devicePath } from '../../../../shared/system/paths.ts'
import { whileAnswering } from '../../../session/mounts.ts'
import { type FioJob, noLineFor } from './job.ts'

export interface FioPlace {
  readonly kind: 'files' | 'device'
  /** The full paths of the folders or the devices. */
  readonly targets: readonly string[]
  /** How many files `filename` names in each target, for all jobs together. 0: each job has its own. */
  readonly sharedFiles: number
  /** Of the smallest device, or of the first named file. Null if it can't be seen from here. */
  readonly bytes: number | null
  /** fio's jobs that work in each target. Only a part of each job counts if it takes turns among targets, so it may be a fraction. */
  readonly jobs: number
  /** How many targets each job takes turns among. */
  readonly spread: number
}

/**
 * Finds the folders or devices in which a fio job works, and their size if it can be seen from here. `operand`: a folder or a device before
 * fio's flags. Throws PacelineError USAGE.
 */
export async function placeOf(job: FioJob, operand: string | undefined): Promise<FioPlace> {
  if (operand !== undefined && (job.last('directory') || /\.(fio|ini|job)$/.test(operand))) {
    throw noLineFor(`the job file ${operand}`)
  }

  const all: FioPlace[] = []
  for (const one of job.sections()) all.push(await placeOfOne(one, operand))
  const [first] = all as [FioPlace]
  if (all.length === 1) return first

  const targets = all.flatMap((one) => one.targets)
  const areAlike = all.every(({ kind, sharedFiles }) => kind === first.kind && sharedFiles === first.sharedFiles)
  if (!areAlike || targets.length !== all.length || new Set(targets).size !== all.length) {
    throw noLineFor(`several jobs, unless each has one device or folder of its own: ${job.typed('name')}`)
  }
  return { ...first, targets, bytes: smallestOf(all.map(({ bytes }) => bytes)) }
}

async function placeOfOne(job: FioJob, operand: string | undefined): Promise<FioPlace> {
  const jobs = job.count('numjobs')
  const folders = namesIn(job.text('directory'))
  const [folder = operand] = folders

  // fio puts the first directory even before a full path.
  const inFolder = (name: string, parent = folder): string => path.resolve(path.join(parent ?? '', name))
  const files = namesIn(job.text('filename')).map((name) => inFolder(name))
  if (files.length > 0) return await placeOfFiles(job, files)

  // Without a filename, the job's name may be a device, or have a folder.
  const name = job.text('name') ?? 'job'
  const named = operand === undefined ? inFolder(name) : path.resolve(operand)
  const device = await deviceAt(named)
  if (device !== null) {
    return { kind: 'device', targets: [named], sharedFiles: 1, bytes: bytesOfDevice(device), jobs, spread: 1 }
  }

  const format = job.text('filename_format') ?? '$jobnum'
  if (!format.includes('$jobnum') || format.includes('/')) throw noLineFor(job.typed('filename_format'))

  // The jobs take the directories in turn, so fewer jobs leave some out.
  const others = folders.slice(1, jobs).map((other) => path.dirname(inFolder(name, other)))
  const targets = [operand === undefined ? path.dirname(named) : named, ...others]
  return { kind: 'files', targets, sharedFiles: 0, bytes: null, jobs: Math.ceil(jobs / targets.length), spread: 1 }
}

/** Each job uses all of them. */
async function placeOfFiles(job: FioJob, files: readonly string[]): Promise<FioPlace> {
  const spreadOver = (targets: readonly string[]) => ({
    targets,
    jobs: job.count('numjobs') / targets.length,
    spread: targets.length,
  })

  const devices: string[] = []
  for (const file of files) devices.push(...[await deviceAt(file)].filter((one) => one !== null))
  if (devices.length === files.length) {
    return { kind: 'device', sharedFiles: 1, bytes: smallestOf(devices.map(bytesOfDevice)), ...spreadOver(files) }
  }
  if (devices.length > 0) throw noLineFor(`devices together with files: ${job.typed('filename')}`)

  const byFolder = Map.groupBy(files, (file) => path.dirname(file))
  const sharedFiles = files.length / byFolder.size
  if (byFolder.values().some(({ length }) => length !== sharedFiles)) {
    throw noLineFor(`folders with different numbers of files: ${job.typed('filename')}`)
  }

  const [first = ''] = files
  const looking = stat(first).catch(() => null)
  const found = await whileAnswering(first, looking)
  if (found?.isDirectory()) throw job.wrong('filename', 'names a folder. Use --directory')
  return { kind: 'files', sharedFiles, bytes: found?.size || null, ...spreadOver([...byFolder.keys()]) }
}

function smallestOf(sizes: readonly (number | null)[]): number | null {
  return sizes.every((bytes) => bytes !== null) ? Math.min(...sizes) : null
}

/** Colons divide the names, unless a backslash stands before them. */
function namesIn(text = ''): string[] {
  const names = text.split(/(?<!\\):/).filter((name) => name !== '')
  return names.map((name) => name.replaceAll('\\:', ':'))
}

async function deviceAt(place: string): Promise<string | null> {
  const resolved = await whileAnswering(
    place,
    realpath(place).catch(() => place),
  )
  return devicePath(`file://${resolved}`)
}

function bytesOfDevice(device: string): number | null {
  try {
    return lookAtDevice(device).bytes
  } catch (error) {
    // The line may be meant for another host, or for root.
    if (error instanceof IoError) return null
    throw error
  }
}
