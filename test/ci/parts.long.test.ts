/** No suite falls between the parts of .ci/run. Vitest itself says which suites a command chooses. */

import { execFileSync } from 'node:child_process'
import { globSync } from 'node:fs'
import { beforeAll, describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { chooseJobs } from '../../.ci/choose.ts'
import { GATE_SUITES, partsWith } from '../../.ci/parts.ts'
import { ALLOWED_SKIPS } from '../../.ci/skips.ts'
import { read, root } from '../docs/pages.ts'

const commandsOf = (words: readonly string[], seed = 1): string[] =>
  chooseJobs(partsWith(seed), words).map(({ command }) => command)
const filesLike = (pattern: string): string[] => globSync(pattern, { cwd: root }).sort()

/** Rows such as "[long] test/e2e/kill.test.ts". */
function listed(flags: string, variables = ''): string[] {
  const command = `${variables} "$0" node_modules/vitest/vitest.mjs list ${flags} --filesOnly`
  return execFileSync('bash', ['-c', command, process.execPath], { cwd: root, encoding: 'utf8' }).trim().split('\n')
}

/** The suites whose untagged tests run. */
function suitesOf(scope: string): string[] {
  const { scripts } = JSON.parse(read('package.json'))
  const shortTests = `npm run test:all -- ${scripts.test.split(scripts['test:all'])[1]}`
  // The rest repeats `npm test` with other words in the tables.
  const commands = commandsOf([scope]).filter((command) => !command.startsWith('PACELINE_TEST_REWORD=all npm test'))
  return commands.flatMap((command) => {
    const [variables, flags] = command.replace('npm test --', shortTests).split('npm run test:all -- ')
    return flags?.includes('!soak') ? listed(flags, variables) : []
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

  it('are in the gate if its list names them, or if they guard released interfaces', () => {
    const named = Object.values(GATE_SUITES).flatMap((names) => names.map((name) => `test/${name}.test.ts`))
    const guards = filesLike('test/{released,results/folder}/**/*.test.ts')
    const inGate = filesOf(gate)
    expect([...named, ...guards].filter((file) => !inGate.includes(file))).toEqual([])
  })

  it('run their slow variants in `all`', () => {
    const slow = commandsOf(['all']).find((command) => command.includes('--tags-filter soak'))
    expect(slow).toContain('test/e2e/release.test.ts')
    expect(slow).toContain('test/clusters/slurm.test.ts')
  })
})

it('`all` is the gate and the rest, and so is each part', () => {
  expect(commandsOf(['all'])).toEqual([...commandsOf([]), ...commandsOf(['rest'])])
  expect(commandsOf(['long'])).toEqual([...commandsOf(['gate', 'long']), ...commandsOf(['rest', 'long'])])
})

it('the hosted CI runs each part of the rest every night, set up like the gate', () => {
  const { on, jobs } = parse(read('.github/workflows/ci.yml'))
  const { gate, rest } = jobs

  expect(on.schedule).toEqual([{ cron: expect.stringMatching(/^\d+ \d+ \* \* \*$/) }])
  expect(rest.strategy.matrix.part.flatMap((part: string) => commandsOf(['rest', part]))).toEqual(commandsOf(['rest']))
  expect([rest.container, rest.steps.slice(0, -1)]).toEqual([gate.container, gate.steps.slice(0, -1)])
})

it('the gate depends on no new seed and no clock', () => {
  expect(commandsOf([], 777_777)).toEqual(commandsOf([], 1))
  expect(commandsOf([]).join('\n')).not.toMatch(/--minutes|--seconds|--retry|run chaos(?!.*--rounds)/)
  for (const name of ['all', 'soak']) expect(commandsOf([name], 777_777).join()).toContain('--from 777777')
})

it.each(['lint', 'test', 'compute', 'clusters', 'deno', 'native', 'chaos', 'timed', 'long'])(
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
