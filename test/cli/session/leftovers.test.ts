import { expect, it } from 'vitest'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import type { RunSummary } from '../../../src/cli/model/mod.ts'
import { parsePlan } from '../../../src/cli/plan/mod.ts'
import { describeLeftovers, type Started } from '../../../src/cli/session/leftovers.ts'
import { QUIT_BY_HAND } from '../../../src/cli/session/session.ts'
import { integrityFolder } from '../../../src/io/mod.ts'
import { summaryOf } from '../results/runs.ts'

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
  const end = { status, plan: 1, reason: '', unilateral: false, exit: 130, isWhole: true } as const
  const { options } = parseCommandLine(['run', 'plan.yaml'], {}) as { options: Started }
  return describeLeftovers(
    { ...end, results: { dir: 'out' }, summary, planId: 'id', source: parsePlan(yaml) },
    'r',
    options,
  )
}

const byHand = (sequence: number): string =>
  `Objects of the integrity stage stay: file:///mnt/test/${integrityFolder('id', sequence)}. Delete them by hand.`

it("doesn't offer --cleanup-run for the objects of an integrity stage, which it can't find", () => {
  expect(linesAfter('type: integrity')).toEqual([byHand(1)])
})

it('still offers it for the other objects of that plan', () => {
  const lines = linesAfter('type: prepare, ensure_objects: [{ count: 1, size: 1 }]', 'type: integrity')
  expect(lines).toEqual([
    byHand(2),
    expect.stringContaining('To delete them'),
    expect.stringContaining('--cleanup-run r'),
  ])
})

it('names only the folders in which --cleanup-run deletes something', () => {
  const workload = '[{ op: put, path: new/, size: 1 }, { op: setattr, path: theirs/* }]'
  const [sentence] = linesAfter(`type: execute, workload: ${workload}`, 'type: integrity').slice(1)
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
  expect(linesWith({ works: { a: work, b: work }, excluded: [{ name: 'c', reason: 'dead' }] })).toEqual([
    byHand(2).replace('stay', 'may stay'),
    expect.stringMatching(/^This run may have left objects in /),
    expect.stringContaining('--cleanup-run r'),
  ])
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

it('names the objects of an integrity stage whose auditor was lost before the cleanup', () => {
  const yaml = 'target: file:///mnt/test/\nstages: [{ type: integrity }, { type: cleanup }]\n'
  const whole = summaryOf(yaml, Array(3).fill({ seconds: 1 }), { agents: ['a', 'b', 'c'] })
  const stages = whole.stages.map((stage) => (stage.sequence === 3 ? { ...stage, absent: ['c'] } : stage))
  expect(linesOf(yaml, { ...whole, stages })).toEqual([byHand(1).replace('stay', 'may stay')])
})

const FILLS = `target: s3://b/
stages:
  - { type: prepare, ensure_objects: [{ base_uri: data/, count: 200, size: 1 }] }
  - { type: execute, workload: [{ op: put, path: new/, size: 1 }] }
`
const STOPPED = { status: 'aborted', last: { aborted: 'cancelled' }, agents: ['a', 'b'] } as const

it('says that the command also deletes what an earlier run has prepared', () => {
  const sentenceOf = (yaml: string) => linesOf(yaml, summaryOf(yaml, [{ seconds: 1 }], STOPPED))[0]

  expect(sentenceOf(`${FILLS}skip: [prepare]`)).toMatch(/also deletes the 200 objects .* in s3:\/\/b\/data\/\./)
  expect(sentenceOf(FILLS)).not.toContain('also deletes')
})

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
    describeLeftovers({ ...QUIT_BY_HAND, status: 'rejected', source, lacksObjects }, 'r', options)

  expect(linesIf(true)[1]).toBe('  paceline run /old/plan.yaml --cleanup-run r --agents 2')
  expect(linesIf(false)).toEqual([])
})
