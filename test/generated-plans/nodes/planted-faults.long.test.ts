/** An inventory that excused too much would pass all generated plans. So real damage must still be reported. */

import { beforeAll, describe, expect, it } from 'vitest'
import type { Stage } from '../case.ts'
import { isPrepared } from '../names.ts'
import { judge } from '../oracle/judge.ts'
import { caseOf, epochOf, PREPARE, tasksOf } from '../samples.ts'
import { play } from './play.ts'
import { useProfiles } from './profiles.ts'

beforeAll(useProfiles)

const BETWEEN: readonly [string, Stage][] = [
  ['a command', { name: 'command', type: 'custom', command: 'true' }],
  ['deletes of other objects', tasksOf(1, { op: 'delete', path: 'data/*' })],
]

describe.concurrent.each(['bucket', 'folder'] as const)('on a %s', (kind) => {
  /** Damages one prepared object before an epoch of gets. */
  async function playWith(fault: 'lose' | 'corrupt', between: Stage) {
    const given = caseOf([PREPARE, between, epochOf('get')], kind)
    const run = await play(given, (site, sequence) => {
      const object = site.snapshot().find(({ name }) => isPrepared(name))
      if (sequence === 3 && object !== undefined) site.damage(object, fault)
    })
    if ('problems' in run) throw new Error(run.problems[0]?.message)
    return { run, kinds: judge(given, run).map((finding) => finding.kind) }
  }

  it.each(BETWEEN)('a corrupt object is lost data, also after %s', async (_, between) => {
    const { run, kinds } = await playWith('corrupt', between)
    expect(run.verdict).toBe('data_lost')
    expect(kinds).toContain('errors on healthy storage')
  })

  it('a lost object of a put is lost data, also if only another agent reads, and no cleanup follows', async () => {
    const puts = tasksOf(5, { op: 'put', path: 'new/', size: 4096, agents: ['agent-1'] })
    const gets = tasksOf(5, { op: 'get', path: 'new/*', agents: ['agent-2'] })
    const run = await play(caseOf([puts, gets], kind), (site, sequence) => {
      const object = site.snapshot().find(({ name }) => name.startsWith('new/obj_'))
      if (sequence === 2 && object !== undefined) site.damage(object, 'lose')
    })

    expect(run).toMatchObject({
      verdict: 'data_lost',
      causes: expect.arrayContaining(['OBJECTS_MISSING', 'PUTS_LOST'].map((code) => expect.objectContaining({ code }))),
    })
  })

  it.each(BETWEEN)('a missing object fails the run, also after %s', async (_, between) => {
    const { run, kinds } = await playWith('lose', between)
    expect(run.verdict).toMatch(/failed|data_lost/)
    expect(kinds.slice(0, 3)).toEqual([
      'an object vanished',
      'request for an absent object',
      'errors on healthy storage',
    ])
  })
})
