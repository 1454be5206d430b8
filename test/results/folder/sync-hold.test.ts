/** The result folder of a plan that a command has made isn't synced in short measurements, and survives a power cut all the same. */

import { readdirSync, readFileSync, statSync, truncateSync } from 'node:fs'
import { expect, it } from 'vitest'
import { outlineIn } from '../../../src/results/folder/plan-outline.ts'
import { SyncHold } from '../../../src/results/folder/sync-hold.ts'
import type { OpenFolder } from '../../../src/results/folder/types.ts'
import { DeferredFolder, openResults, rebuildResults } from '../../../src/results/mod.ts'
import { tempFolder } from '../../io/helpers.ts'
import { gets, planOf, sketchOf } from '../runs.ts'

const made = sketchOf(planOf('name: first, type: execute', 'name: second, type: execute'), [gets(10), gets(20)])
const note = JSON.stringify({ origin: { version: '1.0.0', isGenerated: true } })
const start = { ...made.start, spec: { ...made.start.spec, note } }

async function written(open: typeof openResults): Promise<OpenFolder> {
  const folder = await open({
    out: tempFolder(),
    runId: 'run',
    start,
    outline: outlineIn(start.spec.yaml, start.members),
  })
  for (const decision of [start, ...made.decisions.slice(1)]) {
    folder.observe({ by: 'a', at: decision.sequence, event: 'leader.elected', name: 'a', term: 2, reason: '' })
    await folder.recordDecision(decision, { unilateral: false, waitedMs: 0 })
  }
  return folder
}

it.each([
  ['the first minute', 2, 59, 0.1, 0, true],
  ['the second minute', 2, 61, 0.1, 0, false],
  ['the first minute after a warm-up', 2, 89, 0.1, 30, true],
  ['the last seconds', 2, 595, 595 / 600, 0, true],
  ['a load without a known end', 2, 61, null, 0, false],
  ['late news of the stage before', 1, 61, 0.1, 0, true],
])('decides about syncs for %s', (_, sequence, seconds, done, warmupSeconds, isOn) => {
  const hold = new SyncHold()
  hold.decided(1)
  hold.progressed(sequence, { seconds, done }, warmupSeconds)
  expect(hold.isOn).toBe(isOn)

  hold.decided(2)
  expect(hold.isOn).toBe(true)
})

it('a deferred folder ends with the same files as any other', async () => {
  const filesOf = async (folder: OpenFolder): Promise<string[][]> => {
    await folder.finish({ status: 'completed', ending: null, unilateral: false })
    const names = readdirSync(folder.dir, { recursive: true, encoding: 'utf8' }).filter((name) => name.includes('.'))
    return names.sort().map((name) => [name, readFileSync(`${folder.dir}/${name}`, 'utf8')])
  }
  expect(await filesOf(await written(DeferredFolder.open))).toEqual(await filesOf(await written(openResults)))
})

it.each([
  ['journal.jsonl', ['first']],
  ['decisions.jsonl', ['first', 'second']],
])('a power cut that takes the end of %s damages nothing', async (name, stages) => {
  const { dir } = await written(DeferredFolder.open)
  truncateSync(`${dir}/${name}`, statSync(`${dir}/${name}`).size - 20)

  for (const summary of [await rebuildResults(dir), await rebuildResults(dir)]) {
    expect(summary.damaged).toBeUndefined()
    expect(summary.stages.map((stage) => stage.name)).toEqual(stages)
    expect(summary.status).toBe(stages.length === 2 ? 'completed' : 'running')
  }
})
