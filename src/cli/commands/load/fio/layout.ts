/** Our flags for the files of a fio job, or for its part of a device. fio's sizes are for each job, and ours for each file. Pure. */

import { shortSizeText } from '../../../../shared/quantities.ts'
import { type FioJob, noLineFor } from './job.ts'
import type { FioPlace } from './place.ts'
import type { Requests, Translated } from './requests.ts'

const PAGE_BYTES = 4096

/**
 * Translates the size and number of a fio job's files, or its part of a device, into our flags, with notes on what still differs. Throws
 * PacelineError USAGE.
 */
export function layoutOf(job: FioJob, place: FioPlace, requests: Requests): Translated {
  const { words, notes } = place.kind === 'device' ? onDevice(job, place, requests) : inFolder(job, place, requests)
  return { words, notes: [...notes, ...notesOnSharing(job, place, requests)] }
}

function inFolder(job: FioJob, place: FioPlace, requests: Requests): Translated {
  const { blockBytes } = requests
  const { jobs } = place
  const filesOfJob = place.sharedFiles || job.count('nrfiles')
  const count = place.sharedFiles || jobs * filesOfJob
  const ofJob = bytesOf(job, 'size', place)
  const ofFile = bytesOf(job, 'filesize', place)
  const words: string[] = []
  const notes: string[] = []

  const share = ofJob && filesOfJob * place.spread > 1 ? roundedDown(ofJob / filesOfJob, blockBytes) : ofJob
  const bytes = ofFile ?? (share === undefined ? place.bytes : spanOfJobs(job, place, share))
  if (bytes === null)
    notes.push('The job has no size, so this line uses our default. Add --size with that of your file.')
  else if (bytes < blockBytes) throw job.wrong(ofFile ? 'filesize' : 'size', 'leaves a file less than one block')
  else words.push('--size', shortSizeText(bytes))
  if (place.sharedFiles > 0 || count !== jobs) words.push('--count', String(count))

  if (place.sharedFiles > 0)
    notes.push(`This line makes its own data beside ${job.typed('filename')}, and leaves yours alone.`)
  if (ofFile && ofJob && ofJob < ofFile * filesOfJob) {
    notes.push(`fio ends a pass after ${job.typed('size')}. This line uses all of ${job.typed('filesize')}.`)
  }
  if (filesOfJob > 1) notes.push(...notesOnSeveralFiles(job, requests))

  const hasOwnOffsets = place.sharedFiles === 0 && job.count('numjobs') > 1
  for (const name of hasOwnOffsets ? ['offset', 'offset_increment'] : ['offset']) {
    if (bytesOf(job, name, place)) notes.push(`Our files are used from their start, without ${job.typed(name)}.`)
  }
  return { words, notes }
}

function notesOnSeveralFiles(job: FioJob, { isRandom, isTimed }: Requests): string[] {
  const service = job.text('file_service_type') ?? 'roundrobin'
  const typed = job.typed('file_service_type')
  if (isRandom) {
    const isEven = service === 'roundrobin' || service === 'random'
    return isEven ? [] : [`A job of fio chooses its next file by ${typed}. Ours draws a file for each block.`]
  }

  const notes = isTimed ? ['fio closes each file after a pass, and opens it again. Ours stay open.'] : []
  if (service === 'sequential') return notes

  const how = service === 'roundrobin' ? 'goes to its next file after each block' : `chooses its next file by ${typed}`
  return [`A job of fio ${how}. Ours finishes a file first.`, ...notes]
}

/**
 * Tells whether each fio job has blocks of its own: there is only one job, or the jobs share no file, or `offset_increment` equals `size`.
 */
export function hasOwnBlocks(job: FioJob, place: FioPlace): boolean {
  if (job.count('numjobs') === 1 || place.sharedFiles === 0) return true

  const size = bytesOf(job, 'size', place)
  return size !== undefined && size === bytesOf(job, 'offset_increment', place)
}

function onDevice(job: FioJob, place: FioPlace, { reads, writes, blockBytes }: Requests): Translated {
  const offset = bytesOf(job, 'offset', place) ?? 0
  const ofJob = bytesOf(job, 'size', place)
  const available = place.bytes === null ? undefined : place.bytes - offset
  if (available !== undefined && available <= 0) throw job.wrong('offset', 'is past the end of the device')

  const asked = ofJob === undefined ? bytesOf(job, 'filesize', place) : spanOfJobs(job, place, ofJob)
  // Without --size, our mix would only use the start of the device.
  const bytes = asked ?? (reads && writes ? available : undefined)
  const words: string[] = []
  const notes: string[] = []

  if (bytes !== undefined) {
    const used = roundedDown(Math.min(bytes, available ?? bytes), PAGE_BYTES)
    if (used < blockBytes) throw job.wrong('size', 'is less than one block, or than 4KiB')
    words.push('--size', shortSizeText(used))
  }
  if (offset > 0) words.push('--set', `offset=${shortSizeText(offset)}`)

  if (reads && writes) notes.push('This line first fills its part of the device, unmeasured.')
  if (reads && writes && bytes === undefined) {
    notes.push("fio uses the whole device, and this line the first 1GiB. Add --size with the device's size.")
  }
  return { words, notes }
}

/** How much of a shared file all jobs use together, without the gaps between them. */
function spanOfJobs(job: FioJob, place: FioPlace, bytesOfJob: number): number {
  if (place.sharedFiles === 0) return bytesOfJob

  const increment = bytesOf(job, 'offset_increment', place) ?? 0
  return bytesOfJob + (job.count('numjobs') - 1) * Math.min(increment, bytesOfJob)
}

function notesOnSharing(job: FioJob, place: FioPlace, { isRandom, isTimed, reads, writes }: Requests): string[] {
  const jobs = job.count('numjobs')
  if (hasOwnBlocks(job, place)) return []

  if ((job.text('offset_increment') ?? '0') !== '0') {
    return [
      `fio's jobs begin ${job.typed('offset_increment')} apart. Ours divide the blocks evenly, without gaps or overlaps.`,
    ]
  }

  if (isRandom && (isTimed || (reads && writes))) return []
  return [
    `fio's ${jobs} jobs all ${reads ? 'read' : 'write'} the same blocks, which favors a cache. Ours each get a stretch of their own, so a pass uses each block once.`,
  ]
}

/** Undefined if the option is missing or 0, or if it means the whole of an unknown size. */
function bytesOf(job: FioJob, name: string, place: FioPlace): number | undefined {
  const [, percent] = /^(\d+)%$/.exec(job.text(name) ?? '') ?? []
  if (percent === undefined) {
    // A job divides its size among its files.
    return Math.floor((job.number(name) ?? 0) / (name === 'size' ? place.spread : 1)) || undefined
  }
  if (percent === '0' || (percent === '100' && name === 'size')) return undefined

  if (place.bytes === null)
    throw noLineFor(`${job.typed(name)}, because the size of its file or device is unknown here`)
  return roundedDown((place.bytes * Number(percent)) / 100, PAGE_BYTES)
}

function roundedDown(bytes: number, unit: number): number {
  return unit * Math.floor(bytes / unit)
}
