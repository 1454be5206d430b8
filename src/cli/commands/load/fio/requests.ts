/** Which requests a fio job sends: their directions, pattern and size. Pure. */

import { type Direction, type FioJob, noLineFor } from './job.ts'

export interface Requests {
  /** One direction, or the two of a mix. */
  readonly shares: readonly { readonly direction: Direction; readonly percent: number }[]
  readonly reads: boolean
  readonly writes: boolean
  readonly isRandom: boolean
  readonly isDirect: boolean
  readonly blockBytes: number
  /** fio runs for its `runtime`, however many passes that takes. */
  readonly isTimed: boolean
  /** A pass of fio uses each block once. */
  readonly coversBlocks: boolean
}

/** A part of our line. */
export interface Translated {
  readonly words: readonly string[]
  /** Where the two loads still differ. */
  readonly notes: readonly string[]
}

const USUAL_BLOCK_BYTES = 4096
/** The most passes of a line. */
export const REPEAT_MAX = 100

/**
 * Returns what a fio job's requests are like: their directions, pattern and block size, and whether they are direct. Throws PacelineError
 * USAGE.
 */
export function requestsOf(job: FioJob): Requests {
  const [, random, kind] = /^(rand)?(read|write|rw|readwrite)$/.exec(job.text('rw') ?? 'read') ?? []
  if (kind === undefined) throw noLineFor(job.typed('rw'))

  const ofReads = percentOfReads(job, kind)
  const both = [
    { direction: 'read', percent: ofReads },
    { direction: 'write', percent: 100 - ofReads },
  ] as const
  const shares = both.filter(({ percent }) => percent > 0)
  if (ofReads < 100 && job.isOn('readonly')) throw job.wrong('readonly', `forbids the writes of ${job.typed('rw')}`)

  const sizes = new Set(shares.map(({ direction }) => job.numberFor('bs', direction) ?? USUAL_BLOCK_BYTES))
  const [blockBytes = 0] = sizes
  if (sizes.size > 1) throw noLineFor(`two block sizes: ${job.typed('bs')}`)
  if (blockBytes === 0) throw job.wrong('bs', 'must be at least 1')

  const isDirect = job.last('direct', 'buffered')?.name === 'buffered' ? !job.isOn('buffered') : job.isOn('direct')
  const isRandom = random !== undefined
  return {
    shares,
    reads: ofReads > 0,
    writes: ofReads < 100,
    isRandom,
    isDirect,
    blockBytes,
    // fio ignores time_based without a runtime. Some manuals use countless loops in its place.
    isTimed: (job.isOn('time_based') || job.count('loops') > REPEAT_MAX) && job.ms('runtime') !== undefined,
    // The generator lfsr needs no map for that.
    coversBlocks: !isRandom || !job.isOn('norandommap') || job.text('random_generator') === 'lfsr',
  }
}

function percentOfReads(job: FioJob, kind: string): number {
  if (kind === 'read') return 100
  if (kind === 'write') return 0

  const name = job.last('rwmixread', 'rwmixwrite')?.name ?? 'rwmixread'
  const percent = job.number(name) ?? 50
  if (percent > 100) throw job.wrong(name, 'must be at most 100')
  return name === 'rwmixread' ? percent : 100 - percent
}
