/** Gives a lane the calls of one track (the program's threads that ran in turn) in one copy of a log. io/native/calls.c performs them. */

import { formOf } from '../../../../work/contents/form.ts'
import { CALLS } from '../../../../work/kinds/replay/captured-rows.ts'
import { OPS } from '../../../../work/operations.ts'
import { anyVariant } from '../../../contents/content.ts'
import type { Calls, Copies, LogPart } from '../../../lanes/jobs.ts'
import type { LaneAction, LaneContext } from '../../../lanes/lane.ts'
import type { FileStore } from '../../../stores/file.ts'
import type { Operation, QueueStore } from '../../../stores/operation.ts'
import type { ObjectRef } from '../../../stores/types.ts'
import type { RequestQueue } from '../../../system/queue.ts'
import { FLAG, KIND, REQUEST, REQUEST_WORD, UPPER_HALF } from '../../../system/queue-layout.ts'
import type { LogScript } from '../lane.ts'
import { CopiedNames, folderOfCopy, Rounds } from '../rounds.ts'

/** Shorter pauses are saved up until they are this long, ms. Otherwise a lane would spend most of them reading the clock. */
const PAUSE_MS_MIN = 0.5
const OPEN = CALLS.indexOf('open')
const THE_FOLDER = Buffer.from('.')
const RANDOM = formOf({ fill: 'random', dedupFactor: 1, compressFactor: 1 })

/** Chooses the calls, holds each back until those that it waits for have ended, and writes its request into the lane's queue. */
export class CapturedScript implements LogScript, QueueStore {
  readonly isScripted = false
  /** Calls may be written ahead: a lane performs them in order. */
  readonly isAhead = true
  readonly actions: readonly LaneAction[]
  readonly base: string
  readonly #calls: Calls
  readonly #files: FileStore
  readonly #names: CopiedNames
  readonly #text: Uint8Array
  readonly #nameStarts: Uint32Array
  readonly #ops: Uint8Array
  readonly #nameOf: Uint32Array
  readonly #bytes: Float64Array
  /** For each track of the copy: the position after its last call that has ended. */
  readonly #ended: Int32Array
  readonly #unsure: Uint8Array
  readonly #track: number
  readonly #round: number
  readonly #copy: number
  readonly #folder: string
  readonly #variant = anyVariant()
  /** The position of the next call; -1 if none is left. */
  #next: number
  #savedMs = 0

  constructor(lane: LaneContext, { log, copies, ended }: LogPart) {
    const calls = log.calls as Calls
    const tracks = calls.firsts.length
    const { count: names, bases, text, offsets } = log.names
    this.#calls = calls
    this.#track = lane.assignment.index % tracks
    this.#round = Math.floor(lane.assignment.index / tracks)
    this.#copy = new Rounds(copies as Copies, names).copyOf(0, this.#round)
    this.#next = this.#copy < 0 ? -1 : (calls.firsts[this.#track] ?? -1)
    this.#folder = folderOfCopy(this.#copy)

    this.base = bases[0] ?? ''
    this.#files = lane.openStore(this.base) as FileStore
    this.#names = new CopiedNames(log.names)
    this.#text = new Uint8Array(text)
    this.#nameStarts = new Uint32Array(offsets)
    this.#ops = new Uint8Array(log.ops)
    this.#nameOf = new Uint32Array(log.nameOf)
    this.#bytes = new Float64Array(log.bytes)
    this.#ended = new Int32Array(ended).subarray(this.#round * tracks)
    this.#unsure = new Uint8Array((copies as Copies).unsure).subarray(this.#round * names, (this.#round + 1) * names)

    this.actions = OPS.map((name, row) => {
      const next = (op: Operation): boolean => this.#fillIn(op, action)
      const action: LaneAction = { name, op: row, row, weight: 1, gate: this, refills: false, next }
      return action
    })
  }

  take(op: Operation): LaneAction | undefined {
    if (this.#next < 0) return undefined
    op.item = this.#next
    this.#next = this.#calls.nexts[op.item] ?? -1
    return this.actions[this.#ops[op.item] ?? 0]
  }

  #fillIn(op: Operation, action: LaneAction): boolean {
    this.#names.point(op.ref, this.#copy, this.#nameOf[op.item] ?? 0)
    op.store = this
    op.action = action
    op.step = 'call'
    return true
  }

  /** A call has no time of its own: its pause follows the call before. */
  next(): number {
    return 0
  }

  /** Whether the calls of other tracks have ended that must come before this one. */
  tryEnter({ item }: Operation): boolean {
    const { firstWaits, waits, trackOf } = this.#calls
    for (let at = firstWaits[item] ?? 0; at < (firstWaits[item + 1] ?? 0); at++) {
      const earlier = waits[at] ?? 0
      if ((this.#ended[trackOf[earlier] ?? 0] ?? 0) <= earlier) return false
    }
    return true
  }

  leave({ item }: Operation): void {
    this.#ended[this.#track] = item + 1
  }

  /** After a failed call, nobody knows what the files of this copy must be like. */
  noteEnd({ error }: Operation): void {
    if (error !== undefined && this.#unsure[0] === 0) this.#unsure.fill(1)
  }

  write(op: Operation, queue: RequestQueue, slot: number): void {
    const { words, times } = queue
    const { kinds, how, handles, offsets, targets, pauses, followsWaits, handleCount } = this.#calls
    const { item } = op
    const at = queue.at(slot)
    const word = 2 * at
    const handle = handles[item] ?? -1

    this.#savedMs += pauses[item] ?? 0
    const pauseMs = this.#savedMs >= PAUSE_MS_MIN ? this.#savedMs : 0
    this.#savedMs -= pauseMs

    // A call uses the fields of a request for its own values: ENTRY is the call, PART its open file, NUMBER its flags, and PICK its pause.
    words[word + REQUEST_WORD.KIND] = KIND.CALL | (followsWaits[item] === 1 ? FLAG.FOLLOWS << UPPER_HALF : 0)
    words[word + REQUEST_WORD.ENTRY] = kinds[item] ?? 0
    words[word + REQUEST_WORD.PART] = handle < 0 ? -1 : this.#round * handleCount + handle
    times[at + REQUEST.NUMBER] = how[item] ?? 0
    times[at + REQUEST.OFFSET] = offsets[item] ?? 0
    times[at + REQUEST.LENGTH] = this.#bytes[item] ?? 0
    times[at + REQUEST.PICK] = pauseMs
    // Each write gets contents of its own.
    words[word + REQUEST_WORD.NAME] = item
    words[word + REQUEST_WORD.PLACE] = this.#copy ^ this.#variant
    words[word + REQUEST_WORD.FORM] = RANDOM.copies | (RANDOM.filled << UPPER_HALF)
    const needsPaths = handle < 0 || kinds[item] === OPEN
    if (!needsPaths) return

    this.#files.writeHeld(op, queue, slot, this.#folder)
    queue.writePaths(slot, this.#pathOf(this.#nameOf[item] ?? 0), this.#pathOf(targets[item] ?? 0))
  }

  #pathOf(name: number): Uint8Array {
    const path = this.#text.subarray(this.#nameStarts[name], this.#nameStarts[name + 1])
    return path.length === 0 ? THE_FOLDER : path
  }

  end(op: Operation): void {
    this.#files.end(op)
  }

  walk(dir: string): Iterable<readonly string[]> {
    return this.#files.walk(dir)
  }

  describe(ref: ObjectRef): string {
    return this.#files.describe(ref)
  }
}
