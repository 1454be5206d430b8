/** A run that only deletes fails if data may be left, and is doubtful if nothing had its name. */

import { expect, it } from 'vitest'
import { exitOf } from '../../../src/criteria/mod.ts'
import { withLeftBehind } from '../../../src/plan/mod.ts'
import type { LeftBehind } from '../../../src/work/kinds/table.ts'
import { causeOf, withCauses } from '../../../src/work/results/causes.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { summaryOf } from '../runs.ts'
import { statsOf, type Work } from '../samples.ts'

type AgentCause = Parameters<typeof withCauses>[1][number]

const OF_SET = 'target: s3://bucket/\nstages: [{ type: cleanup, data_sets: [set/] }]\n'
const ofRun = (facts: Partial<LeftBehind>, stages = ''): string =>
  withLeftBehind(`target: s3://bucket/\ncleanup_run: day\nstages: [${stages}{ type: cleanup }]\n`, {
    run: 'day',
    ...facts,
  })

const ISOLATED = `target: s3://bucket/
cleanup_run: day
distributed: { shared_filesystem: false }
stages: [{ type: prepare, ensure_objects: [{ count: 1, size: 1 }] }, { type: cleanup }]
`

const folder = 's3://bucket/set/'
const FOUND = causeOf('DATA_SET_FOUND', { folder })
const MISSING = causeOf('DATA_SET_MISSING', { folder, others: 'sets, x' })
const RUN_FOUND = causeOf('RUN_FOUND', {})
const LEFT = causeOf('OBJECTS_LEFT', { folder, count: 1, examples: 'a' })
const UNCHECKED = causeOf('CLEANUP_UNCHECKED', { reason: 'denied' })
const EMPTY_FOLDER = causeOf('FOLDER_NOT_REMOVED', { folder, reason: 'denied' })

function deleting(...causes: readonly AgentCause[]): Work {
  const result: Partial<StageResult> = { stats: [statsOf('delete', [1e6])] }
  return { seconds: 1, result: withCauses({ ...result, warnings: [], limits: [] }, causes) }
}

it.each([
  ['one agent has found the set', OF_SET, [[FOUND], [MISSING]], 'passed', /found the data set/],
  ['no agent has found the set', OF_SET, [[MISSING], [MISSING]], 'doubtful', /These data sets exist: sets, x/],
  ['objects of the set stay', OF_SET, [[FOUND], [LEFT]], 'failed', /Data may be left/],
  ['the last listing has failed', OF_SET, [[FOUND, UNCHECKED], []], 'failed', /Data may be left/],
  ['only an empty folder stays', OF_SET, [[FOUND, EMPTY_FOLDER], []], 'doubtful', /empty folder/],
  ['one agent has found the run', ofRun({}), [[], [RUN_FOUND]], 'passed', /found data/],
  ['no agent has found the run', ofRun({ otherRuns: ['dya'] }), [[], []], 'doubtful', /ID day.*folders: dya/],
  [
    'each agent had its own folder, and no result folder names them',
    withLeftBehind(ISOLATED, { run: 'day', otherRuns: [] }),
    [[RUN_FOUND], []],
    'doubtful',
    /only its result folder knows/,
  ],
  [
    'a bucket is shared, and no result folder is needed',
    ofRun({ otherRuns: [] }),
    [[RUN_FOUND], []],
    'passed',
    /found data/,
  ],
  ['a host has not answered', ofRun({ absent: ['c'] }), [[RUN_FOUND], []], 'failed', /c took no part/],
  ['that host is back', ofRun({ absent: ['b'], owners: ['a', 'b'] }), [[RUN_FOUND], []], 'passed', /found data/],
  [
    'nobody knows the names of an integrity stage',
    ofRun({ lacksNames: true }, '{ type: integrity, objects: 10, duration: 1s }, '),
    [[RUN_FOUND], []],
    'failed',
    /integrity stages may be left/,
  ],
] as const)('%s', (_, yaml, causes, verdict, words) => {
  const summary = summaryOf(yaml, [causes.map((own) => deleting(...own))], { agents: ['a', 'b'] })

  expect(summary.verdict).toBe(verdict)
  expect(exitOf('completed', summary.verdict)).toBe(verdict === 'failed' ? 1 : 0)
  expect(summary.checks.find(({ name }) => name === 'cleaned_up')?.text).toMatch(words)
})

it('objects that stay after the cleanup of a measuring plan only make it doubtful', () => {
  const yaml = 'target: s3://bucket/\nstages: [{ type: custom, command: x }, { type: cleanup, data_sets: [set/] }]\n'

  expect(summaryOf(yaml, [{ seconds: 1 }, deleting(LEFT)]).verdict).toBe('doubtful')
})
