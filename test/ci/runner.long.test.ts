/** The runner of .ci/run on a small project with planted failures, and a real Vitest. */

import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it, vi } from 'vitest'
import type { Job } from '../../.ci/choose.ts'
import { type Step, suites } from '../../.ci/parts.ts'
import { summaryOf } from '../../.ci/summary.ts'
import { root } from '../docs/pages.ts'
import { Program } from '../e2e/cluster.ts'
import { tempFolder } from '../io/helpers.ts'

const GOOD = "it('good', () => {})"
const WAIT = { timeout: 120_000 }

function job(part: string, step: Step, limitMs = WAIT.timeout): Job {
  return { ...step, part, words: part, limitMs }
}

/** In this folder, `./jobs` runs the jobs, and .ci/run installs nothing. `tests`: the text of each suite by its name. */
function projectWith(tests: Record<string, string>, jobs: readonly Job[]): string {
  const folder = tempFolder()
  const write = (file: string, text: string): void => {
    mkdirSync(path.dirname(`${folder}/${file}`), { recursive: true })
    writeFileSync(`${folder}/${file}`, text, { mode: 0o755 })
  }

  cpSync(`${root}/.ci`, `${folder}/.ci`, { recursive: true })
  cpSync(`${root}/test/suites.ts`, `${folder}/test/suites.ts`)
  symlinkSync(`${root}/node_modules`, `${folder}/node_modules`)
  write('.ci/run', `#!/bin/sh\nexec "${process.execPath}" .ci/main.ts "$@"`)
  write('jobs', `#!/bin/sh\nexec "${process.execPath}" jobs.ts`)
  write(
    'jobs.ts',
    `import { runJobs } from './.ci/runner.ts'\nprocess.exitCode = await runJobs(${JSON.stringify(jobs)})`,
  )

  const test = { name: 'two words', globals: true, cache: false, maxWorkers: 1, tags: [{ name: 'soak' }] }
  write('vitest.config.js', `export default ${JSON.stringify({ test })}`)
  write('package.json', JSON.stringify({ type: 'module' }))
  for (const [name, text] of Object.entries(tests)) write(`test/${name}.test.ts`, text)
  return folder
}

function start(cwd: string, command: string, CI = 'true'): Program {
  return new Program(['bash', '-c', command], { cwd, env: { ...process.env, CI } })
}

async function endOf(program: Program) {
  const { code } = await program.ended
  const list = program.stdout.split('\n== failures\n')[1] ?? ''
  return {
    code,
    list,
    failed: list.match(/(?<=^FAILED ).*/gm) ?? [],
    again: list.match(/(?<=^ {2}again: ).*/gm) ?? [],
    last: program.stdout.trimEnd().split('\n').at(-1),
  }
}

it('one run names failures in three parts, each with a command that repeats it', async () => {
  const script = 'echo once >> tries; exit 3'
  const folder = projectWith(
    { wrong: `${GOOD}\nit('adds', () => expect(1 + 1).toBe(3))`, skips: "it.skipIf(true)('needs a disk', () => {})" },
    [
      job('first', { command: script }),
      job('second', suites('test/wrong')),
      job('third', suites('test/skips')),
      job('fourth', { command: 'true' }),
    ],
  )

  const run = start(folder, './jobs')
  const end = await endOf(run)
  expect(end).toMatchObject({
    code: 1,
    failed: [`first: ${script}`, 'second: test/wrong.test.ts > adds', 'third: test/skips.test.ts > needs a disk'],
    last: '2 passed, 3 failed',
  })
  expect(run.stdout).toMatch(/^FAILED test\/wrong.test.ts > adds\nexpected 2 to be 3.*^== \S+ third:/ms)
  expect(readFileSync(`${folder}/tries`, 'utf8')).toBe('once\n')

  const repeated = []
  for (const command of end.again) repeated.push(await endOf(start(folder, command, '')))
  expect(repeated).toMatchObject([
    { code: 3 },
    { code: 1, failed: ['suites: test/wrong.test.ts > adds'] },
    { code: 1, failed: ['suites: test/skips.test.ts > needs a disk'] },
  ])
})

it('a suite also fails at its import, in a hook, by a crash, and by any kind of skip', async () => {
  const tests = {
    import: "import './missing.ts'",
    hook: `describe('lab', () => { beforeAll(() => { throw new Error('no lab') }); ${GOOD} })`,
    crash: "it('dies', () => process.kill(process.pid, 'SIGKILL'))",
    skips: `it('late', ({ skip }) => skip())
      describe.runIf(false)('group', () => { ${GOOD} })
      describe.runIf(false)('empty', () => {})`,
  }

  const { code, failed } = await endOf(start(projectWith(tests, []), '.ci/run test/'))
  expect(code).toBe(1)
  expect(failed.toSorted()).toEqual([
    'suites: Vitest > an unhandled error',
    'suites: test/crash.test.ts',
    'suites: test/hook.test.ts > lab',
    'suites: test/import.test.ts > the whole suite',
    'suites: test/skips.test.ts > empty',
    'suites: test/skips.test.ts > group > good',
    'suites: test/skips.test.ts > late',
  ])
})

it('a test may be left out by the list, by a filter, or outside CI', async () => {
  const tests = {
    'plan/field-plans': `${GOOD}\nit.skipIf(true)('plans of sai3-bench', () => {})\nit('slow', { tags: ['soak'] }, () => {})`,
    other: `${GOOD}\nit.skipIf(true)('unlisted', () => {})`,
  }
  const folder = projectWith(tests, [
    job('listed', suites("test/plan --tags-filter '!soak'")),
    job('by tag', suites('--tags-filter soak')),
    job('by name', suites('test/other -t good')),
    job('outside CI', { command: 'CI= npx vitest run test/other', hasSuites: true }),
  ])

  const run = start(folder, './jobs')
  expect(await endOf(run)).toMatchObject({ code: 0, failed: [], last: '4 passed, 0 failed' })
  expect(run.stdout).toMatch(/== skipped\n.*sai3-bench\n.*PACELINE_TEST_FILES.*\n.*unlisted\n/)
})

it('a part that crashes, hangs or runs no test fails, and the next one runs', async () => {
  const folder = projectWith({}, [
    job('crashes', { command: 'kill -KILL $$' }),
    // The output stays open, and this test waits, unless the runner also ends the child that ignores SIGTERM.
    job('hangs', { command: "trap '' TERM; sleep 300 & wait" }, 500),
    job('idle', { command: 'true', hasSuites: true }),
    job('last', { command: 'true' }),
  ])

  const { code, list, last } = await endOf(start(folder, 'set -o pipefail; ./jobs | cat'))
  expect({ code, last }).toEqual({ code: 1, last: '1 passed, 3 failed' })
  expect(list).toMatch(/crashes:.*ended with SIGKILL.*hangs:.*didn't end within 0.5 s.*idle:.*ran no test/s)
})

it('two jobs that use one core each run together, and the next job waits for both', async () => {
  const meeting = (own: string, other: string): Step => ({
    command: `echo ${own} began; touch ${own}; until [ -e ${other} ]; do sleep 0.05; done; echo ${own} ended; touch ${own}.done`,
    usesOneCore: true,
  })
  const folder = projectWith({}, [
    job('first', meeting('a', 'b')),
    job('second', meeting('b', 'a')),
    job('third', { command: 'exit 3', usesOneCore: true }),
    job('alone', { command: '[ -e a.done ] && [ -e b.done ]' }),
  ])

  const run = start(folder, './jobs')
  expect(await endOf(run)).toMatchObject({ code: 1, failed: ['third: exit 3'], last: '3 passed, 1 failed' })
  for (const name of ['a', 'b']) expect(run.stdout).toContain(`${name} began\n${name} ended\n`)
})

it('Ctrl-C ends the run as a failure, and names the suite that hung', async () => {
  const hangs = "it('waits', { timeout: 150_000 }, () => new Promise(() => console.log('is waiting')))"
  const folder = projectWith({ hangs }, [job('first', suites('test/')), job('second', { command: 'touch ran' })])

  const run = start(folder, 'echo $$ > pid; exec ./jobs')
  await vi.waitUntil(() => run.stdout.includes('is waiting'), WAIT)
  process.kill(Number(readFileSync(`${folder}/pid`, 'utf8')), 'SIGINT')

  const { code, list } = await endOf(run)
  expect(code).toBe(1)
  expect(list).toMatch(/first: test\/hangs.test.ts.*It was interrupted/s)
  expect(existsSync(`${folder}/ran`)).toBe(false)
})

it('--record keeps the time of each slow suite, and forgets a suite that is gone', async () => {
  const slow = "it('waits', () => new Promise((done) => setTimeout(done, 2000)))"
  const folder = projectWith({ 'new/slow': slow, 'new/quick': GOOD, old: GOOD }, [])
  writeFileSync(`${folder}/test/times.json`, JSON.stringify({ 'test/old.test.ts': 9, 'test/gone.test.ts': 9 }))

  expect(await endOf(start(folder, '.ci/run --record test/new'))).toMatchObject({ code: 0 })
  const times = JSON.parse(readFileSync(`${folder}/test/times.json`, 'utf8'))
  expect(times).toMatchObject({ 'test/new/slow.test.ts': expect.any(Number), 'test/old.test.ts': 9 })
  expect(times).not.toHaveProperty(['test/gone.test.ts'])
})

it('the end lists the twenty slowest suites, the slowest first', () => {
  const events = Array.from({ length: 30 }, (_, at) => {
    return { type: 'ended', suite: { file: `${at}.test.ts`, project: 'long' }, ms: at * 5000 } as const
  })

  const summary = summaryOf([{ job: job('long', suites('')), ms: 0, trouble: null, events }], 0)
  const rows = summary.match(/\S+ +\d+\.test\.ts/g) ?? []
  expect([rows.length, rows[0], rows.at(-1)]).toEqual([20, '2:25  29.test.ts', '0:50  10.test.ts'])
})
