/** Advice belongs to a code, and can be followed. */

import { describe, expect, it } from 'vitest'
import { judge, type Policy } from '../../src/barrier/mod.ts'
import { whyOf } from '../../src/cli/session/last-lines.ts'
import { adviceOnFailure, CAUSES } from '../../src/criteria/mod.ts'
import { parsePlan } from '../../src/plan/mod.ts'
import { overviewOf } from '../../src/report/mod.ts'
import { IoError } from '../../src/shared/io-errors.ts'
import { failResult, plainResult } from '../../src/work/results/result.ts'
import { barrierSpec } from '../barrier/plans.ts'
import { type Changes, gets, planOf, summaryOf } from '../results/runs.ts'
import type { Work } from '../results/samples.ts'

function lastLine(works: readonly Work[], last: Changes['last'], agents = ['a'], type = 'execute'): string {
  const end = { status: 'aborted', reason: 'the reason', unilateral: false } as const
  const summary = summaryOf(planOf(`type: ${type}`), [works], {
    ...end,
    agents,
    last: { aborted: end.reason, ...last },
  })
  return whyOf({ ...end, is: 'ended', exit: 1, summary })
}

describe('an agent that failed', () => {
  const excluded = [{ name: 'a', reason: 'failed' }] as const
  const lineOf = (error: Error, more: Work['result'] = {}) => {
    const result = { ...failResult(plainResult({ startedAt: 0, endedAt: 1 }), error), ...more }
    return lastLine([{ seconds: 1, failed: error.message, result }], { excluded })
  }

  it('gets the advice of the error behind its failure', () => {
    const cause = Object.assign(new Error('full'), { code: 'ENOSPC' })
    expect(lineOf(new IoError('NOT_WRITABLE', 'write to /x', { cause }))).toMatch(
      /^Stage \S+ failed: write to \/x\. \[NOT_WRITABLE\] Free some space/,
    )
    const failures = [{ op: 'put', reason: 'denied', code: 'EACCES', class: 'denied' as const, count: 1 }]
    expect(lineOf(new IoError('PREPARE_INCOMPLETE', '1 object'), { failures })).toContain('Check the permissions')
  })

  it.each(['EPERM', 'EROFS', 'ENOSYS', 'ENOTSUP'])("isn't blamed on permissions after %s", (code) => {
    const line = lineOf(new IoError('NOT_WRITABLE', 'write to /x', { cause: Object.assign(new Error(code), { code }) }))
    expect(line).toMatch(/\[NOT_WRITABLE\] .*mount/i)
    expect(line).not.toContain('permission')
  })

  it('gets no advice because of words in its message', () => {
    const error = new IoError('NOT_REACHABLE', 'the bucket does not exist; no space left, permission denied')
    expect(lineOf(error)).toMatch(/\[NOT_REACHABLE\]$/)
  })

  it.each([
    ['TOO_MANY_ERRORS', 'ENOENT', 'prepare the objects first'],
    ['TOO_MANY_ERRORS', 'NOT_FOUND', 'prepare the objects first'],
    ['TOO_MANY_ERRORS', 'NoSuchBucket', ''],
    ['TOO_MANY_ERRORS', 'EMFILE', 'allow more open files with "ulimit -n"'],
    ['COMMAND_FAILED', 'ENOENT', ''],
    ['BAD_LOG', 'EACCES', ''],
  ])('%s because of %s: "%s"', (code, cause, advice) => {
    expect(adviceOnFailure(code, cause).split(',')[0]).toBe(advice)
  })
})

it('different reasons are separated, and name their agents', () => {
  const excluded = ['a', 'b'].map((name) => ({ name, reason: 'failed' as const }))
  const works = ['Disk full.', 'No mount'].map((failed) => ({ seconds: 1, failed }))
  expect(lastLine(works, { excluded }, ['a', 'b'])).toContain('on a: Disk full; on b: No mount')
})

it('a loss in a validation advises no policy, which the plan may have already', () => {
  const last = { policy: 'all_or_nothing', excluded: [{ name: 'c', reason: 'dead' }] } as const
  const line = lastLine(Array(3).fill({ seconds: 1 }), last, ['a', 'b', 'c'], 'validation')
  expect(line).toContain('Restart the lost agents, and run the plan again')
})

describe.each([
  ['all_or_nothing', 1, 'dead', 'majority'],
  ['all_or_nothing', 1, 'left', 'majority'],
  ['all_or_nothing', 2, 'dead', 'best_effort'],
  ['majority', 2, 'dead', 'best_effort'],
  ['all_or_nothing', 1, 'straggler', 'majority'],
] as const)('under %s, if %i of 3 agents are %s', (policy, count, reason, advised) => {
  it(`the advice is ${advised}, which releases the barrier`, () => {
    const agents = ['a', 'b', 'c']
    const excluded = agents.slice(-count).map((name) => ({ name, reason }))
    expect(
      lastLine(
        agents.map(() => gets(1)),
        { policy, excluded },
        agents,
      ),
    ).toContain(`--set barrier.type=${advised}`)
    const gone = reason === 'straggler' ? 'waiting' : reason
    const standings = agents.map(
      (name, at) =>
        ({
          peer: name,
          name,
          incarnation: '1',
          readyAt: at < 3 - count ? 0 : null,
          state: at < 3 - count ? 'ready' : gone,
        }) as const,
    )
    const kindUnder = (chosen: Policy) => judge(barrierSpec(chosen), standings, 1e9).kind
    expect([kindUnder(policy), kindUnder(advised)]).toEqual(['abort', 'release'])
  })
})

/** For each code with advice: what a user writes who follows it, in a plan without stages. */
const FOLLOWED: Readonly<Record<string, readonly (readonly [named: string, keys: string])[]>> = {
  OBJECTS_RAN_OUT: [
    ['weight', 'workload: [{ op: delete, path: "a/*", weight: 1 }, { op: get, path: "a/*", weight: 9 }]'],
  ],
  FITS_IN_MEMORY: [['cache: drop', 'cache: drop']],
  READ_FROM_MEMORY: [['cache: drop', 'cache: drop']],
  TOO_FEW_BATCHES: [['duration', 'duration: 5m\npace: { batch: 1, compute: 1s }']],
  NOT_STEADY: [
    ['until_steady.at_most', 'until_steady: { at_most: 50 }'],
    ['rounds longer', 'until_steady: { round: 5m }'],
  ],
}

it.each(Object.entries(FOLLOWED))('the advice of %s gives a valid plan', (code, changes) => {
  for (const [named, keys] of changes) {
    expect(CAUSES[code]?.advice).toContain(named)
    const workload = keys.includes('workload') ? '' : 'workload: [{ op: get, path: "a/*" }]'
    const prepare = 'prepare: { ensure_objects: [{ base_uri: a/, count: 10, size: 1MiB }] }'
    expect(() => parsePlan(`target: file:///mnt/x/\n${prepare}\n${workload}\n${keys}\n`)).not.toThrow()
  }
})

it('the keys that the advice on aborts names are valid', () => {
  const keys = 'shared_filesystem: false, barrier_sync: { type: majority, agent_barrier_timeout: 10m }'
  expect(() =>
    parsePlan(`target: file:///mnt/x/\nworkload: [{ op: put, size: 1KiB }]\ndistributed: { ${keys} }`),
  ).not.toThrow()
})

it.each([
  ['', 'type: execute', 'force_overwrite: true'],
  ['made_by: load\n', 'type: execute', 'let this line write'],
  ['', 'type: fio, job: "[j]\\nfilename=/tmp/x/f\\nsize=1m"', 'without filename or norandommap'],
])('the advice on wrong data fits the plan with "%s%s"', (maker, stage, advice) => {
  const failures = [{ op: 'get', class: 'wrong_data', reason: 'odd', origin: 'unknown', count: 1 }] as const
  const work = gets(10, 1, { failures })
  const summary = summaryOf(maker + planOf(stage), stage.includes('fio') ? [gets(0), work] : [work])

  const diagnostic = summary.stages.at(-1)?.diagnostics.find(({ code }) => code === 'WRONG_DATA_UNSURE')
  expect(diagnostic?.advice).toContain(advice)
  expect(overviewOf(summary).checks.map(({ text }) => text)).toContainEqual(expect.stringContaining(advice))
})

it('no advice for a job file, a line or a log names a key of plans', () => {
  const others = Object.values(CAUSES).flatMap(({ adviceFor = {} }) => Object.values(adviceFor))
  expect(others.length).toBeGreaterThan(10)
  expect(others.filter((advice) => /\b(cache|sync|force_overwrite): \w/.test(advice))).toEqual([])
})
