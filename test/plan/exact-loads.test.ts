/** Ranges of endpoints, the block size of whole files, and the time limit of epochs. */

import { expect, it } from 'vitest'
import { parsePlan, withAgents } from '../../src/plan/mod.ts'

const GET = 'workload: [{ op: get, path: "data/*" }]'
const endpointsOf = (...list: string[]) =>
  parsePlan(`multi_endpoint: { endpoints: ${JSON.stringify(list)} }\n${GET}`).targetsFor('a')
const notesOf = (yaml: string): string =>
  withAgents(parsePlan(yaml), ['a'])
    .notices.map(({ message }) => message)
    .join('\n')

it.each([
  [['s3://gw[09-10]:9000/bucket/'], ['s3://gw09:9000/bucket/', 's3://gw10:9000/bucket/']],
  [['s3://[fd00::{1...2}]:9000/bucket/'], ['s3://[fd00::1]:9000/bucket/', 's3://[fd00::2]:9000/bucket/']],
  [
    ['/mnt/m[1-2]', '/mnt/disk[7]'],
    ['direct:///mnt/m1/', 'direct:///mnt/m2/', 'direct:///mnt/disk[7]/'],
  ],
])('the endpoints %j are %j', (written, meant) => {
  expect(endpointsOf(...written)).toEqual(meant)
})

it.each([
  ['gw[1-999999999]', 'more than 256'],
  ['r[1-20]n{1...20}', 'more than 256'],
  ['gw[4-1]', 'not a rising range'],
  ['gw[a-d]', 'has no range'],
])('refuses the gateways %s', (host, words) => {
  expect(() => endpointsOf(`s3://${host}:9000/bucket/`)).toThrow(words)
})

it('a range in the target is refused', () => {
  expect(() => parsePlan(`target: s3://gw[1-4]:9000/bucket/\n${GET}`)).toThrow('multi_endpoint.endpoints')
})

it('steps over block_size only change the puts that name it', () => {
  const plan =
    'target: /mnt/x\nsteps: { block_size: [8KiB] }\nworkload: [{ op: put, size: 1MiB, block_size: 4KiB }, { op: put, size: 1MiB }]'

  expect(parsePlan(plan).stages[1]?.workFor('a')).toMatchObject({
    ops: [{ callBytes: 8192 }, expect.not.objectContaining({ callBytes: 8192 })],
  })
  expect(notesOf('target: s3://bucket/\nworkload: [{ op: put, size: 1MiB, block_size: 4KiB }]')).toContain('part_size')
})

it('max_duration limits an epoch, which then may leave holes', () => {
  const stages = `target: /mnt/x\nstages:
    - { type: prepare, ensure_objects: [{ base_uri: data/, count: 1, fill: none }] }
    - { name: w, type: execute, epochs: 1, max_duration: 5s, workload: [{ op: write, path: "data/*", pattern: sequential }] }
    - { name: r, type: execute, epochs: 1, workload: [{ op: read, path: "data/*" }] }`

  expect(parsePlan(`target: /mnt/x\nepochs: 1\nmax_duration: 5s\n${GET}`).stages[1]?.workFor('a')).toMatchObject({
    isEpoch: true,
    durationMs: 5000,
  })
  expect(notesOf(stages)).toContain('blocks: written')
  expect(() => parsePlan(stages.replace('epochs: 1, max', 'max'))).toThrow('needs epochs')
})

it('a block size of 64k is 64KiB, and keeps direct I/O', () => {
  const plan =
    'target: /mnt/x\nprepare: { ensure_objects: [{ count: 1, size: 1g }] }\nworkload: [{ op: read }]\nsteps: { block_size: [64k] }'

  const work = parsePlan(plan).stages.at(-1)?.workFor('a')
  expect(work).toMatchObject({ ops: [{ blockBytes: 65_536, uris: [expect.stringMatching(/^direct:/)] }] })
})
