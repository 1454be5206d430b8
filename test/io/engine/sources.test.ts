/** Which prepared objects the entries of a workload get, after lost agents and earlier deletes. */

import { expect, it } from 'vitest'
import { listingOps, mayNeedListing, planSources, type SourcePlan } from '../../../src/io/engine/objects/sources.ts'
import { PlanRuntime } from '../../../src/io/engine/runtime.ts'
import { remember } from '../../../src/io/kinds/execute/remember.ts'
import { runnerOf } from '../../../src/io/kinds/table.ts'
import { numberAt } from '../../../src/io/shared/objects/selection.ts'
import { Random } from '../../../src/io/shared/random.ts'
import { agentOf, allowing, context, execute, objectSet, onCleanup, op, prepare, tree } from '../helpers.ts'

const BASE = 'file:///data/'
const prepared = [objectSet(BASE, { count: 300 })]
const range = (first: number, end: number): number[] => Array.from({ length: end - first }, (_, at) => first + at)

function newRuntime(): PlanRuntime {
  const runtime = new PlanRuntime(allowing(), {}, runnerOf, new AbortController().signal)
  onCleanup(() => runtime.pool.close())
  return runtime
}

/** Of each op. */
function numbersIn({ sources }: SourcePlan): number[][] {
  return sources
    .map((source) => (source.kind === 'collections' ? source.parts : []))
    .map((parts) => parts.flatMap(({ numbers }) => range(0, numbers.count).map((at) => numberAt(numbers, at))))
}

/** The last of the agents is lost in the prepare. */
function afterLoss(agents: string[], index: number): PlanRuntime {
  const runtime = newRuntime()
  runtime.gaps.note(prepare(prepared), agentOf(agents, index))
  runtime.gaps.enter(agentOf(agents.slice(0, -1), index, { sequence: 2 }))
  return runtime
}

it.each([
  [['*'], '*', [range(0, 150), range(150, 300)]],
  [['*0??.dat'], '*1??.dat', [range(0, 100), range(100, 200)]],
  [['*'], '*0??.dat', [[...range(0, 50), ...range(100, 300)], range(50, 100)]],
  [['*0??.dat', '*2??.dat'], '*', [range(0, 50), range(200, 250), [...range(50, 200), ...range(250, 300)]]],
])('gets of %s and a delete of %s only halve what both match', async (gets, deleted, expected) => {
  const work = execute([...gets.map((path) => op('get', BASE + path)), op('delete', BASE + deleted)], { prepared })
  expect(numbersIn(await planSources(work, context(), newRuntime()))).toEqual(expected)
})

it.each([
  ['*', '*', [range(0, 150), range(150, 300)]],
  ['*', '*1??.dat', [[...range(0, 150), ...range(200, 300)], range(150, 200)]],
  ['*0??.dat', '*1??.dat', [range(0, 100), range(100, 200)]],
])('deletes of %s and %s never take the same object', async (first, second, expected) => {
  const work = execute([op('delete', BASE + first), op('delete', BASE + second)], { prepared })
  expect(numbersIn(await planSources(work, context(), newRuntime()))).toEqual(expected)
})

it('deletes with any paths divide exactly what is left among the agents', async () => {
  const random = new Random(7)
  const paths = Object.entries({ '*': /./, '*6.dat': /6$/, '*1??.dat': /1..$/, '*2*': /2/, '*5?.dat': /5.$/ })

  for (let round = 0; round < 20; round++) {
    const runtimes = range(0, 3).map((index) => afterLoss(['a', 'b', 'c', 'lost'], index))
    const left = new Set(range(0, 300).filter((number) => number % 4 !== 3))

    for (let sequence = 2; sequence < 9; sequence++) {
      const agents = sequence < 7 ? ['a', 'b', 'c'] : ['a', 'b']
      const [path, rule] = paths[random.below(paths.length)] as [string, RegExp]
      const work = execute([op('delete', BASE + path)], { prepared, shift: random.below(2) })
      const expected = [...left].filter((number) => rule.test(String(number)))
      const offered: number[] = []

      for (const [index, runtime] of runtimes.slice(0, agents.length).entries()) {
        const own = agentOf(agents, index, { sequence })
        const plan = await planSources(work, own, runtime)
        const [numbers = []] = numbersIn(plan)
        const taken = random.below(15)
        remember(work, own, runtime, { plan, isLog: false, cursors: [taken], isComplete: true })
        offered.push(...numbers)
        for (const number of numbers.slice(0, taken)) left.delete(number)
      }

      // Once c is lost, its share stays.
      const reachable = agents.length === 3 ? expected : expected.filter((number) => offered.includes(number))
      expect(offered.sort((a, b) => a - b)).toEqual(reachable)
    }
  }
})

it('a path whose objects are all in a gap does not fall back on a listing', async () => {
  const work = execute([op('delete', `${BASE}*7.dat`)], { prepared })
  await expect(planSources(work, agentOf(['a'], 0, { sequence: 2 }), afterLoss(['a', 'b'], 0))).rejects.toMatchObject({
    code: 'NO_OBJECTS',
    message: expect.stringContaining('b did not finish'),
  })
})

it.each([
  ['d1_3/**/*', false, false],
  ['file_01234567*', false, false],
  ['other*', true, true],
  // These two need a look at each folder.
  ['**/d7_3/*7.dat', true, true],
  ['**/d7_3/file_09999992.dat', true, false],
])(
  '%s in ten million folders: may need a listing %s, needs one %s',
  async (path, may, does) => {
    const entry = op('delete', BASE + path)
    const work = execute([entry], { trees: [tree(BASE, { width: 10, depth: 7, filesPerDir: 1, dirMask: 'd%d_%d' })] })

    expect(mayNeedListing(entry, work)).toBe(may)
    expect(await listingOps(work, context(), newRuntime())).toEqual(does ? [entry] : [])
  },
  60_000,
)
