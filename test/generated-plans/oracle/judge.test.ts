import { globSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { agentsOf, type Case, type Stage } from '../case.ts'
import { CLEANUP, caseOf, epochOf, PREPARE, tasksOf } from '../samples.ts'
import { keyOf, type LoggedOp, MemoryStorage, objectsBefore, type Request } from '../storage.ts'
import type { Evidence, Row, Run } from './evidence.ts'
import { judge } from './judge.ts'

/** `fault`: what the storage or the report gets wrong about this request. */
type Scripted = Request & { readonly fault?: 'dropped' | 'object lost' | 'not counted' }

/** Each digit is the number of a prepared object. The two agents take turns. */
function requests(op: LoggedOp, digits: string, keys: Partial<Scripted> = {}): Scripted[] {
  return [...digits].map((digit, at) => {
    const name = `data/prepared-0000000${digit}.dat`
    return { op, place: 'shared', name, size: 4096, agent: `agent-${(at % 2) + 1}`, ...keys }
  })
}

/** `script`: the requests of each stage. */
function runOf(given: Case, script: readonly Scripted[][]): Run {
  const storage = new MemoryStorage(objectsBefore(given))
  const members = agentsOf(given)

  const iterations = script.map((all, at) => {
    const before = storage.snapshot()
    storage.iteration = at + 1
    for (const request of all) {
      const found = storage.perform(request)
      if (request.fault === 'dropped' && found) storage.objects.set(keyOf(found), found)
      if (request.fault === 'object lost') storage.objects.delete(keyOf(request))
    }

    const counted = all.filter(({ fault }) => fault !== 'not counted').map(({ agent, op }) => ({ agent, op, count: 1 }))
    const reported = members.map((agent) => ({ agent, ops: counted.filter((row) => row.agent === agent) }))
    return { sequence: at + 1, stage: given.plan.stages[at]?.name ?? '', step: {}, members, before, reported }
  })
  return { iterations, log: storage.log, final: storage.snapshot() }
}

const kindsIn = (given: Case, evidence: Evidence): string[] => judge(given, evidence).map(({ kind }) => kind)

const ALL = '01234567'
const DELETES = tasksOf(1, { op: 'delete', path: 'data/*' })

describe('a plan that prepares, deletes two objects, reads the others and cleans up', () => {
  const given = caseOf([PREPARE, DELETES, epochOf('get'), CLEANUP])
  given.existing.push({ kind: 'foreign', names: ['data/prepared-00000009.dat'], size: 100 })
  const right = {
    prepare: requests('put', ALL),
    deletes: requests('delete', '01'),
    reads: requests('get', '234567'),
    cleanup: requests('delete', '234567'),
  }
  const rightRun = runOf(given, Object.values(right))

  it('has no findings if it runs as planned', () => {
    expect(judge(given, rightRun)).toEqual([])
  })

  it.each<[string, Partial<typeof right>]>([
    ['a prepared object is missing or has another size', { prepare: requests('put', ALL, { size: 1 }) }],
    ['an object was prepared twice', { prepare: requests('put', `${ALL}0`) }],
    ['a delete removed nothing', { deletes: requests('delete', '00') }],
    ['an object exists against the log', { deletes: requests('delete', '01', { fault: 'dropped' }) }],
    ['expected_tasks were not kept', { deletes: requests('delete', '0') }],
    ['an object vanished', { reads: requests('get', '234567', { fault: 'object lost' }) }],
    ['counts differ from the log', { reads: requests('get', '234567', { fault: 'not counted' }) }],
    ['request for an absent object', { reads: requests('get', ALL) }],
    ['request that no entry asks for', { reads: requests('get', '234567', { tenant: 'shop' }) }],
    ['an epoch missed an object', { reads: requests('get', '23456') }],
    ['an epoch used an object too often', { reads: requests('get', '2345677') }],
    ['the cleanup left an object', { cleanup: requests('delete', '23456') }],
    ['the cleanup miscounted', { cleanup: requests('delete', ALL) }],
    ['a foreign object was touched', { cleanup: requests('delete', '2345679') }],
  ])('has the finding: %s', (kind, planted) => {
    expect(kindsIn(given, runOf(given, Object.values({ ...right, ...planted })))[0]).toBe(kind)
  })

  it.each<[string, Partial<Run>]>([
    ['the run was aborted', { abort: 'agent-1 failed' }],
    ['a stage did not run', { iterations: [] }],
    [
      'a lock file or marker was left',
      { final: [...rightRun.final, { place: 'shared', name: '.paceline-in-use', size: 1 }] },
    ],
    ['the verdict is data_lost', { verdict: 'data_lost' }],
    ['the verdict is doubtful', { verdict: 'doubtful', causes: [{ check: 'verified', code: 'NOTHING_VERIFIED' }] }],
  ])('has the finding at its end: %s', (kind, planted) => {
    expect(kindsIn(given, { ...rightRun, ...planted })).toEqual([kind])
  })

  const loadOf = (name: string, ops: number, latencies = ops) => ({ name, ops, bytes: 10 * ops, errors: 0, latencies })
  it.each<[string[], Partial<Row>]>([
    [[], { loads: [loadOf('a', 1), loadOf('b', 2)] }],
    [['the rows differ from the results'], { ops: 2, latencies: 2 }],
    [['the histograms of rows miss their operations'], { latencies: 2 }],
    [['the histograms of rows miss their operations'], { loads: [loadOf('a', 1, 2), loadOf('b', 2, 1)] }],
    [['the loads do not add up to their row'], { loads: [loadOf('a', 1), loadOf('b', 1)] }],
  ])('has these findings in its rows: %j', (kinds, planted) => {
    const row = { second: 1, ops: 3, bytes: 30, errors: 0, latencies: 3 }
    const rows = [
      { ...row, agent: 'agent-1', ...planted },
      { ...row, agent: 'agent-2' },
    ]
    const iterations = rightRun.iterations.map((one, at) => (at === 2 ? { ...one, rows } : one))
    expect(kindsIn(given, { ...rightRun, iterations })).toEqual(kinds)
  })
})

it('lets gets and deletes divide the objects of an epoch in any way, but not share one', () => {
  const given = caseOf([PREPARE, epochOf('get', 'delete')])
  const kindsWith = (read: string, deleted: string): string[] =>
    kindsIn(given, runOf(given, [requests('put', ALL), [...requests('get', read), ...requests('delete', deleted)]]))

  expect(kindsWith('0123', '4567')).toEqual([])
  expect(kindsWith('135', '02467')).toEqual([])
  expect(kindsWith('01234', '4567')).toEqual(['an epoch used an object too often'])
})

it('lets only agents that share their objects read the puts of each other', () => {
  const stages: Stage[] = [tasksOf(1, { op: 'put', path: 'data/' }), epochOf('get')]
  const given = caseOf(stages)
  const run = runOf(given, [requests('put', '01'), requests('get', '10')])
  expect(kindsIn(given, run)).toEqual([])

  given.plan.distributed.shared_filesystem = false
  expect(kindsIn(given, run)).toEqual(["an isolated agent used another's object"])
})

it('wants a refusal of impossible plans only, with the line of their stage', () => {
  const impossible = { ...caseOf([epochOf('get'), PREPARE]), impossibleStage: 'get-all' }
  const refusalAt = (line: number): Evidence => ({ problems: [{ line, message: 'no objects' }] })

  expect(kindsIn(impossible, refusalAt(6))).toEqual([])
  expect(kindsIn(impossible, refusalAt(1))).toEqual(['a refusal has the wrong line'])
  expect(kindsIn(impossible, runOf(impossible, []))).toEqual(['an impossible plan was accepted'])
  expect(kindsIn(caseOf([PREPARE]), refusalAt(6))).toEqual(['a possible plan was refused'])
})

it('the oracle, the storage and the generator share no code with Paceline', () => {
  const folder = new URL('..', import.meta.url)
  const files = globSync(['{oracle,generator}/*.ts', '{case,entries,names,storage}.ts'], { cwd: folder })
  const importsPaceline = (file: string): boolean =>
    /from '.*\/(src\/|nodes\/|validate)/.test(readFileSync(new URL(file, folder), 'utf8'))

  expect(files.length).toBeGreaterThan(10)
  expect(files.filter((file) => !file.endsWith('.test.ts') && importsPaceline(file))).toEqual([])
})

it.each([
  ['4 KiB x 2', true],
  ['4 KiB x 3', false],
  ['4 KiB x 1-2 x 2 jobs', false],
  ['4 KiB x 1 (3 requests)', false],
  ['4 KiB', true],
])('three requests of one agent at once are more than a row with %s says: %s', (cell, isMore) => {
  const given = caseOf([PREPARE, epochOf('get')])
  const run = runOf(given, [requests('put', ALL), requests('get', ALL)])
  const spans = [0, 1, 2, 10].map((from) => ({ iteration: 2, agent: 'agent-1', from, until: from + 8 }))
  const iterations = run.iterations.map((one) => ({ ...one, depthCells: [cell] }))

  expect(kindsIn(given, { ...run, iterations, spans }).includes('more was in flight than the rows say')).toBe(isMore)
})
