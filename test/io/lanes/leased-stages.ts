/** node leased-stages.ts FOLDER: runs a prepare and two loads whose lease ends in their middle, and prints what they did as JSON. */

import process from 'node:process'
import { Lease, now, resolveContainment, sleep } from '../../../src/io/mod.ts'
import type { StageResult, StageWork } from '../../../src/work/types.ts'
import { createTestEngine } from '../test-plan.ts'
import { context, objectSet, op, operations, prepare } from '../works.ts'

export interface Held {
  /** Operations when the lanes had come to rest, a second later, and after the renewal. */
  readonly counts: readonly [number, number, number]
  readonly result: StageResult
}

const [folder = ''] = process.argv.slice(2)
const lease = new Lease()
const engine = createTestEngine(resolveContainment([folder], false), { lease })

async function held(work: StageWork, sequence: number): Promise<Held> {
  const stop = new AbortController()
  let ops = 0
  const stage = await engine.arm(work, context({ sequence }))
  const onProgress = (progress: { ops: number }): void => {
    ops = progress.ops
  }
  const ended = stage.run({ startAt: now(), signal: stop.signal, onProgress })
  while (ops === 0) await sleep(20)

  lease.renew(now())
  await sleep(1500)
  const atRest = ops
  await sleep(1000)
  const later = ops

  lease.renew(Number.POSITIVE_INFINITY)
  while (ops === later) await sleep(20)
  stop.abort()
  return { counts: [atRest, later, ops], result: await ended }
}

const base = `direct://${folder}/data/`
const prepared = [objectSet(base, { count: 4, size: { kind: 'fixed', bytes: 65_536 } })]
await (await engine.arm(prepare(prepared), context())).run({ startAt: now(), signal: new AbortController().signal })

// Direct blocks share a ring, and stats have a thread for each lane.
const loads = (['read', 'stat'] as const).map((name) =>
  operations([op(name, `${base}*`)], 1e9, { prepared, concurrency: 4 }),
)
const many = prepare([objectSet(`direct://${folder}/many/`, { count: 1e7 })], { concurrency: 1 })
const all: Held[] = []
for (const work of [...loads, many]) all.push(await held(work, 2 + all.length))

await engine.close()
process.stdout.write(JSON.stringify(all))
