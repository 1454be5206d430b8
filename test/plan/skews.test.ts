import { expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'

const FILES = 'target: file:///tmp/paceline/x/'
const ZIPF = 'skew: { zipf: 1.1 }'

/** The entry is in line 3. */
const planOf = (entry: string, more = ''): string => `${FILES}\nworkload:\n  - { ${entry} }\n${more}`

it.each([
  [`op: get, ${ZIPF}`, '', { kind: 'zipf', exponent: 1.1 }],
  [
    'op: read, path: one.dat, skew: { hot: 20%, share: 80% }',
    'steps: { block_size: [4KiB, 8KiB] }',
    { kind: 'hot', hot: 0.2, share: 0.8 },
  ],
  [
    `op: put, size: 1, ${ZIPF}`,
    'prepare: { directory_structure: { width: 2, depth: 1, files_per_dir: 2 } }',
    { kind: 'zipf', exponent: 1.1 },
  ],
])('agents get the skew of %s', (entry, more, skew) => {
  expect(parsePlan(planOf(entry, more)).stages.at(-1)?.workFor('a', ['a'])).toMatchObject({ ops: [{ skew }] })
})

it.each([
  ['1.1', 'mapping'],
  ['{}', 'needs either zipf'],
  ['{ zipf: 0 }', 'from 0.01 to 10'],
  ['{ zipf: -1 }', 'from 0.01 to 10'],
  ['{ zipf: 1, hot: 20%, share: 80% }', 'needs either zipf'],
  ['{ hot: 20% }', 'needs either zipf'],
  ['{ hot: 20, share: 80% }', 'a percentage'],
  ['{ hot: 0%, share: 80% }', 'above 0%'],
  ['{ hot: 100%, share: 100% }', 'below 100%'],
  ['{ hot: 20%, share: 101% }', 'at most 100%'],
  ['{ hot: 80%, share: 20% }', 'share must be at least hot'],
  ['{ pareto: 1 }', 'pareto'],
])('refuses the skew %s, with its line', (skew, words) => {
  expect(() => parsePlan(planOf(`op: get, skew: ${skew}`))).toThrow(new RegExp(`plan.yaml:3:.*${words}`))
})

it.each([
  ['op: put, size: 1', '', 'a put of new objects'],
  ['op: list', '', 'chooses no objects'],
  ['op: mkdir', '', 'chooses no objects'],
  ['op: delete', '', 'one object after another'],
  ['op: rename', '', 'one object after another'],
  ['op: read, pattern: sequential', 'steps: { block_size: [4KiB, 8KiB] }', 'needs pattern: random'],
  ['op: get, path: one.dat', '', 'the path names one'],
  ['op: get, path: "null://x/*"', '', 'add a prepare'],
  ['op: get', 'stages: [{ type: execute }, { name: once, type: execute, epochs: 1 }]', '"once" .* epochs'],
  ['op: get', 'stages: [{ type: hybrid, shift: 1 }]', 'shift'],
  ['op: get', 'distributed: { path_selection: exclusive }', 'path_selection: exclusive'],
  ['op: get', '  - { op: put, size: 1 }\ndynamic_put_pool: true', 'dynamic_put_pool'],
])('refuses a skew with %s %s', (entry, more, words) => {
  expect(() => parsePlan(planOf(`${entry}, ${ZIPF}`, more))).toThrow(new RegExp(`plan.yaml:3:.*${words}`))
})
