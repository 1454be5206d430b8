/** The released option `ledgers` of an engine, and the members of a result folder about them. */

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { openResults, parsePlan } from '../../src/cli/mod.ts'
import { createEngine, now } from '../../src/io/public.ts'
import type { Ledger } from '../../src/work/kinds/integrity/data.ts'
import { allowing, context, tempFolder } from '../io/helpers.ts'
import { ledgerOf } from '../io/kinds/integrity/sample-ledger.ts'
import { madeUpRun } from '../results/samples.ts'

it('an engine sends and hears ledgers through the option', async () => {
  const folder = tempFolder()
  const stage = '{ name: s, order: 1, type: integrity, duration: 300ms, objects: 2, size: 4KiB, sync: false }'
  const works = parsePlan(`target: file://${folder}/\ndistributed: { stages: [${stage}] }`)
    .stages.map((one) => one.workFor('a'))
    .filter(({ type }) => type === 'integrity')
  const told: Ledger[] = []
  const listeners = new Set<(ledger: Ledger) => void>()
  const listen = (hear: (ledger: Ledger) => void) => {
    listeners.add(hear)
    return () => void listeners.delete(hear)
  }
  const engine = createEngine(allowing(folder), { ledgers: { id: 'plan', tell: (one) => told.push(one), listen } })
  const results = []
  for (const [at, work] of works.entries()) {
    // Agent b is lost after the load.
    const agents = at === 0 ? ['a', 'b'] : ['a']
    const armed = await engine.arm(work, context({ sequence: at + 1, agent: 'a', agents }))
    results.push(await armed.run({ startAt: now(), signal: new AbortController().signal }))
    for (const hear of listeners) hear({ ...ledgerOf('b', 1, told[0]?.run), at: 1234 })
  }
  await engine.close()
  expect(listeners.size).toBe(0)
  expect(told.at(-1)).toMatchObject({ writer: 'a', isFinal: true })
  expect(results[1]?.audit).toMatchObject([
    { writer: 'a', acknowledged: told.at(-1)?.acknowledged, found: { lost: 0, unchecked: 0 } },
    { writer: 'b', heardUntil: 1234 },
  ])
})

it('a result folder has addLedger and saveFailover', async () => {
  const { start } = madeUpRun({
    agents: ['a'],
    stages: [{ name: 'read', leader: 'a', term: 1, works: { a: { seconds: 1 } } }],
  })
  const folder = await openResults({ out: tempFolder(), runId: 'r', start })
  folder.addLedger(ledgerOf('a', 1))
  await folder.saveFailover()
  const saved = JSON.parse(readFileSync(path.join(folder.dir, 'failover.json'), 'utf8'))
  expect(saved).toEqual({ ledgers: [ledgerOf('a', 1)], actions: [] })
})
