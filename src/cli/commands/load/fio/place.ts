/** Where a fio job works: in a folder or on a device. It only looks at the storage. */

import { realpath, stat } from 'node:fs/promises'
import path from 'node:path'
import { devicePath, IoError, lookAtDevice } from '../../../../io/mod.ts'
import { whileAnswering } from '../../../session/mounts.ts'
import { type FioJob, noLineFor } from './job.ts'

export interface FioPlace {
  readonly kind: 'files' | 'device'
  /** The full path of the folder or the device. */
  readonly target: string
  /** How many files `filename` names for all jobs together. 0: each job has its own. */
  readonly sharedFiles: number
  /** Of the device, or of the first named file. Null if it can't be seen from here. */
  readonly bytes: number | null
}

/** `operand`: a folder or a device before fio's flags. Throws PacelineError USAGE. */
export async function placeOf(job: FioJob, operand: string | undefined): Promise<FioPlace> {
  if (operand !== undefined && (job.last('directory') || /\.(fio|ini|job)$/.test(operand))) {
    throw noLineFor(`the job file ${operand}`)
  }

  const [folder = operand, ...otherFolders] = namesIn(job.text('directory'))
  if (otherFolders.length > 0) throw noLineFor(`several folders: ${job.typed('directory')}`)

  // fio puts the directory even before a full path.
  const inFolder = (name: string): string => path.resolve(path.join(folder ?? '', name))
  const files = namesIn(job.text('filename')).map(inFolder)
  const [first] = files

  // Without a filename, the job's name may be a device, or have a folder.
  const named = first ?? (operand === undefined ? inFolder(job.text('name') ?? 'job') : path.resolve(operand))
  const device = await deviceAt(named)
  if (device !== null && files.length > 1) throw noLineFor(`several devices: ${job.typed('filename')}`)
  if (device !== null) return { kind: 'device', target: named, sharedFiles: 1, bytes: bytesOfDevice(device) }

  if (first === undefined) {
    const format = job.text('filename_format') ?? '$jobnum'
    if (!format.includes('$jobnum') || format.includes('/')) throw noLineFor(job.typed('filename_format'))
    return { kind: 'files', target: operand === undefined ? path.dirname(named) : named, sharedFiles: 0, bytes: null }
  }

  const target = path.dirname(first)
  if (files.some((file) => path.dirname(file) !== target)) throw noLineFor(`several folders: ${job.typed('filename')}`)

  const found = await whileAnswering(
    first,
    stat(first).catch(() => null),
  )
  if (found?.isDirectory()) throw job.wrong('filename', 'names a folder. Use --directory')
  return { kind: 'files', target, sharedFiles: files.length, bytes: found?.size || null }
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
