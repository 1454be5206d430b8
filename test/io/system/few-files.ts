/**
 * Many lanes that read ranges of many files. Prints one line of JSON: the limit of open files, and for each stage its lanes,
 * operations and errors. Arguments: a folder, numbers of lanes.
 */

import process from 'node:process'
import { now, resolveContainment } from '../../../src/io/mod.ts'
import { openFilesMax } from '../../../src/io/system/open-files.ts'
import type { StageWork } from '../../../src/work/types.ts'
import { createTestEngine } from '../test-plan.ts'
import { context, objectSet, op, operations, prepare } from '../works.ts'

const [folder = '', ...lanes] = process.argv.slice(2)
const engine = createTestEngine(resolveContainment([folder], false))
const set = objectSet(`file://${folder}/data/`, { count: 1000, size: { kind: 'fixed', bytes: 8192 } })
const seen: unknown[] = []

async function run(work: StageWork): Promise<void> {
  const stage = await engine.arm(work, context({ sequence: seen.length + 1 }))
  const { stats, measuring } = await stage.run({ startAt: now(), signal: AbortSignal.timeout(50_000) })
  const sum = (key: 'count' | 'errors'): number => stats.reduce((total, one) => total + one[key], 0)
  seen.push({ lanes: measuring.lanes, count: sum('count'), errors: sum('errors') })
}

await run(prepare([set]))
for (const concurrency of lanes.map(Number)) {
  const gets = [op('get', `file://${folder}/data/*`, { rangeBytes: 4096 })]
  await run(operations(gets, 5000, { prepared: [set], concurrency }))
}
await engine.close()
process.stdout.write(`${JSON.stringify({ openFilesMax: openFilesMax(), seen })}\n`)
