/** Steps over the size of objects, against the log of a server and on files. */

import { readdirSync } from 'node:fs'
import { expect, it } from 'vitest'
import { countOf, isData, tempFolder } from '../../io/helpers.ts'
import { startS3 } from '../../io/stores/s3-servers.ts'
import { planOf, startAgents } from '../agents.ts'

const GET = '{ op: get, path: "data/*" }'
const SET = 'ensure_objects: [{ base_uri: data/, count: 4, size: 7 }]'

it('each step gets and puts objects of its size, and a later stage reads the set as it is written', async () => {
  const { base, bucket } = await startS3()
  const mix = `workload: [${GET}, { op: stat, path: "data/prepared-0*.dat" }, { op: put, path: new/ }]`
  const stages = [
    `type: prepare, ${SET}`,
    `type: hybrid, expected_tasks: 30, ${mix}, steps: { size: [1KB, 5KB] }`,
    `type: execute, epochs: 1, workload: [${GET}]`,
  ]
  const next = startAgents(planOf(base, stages), ['a', 'b'])
  const seenInNext = async (): Promise<string[]> => {
    bucket.log.length = 0
    await next()
    return [
      ...new Set(bucket.transfers().map(({ op, name, size }) => `${op} ${name.replace(/[^/]*$/, '')} ${size}`)),
    ].sort()
  }

  expect(await seenInNext()).toEqual(['put data/ 7', 'put data/size-1KB/ 1000', 'put data/size-5KB/ 5000'])
  expect(bucket.names().filter(isData)).toHaveLength(12)
  expect(await seenInNext()).toEqual(['get data/size-1KB/ 1000', 'put new/ 1000', 'stat data/size-1KB/ 0'])
  expect(await seenInNext()).toEqual(['get data/size-5KB/ 5000', 'put new/ 5000', 'stat data/size-5KB/ 0'])
  expect(await seenInNext()).toEqual(['get data/ 7'])
})

it('only steps above part_size upload in parts', async () => {
  const { base, bucket } = await startS3()
  const keys =
    'type: hybrid, expected_tasks: 1, workload: [{ op: put, part_size: 5MiB }], steps: { size: [1MiB, 6MiB] }'
  const next = startAgents(planOf(base, [keys]), ['a'])
  await next()
  await next()
  expect(
    bucket
      .transfers()
      .map(({ op, size }) => `${op} ${size / 2 ** 20}`)
      .sort(),
  ).toEqual(['part 1', 'part 5', 'put 1'])
})

it.each([
  ['shards', 'key_prefix_shards: 2', ''],
  ['a tree', 'directory_structure: { width: 2, depth: 1, files_per_dir: 2 }', ''],
  ['objects of each agent', '', 'tree_creation_mode: isolated'],
])('with %s, reads verify and the cleanup leaves nothing', async (_, more, distributed) => {
  const folder = tempFolder()
  const stages = [
    `type: prepare, ${SET}, ${more}`,
    `type: execute, epochs: 1, workload: [${GET}], steps: { size: [1KB, 5KB] }`,
    'type: cleanup',
  ]
  const next = startAgents(planOf(`file://${folder}/`, stages, 'verify: true', distributed), ['a'])
  const inData = (): string[] => readdirSync(`${folder}/data`).filter((name) => !name.startsWith('.paceline-'))

  await next()
  expect(inData()).toEqual(['size-1KB', 'size-5KB'])
  for (const bytes of [4000, 20_000]) {
    const [result = expect.fail()] = (await next()).results
    expect([result.verified, countOf(result, 'get').errors]).toEqual([{ reads: 4, bytes }, 0])
  }
  await next()
  expect(inData()).toEqual([])
})
