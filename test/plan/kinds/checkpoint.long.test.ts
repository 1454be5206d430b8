import { rmSync, statSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { describePlan, parsePlan, renderPlanDescription } from '../../../src/plan/mod.ts'
import { countOf, dataIn, tempFolder } from '../../io/helpers.ts'
import { startScript } from '../../io/stores/s3-servers.ts'
import { planOf, startAgents } from '../agents.ts'

const NAMES = ['a', 'b', 'c']

function onFiles(keys: string, distributed = '') {
  const root = tempFolder()
  const plan = planOf(`file://${root}/`, [`type: checkpoint, ${keys}`, 'type: cleanup'], 'verify: true', distributed)
  const folder = `${root}/checkpoints`
  return { folder, files: () => dataIn(folder).map((name) => `${folder}/${name}`), next: startAgents(plan, NAMES) }
}

it('knows the size of llama3-8b, and checks the space for all checkpoints', () => {
  const plan = parsePlan(
    planOf('file:///x/', ['type: validation', 'name: save, type: checkpoint, model: llama3-8b, count: 2']),
  )
  expect(plan.stages.map(({ name }) => name)).toEqual(['validation', 'save-1', 'save-2', 'save-read-1', 'save-read-2'])
  expect(renderPlanDescription(describePlan(plan))).toContain('writes 104.70 GiB by 8 ranks, 2 checkpoints')
  expect(plan.stages[0]?.workFor('a')).toMatchObject({ bytesNeeded: 2 * 112_423_657_472 })
})

it('waits for slow ranks, unless the plan sets a time', () => {
  const isUntimed = (keys: string) =>
    parsePlan(planOf('null://x/', [`type: checkpoint, size: 1, ${keys}`])).stages[0]?.spec.barrier.untimed
  expect(isUntimed('barrier: { type: majority }')).toBe(true)
  expect(isUntimed('barrier: { straggler_grace: 1s }')).toBeUndefined()
})

it.each([
  ['ranks: 2', 'needs a model or a size'],
  ['model: llama3-8b, size: 1GiB', "can't be combined with model"],
  ['model: llama', 'llama3-8b'],
  ['size: 1, path: "a/*"', 'without wildcards'],
])('refuses a checkpoint with %s', (keys, message) => {
  expect(() => parsePlan(planOf('null://x/', [`type: checkpoint, ${keys}`]))).toThrow(message)
})

it('writes and reads each part once, keeps the interval, and cleans up only its own', async () => {
  const { folder, files, next } = onFiles('size: 1000003, ranks: 5, count: 2, every: 300ms')
  const stages = [await next(), await next(), await next(), await next()]
  const whole = { parts: 5, ranks: 5, bytes: 1_000_003, isComplete: true }
  expect(stages.map(({ checkpoint }) => checkpoint)).toMatchObject(
    ['put', 'put', 'get', 'get'].map((op) => ({ op, ...whole })),
  )
  expect(stages[0]?.results.map(({ measuring }) => [measuring.lanes, measuring.laneOpsMax])).toEqual([
    [2, 1],
    [2, 1],
    [1, 1],
  ])
  expect(stages[1]?.results[0]?.startedAt).toBeGreaterThan((stages[0]?.startAt ?? 0) + 299)
  expect(files().reduce((sum, file) => sum + statSync(file).size, 0)).toBe(2_000_006)
  writeFileSync(`${folder}/foreign`, '')
  await next()
  expect(dataIn(folder)).toEqual(['foreign'])
})

it.each([
  ['another agent', '', [0, 1, 0]],
  ['its writer if hosts share no storage', 'shared_filesystem: false', [1, 0, 0]],
])('a part is read by %s', async (_, distributed, errors) => {
  const { files, next } = onFiles('size: 4KiB, ranks: 1', distributed)
  expect((await next()).checkpoint?.slowest).toEqual({ rank: 0, agent: 'a' })
  for (const file of files()) rmSync(file)
  const { results, checkpoint } = await next()
  expect(results.map((result) => countOf(result, 'get').errors)).toEqual(errors)
  expect(results.map(({ status }) => Number(status === 'failed'))).toEqual(errors)
  expect(checkpoint).toMatchObject({ parts: 0, isComplete: false })
})

it('reads the parts that a lost agent had saved, and no others of it', async () => {
  const { files, next } = onFiles('size: 6KiB, ranks: 6, count: 3')
  await next()
  await next()
  const parts = []
  for (let stage = 0; stage < 5; stage++) parts.push((await next(['a', 'c'])).checkpoint?.parts)
  expect(parts).toEqual([6, 6, 4, 6, undefined])
  expect(files()).toEqual([])
})

it('a cancellation ends the pause between two checkpoints', async () => {
  const { next } = onFiles('size: 3KiB, count: 2, every: 1h')
  await next()
  const { results } = await next(NAMES, AbortSignal.timeout(200))
  expect(results.map(({ code }) => code)).toEqual(Array(3).fill('CANCELLED'))
})

it('starts all ranks together, and names the slowest', async () => {
  const waiting: (() => void)[] = []
  const server = await startScript((request, response, count) => {
    waiting.push(() => setTimeout(() => response.end(), request.url?.endsWith('rank-4') ? 2000 : 0))
    if (count === 6) for (const answer of waiting) answer()
  })
  const { checkpoint } = await startAgents(planOf(server.base, ['type: checkpoint, size: 6KiB, ranks: 6']), NAMES)()
  expect(checkpoint?.slowest).toEqual({ rank: 4, agent: 'b' })
  expect(checkpoint?.seconds).toBeGreaterThan(1.9)
})
