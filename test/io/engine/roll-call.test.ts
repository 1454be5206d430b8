import { describe, expect, it } from 'vitest'
import { RollCall } from '../../../src/io/engine/listings/roll-call.ts'
import {
  acknowledgedBy,
  newPutProgress,
  noteAcknowledged,
  noteEndOfPuts,
  noteFailedPut,
} from '../../../src/io/lanes/counters/put-progress.ts'
import { type CheckedPuts, OwnPuts } from '../../../src/work/inventory/acknowledged.ts'
import { laneTag } from '../../../src/work/objects/collections.ts'
import { Random } from '../../../src/work/random.ts'
import type { WorkloadOp } from '../../../src/work/types.ts'

const CONTEXT = { run: 'run', agent: 'a', seed: 1, plan: 1, sequence: 2 }
const PUT: WorkloadOp = {
  op: 'put',
  weight: 1,
  uris: ['s3://one/new/', 's3://two/new/'],
  size: { kind: 'fixed', bytes: 10 },
  data: { fill: 'random', dedupFactor: 1, compressFactor: 1 },
  concurrency: null,
  rangeBytes: null,
  partBytes: null,
}

function laneOf(lane: number, more: Partial<CheckedPuts>): CheckedPuts {
  const flags = { hasMoved: false, mayBeDeleted: false, mayBeRewritten: false }
  return {
    op: PUT,
    sequence: 2,
    lane,
    tag: laneTag(CONTEXT, lane),
    profile: null,
    first: 0,
    end: 0,
    failed: [],
    triedEnd: more.end ?? 0,
    ...flags,
    ...more,
  }
}

const putsOf = (...lanes: CheckedPuts[]): OwnPuts => new OwnPuts({ context: CONTEXT, lanes, variant: 0 })

describe('a roll call', () => {
  it('names the one put that a listing lacks, with the endpoint that took it', () => {
    const lane = laneOf(1, { first: 2, end: 1000, failed: [5] })
    const call = new RollCall(putsOf(lane, laneOf(2, { end: 10, mayBeDeleted: true })))
    for (let number = 2; number < 1000; number++) if (number !== 5 && number !== 700) call.note(lane.tag + number)
    // A copy, and a second listing of one object, make up for nothing.
    call.note(`${lane.tag}700_of0123456789abcdef`)
    call.note(`${lane.tag}3`)

    expect(call.absent(8)).toMatchObject({
      count: 1,
      examples: [{ folders: ['s3://two/new/'], path: `${lane.tag}700` }],
    })
  })

  it('takes bounded memory', () => {
    expect(new RollCall(putsOf(laneOf(0, { end: 1e12 }))).memory.byteLength).toBeLessThan(9 * 2 ** 20)
  })
})

it('a sample has different objects, and all if there are few', () => {
  const pathsOf = (end: number): Set<string> =>
    new Set(
      putsOf(laneOf(0, { end }), laneOf(1, { end }))
        .sample(16)
        .map(({ path }) => path),
    )
  expect([5, 8, 9, 1e9].map((end) => pathsOf(end).size)).toEqual([10, 16, 16, 16])
})

it.each([1, 3])('a lane only vouches for objects whose %i puts all succeeded', (versions) => {
  for (let seed = 0; seed < 200; seed++) {
    const random = new Random(seed)
    const lane = { job: { putProgress: newPutProgress({ ops: [PUT] }, 1) }, assignment: { index: 0 } }
    const [puts, failing] = [random.below(600), random.fraction() ** 3]
    const successes: number[] = []
    for (let at = 0; at < puts; at++) {
      const number = Math.floor(at / versions)
      if (random.fraction() < failing) noteFailedPut(lane, 0, `obj_1_${number}`)
      else {
        noteAcknowledged(lane, 0, 1)
        successes[number] = (successes[number] ?? 0) + 1
      }
    }
    noteEndOfPuts(lane, 0, 0)

    const { end = 0, failed = [], triedEnd = 0 } = acknowledgedBy(lane, 0, versions) ?? {}
    expect(triedEnd, `seed ${seed}`).toBe(Math.ceil(puts / versions))
    const vouched = Array.from({ length: end }, (_, number) => number).filter((number) => !failed.includes(number))
    const whole = successes.flatMap((count, number) => (count === versions ? number : []))
    const isComplete = versions === 1 && puts - whole.length < 60
    expect(vouched, `seed ${seed}`).toEqual(isComplete ? whole : whole.slice(0, vouched.length))
  }
})
