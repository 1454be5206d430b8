/** A prepare on object storage learns from listings what exists. */

import { expect, it } from 'vitest'
import { collectionsIn } from '../../../../src/work/objects/collections.ts'
import type { PrepareWork } from '../../../../src/work/types.ts'
import { agentOf, context, objectSet, prepare, runStage, tree } from '../../helpers.ts'
import { startBucket } from '../../stores/bucket.ts'

const size = { kind: 'uniform', min: 1, max: 20 } as const

/** Sizes by key. */
function objectsOf(work: PrepareWork, base: string, agents = context().agents): Map<string, number> {
  const objects = new Map<string, number>()
  for (const collection of agents.flatMap((agent) => collectionsIn(work, { agent }))) {
    for (let number = 0; number < collection.count; number++) {
      const uri = collection.bases[collection.baseOf(number)] + collection.pathOf(number)
      objects.set(uri.slice(base.length), collection.sizeOf(number))
    }
  }
  return objects
}

it.each([
  ['s3', 'concurrent'],
  ['az', 'isolated'],
  ['gs', 'coordinator'],
] as const)('puts only what is missing or has a wrong size (%s, %s)', async (service, sharing) => {
  const { bucket, base, newEngine } = await startBucket(service)
  const agents = ['a', 'b']
  const sets = [
    objectSet(`${base}flat/`, { count: 10_500, size }),
    objectSet(`${base}shards/`, { count: 500, size, prefixShards: 20 }),
    objectSet('', { count: 500, size, baseUris: ['x/', 'y/', 'z/'].map((dir) => base + dir) }),
  ]
  const trees = [tree(`${base}tree/`, { filesPerDir: 100, size, distribution: 'all' })]
  const work = prepare(sets, { trees, sharing, threads: 2, concurrency: 4, strategy: 'parallel' })

  const wanted = objectsOf(work, base, agents)
  for (const [at, [key, bytes]] of [...wanted].entries()) {
    if (at % 199 !== 0) bucket.add(key, at % 199 === 1 ? bytes + 1 : bytes)
  }
  const wrong = () => [...wanted].filter(([key, bytes]) => bucket.objects.get(key)?.length !== bytes)
  const needed = wrong().length

  let existed = 0
  for (const at of agents.keys()) existed += (await runStage(newEngine(), work, agentOf(agents, at))).objects.existed

  expect(wrong()).toEqual([])
  expect(bucket.asked.put).toBe(needed)
  expect(existed).toBe(wanted.size - needed)
  expect(bucket.asked.list + bucket.asked.look).toBeLessThan(50)
})

it.each(['refused', 'outdated', 'long'])('asks for each object if the listing is %s', async (listing) => {
  const { bucket, base, newEngine } = await startBucket()
  const work = prepare([objectSet(base, { count: 20, size, prefixShards: 4 })])
  const wanted = [...objectsOf(work, base)]

  for (const [key, bytes] of wanted.slice(5)) bucket.add(key, bytes)
  bucket.mayList = listing !== 'refused'
  if (listing === 'outdated') for (const [key, bytes] of wanted.slice(0, 5)) bucket.ghosts.set(key, bytes)
  if (listing === 'long') for (let at = 0; at < 10_000; at++) bucket.add(`00/film-${at}`, 1)

  expect(await runStage(newEngine(), work)).toMatchObject({ status: 'ok', objects: { created: 5, existed: 15 } })
  expect(bucket.asked.list).toBeLessThanOrEqual(3)
})
