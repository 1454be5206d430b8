/** Which values Paceline would have to cut or round. as-written.test.ts shows that a run refuses them. */

import { describe, expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'

const FILES = 'target: file:///mnt/test/\n'
const PREPARE = 'prepare: { ensure_objects: [{ base_uri: data/, count: 10, size: 10KiB }] }\n'

const notesOf = (yaml: string): string[] => parsePlan(yaml).notices.map(({ message }) => message)
const ofEntry = (keys: string, head = FILES + PREPARE): string[] => notesOf(`${head}workload: [{ ${keys} }]\n`)
const ofStage = (keys: string): string[] =>
  notesOf(`${FILES}${PREPARE}stages: [{ type: prepare }, { name: s, ${keys} }]\n`)
const oneWith = (words: string): unknown[] => [expect.stringContaining(words)]

describe('contents and sizes', () => {
  const ofPut = (keys: string): string[] => ofEntry(`op: put, path: new/, ${keys}`)

  it.each([
    [100, 64],
    [40, 32],
  ])('compress_factor %i becomes %i', (wanted, used) => {
    const note = oneWith(`compress_factor ${wanted} would become ${used},`)
    expect(ofPut(`size: 1MiB, compress_factor: ${wanted}`)).toEqual(note)
    expect(
      notesOf(`${FILES}prepare: { ensure_objects: [{ count: 1, size: 1MiB, compress_factor: ${wanted} }] }`),
    ).toEqual(note)
  })

  it.each(['compress_factor: 3', 'compress_factor: 64'])('%s needs no note', (keys) => {
    expect(ofPut(`size: 1MiB, ${keys}`)).toEqual([])
  })

  it('a dedup_factor is limited in large objects too', () => {
    expect(ofPut('size: 400GiB, dedup_factor: 200000')).toEqual(oneWith('a block has at most 65535 copies'))
  })

  it('a lognormal mean must lie between min and max', () => {
    const withBounds = (bounds: string): string[] => ofPut(`size: { type: lognormal, mean: 1MiB, ${bounds} }`)
    expect(withBounds('max: 4KiB')).toEqual(oneWith("can't have the mean 1MiB, because it is above max (4KiB)"))
    expect(withBounds('min: 2MiB')).toEqual(oneWith('below min (2MiB)'))
    expect(withBounds('min: 4KiB, max: 2MiB')).toEqual([])
  })
})

describe('blocks and ranges', () => {
  it.each([
    ['read', 'block_size'],
    ['write', 'block_size'],
    ['get', 'range_size'],
  ])('a %s with a %s above the size of its objects moves less', (op, key) => {
    expect(ofEntry(`op: ${op}, path: "data/*", ${key}: 1MiB`)).toEqual(
      oneWith(`${key} 1MiB is larger than the prepared objects, so each ${op} would move at most 10KiB`),
    )
    expect(ofEntry(`op: ${op}, path: "data/*", ${key}: 10KiB`)).toEqual([])
  })

  it('a block above 64 MiB takes several system calls', () => {
    const withBlock = (size: string): string[] => ofEntry(`op: put, path: new/, size: 1GiB, block_size: ${size}`)
    expect(withBlock('128MiB')).toEqual(oneWith('at most 64MiB, so a put needs several calls for 128MiB'))
    expect(withBlock('64MiB')).toEqual([])
    expect(ofEntry('op: get, path: a, range_size: 128MiB', 'target: s3://bucket/\n')).toEqual([])
  })

  it('stages with the same cut share a note', () => {
    const read = 'type: execute, workload: [{ op: read, path: "data/*", block_size: 1MiB }]'
    const stages = `stages: [{ type: prepare }, { name: a, ${read} }, { name: b, ${read} }]`
    expect(notesOf(FILES + PREPARE + stages)).toEqual(oneWith('in stage "a" and 1 more, block_size 1MiB is larger'))
  })

  it('a hot share of less than one object is one object', () => {
    const withHot = (hot: string): string[] => ofEntry(`op: get, path: "data/*", skew: { hot: ${hot}, share: 90% }`)
    expect(withHot('1%')).toEqual(oneWith('1 % of 10 prepared objects is less than one'))
    expect(withHot('10%')).toEqual([])
  })
})

describe('part_size', () => {
  const S3 = 'target: s3://bucket/\npart_size: 5MiB\n'
  const grown = oneWith('part_size 5MiB would grow to as much as 10MiB, because S3 allows at most 10,000 parts')

  it('grows for an object that would have too many parts', () => {
    expect(ofEntry('op: put, path: new/, size: 100000MiB', S3)).toEqual(grown)
    expect(notesOf(`${S3}prepare: { ensure_objects: [{ count: 1, size: 100000MiB }] }`)).toEqual([])
    expect(ofEntry('op: put, path: new/, size: 50000MiB', S3)).toEqual([])
  })

  it('counts the part of one rank in a checkpoint', () => {
    const withRanks = (ranks: number): string[] =>
      notesOf(`${S3}stages: [{ type: checkpoint, size: 200000MiB, ranks: ${ranks} }]`)
    expect([withRanks(2), withRanks(4)]).toEqual([grown, []])
  })

  it('is rounded up to whole pages', () => {
    expect(ofEntry('op: put, path: new/, size: 1MiB, part_size: 1KiB', 'target: az://account/box/\n')).toEqual(
      oneWith('part_size 1KiB would grow to as much as 4KiB, because parts are multiples of 4KiB'),
    )
  })
})

describe('lanes', () => {
  const ofReads = (keys: string): string[] =>
    ofStage(`type: execute, ${keys}, workload: [{ op: read, path: "data/*" }]`)

  it("a concurrency that isn't a multiple of the depth lowers it", () => {
    expect(ofReads('concurrency: 10, depth: 4')).toEqual(oneWith("concurrency 10 isn't a multiple of depth 4"))
    expect(ofReads('concurrency: 12, depth: 4')).toEqual([])
  })

  it('a step with fewer lanes than jobs has fewer jobs', () => {
    expect(ofReads('jobs: 4, steps: { concurrency: [1, 8] }')).toEqual(oneWith('concurrency 1 would have 1 job, not 4'))
    expect(ofReads('jobs: 4, steps: { concurrency: [4, 8] }')).toEqual([])
  })

  it('an integrity stage has no more writers than objects', () => {
    expect(ofStage('type: integrity, objects: 2, concurrency: 16')).toEqual(
      oneWith('only 2 of the 16 lanes will write'),
    )
    expect(ofStage('type: integrity, objects: 8, concurrency: 16')).toEqual([])
  })
})

describe('an entry that is due less than once', () => {
  const mix = 'workload: [{ op: get, path: "data/*", weight: 99 }, { op: stat, path: "data/*", weight: 1 }]'
  const rare = (advice: string): unknown[] =>
    oneWith(`stat is due less than once on each agent, so it may never be measured. Raise its weight, or ${advice}`)

  it('is found by a number of operations', () => {
    expect(ofStage(`type: hybrid, expected_tasks: 99, ${mix}`)).toEqual(rare('expected_tasks'))
    expect(ofStage(`type: hybrid, expected_tasks: 100, ${mix}`)).toEqual([])
  })

  it('is found by a fixed rate', () => {
    expect(ofStage(`type: execute, duration: 9s, io_rate: 10, ${mix}`)).toEqual(rare('the rate or the duration'))
    expect(ofStage(`type: execute, duration: 10s, io_rate: 10, ${mix}`)).toEqual([])
    expect(ofStage(`type: execute, duration: 1ms, ${mix}`)).toEqual([])
  })

  it('is found by a rate in bytes', () => {
    const puts = 'type: execute, io_rate: 1MiB/s, workload: [{ op: put, path: new/, size: 10MiB }]'
    expect(ofStage(`${puts}, duration: 5s`)).toEqual(oneWith('put is due less than once'))
    expect(ofStage(`${puts}, duration: 10s`)).toEqual([])
  })

  it('may be a lane group without a share of expected_tasks', () => {
    const groups = ['a', 'b', 'c'].map((name) => `{ op: stat, path: "data/*", name: ${name}, lane_group: ${name} }`)
    const withTasks = (count: number): string[] =>
      ofStage(`type: hybrid, expected_tasks: ${count}, workload: [${groups}]`)
    expect([withTasks(2), withTasks(3)]).toEqual([oneWith('stat (a) is due less than once'), []])
  })
})
