/**
 * Runs a whole plan on any runtime, and prints one line of JSON. Arguments: a base URI to fill; for files also the URI of a link
 * to a folder that isn't allowed.
 */

import process from 'node:process'
import { now, resolveContainment } from '../../../src/io/mod.ts'
import { decodeResult, encodeResult } from '../../../src/work/results/result-codec.ts'
import type { StageWork } from '../../../src/work/types.ts'
import { createTestEngine } from '../test-plan.ts'
import { cleanup, context, MANY_LANES, objectSet, op, operations, prepare, validation } from '../works.ts'

const [base, link] = process.argv.slice(2)
if (base === undefined) throw new Error('Usage: smoke.ts BASE-URI [LINK-URI]')

/** Enough for each op to have its turn, however slow the machine is. */
const OPERATIONS = 200

const allowed = link === undefined ? base : base.slice(0, base.lastIndexOf('/', base.length - 2))
const engine = createTestEngine(resolveContainment([allowed], false))
const set = objectSet(base, { count: 50, size: { kind: 'fixed', bytes: 5000 } })
const seen: Record<string, unknown> = {}
let sequence = 0

async function run(name: string, work: StageWork): Promise<void> {
  sequence++
  const stage = await engine.arm(work, context({ run: 'smoke', stage: name, sequence }))
  const result = await stage.run({ startAt: now() + 5, signal: new AbortController().signal })
  const wire = decodeResult(encodeResult(result))
  const errors = wire.errorSamples.map(({ message }) => message)
  const done = wire.stats.filter(({ count }) => count > 0).map((stats) => stats.op)
  seen[name] = { status: wire.status, code: wire.code, reason: wire.reason, errors, done: [...new Set(done)] }
}

const work = { prepared: [set], verify: true }
await run('validation', validation(base, true, 1000))
await run('prepare', prepare([set]))
const size = { kind: 'fixed', bytes: 9000 } as const
const ops = [op('get', `${base}*`), op('put', base, { size }), op('stat', base), op('list', base)]
await run('mixed', operations(ops, OPERATIONS, work))
await run('ranged', operations([op('get', `${base}prepared-*`, { rangeBytes: 4096 })], OPERATIONS, work))
const many = { ...work, concurrency: MANY_LANES }
await run('many lanes', operations(ops, OPERATIONS, many))
await run('many lanes, ranged', operations([op('get', `${base}prepared-*`, { rangeBytes: 4096 })], OPERATIONS, many))
await run('listed', operations([op('get', `${base}obj_*`)], OPERATIONS, { verify: true }))
if (link !== undefined) {
  const direct = base.replace('file:', 'direct:')
  const directSet = { ...set, baseUris: [direct] }
  await run('direct', operations([op('get', `${direct}prepared-*`)], OPERATIONS, { ...work, prepared: [directSet] }))
  await run('escape', prepare([{ ...set, baseUris: [link] }]))
}
await run('cleanup', cleanup([set], { putUris: [base], mode: 'strict' }))
await engine.close()
process.stdout.write(`${JSON.stringify(seen)}\n`)
