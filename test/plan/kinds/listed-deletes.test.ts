/** Object storage answers a second delete of an object like the first, so no two agents may get the same name. */

import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parsePlan } from '../../../src/plan/mod.ts'
import { agentOf, allowing, countOf, runStage, startEngine, startEngines, tempFolder } from '../../io/helpers.ts'
import { planOf } from '../agents.ts'

it('agents divide the objects that they list in the same place, and not those in a place of their own', async () => {
  const root = tempFolder()
  for (const place of ['shared', 'own']) {
    mkdirSync(`${root}/${place}`)
    for (let at = 0; at < 40; at++) writeFileSync(`${root}/${place}/f${at}`, '')
  }
  const stage = 'type: hybrid, expected_tasks: 100, concurrency: 1, workload: [{ op: delete, path: "f*" }]'
  const agents = `agents: [{ id: a }, { id: b }, { id: c, target_override: "file://${root}/own/" }]`
  const [planned] = parsePlan(planOf(`file://${root}/shared/`, [stage], '', agents)).stages
  const names = ['a', 'b', 'c']

  const { signal } = new AbortController()
  const arming = startEngines(allowing(root), names).map(async (engine, at) => {
    const armed = await engine.arm(planned?.workFor(names[at] ?? '', names) ?? expect.unreachable(), agentOf(names, at))
    await armed.finishArming({ signal })
    return armed
  })
  // Agents wait until all have listed.
  const counts = []
  for (const armed of await Promise.all(arming)) {
    counts.push(countOf(await armed.run({ startAt: 0, signal }), 'delete').count)
  }
  expect(counts.map((count) => count > 0 && count < 40)).toEqual([true, true, false])
  expect([...readdirSync(`${root}/shared`), ...readdirSync(`${root}/own`)]).toEqual([])
})

it('deletes with overlapping paths take each listed object once', async () => {
  const root = tempFolder()
  for (let at = 0; at < 40; at++) writeFileSync(`${root}/f${at}`, '')
  const workload = '[{ op: delete, path: "f*" }, { op: delete, path: "f1*" }]'
  const stage = `type: hybrid, expected_tasks: 100, concurrency: 1, workload: ${workload}`
  const [planned] = parsePlan(planOf(`file://${root}/`, [stage])).stages

  const work = planned?.workFor('a', ['a']) ?? expect.unreachable()
  const result = await runStage(startEngine(allowing(root)), work, agentOf(['a'], 0))
  expect(countOf(result, 'delete')).toMatchObject({ count: 40, errors: 0 })
  expect(readdirSync(root)).toEqual([])
})
