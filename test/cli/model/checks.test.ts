/** How claims are joined into checks, and checks into the verdict. */

import { expect, it } from 'vitest'
import { CHECKS, type Claim, DIAGNOSTICS, joinClaims, type Rule, verdictOf } from '../../../src/cli/model/mod.ts'

const claim = (result: Claim['result'], more: Partial<Claim> = {}): Claim => ({
  name: 'no_loss',
  result,
  text: result,
  ...more,
})

it.each([
  [['held', 'held'], 'held', 'passed'],
  [['held', 'unchecked', 'held'], 'unchecked', 'failed'],
  [['unchecked', 'broken', 'held'], 'broken', 'data_lost'],
] as const)('%j is %s', (results, result, verdict) => {
  const checks = joinClaims(
    'load',
    results.map((one) => claim(one)),
  )
  expect(checks).toEqual([{ stage: 'load', name: 'no_loss', result, text: result, verdict }])
  expect(verdictOf(checks)).toBe(verdict)
})

it('an unchecked claim still lowers the verdict if a broken one weighs less', () => {
  const claims = [claim('broken', { name: 'complete' }), claim('unchecked', { name: 'complete' })]
  expect(joinClaims(null, claims)).toMatchObject([
    { result: 'broken', verdict: 'unfinished', text: 'broken; unchecked' },
  ])
})

it('a check has the worst value, and all agents that it is about', () => {
  const claims = [12, 30, 11].map((value) =>
    claim('broken', { name: 'p99_below', limit: 10, value, agents: [`a${value}`] }),
  )
  expect(joinClaims('load', claims)).toMatchObject([{ value: 30, verdict: 'not_met', agents: ['a30', 'a12', 'a11'] }])
})

it('nothing passes without a check', () => expect(verdictOf([])).toBe('unfinished'))

it('diagnostics only name checks that exist', () => {
  const named = Object.values<Rule>(DIAGNOSTICS).flatMap(({ breaks = [], doubts = [] }) => [...breaks, ...doubts])
  expect(named.filter((name) => !Object.hasOwn(CHECKS, name))).toEqual([])
})
