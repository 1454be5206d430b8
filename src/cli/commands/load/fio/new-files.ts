/** What a fio job finds in its files at the start: data, reserved blocks, or nothing. Pure. */

import type { FioJob } from './job.ts'
import type { FioPlace } from './place.ts'
import type { Requests, Translated } from './requests.ts'

const GROWS = "fio's files grow as it writes. Ours have their full size from the start"

/** By the value of `fallocate`. */
const ALLOCATIONS: ReadonlyMap<string, { readonly reserves: boolean; readonly note?: string }> = new Map([
  ['native', { reserves: true }],
  ['posix', { reserves: true }],
  ['1', { reserves: true }],
  ['keep', { reserves: true, note: `${GROWS}.` }],
  ['truncate', { reserves: false }],
  ['none', { reserves: false, note: `${GROWS}, as sparse files.` }],
  ['0', { reserves: false, note: `${GROWS}, as sparse files.` }],
])

/**
 * Tells whether fio writes into files that it hasn't filled first: the job only writes, and has `create_on_open` or lacks `overwrite`.
 * False on a device.
 */
export function writesNewFiles(job: FioJob, { kind }: FioPlace, { reads }: Requests): boolean {
  return kind === 'files' && !reads && (!job.isOn('overwrite') || job.isOn('create_on_open'))
}

/**
 * Translates the state in which a fio job finds its files (filled, preallocated or sparse) into our flags, with notes on what still
 * differs. Throws PacelineError USAGE.
 */
export function newFilesOf(job: FioJob, place: FioPlace, requests: Requests): Translated {
  if (place.kind === 'device') return { words: [], notes: [] }
  if (!writesNewFiles(job, place, requests)) return filledFilesOf(job, requests)

  const allocation = ALLOCATIONS.get(job.isOn('create_on_open') ? 'none' : (job.text('fallocate') ?? 'native'))
  if (allocation === undefined) throw job.wrong('fallocate', 'must be native, posix, keep, truncate or none')

  if (job.isOn('zero_buffers')) {
    const note =
      'fio writes its zeros into new blocks. Ours can only overwrite zeros, so this line fills its files first.'
    return { words: [], notes: [note] }
  }

  const notes = allocation.note === undefined ? [] : [allocation.note]
  if (place.bytes !== null) {
    notes.push(
      `If the existing ${job.typed('filename')} is large enough, fio overwrites it. This line writes new files; for overwrites, add --overwrite=1 to fio's flags.`,
    )
  }
  return { words: ['--set', `reserve=${allocation.reserves}`], notes }
}

/**
 * Returns a note if fio's jobs may replace each other's shared file. With `create_serialize=0`, each job lays the file out by itself, and
 * first deletes one that is too short for it.
 */
export function notesOnRace(job: FioJob, { kind, sharedFiles }: FioPlace): Translated {
  const mayRace =
    kind === 'files' && sharedFiles > 0 && job.number('create_serialize') === 0 && job.count('numjobs') > 1
  const note = `With ${job.typed('create_serialize')}, the jobs of fio may replace each other's file, so its load varies by chance. Ours share one file.`
  return { words: [], notes: mayRace ? [note] : [] }
}

function filledFilesOf(job: FioJob, { reads, isTimed }: Requests): Translated {
  const notes: string[] = []
  if (job.number('create_fsync') === 0) {
    notes.push(
      `With ${job.typed('create_fsync')}, fio may start while the data of its new files is still in the page cache. We sync ours first.`,
    )
  }
  if (job.number('create_serialize') === 0 && job.count('numjobs') > 1) {
    notes.push(
      `With ${job.typed('create_serialize')}, some jobs of fio may start while others still fill their files. Ours start together.`,
    )
  }
  if (job.isOn('create_on_open')) {
    notes.push(`With ${job.typed('create_on_open')}, fio doesn't fill missing files before it reads them. We do.`)
  }

  // Our single pass begins with empty files, unless the line names their contents, as it does for zero_buffers.
  const needsFill = !reads && !isTimed && !job.isOn('zero_buffers')
  return { words: needsFill ? ['--set', 'fill=random'] : [], notes }
}
