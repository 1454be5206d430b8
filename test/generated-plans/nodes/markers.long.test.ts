/** Agents find out whether their own mounts, or the same URI, lead to one storage. */

import { beforeAll, expect, it } from 'vitest'
import { hashHex } from '../../../src/work/random.ts'
import { type Case, ROOT, type SiteKind, type Stage } from '../case.ts'
import { judge } from '../oracle/judge.ts'
import { caseOf, epochOf, PREPARE, tasksOf } from '../samples.ts'
import { play } from './play.ts'
import { useProfiles } from './profiles.ts'

beforeAll(useProfiles)

const CLEANUP: Stage = { name: 'cleanup', type: 'cleanup' }

function withOwnMounts(site: SiteKind, stages: Stage[]): Case {
  const given = caseOf(stages, 'folder')
  const agents = ['agent-1', 'agent-2'].map((id) => ({ id, target_override: `file://${ROOT}/${id}/bench/` }))
  return { ...given, site, plan: { ...given.plan, distributed: { agents } } }
}

async function findingsOf(given: Case): Promise<string[]> {
  return judge(given, await play(given)).map(({ kind }) => kind)
}

it.each(['folder with a mount on each host', 'folder on each host'] as const)(
  'uses each object once in a %s',
  async (site) => {
    const stages: Stage[] = [{ name: 'check', type: 'validation' }, PREPARE, epochOf('get'), epochOf('delete'), CLEANUP]
    expect(await findingsOf(withOwnMounts(site, stages))).toEqual([])
  },
)

it("does not take one agent's deletes for the cause of a loss on another storage", async () => {
  const puts = tasksOf(10, { op: 'put', path: 'new/', size: 4096 })
  const stages = [puts, tasksOf(3, { op: 'delete', path: 'new/*' }), tasksOf(1, { op: 'get', path: 'new/*' })]
  const run = await play(withOwnMounts('folder on each host', stages), (site, sequence) => {
    const object = site.snapshot().find(({ name }) => name.startsWith('new/obj_'))
    if (sequence === 3 && object !== undefined) site.damage(object, 'lose')
  })
  expect(run).toMatchObject({ causes: expect.arrayContaining([expect.objectContaining({ code: 'OBJECTS_MISSING' })]) })
})

it('misses the puts of an agent that does not read, if it is known to have the same storage', async () => {
  const stages = [
    { name: 'check', type: 'validation' } as const,
    tasksOf(3, { op: 'put', path: 'new/', size: 4096 }),
    tasksOf(1, { op: 'get', path: 'new/*', agents: ['agent-1'] }),
  ]
  const run = await play(withOwnMounts('folder with a mount on each host', stages), (site, sequence) => {
    const objects = site.snapshot().filter(({ name }) => sequence === 3 && name.includes(`_${hashHex('agent-2')}_`))
    for (const object of objects) site.damage(object, 'lose')
  })
  expect(run).toMatchObject({ causes: expect.arrayContaining([expect.objectContaining({ code: 'OBJECTS_MISSING' })]) })
})

it('learns in the first prepare of a plan without a validation that the mounts are one storage', async () => {
  const given = withOwnMounts('folder with a mount on each host', [PREPARE, epochOf('get'), epochOf('delete'), CLEANUP])
  expect((await findingsOf(given)).filter((kind) => kind !== 'an object was prepared twice')).toEqual([])
})

it.each(['bucket', 'bucket on each host'] as const)(
  'counts each delete in a %s after fewer agents have prepared again',
  async (site) => {
    const { plan, ...rest } = caseOf(
      [PREPARE, { name: 'wait', type: 'custom', command: 'true' }, { ...PREPARE, name: 'again' }, CLEANUP],
      'bucket',
    )
    const given: Case = {
      ...rest,
      site,
      agents: 3,
      plan: { ...plan, distributed: {}, barrier: { type: 'majority' } },
      loss: { agent: 'agent-3', stage: 'wait', moment: 'before its work' },
    }
    expect(await findingsOf(given)).toEqual([])
  },
)
