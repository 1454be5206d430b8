import { expect, it } from 'vitest'
import { accelerators as findings } from '../../../src/criteria/kinds/accelerators/findings.ts'
import { stepLoadOf, stepRateOf } from '../../../src/results/mod.ts'
import { weightedShare } from '../../../src/work/objects/shares.ts'
import { countOf } from '../../io/helpers.ts'
import { startS3 } from '../../io/stores/s3-servers.ts'
import { planOf, startAgents } from '../agents.ts'

const AGENTS = 'agents: [{ id: a }, { id: b }, { id: c, accelerators: 2 }]'
const TRAIN = 'type: execute, epochs: 2, workload: [{ op: get }], pace: { batch: 1, compute: 1ms, accelerators: 4 }'

async function startTraining(prepare = '') {
  const { base, bucket } = await startS3()
  for (let number = 0; number < 60; number++) bucket.add(`prepared-${String(number).padStart(8, '0')}.dat`, 1)
  return { bucket, next: startAgents(planOf(base, [TRAIN], prepare, AGENTS), ['a', 'b', 'c']) }
}

it.each([
  ['prepared', 'prepare: { ensure_objects: [{ count: 60, size: 1 }] }'],
  ['listed', ''],
])('each accelerator gets the same share of %s samples, also after an agent is lost', async (_, prepare) => {
  const { bucket, next } = await startTraining(prepare)
  const epochs = [
    { members: ['a', 'b', 'c'], count: 10, shares: [24, 24, 12] },
    { members: ['a', 'c'], count: 6, shares: [40, 20] },
  ]
  for (const { members, count, shares } of epochs) {
    const { results, accelerators } = await next(members)
    const keys = bucket.transfers().map(({ name }) => name)
    bucket.log.length = 0
    expect([keys.length, new Set(keys).size, accelerators?.count]).toEqual([60, 60, count])
    expect(results.map((result) => countOf(result, 'get').count)).toEqual(shares)
  }
})

it('each accelerator counts the same, in the results and for the end of a curve', async () => {
  const { next } = await startTraining()
  const agents = (await next()).results.map((result, at) => {
    const own = result.accelerators ?? expect.fail()
    return { agent: `${at}`, result: { ...result, accelerators: { ...own, busy: own.count === 2 ? 0.6 : 1 } } }
  })
  expect(findings.join(agents).accelerators).toMatchObject({ busy: expect.closeTo(0.92), isFed: true })
  expect(stepRateOf(agents.flatMap(({ result }) => stepLoadOf(result) ?? []))?.busy).toBeCloseTo(0.92)
})

it('many small sets are shared like one large set', () => {
  const countsOf = (agent: number) => [0, 2, 4].map((before) => weightedShare([3, 2, 1], agent, before, 2).count)
  expect([0, 1, 2].map((agent) => countsOf(agent).join())).toEqual(['2,1,0', '0,1,1', '0,0,1'])
})
