import { describe, expect, it } from 'vitest'
import { victimsOf } from '../../../src/agent/own-faults.ts'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import { checkFaults } from '../../../src/cli/session/fault-flags.ts'
import { type Plan, parsePlan, planOfText, readFault } from '../../../src/plan/mod.ts'
import { parseDuration } from '../../../src/shared/quantities.ts'

const FIVE = ['a', 'b', 'c', 'd', 'e']
const THREE = FIVE.slice(0, 3)
const stagesOf = (...names: string[]): string =>
  `stages: [${names.map((name) => `{ name: ${name}, type: custom, command: x }`).join(', ')}]`
const LISTED = stagesOf('x', 'y', 'z')
const IMPLIED =
  'target: null://x/\nduration: 1s\nprepare: { ensure_objects: [{ count: 5, size: 1 }] }\nworkload: [{ op: get, path: "*" }]'
const MAJORITY = `barrier: { type: majority }\n${LISTED}`

/** The note or the refusal; null if there is none. */
function answerTo(plan: Plan, kill: readonly string[], backAfter: number | null, agents = THREE): string | null {
  try {
    return checkFaults({ kill, backAfter }, plan, agents)
  } catch (error) {
    return `refused: ${(error as Error).message}`
  }
}

it.each([
  ['a list of stages', LISTED, ['leader@every'], 1000],
  ['a list of stages', LISTED, ['leader@every'], null],
  ['a list of stages', LISTED, ['leader@x', 'random@y'], 300_000],
  ['implied stages', IMPLIED, ['leader@every'], 1000],
  ['implied stages', IMPLIED, ['leader@prepare', 'random@execute'], 5000],
  ['barrier_sync', `distributed: { barrier_sync: { type: all_or_nothing } }\n${LISTED}`, ['a@x', 'a@y'], null],
  ['majority', MAJORITY, ['a@x', 'a@y'], 1000],
  ['a short rejoin', `barrier: { type: majority, rejoin: 1s }\n${LISTED}`, ['leader@every'], 5000],
])('a plan with %s is refused with the flags that make it work (%#)', async (_, yaml, kill, backAfter) => {
  const [why = '', flags = ''] = answerTo(parsePlan(yaml), kill, backAfter)?.split('\n') ?? []
  expect(why).toMatch(/^refused: /)

  const set = [...flags.matchAll(/--set (\S+)/g)].map(([, setting = '']) => setting)
  const advised = parseDuration(/--back-after (\S+)/.exec(flags)?.[1] ?? '') ?? backAfter
  expect(answerTo(await planOfText(yaml, 'plan.yaml', [], null, set), kill, advised)).toBeNull()
})

it.each([
  [
    LISTED,
    ['a@y'],
    THREE,
    /^--kill: .* is all_or_nothing, so the run will abort there\. .*\n {2}--set barrier.type=majority$/,
  ],
  [MAJORITY, ['a@x', 'b@y'], THREE, /^--kill: after stage y, only 1 of 2 agents will be alive.*\n.*--back-after 1s$/],
  [MAJORITY, ['a@x', 'random@x', 'c@z'], THREE, /^refused: .* only 1 of 3 agents .* use 5 or more agents$/],
  [MAJORITY, ['random@x', 'random@x', 'random@x'], THREE, /^refused: .*would leave none of the 3 agents/],
  [MAJORITY, ['a@x', 'random@x', 'leader@y'], FIVE, null],
  [MAJORITY, ['leader@x', 'leader@1'], THREE, null],
])('counts the agents that are left (%#)', (yaml, kill, agents, answer) => {
  expect(answerTo(parsePlan(yaml), kill, null, agents)).toEqual(answer && expect.stringMatching(answer))
})

it('a resume refuses a barrier that it has passed, and takes every for the others', () => {
  const plan = { ...parsePlan(MAJORITY), resumesAt: 3 }
  expect(answerTo(plan, ['a@y'], null)).toContain('refused: --kill: the stage "y" is over')
  expect(answerTo(plan, ['a@every'], null)).toBeNull()
})

it('an agent called random and a stage called every come first', () => {
  const { outline } = parsePlan(stagesOf('x', 'every'))
  expect(readFault('kill', 'random@every', outline, ['random'])).toMatchObject({ who: { name: 'random' }, at: 2 })
  expect(readFault('kill', 'random@every', parsePlan(LISTED).outline, FIVE)).toMatchObject({
    who: 'random',
    at: 'every',
  })
})

it('random draws among the members that no other flag names, and another one each time', () => {
  const { outline } = parsePlan(LISTED)
  const kills = ['random@x', 'leader@x', 'random@x', 'b@y'].map((flag) => readFault('kill', flag, outline, FIVE))
  const members = FIVE.map((name) => ({ name }))
  const draws = Array.from({ length: 100 }, (_, startAt) =>
    victimsOf(kills, { sequence: 0, leader: 'a', startAt, members }).join(' ').trim(),
  )
  expect(new Set(draws)).toEqual(new Set(['c a d', 'c a e', 'd a c', 'd a e', 'e a c', 'e a d']))
})

describe('the faults that last', () => {
  const plan = parsePlan(LISTED)
  const [first = ''] = plan.stages.map(({ name }) => name)

  it.each(['slow', 'freeze', 'cut'] as const)(
    '--%s may show how a policy aborts, but needs its agent and its stage',
    (kind) => {
      const check = (flag: string, agents = FIVE) => checkFaults({ [kind]: [flag], backAfter: null }, plan, agents)
      expect(check('leader@every=1h')).toBeNull()
      expect(() => check(`z@${first}=1s`)).toThrow(`--${kind}: there is no agent "z"`)
      expect(() => check('a@nowhere=1s')).toThrow(`--${kind}: the plan has no stage "nowhere"`)
      expect(() => check(`a@${first}=1s`, ['a'])).toThrow('only one agent')
    },
  )

  it('take their time from the end, because the name of a step may have an equals sign', () => {
    expect(readFault('cut', 'a@size=4k=1m30s', plan.outline, FIVE)).toMatchObject({ stage: 'size=4k', ms: 90_000 })
  })

  it.each(['a@x', 'a@x=', 'a@x=soon', 'a@x=0s', 'a@x=25h', '@x=1s'])('refuse %s', (flag) => {
    expect(() => parseCommandLine(['run', 'plan.yaml', '--slow', flag], {})).toThrow('--slow')
  })
})
