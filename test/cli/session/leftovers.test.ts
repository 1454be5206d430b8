import { describe, expect, it } from 'vitest'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import type { Started } from '../../../src/cli/session/command-lines.ts'
import { describeLeftovers } from '../../../src/cli/session/leftovers.ts'
import { quitBy } from '../../../src/cli/session/outcome.ts'
import type { RunSummary, StageSummary } from '../../../src/criteria/mod.ts'
import { parsePlan, withLeftBehind } from '../../../src/plan/mod.ts'
import { integrityFolder } from '../../../src/work/kinds/integrity/folder.ts'
import { type AgentCause, causeOf, diagnosedWith } from '../../../src/work/results/causes.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import { summaryOf } from '../../results/runs.ts'

/** The last lines of a run that was aborted in the last of these stages. */
function linesAfter(...stages: readonly string[]): string[] {
  const listed = [...stages, 'type: cleanup'].map((keys, order) => `{ order: ${order}, ${keys} }`)
  const yaml = `target: file:///mnt/test/\ndistributed: { stages: [${listed.join()}] }\n`
  const works = stages.map(() => ({ seconds: 1 }))
  const summary = summaryOf(yaml, works, { status: 'aborted', last: { aborted: 'cancelled' } })
  return linesOf(yaml, summary)
}

function linesOf(yaml: string, summary: RunSummary): string[] {
  const status = summary.status === 'completed' ? 'completed' : 'aborted'
  const end = { is: 'ended', status, plan: 1, reason: '', unilateral: false, exit: 130 } as const
  const { options } = parseCommandLine(['run', 'plan.yaml'], {}) as { options: Started }
  return describeLeftovers(
    { ...end, results: { dir: 'out', isWhole: true }, summary, planId: 'id', source: parsePlan(yaml) },
    'r',
    options,
  )
}

const integrityLines = (sequence: number, more = ''): string[] => [
  `Objects of the integrity stage may stay: file:///mnt/test/${integrityFolder('id', sequence)}.${more} To check the evidence first:`,
  '  paceline verify out',
  'To delete them:',
  expect.stringContaining('  paceline run out/plan.yaml --cleanup-run r'),
]
const PREPARED = ' This run may have left objects in file:///mnt/test/.'

it('offers verify and then --cleanup-run for the objects of an integrity stage', () => {
  expect(linesAfter('type: integrity')).toEqual(integrityLines(1))
})

it('offers one command for them and the other objects of that plan', () => {
  const lines = linesAfter('type: prepare, ensure_objects: [{ count: 1, size: 1 }]', 'type: integrity')
  expect(lines).toEqual(integrityLines(2, PREPARED))
})

it('names only the folders in which --cleanup-run deletes something', () => {
  const workload = '[{ op: put, path: new/, size: 1 }, { op: setattr, path: theirs/* }]'
  const [sentence] = linesAfter(`type: execute, workload: ${workload}`)
  expect(sentence).toMatch(/ in file:\/\/\/mnt\/test\/new\/\. To delete them:$/)
})

it("doesn't offer --cleanup-run for a plan that owns nothing", () => {
  expect(linesAfter('type: execute, workload: [{ op: setattr, path: theirs/* }]')).toEqual([])
})

it('says what may be left if an agent was lost during the cleanup of a plan that completed', () => {
  const stages = '[{ type: prepare, ensure_objects: [{ count: 9, size: 1 }] }, { type: integrity }, { type: cleanup }]'
  const yaml = `target: file:///mnt/test/\nbarrier: { type: majority }\nstages: ${stages}\n`
  const work = { seconds: 1 }
  const linesWith = (last: object) =>
    linesOf(yaml, summaryOf(yaml, Array(4).fill(work), { agents: ['a', 'b', 'c'], last }))
  expect(linesWith({})).toEqual([])
  expect(linesWith({ works: { a: work, b: work }, excluded: [{ name: 'c', reason: 'dead' }] })).toEqual(
    integrityLines(2, PREPARED),
  )
})

it.each([
  ['http://store:9000', 'http://store:9000', false],
  ['http://store:9000', 'http://other:9000', true],
])('after a make-up on %s for an agent on %s, offers the command: %s', (ofOthers, ofLost, isOffered) => {
  const stages = '[{ type: prepare, ensure_objects: [{ count: 9, size: 1 }] }, { type: cleanup }]'
  const yaml = `target: s3://bucket/\nbarrier: { type: majority }\nstages: ${stages}\n`
  const prepared = [ofOthers, ofOthers, ofLost].map((device) => ({
    seconds: 1,
    result: { storage: [{ uri: 's3://bucket/', fileSystem: 'S3', device, mountPoint: '', created: false }] },
  }))
  const helped = { seconds: 1, result: { madeUp: { lost: ['c'], reached: ['c'], helpers: 2, isDone: true } } }
  const last = { works: { a: helped, b: helped }, excluded: [{ name: 'c', reason: 'dead' }] } as const

  const lines = linesOf(yaml, summaryOf(yaml, [prepared, helped], { agents: ['a', 'b', 'c'], last }))
  expect(lines.join().includes('--cleanup-run r')).toBe(isOffered)
})

it.each([
  ['type: integrity', causeOf('AUDITOR_LOST', { auditor: 'c', folder: 'x' })],
  ['type: integrity', causeOf('EVIDENCE_KEPT', { count: 1, folder: 'x' })],
  ['type: fio, job: "[a]\\nsize=1m\\ndirectory=/mnt/test"', causeOf('FIO_FILES_LEFT', { owner: 'c' })],
])('after a make-up, offers the command only if the others have left something (%s)', (keys, cause) => {
  const yaml = `target: file:///mnt/test/\nbarrier: { type: majority }\nstages: [{ ${keys} }, { type: cleanup }]\n`
  const linesWith = (diagnostics: AgentCause[]): string[] => {
    const madeUp = { lost: ['c'], reached: ['c'], helpers: 2, isDone: true }
    const helped = { seconds: 1, result: { madeUp, ...diagnosedWith(diagnostics) } }
    const last = { works: { a: helped, b: helped }, excluded: [{ name: 'c', reason: 'dead' }] } as const
    return linesOf(yaml, summaryOf(yaml, Array(3).fill({ seconds: 1 }), { agents: ['a', 'b', 'c'], last }))
  }

  expect(linesWith([])).toEqual([])
  expect(linesWith([cause]).at(-1)).toContain('--cleanup-run r')
})

it.each(['data/', '../integrity-0123456789ab/', ''])('refuses to delete the folder "%s" as left behind', (folder) => {
  const yaml = withLeftBehind('target: s3://bb/\nstages: [{ type: cleanup }]\n', { folders: [folder], files: [] })
  expect(() => parsePlan(yaml)).toThrow('left_behind')
})

const FILLS = `target: s3://bb/
stages:
  - { type: prepare, ensure_objects: [{ base_uri: data/, count: 200, size: 1 }] }
  - { type: execute, workload: [{ op: put, path: new/, size: 1 }] }
`
const STOPPED = { status: 'aborted', last: { aborted: 'cancelled' }, agents: ['a', 'b'] } as const

it.each([
  ['IN_USE', 0, false],
  ['CONNECTION_LOST', 0, false],
  ['NOT_WRITABLE', 2, true],
  ['LANE_LOST', 0, true],
] as const)(
  'after IN_USE on one agent and %s with %i lanes on the other, offers the command: %s',
  (other, lanes, isOffered) => {
    const measuring = { ...plainResult({ startedAt: 0, endedAt: 0 }).measuring, lanes }
    const works = ['IN_USE', other].map((code) => ({
      seconds: 1,
      result: { status: 'failed', code, measuring } as const,
    }))
    const lines = linesOf(FILLS, summaryOf(FILLS, [works], STOPPED))
    expect(lines.join().includes('--cleanup-run r')).toBe(isOffered)
  },
)

it.each([
  [true, 'about'],
  [false, 'at least'],
])('counts the objects of an interrupted iteration, whose end was clean: %s', (isClean, word) => {
  const interrupted = [{ sequence: 1, ops: [{ op: 'put', count: 50, bytes: 50 }] }]
  const resumed = [{ id: 'first', sequence: 1, isClean, interrupted }] as RunSummary['resumed']
  const summary = summaryOf(FILLS, [{ seconds: 1 }], STOPPED)

  expect(linesOf(FILLS, { ...summary, resumed })[0]).toContain(`has left ${word} 50 objects`)
})

it('offers the command after a refused resume only if objects are gone', () => {
  const source = { ...parsePlan(FILLS), resumesAt: 2, wanted: { kind: 'names', names: ['a', 'b'] } } as const
  const { options } = parseCommandLine(['run', '--resume', '/old'], {}) as { options: Started }
  const linesIf = (lacksObjects: boolean) =>
    describeLeftovers({ ...quitBy('SIGINT'), is: 'refused', status: 'rejected', source, lacksObjects }, 'r', options)

  expect(linesIf(true)[1]).toBe('  paceline run /old/plan.yaml --cleanup-run r --agents 2')
  expect(linesIf(false)).toEqual([])
})

describe('after a cleanup', () => {
  const planOn = (target: string, more = ''): string => `target: ${target}
${more}
stages:
  - { type: execute, workload: [{ op: put, path: new/, size: 1 }] }
  - { type: cleanup }
`
  const figures = (op: string, count: number) => [{ op, count, bytes: count, errors: 0 }]
  const BOTH = ['a', 'b']

  /** Both agents have put 100 objects, and a has deleted 100. */
  function firstLine(
    yaml: string,
    ofPuts: Partial<StageSummary>,
    ofCleanup: Partial<StageSummary>,
  ): string | undefined {
    const run = summaryOf(yaml, [{ seconds: 1 }, { seconds: 1 }], { agents: BOTH })
    const [puts, cleanup] = run.stages as [StageSummary, StageSummary]
    const stages = [
      { ...puts, agents: puts.agents.map((one) => ({ ...one, ops: figures('put', 100) })), ...ofPuts },
      { ...cleanup, agents: [{ ...cleanup.agents[0], ops: figures('delete', 100) }], ...ofCleanup },
    ] as StageSummary[]
    return linesOf(yaml, { ...run, stages })[0]
  }

  it.each<[string, Partial<StageSummary>, string]>([
    ['all agents have reported', {}, 'has left about 100 objects'],
    ['b was cut off before it', { absent: ['b'] }, 'may have left objects'],
    ['b was cut off during it', { excluded: [{ name: 'b', reason: 'dead' }] }, 'may have left objects'],
  ])('of a bucket that still lists objects, if %s', (_, ofCleanup, amount) => {
    const causes = [{ code: 'OBJECTS_LEFT', values: {}, agents: ['a'] }]
    expect(firstLine(planOn('s3://bucket/t/'), {}, { causes, ...ofCleanup })).toContain(amount)
  })

  it("doesn't count the objects of an agent that may have cleaned up alone", () => {
    const yaml = planOn('file:///mnt/test/', 'distributed: { shared_filesystem: false }')
    const unseen = [{ agent: 'b', why: 'worked_on', fromMs: 0 }] as const
    expect(firstLine(yaml, { policy: 'best_effort', unseen: [...unseen] }, {})).toContain('may have left objects of b')
  })
})
