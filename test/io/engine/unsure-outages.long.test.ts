/** The engine reports failures that are too few for an outage, but may be one. */

import { expect, it } from 'vitest'
import { op, operations, runStage } from '../helpers.ts'
import { engineOfEachTest, sendError, startScript } from '../stores/s3-servers.ts'

const engine = engineOfEachTest()

it.each([
  { oneIn: 4, ops: ['put'] },
  { oneIn: 15, ops: ['put'] },
  { oneIn: 30, ops: [] },
])('one failure in $oneIn slow puts leaves a doubt about $ops', async ({ oneIn, ops }) => {
  const script = await startScript((_, response, count) => {
    const answer = () => (count % oneIn === 1 ? sendError(response, 403, 'AccessDenied') : response.end())
    setTimeout(answer, 100)
  })
  const { diagnostics = [] } = await runStage(engine, operations([op('put', script.base)], 32, { concurrency: 1 }))

  expect(diagnostics.filter(({ code }) => code === 'OUTAGE_UNSURE').map(({ values }) => values.op)).toEqual(ops)
})
