/** The simple forms of a plan: `stages` and `barrier` at the top, and a path as target. */

import { describe, expect, it } from 'vitest'
import { describePlan, parsePlan, renderPlanDescription } from '../../src/plan/mod.ts'

const LOAD = 'target: null://x/\nworkload: [{ op: get, path: o }]\n'
const namesOf = (text: string): string[] => parsePlan(LOAD + text).stages.map(({ name }) => name)
const without = (path: string) => new Map([[path, 0]])

describe('stages at the top', () => {
  it('run in the order of the list, and get different names', () => {
    const stages = '[{ type: execute }, { type: preflight }, { type: execute }, { type: cleanup, name: execute-2 }]'
    expect(namesOf(`stages: ${stages}`)).toEqual(['execute', 'validation', 'execute-3', 'execute-2'])
  })

  it('keep their released names in distributed', () => {
    const stages = '[{ type: execute, order: 3 }, { type: execute, order: 2 }, { type: validation, order: 1 }]'
    expect(namesOf(`distributed: { stages: ${stages} }`)).toEqual(['validation', 'execute', 'execute'])
  })

  it.each([
    ['stages: [{ type: execute, duration: soon }]', /:3:37: stages\[0\]\.duration must be/],
    ['stages: [{ type: execute, command: x }]', /"stages\[0\]\.command"; it belongs in a stage of type custom/],
    ['stages: [{ type: execute, order: 1 }, { type: cleanup }]', /: stages\[1\]\.order is missing: give every/],
    ['stages: [{ type: execute }]\ndistributed: { stages: [] }', /:4:16: the plan has both stages and distributed/],
  ])('%s is refused at its place', (text, message) => {
    expect(() => namesOf(text)).toThrow(message)
  })

  it("get the plan's barrier, unless they have their own setting", () => {
    const stages = 'stages: [{ type: execute }, { type: cleanup, barrier: { type: best_effort } }]'
    const plan = parsePlan(`${LOAD}barrier: { type: majority, straggler_grace: 3s }\n${stages}`)
    expect(plan.stages.map(({ spec }) => spec.barrier)).toMatchObject([
      { policy: 'majority', stragglerGraceMs: 3000 },
      { policy: 'best_effort', stragglerGraceMs: 3000 },
    ])
    expect(plan.notices).toEqual([])
    const implied = parsePlan(`${LOAD}barrier: { type: majority }`).stages
    expect(implied.map(({ spec }) => spec.barrier.policy)).toEqual(['all_or_nothing', 'majority'])
  })
})

it('the implied prepare and cleanup get the policy of the plan, but not the time limits of its workload', () => {
  const prepare = 'prepare: { cleanup: true, ensure_objects: [{ count: 1, size: 1 }] }'
  const barriersOf = (keys: string) =>
    parsePlan(`${LOAD}${prepare}\nbarrier: { ${keys} }`).stages.map(({ spec }) => spec.barrier)
  const plain = barriersOf('wait_for_silent: false')
  const given = barriersOf('type: majority, rejoin: 1m, agent_barrier_timeout: 5s, straggler_grace: 3s')

  for (const at of [1, 3]) expect(given[at]).toEqual({ ...plain[at], policy: 'majority', rejoinMs: 60_000 })
})

describe('a path as target', () => {
  const WRITES = 'workload: [{ op: put, path: n/, size: 1 }, { op: write, path: "n/*" }]'

  it('means direct I/O, also for one agent', () => {
    const agents = 'distributed: { agents: [{ id: a }, { id: b, target_override: /mnt/b/ }] }'
    const plan = parsePlan(`target: /mnt/a\n${WRITES}\n${agents}`)
    expect(['a', 'b'].flatMap(plan.targetsFor)).toEqual(['direct:///mnt/a/', 'direct:///mnt/b/'])
    expect(renderPlanDescription(describePlan(plan))).toContain("can't use direct I/O in /mnt/b/ syncs its writes")
  })

  it('must be a full path', () => {
    expect(() => parsePlan(`target: bench\n${WRITES}`)).toThrow(/:1:9: target must be a URI or a full path .* "bench"/)
  })

  it('syncs writes and drops the cache on a host without direct I/O', () => {
    const [, stage] = parsePlan(`target: /mnt/a\n${WRITES}`, 'plan.yaml', new Map(), [], null, without('/mnt/a')).stages
    expect(stage?.workFor('a')).toMatchObject({
      dropsCache: true,
      ops: [{ uris: ['file:///mnt/a/n/'], syncs: true }, { syncs: 'end' }],
    })
  })
})

describe('each load in a path decides for itself', () => {
  const ODD = 'op: write, path: "a/*", block_size: 2300'
  const EVEN = 'op: write, path: "b/*", block_size: 4KiB'
  const planOf = (keys: string, unit = 512) =>
    parsePlan(`target: /mnt/a\n${keys}`, 'plan.yaml', new Map(), [], null, new Map([['/mnt/a', unit]]))
  const schemesOf = (keys: string, unit?: number): string[] =>
    planOf(keys, unit).stages.flatMap(({ workFor }) => {
      const work = workFor('a')
      return 'ops' in work ? work.ops.map(({ uris }) => uris.join().split(':')[0]).join() : []
    })

  it.each([
    ['a neighbour', `workload: [{ ${ODD} }, { ${EVEN}, neighbour: true }]`, ['file,direct']],
    ['an entry with its own rate', `workload: [{ ${ODD}, io_rate: 5 }, { ${EVEN} }]`, ['file,direct']],
    ['a mix', `workload: [{ ${ODD} }, { ${EVEN} }]`, ['file,file']],
    ['a step', `workload: [{ ${EVEN} }]\nsteps: { block_size: [2300, 4KiB] }`, ['file', 'direct']],
    ['a URI', 'workload: [{ op: write, path: "direct:///mnt/a/*", block_size: 2300 }]', ['direct']],
  ])('%s', (_, keys, schemes) => {
    expect(schemesOf(keys)).toEqual(schemes)
  })

  it("goes by the sectors of this host's disk", () => {
    const small = 'workload: [{ op: read, path: "*", block_size: 512 }]'
    expect([512, 4096].flatMap((unit) => schemesOf(small, unit))).toEqual(['direct', 'file'])
  })

  it('lets the validation refuse only the sizes of direct://', () => {
    const entries = `[{ ${ODD} }, { op: write, path: "direct:///mnt/a/c/*", block_size: 1000 }]`
    const places = planOf(`workload: ${entries}`).placesFor('a')
    expect(places.flatMap(({ blocks }) => blocks ?? [])).toEqual([1000])
  })
})

describe('a path in place of another URI', () => {
  const PUT = 'workload: [{ op: put, size: 1 }]'
  const worksOf = (text: string, units = new Map<string, number>()) =>
    parsePlan(text, 'plan.yaml', new Map(), [], null, units).stages.map((stage) => stage.workFor('a'))

  it.each([
    [`multi_endpoint: { endpoints: [/mnt/a/, /mnt/b/] }\n${PUT}`, ['/mnt/a/', '/mnt/b/']],
    [
      `target: /mnt/a/x/\nmulti_endpoint: { endpoints: [/mnt/a/, /mnt/b/] }\n${PUT}`,
      ['/mnt/a/x/', '/mnt/a/', '/mnt/b/'],
    ],
    [
      `distributed: { agents: [{ id: a, multi_endpoint: { endpoints: [/mnt/a/] } }, { id: b, target_override: /mnt/b/ }] }\n${PUT}`,
      ['/mnt/a/'],
    ],
    ['stages: [{ type: replay, log: /log.tsv, target: /mnt/a/ }]', ['/mnt/a/']],
    ['stages: [{ config: { type: replay, log: /log.tsv, target: /mnt/a/ } }]', ['/mnt/a/']],
    [
      'prepare: { ensure_objects: [{ base_uri: /mnt/a/, count: 1 }] }\nworkload: [{ op: get, path: /mnt/a/p* }]',
      ['/mnt/a/'],
    ],
    ['stages: [{ type: checkpoint, size: 1MiB, path: /mnt/a/ }]', ['/mnt/a/']],
  ])('means direct I/O where it is possible: %s', (text, paths) => {
    expect(worksOf(text)).toEqual(worksOf(text.replaceAll('/mnt', 'direct:///mnt')))
    expect(parsePlan(text).pathsFor?.('a')).toEqual(paths)
    expect(JSON.stringify(worksOf(text, without('/mnt/a/')))).not.toContain('direct://')
  })

  it('syncs the puts to a full path on a host without direct I/O', () => {
    const works = worksOf('workload: [{ op: put, path: /mnt/a/, size: 1 }]', without('/mnt/a/'))
    expect(works.at(-1)).toMatchObject({ ops: [{ uris: ['file:///mnt/a/'], syncs: true }] })
  })

  it('stays below the target if the plan has one', () => {
    const works = worksOf('target: s3://bb/\nworkload: [{ op: put, path: /new/, size: 1 }]')
    expect(works.at(-1)).toMatchObject({ ops: [{ uris: ['s3://bb/new/'] }] })
  })

  it('must be a full path', () => {
    expect(() => parsePlan(`multi_endpoint: { endpoints: [a] }\n${PUT}`)).toThrow(/:1:31: .* a URI or a full path/)
  })
})
