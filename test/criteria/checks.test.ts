/** How causes are joined into checks, and checks into the verdict. */

import { expect, it } from 'vitest'
import { BOTTLENECK_CAUSES } from '../../src/criteria/causes/bottlenecks.ts'
import { CLIENT_CAUSES } from '../../src/criteria/causes/client.ts'
import { HOST_CAUSES } from '../../src/criteria/causes/hosts.ts'
import { LIMIT_CAUSES } from '../../src/criteria/causes/limits.ts'
import { LOAD_CAUSES } from '../../src/criteria/causes/load.ts'
import { PUT_CAUSES } from '../../src/criteria/causes/puts.ts'
import { REMOVAL_CAUSES } from '../../src/criteria/causes/removal.ts'
import { STORAGE_CAUSES } from '../../src/criteria/causes/storage.ts'
import { WORK_CAUSES } from '../../src/criteria/causes/work.ts'
import { KIND_CAUSES } from '../../src/criteria/kinds/table.ts'
import { CAUSES, CHECKS, causeOf, causesOfCheck, checksFrom, describeCause, verdictOf } from '../../src/criteria/mod.ts'
import { shownChecks } from '../../src/report/mod.ts'
import { IO_CAUSES } from '../../src/work/results/causes.ts'

const OF_DATA = {
  held: causeOf('NONE_LOST', {}),
  unchecked: causeOf('AUDIT_MISSING', {}, { check: 'no_loss' }),
  broken: causeOf('DATA_LOST', { count: 1 }),
}

it.each([
  [['held', 'held'], 'held', 'passed', ['NONE_LOST']],
  [['held', 'unchecked', 'held'], 'unchecked', 'failed', ['AUDIT_MISSING']],
  [['unchecked', 'broken', 'held'], 'broken', 'data_lost', ['DATA_LOST', 'AUDIT_MISSING']],
] as const)('%j is %s', (results, result, verdict, codes) => {
  const checks = checksFrom(
    'load',
    results.map((one) => OF_DATA[one]),
  )
  const causes = codes.map((code) => ({ code }))
  const text = describeCause(OF_DATA[result])
  expect(checks).toMatchObject([{ stage: 'load', name: 'no_loss', result, causes, text, verdict }])
  expect(verdictOf(checks)).toBe(verdict)
})

it('an unchecked cause still lowers the verdict if a broken one weighs less', () => {
  const causes = [causeOf('STAGE_DEGRADED', {}), causeOf('NOT_RUN', { iteration: 'b' })]
  const text = 'Operations failed, or work is missing; There are no results of b'
  expect(checksFrom(null, causes)).toMatchObject([{ result: 'broken', verdict: 'unfinished', text }])
})

it('a check has the worst value, and all agents that it is about', () => {
  const causes = [12, 30, 11].map((value) =>
    causeOf(
      'LIMIT_MISSED',
      { metric: 'p99', side: 'below', limit: 10, value },
      { check: 'p99_below', limit: 10, value, agents: [`a${value}`] },
    ),
  )
  expect(checksFrom('load', causes)).toMatchObject([{ value: 30, verdict: 'not_met', agents: ['a30', 'a12', 'a11'] }])
})

it('joined causes keep which agents were concerned in which iterations, also when checks are joined again', () => {
  const saturated = (agent: string, iteration: string) =>
    causeOf('CLIENT_SATURATED', {}, { agents: [agent], iterations: [iteration] })
  const causes = [...['1', '2'].flatMap((one) => [saturated('a', one), saturated('b', one)]), saturated('a', '3')]
  const checks = checksFrom('load', causes)
  expect(checks[0]?.causes).toEqual([
    { code: 'CLIENT_SATURATED', agents: ['a', 'b'], iterations: ['1', '2'], values: {} },
    { code: 'CLIENT_SATURATED', agents: ['a'], iterations: ['3'], values: {} },
  ])
  expect(checksFrom('load', checks.flatMap(causesOfCheck))).toEqual(checks)
})

it('a cause cannot override the weight in its row', () => {
  const forged = { ...OF_DATA.broken, verdict: 'passed' }
  expect(checksFrom('load', [forged])).toMatchObject([{ verdict: 'data_lost' }])
})

it('a check with a cause of a later release is shown with its own text and verdict', () => {
  const causes = [{ code: 'LATER', agents: [], iterations: [], values: {} }]
  const check = { stage: 'load', name: 'in_step', result: 'broken', causes, text: 'New', verdict: 'failed' } as const
  expect(shownChecks([check])).toMatchObject([{ mark: '✗', verdict: 'failed', text: 'load: New' }])
})

it('no sentence throws if its values are missing, and the manual can say what each cause means', () => {
  for (const [code, { text, when }] of Object.entries(CAUSES)) {
    expect(describeCause({ code, values: {}, agents: [] })).toBeTypeOf('string')
    expect(when ?? text, code).toBeTypeOf('string')
  }
})

it('no part of the table hides a row of another', () => {
  const parts = [
    IO_CAUSES,
    KIND_CAUSES,
    BOTTLENECK_CAUSES,
    CLIENT_CAUSES,
    HOST_CAUSES,
    LIMIT_CAUSES,
    LOAD_CAUSES,
    PUT_CAUSES,
    REMOVAL_CAUSES,
    STORAGE_CAUSES,
    WORK_CAUSES,
  ]
  // That one only gets other words.
  expect(parts.flatMap(Object.keys).sort()).toEqual([...Object.keys(CAUSES), 'STALLED'].sort())
})

it('a row with checks has a result, and a row that changes an outcome has a check', () => {
  for (const [code, { checks, result, effect }] of Object.entries(CAUSES)) {
    if (checks !== undefined) expect(result, code).toBeDefined()
    if (effect !== undefined) expect(checks, code).toBeDefined()
  }
})

it('what explains a cause exists, and never leads back to it', () => {
  const follow = (name: string, way: readonly string[]): void => {
    expect(way).not.toContain(name)
    expect(
      name in CAUSES || name in CHECKS || ['plan_end', 'server_counters', 'client_link'].includes(name),
      name,
    ).toBe(true)
    for (const next of CAUSES[name]?.explainedBy ?? []) follow(next, [...way, name])
  }
  for (const code of Object.keys(CAUSES)) follow(code, [])
})

it('nothing passes without a check', () => expect(verdictOf([])).toBe('unfinished'))

it('causes only name checks that exist', () => {
  const named = Object.values(CAUSES).flatMap(({ checks = [] }) => checks)
  expect([...new Set(named.filter((name) => !Object.hasOwn(CHECKS, name)))].sort()).toEqual(['expect', 'promise'])
})
