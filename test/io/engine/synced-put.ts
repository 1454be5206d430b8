/** node synced-put.ts BASE-URI: runs one put with a sync, and prints its error messages as JSON. */

import process from 'node:process'
import { now, resolveContainment } from '../../../src/io/mod.ts'
import { createTestEngine } from '../test-plan.ts'
import { context, op, operations } from '../works.ts'

const [base = ''] = process.argv.slice(2)
const engine = createTestEngine(resolveContainment([base], false))
const work = operations([op('put', base, { syncs: true })], 1)
const stage = await engine.arm(work, context({ run: 'synced', stage: 'put', sequence: 1 }))
const result = await stage.run({ startAt: now() + 5, signal: new AbortController().signal })
await engine.close()
process.stdout.write(`${JSON.stringify(result.errorSamples.map(({ message }) => message))}\n`)
