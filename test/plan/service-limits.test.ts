/** What plans say about the limits of services, and about storage that agents reach in different ways. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'

const put = { op: 'put', size: 1 }
const parse = (keys: object) => parsePlan(JSON.stringify({ workload: [put], ...keys }))
const copying = (size: string) => ({
  prepare: { ensure_objects: [{ count: 1, size }] },
  workload: [{ op: 'copy', path: '*' }],
})

it.each([
  ['s3://bucket/', { create_bucket: true, versioning: true }, '15 minutes'],
  ['s3://bucket/', copying('6GiB'), 'at most 5 GB'],
  ['s3://bucket/', copying('1GiB'), null],
  ['s3://name--usw2-az1--x-s3/a/', {}, 'need sessions'],
  ['gs://bucket/', { workload: [{ ...put, versions: 5 }] }, 'one write per second'],
  ['s3://bucket/', { workload: [{ ...put, versions: 5 }] }, null],
  ['gs://bucket/', { part_size: '256KiB' }, null],
])('%s with %j has the note: %s', (target, keys, words) => {
  const notes = parse({ target, ...keys }).notices.map(({ message }) => message)
  expect(notes).toEqual(words === null ? [] : [expect.stringContaining(words)])
})

it.each([
  ['gs://bucket/', '100KiB', '256KiB'],
  ['s3://bucket/', '1MiB', '5MiB'],
])('%s takes no parts of %s', (target, part_size, least) => {
  expect(() => parse({ target, part_size })).toThrow(`must be at least ${least}`)
})

it.each([
  [true, undefined],
  [undefined, ['a']],
])(
  'with shared_filesystem: %s, agents with mount points of their own share objects with %j',
  (shared_filesystem, sharers) => {
    const agents = ['a', 'b'].map((id) => ({ id, target_override: `file:///${id}/` }))
    const plan = parse({
      prepare: { ensure_objects: [{ count: 6, size: 1 }] },
      distributed: { shared_filesystem, agents },
    })
    const work = plan.stages[1]?.workFor('a', ['a', 'b'])
    expect(work?.type === 'prepare' && work.objects.map((set) => set.sharers)).toEqual([sharers])
  },
)
