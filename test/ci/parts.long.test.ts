/** No suite falls between the parts of .ci/run. Vitest itself says which suites a command chooses. */

import { execFileSync } from 'node:child_process'
import { globSync } from 'node:fs'
import { beforeAll, describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { chooseJobs } from '../../.ci/choose.ts'
import { partsWith } from '../../.ci/parts.ts'
import { ALLOWED_SKIPS } from '../../.ci/skips.ts'
import { read, root } from '../docs/pages.ts'
import { allSuites, hasMark } from '../suites.ts'

const commandsOf = (words: readonly string[], seed = 1): string[] =>
  chooseJobs(partsWith(seed), words).map(({ command }) => command)
const filesLike = (pattern: string): string[] => globSync(pattern, { cwd: root }).sort()

/** Rows such as "[long] test/e2e/kill.test.ts". */
function listed(flags: string): string[] {
  const command = `"$0" node_modules/vitest/vitest.mjs list ${flags} --filesOnly`
  return execFileSync('bash', ['-c', command, process.execPath], { cwd: root, encoding: 'utf8' }).trim().split('\n')
}

/** The suites whose untagged tests run. */
function suitesOf(scope: string): string[] {
  const { scripts } = JSON.parse(read('package.json'))
  const shortTests = `npx ${scripts.test.split(' && ').at(-1)}`
  // The rest repeats `npm test` with other words in the tables.
  const commands = commandsOf([scope]).filter((command) => !command.startsWith('PACELINE_TEST_REWORD=all npm test'))
  return commands.flatMap((command) => {
    const [, flags] = command.replace('npm test --', shortTests).split('npx vitest run ')
    return flags?.includes('!soak') ? listed(flags) : []
  })
}

describe('suites', () => {
  const filesOf = (rows: readonly string[]): string[] =>
    [...new Set(rows.map((row) => row.replace(/^.*\] /, '')))].sort()
  let gate: string[]
  let rest: string[]
  beforeAll(() => {
    gate = suitesOf('gate')
    rest = suitesOf('rest')
  })

  it('are either in the gate or in the rest', () => {
    expect(filesOf([...gate, ...rest])).toEqual(filesLike('{test,src,bench,docs,scripts}/**/*.test.*'))
    expect([...gate, ...rest].sort()).toEqual(listed('').sort())
  })

  it('are in the gate if their name says so, or if they guard released interfaces', () => {
    const named = allSuites().filter((file) => hasMark(file, 'gate'))
    const guards = filesLike('test/{released,results/folder}/**/*.test.ts')
    const inGate = filesOf(gate)
    expect([...named, ...guards].filter((file) => !inGate.includes(file))).toEqual([])
  })

  it('run their slow variants in `all`', () => {
    const slow = commandsOf(['all']).find((command) => command.includes('--tags-filter soak'))
    expect(slow).toContain('test/e2e/release.test.ts')
    expect(slow).toContain('test/clusters/slurm.logins.test.ts')
  })
})

it('`all` is the gate and the rest, and so is each part', () => {
  expect(commandsOf(['all'])).toEqual([...commandsOf([]), ...commandsOf(['rest'])])
  expect(commandsOf(['long'])).toEqual([...commandsOf(['gate', 'long']), ...commandsOf(['rest', 'long'])])
})

it.each([
  ['src/barrier/core.ts', 'long timed clusters chaos deno compute'],
  ['src/io/native/lane.c', 'test long timed clusters deno native compute slow'],
  ['src/report/tables.ts', 'long deno compute'],
  ['docs/guide/load.md', 'long'],
  ['test/e2e/failover.timed.test.ts', 'long timed deno'],
  ['LICENSE', ''],
])('after a change of %s, the rest of these parts runs: %s', (file, names) => {
  const partsOf = (scope: string) => [...new Set(chooseJobs(partsWith(1), [scope], [file]).map(({ part }) => part))]
  expect(partsOf('rest').join(' ')).toBe(names)
  expect(chooseJobs(partsWith(1), [], [file])).toEqual(chooseJobs(partsWith(1), []))
})

it('the hosted CI runs each part of the gate and of the rest, with the same set-up', () => {
  const { on, jobs } = parse(read('.github/workflows/ci.yml'))
  const { gate, rest } = jobs

  expect(on.schedule).toEqual([{ cron: expect.stringMatching(/^\d+ \d+ \* \* \*$/) }])
  for (const scope of ['gate', 'rest']) {
    const parts: string[] = jobs[scope].strategy.matrix.parts
    expect(parts.flatMap((names) => commandsOf([scope, ...names.split(' ')])).sort()).toEqual(
      commandsOf([scope]).sort(),
    )
  }
  expect([rest.container, rest.steps.slice(0, -1)]).toEqual([gate.container, gate.steps.slice(0, -1)])
})

it('the gate depends on no new seed and no clock', () => {
  expect(commandsOf([], 777_777)).toEqual(commandsOf([], 1))
  expect(commandsOf([]).join('\n')).not.toMatch(/--minutes|--seconds|--retry|labs.ts chaos(?!.*--rounds)/)
  for (const name of ['all', 'soak']) expect(commandsOf([name], 777_777).join()).toContain('--from 777777')
})

it.each(['lint', 'test', 'compute', 'clusters', 'deno', 'chaos', 'timed', 'long'])(
  'the released part %s has a share of the gate',
  (name) => {
    expect(commandsOf(['gate', name])).not.toEqual([])
  },
)

it('arguments that choose nothing are refused', () => {
  expect(() => commandsOf(['lint', 'tests'])).toThrow('There is no part "tests". Choose from: lint test')
  expect(() => commandsOf(['rest', 'lint'])).toThrow('The rest has nothing of lint')
})

it.each(ALLOWED_SKIPS)('the allowed skip in $file names a test', ({ file, test }) => {
  expect(read(file)).toContain(test)
})
