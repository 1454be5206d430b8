/** `concurrency` of one op limits it within the lanes of the stage, as in sai3-bench. */

import { describe, expect, it } from 'vitest'
import { allowing, countOf, MANY_LANES, op, operations, runStage, startEngine, tempFolder } from '../../helpers.ts'
import { engineOfEachTest, startScript } from '../../stores/s3-servers.ts'

describe('an op with a concurrency of its own', () => {
  it.each([2, MANY_LANES])('keeps its weight among %i lanes', async (concurrency) => {
    const engine = startEngine(allowing(tempFolder()))
    const ops = [op('put', 'null://x/', { weight: 60, concurrency: 1 }), op('stat', 'null://x/', { weight: 40 })]
    const result = await runStage(engine, operations(ops, 20_000, { concurrency }))
    expect(result).toMatchObject({ status: 'ok', errorSamples: [] })
    const [puts, stats] = [countOf(result, 'put').count, countOf(result, 'stat').count]
    expect(puts + stats).toBeGreaterThan(19_000)
    expect(puts / (puts + stats)).toBeGreaterThan(0.57)
    expect(puts / (puts + stats)).toBeLessThan(0.63)
  })

  const engine = engineOfEachTest()

  it('never has more requests in progress', async () => {
    const [now, most] = [new Map<string, number>(), new Map<string, number>()]
    const script = await startScript((request, response) => {
      const { method = '' } = request
      const count = (now.get(method) ?? 0) + 1
      now.set(method, count)
      most.set(method, Math.max(most.get(method) ?? 0, count))
      request.resume()
      setTimeout(() => {
        now.set(method, (now.get(method) ?? 0) - 1)
        response.writeHead(200, { etag: '"e"' }).end()
      }, 5)
    })
    const result = await runStage(
      engine,
      operations([op('put', script.base, { concurrency: 2 })], 200, { concurrency: 8 }),
    )
    expect(countOf(result, 'put')).toMatchObject({ count: 200, errors: 0 })
    expect(most.get('PUT')).toBe(2)
  })
})
