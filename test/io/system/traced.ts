/** Reads 300 ranges of the files in a folder, or puts files into it, with one lane. Arguments: the folder, `get` or `put`. */

import process from 'node:process'
import { now, resolveContainment } from '../../../src/io/mod.ts'
import { createTestEngine } from '../test-plan.ts'
import { context, op, operations } from '../works.ts'

const [folder = '', name] = process.argv.slice(2)
const base = `file://${folder}/`
const gets = operations([op('get', `${base}*`, { rangeBytes: 4096 })], 300, { concurrency: 1 })
// Only the second kind waits for the disk.
const puts = [op('put', `${base}cached/`), op('put', `${base}synced/`, { syncs: true })]
const engine = createTestEngine(resolveContainment([folder], false))
const stage = await engine.arm(name === 'get' ? gets : operations(puts, 20, { concurrency: 1 }), context())
await stage.run({ startAt: now(), signal: AbortSignal.timeout(50_000) })
await engine.close()
