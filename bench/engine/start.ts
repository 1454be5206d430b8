/** Prints how long the engine takes from the order to set up a stage until its last lane could begin. Argument: the number of lanes. */

import process from 'node:process'
import { now, resolveContainment } from '../../src/io/mod.ts'
import { createTestEngine } from '../../test/io/test-plan.ts'
import { context, execute, objectSet, op } from '../../test/io/works.ts'
import { median } from '../statistics.ts'
import type { Figures } from './figures.ts'

/** Stages of which the median counts. Their time is over when they start, so that lanes do nothing but begin. */
const STARTS = 9
const BASE = 'null://bench/'

const settings = { prepared: [objectSet(BASE)], concurrency: Number(process.argv[2]), durationMs: 0 }
const work = execute([op('read', `${BASE}*`)], settings)
const engine = createTestEngine(resolveContainment(['null://'], false))
const times: number[] = []
const before = process.cpuUsage()
for (let sequence = 0; sequence < STARTS; sequence++) {
  const from = now()
  const stage = await engine.arm(work, context({ sequence }))
  const { endedAt, status, reason } = await stage.run({ startAt: now(), signal: AbortSignal.timeout(60_000) })
  if (status !== 'ok') throw new Error(reason)
  times.push(endedAt - from)
}
const { user, system } = process.cpuUsage(before)
await engine.close()
const figures: Figures = { ops: 1, bytes: 0, seconds: median(times) / 1000, cpuUsPerOp: (user + system) / STARTS }
process.stdout.write(`${JSON.stringify(figures)}\n`)
