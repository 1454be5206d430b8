/** Which requests a fio job sends: their directions, pattern and size. Pure. */

import { type BlockSize, bytesIn, type Direction, sizesFor } from '../../../arguments/block-sizes.ts'
import { blockSizeOf } from './block-sizes.ts'
import { type FioJob, noLineFor } from './job.ts'

export interface Requests {
  /** One direction, or the two of a mix. */
  readonly shares: readonly { readonly direction: Direction; readonly percent: number }[]
  readonly reads: boolean
  readonly writes: boolean
  readonly isRandom: boolean
  readonly isDirect: boolean
  readonly blockSize: BlockSize
  /** Of the largest block. */
  readonly blockBytes: number
  /** Reads or writes have several sizes. */
  readonly hasWeights: boolean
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

  const isRandom = random !== undefined
  const directions = shares.map(({ direction }) => direction)
  const blockSize = blockSizeOf(job, directions)
  const hasWeights = directions.some((direction) => sizesFor(blockSize, direction).length > 1)
  if (hasWeights && !isRandom) throw noLineFor(`sequential requests of several sizes: ${job.typed('bssplit')}`)

  const isDirect = job.last('direct', 'buffered')?.name === 'buffered' ? !job.isOn('buffered') : job.isOn('direct')
  return {
    shares,
    reads: ofReads > 0,
    writes: ofReads < 100,
    isRandom,
    isDirect,
    blockSize,
    blockBytes: Math.max(...bytesIn([blockSize])),
    hasWeights,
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
