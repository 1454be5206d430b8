/** node stopped-put.ts FOLDER: stops a prepare within its put, with and without a lease, and prints the number of files that each leaves. */

import { mkdirSync, readdirSync } from 'node:fs'
import process from 'node:process'
import { Lease, now, resolveContainment, sleep } from '../../../src/io/mod.ts'
import { createTestEngine } from '../test-plan.ts'
import { context, objectSet, prepare } from '../works.ts'

async function filesLeftIn(folder: string, leaseEnd: number): Promise<number> {
  mkdirSync(folder)
  const files = (): number => readdirSync(folder).filter((name) => name.endsWith('.dat')).length
  const lease = new Lease()
  const engine = createTestEngine(resolveContainment([folder], false), { lease })
  const set = objectSet(`file://${folder}/`, { count: 1, size: { kind: 'fixed', bytes: 2 ** 31 } })
  const stage = await engine.arm(prepare([set], { concurrency: 1 }), context())

  const stop = new AbortController()
  const ended = stage.run({ startAt: now(), signal: stop.signal })
  while (files() === 0) await sleep(1)
  lease.renew(leaseEnd)
  await sleep(5)
  stop.abort()

  await ended
  await engine.close()
  return files()
}

const [root = ''] = process.argv.slice(2)
const leased = await filesLeftIn(`${root}/leased`, Number.POSITIVE_INFINITY)
const lapsed = await filesLeftIn(`${root}/lapsed`, 0)
process.stdout.write(JSON.stringify({ leased, lapsed }))
