/** Large plans are checked with little work for each stage, or refused early. These tests count work, and measure no time. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'
import { EMPTY_INVENTORY } from '../../src/work/inventory/inventory.ts'
import { withAssumedSets } from '../../src/work/inventory/preparing.ts'
import type { ExecuteWork, ObjectSet } from '../../src/work/types.ts'
import { refusal } from './helpers.ts'

const prepare = (at: number): string =>
  `{ name: p${at}, type: prepare, ensure_objects: [{ base_uri: d${at}/, count: 10, size: 1 }] }`
const get = (at: number): string => `{ name: g${at}, type: execute, workload: [{ op: get, path: "d${at}/*" }] }`

/** The prepared sets in the work of each get. */
function setsOfGets(stages: readonly string[]): (readonly ObjectSet[])[] {
  const members = ['a']
  const plan = parsePlan(`target: file:///x/\nstages: [${stages.join(', ')}]`)
  const gets = plan.stages.filter(({ type }) => type === 'execute')
  return gets.map(({ workFor }) => (workFor('a', members) as ExecuteWork).prepared)
}

const pairs = (count: number): string[] => Array.from({ length: count }, (_, at) => [prepare(at), get(at)]).flat()

it('all stages share the sets of a plan: one object for a set that exists, and one for a set that does not', () => {
  expect(new Set(setsOfGets(pairs(30)).flat()).size).toBeLessThanOrEqual(2 * 30)
})

it('a set exists from its prepare until the next cleanup', () => {
  const again = prepare(0).replace('p0', 'again').replace('size: 1', 'size: 2')
  const all = setsOfGets([...pairs(2), '{ type: cleanup }', prepare(2), get(2), again, get(0).replace('g0', 'last')])
  const existing = all.map((sets) => sets.flatMap(({ isRepeat }, at) => (isRepeat ? [] : at)))
  expect(existing).toEqual([[0], [0, 1], [2], [2, 3]])
})

it('the inventory compares a set only with the ranges in its folder', () => {
  const [sets = []] = setsOfGets([...Array.from({ length: 100 }, (_, at) => prepare(at)), get(0)])
  let looks = 0
  const ranges = withAssumedSets(EMPTY_INVENTORY, sets).ranges.map((range) => ({
    ...range,
    get set() {
      looks += 1
      return range.set
    },
  }))

  expect(withAssumedSets({ ...EMPTY_INVENTORY, ranges }, sets).ranges.length).toBe(100)
  expect(looks).toBeLessThan(10 * 100)
})

it.each([
  ['value', `"${'x'.repeat(60_000)}"`],
  ['key', `{ ? ${'x'.repeat(60_000)} : 1 }`],
])('aliases that repeat a long %s are refused', (_, long) => {
  const args = `[&long ${long}, ${Array(900).fill('*long')}]`
  const { problems } = refusal(`stages: [{ type: custom, command: echo, args: ${args} }]`)
  expect(problems).toMatchObject([{ message: expect.stringContaining('characters: aliases repeat too much') }])
})

it('a long command is refused if its runs repeat it too often', () => {
  const args = `[&long ${'x'.repeat(60_000)}, ${Array(20).fill('*long')}]`
  const planWith = (runs: number): string => `stages: [{ type: custom, command: echo, repeat: ${runs}, args: ${args} }]`

  expect(parsePlan(planWith(2)).stages.filter(({ type }) => type === 'custom').length).toBe(2)
  expect(refusal(planWith(100)).message).toContain('Move long arguments into files')
})
