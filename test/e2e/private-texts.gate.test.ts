/** A marked value in each place where a user can put text is in no result but the private files, and the run can still be resumed. */

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { orElse } from '../../src/shared/io-errors.ts'
import { sha256 } from '../../src/shared/sha256.ts'
import { hasFio } from '../io/kinds/fio/fio-program.ts'
import { filesWith } from '../results/marks.ts'
import type { Program } from './cluster.ts'
import { expectRefusal, Runs, TARGET } from './resume/runs.ts'

const PATIENT = { timeout: 120_000 }
const MARK = 'm4rk'

/** What `talker` prints that no mask finds: the mark URL-encoded, and split over lines. `filesWith` decodes base64 itself. */
const DISGUISES = ['%6D%34%72%6B', 'SPLIT-m4']

/** It prints its argument, a word of its script and its variable in several forms, and fails while the file `broken` exists. */
function talker(name: string, broken = '/nonexistent'): object {
  const script = [
    'echo "$TOKEN $TOKEN" | base64 -w 0',
    'printf %.4s "$TOKEN" | od -An -tx1 | tr " a-f" %A-F',
    'printf "SPLI\\124-%.2s\\n%s\\n" "$TOKEN" "${TOKEN#??}"',
    `echo "login: $0 ${MARK}-${name}-script $TOKEN"`,
    `[ ! -e ${broken} ]`,
  ].join('; ')
  return { command: 'sh', args: ['-c', script, `${MARK}-${name}-argument`], env: { TOKEN: `${MARK}-${name}-variable` } }
}

async function expectExit(program: Program, code: number): Promise<void> {
  expect((await program.ended).code, program.stdout + program.stderr).toBe(code)
}

function expectOnlyInPrivatePlans(folder: string): void {
  const found = [MARK, ...DISGUISES, 'text #'].flatMap((mark) => filesWith(mark, folder))
  expect(found.filter((file) => !/\/(plan\.yaml|private\/[^/]+)$/.test(file))).toEqual([])
  expect(found.length).toBeGreaterThan(0)
  for (const file of found) {
    expect(statSync(file).mode & 0o777, file).toBe(0o600)
    if (file.includes('/private/')) expect(statSync(path.dirname(file)).mode & 0o777, file).toBe(0o700)
    // Its checksum would confirm a guessed password.
    const hashed = filesWith(sha256(readFileSync(file, 'utf8')).slice(0, 12), folder)
    expect(hashed.filter((one) => !one.includes('/private/'))).toEqual([])
  }
}

it('a plan with failing commands is private, can be resumed, and has reports without plan.yaml', PATIENT, async () => {
  await using runs = await Runs.create()
  const { folder } = runs.cluster
  const broken = path.join(folder, 'broken')
  const workload = [{ op: 'put', path: 'new/', size: '1KiB', headers: { 'x-op': `${MARK}-of-op` } }]
  const load = { type: 'execute', duration: '600ms', io_rate: 20, workload, expect: { errors_below: '1%' } }
  const during = [
    { at: '0s', ...talker('during', broken) },
    { at: '0s', on: 'agent-2', ...talker('agent', broken) },
  ]
  const plan = {
    target: TARGET,
    headers: { 'x-team': `${MARK}-header` },
    distributed: { agents: [{ id: 'agent-1', env: { OWN: `${MARK}-own` } }, { id: 'agent-2' }] },
    stages: [
      { name: 'login', type: 'custom', ...talker('custom') },
      { name: 'faults', ...load, optional: true, during },
      { name: 'load', ...load, before: [talker('before', broken)] },
    ],
  }

  writeFileSync(broken, '')
  const first = runs.start(JSON.stringify(plan), '--run-id', 'a', '--set', `headers.x-set=${MARK}-set`)
  const failed = await runs.end(first, 1)
  const former = runs.newest
  expect(failed.stages[1]?.actions.map(({ name, reason }) => [name, reason])).toEqual([
    ['sh', 'sh ended with exit code 1'],
    ['sh (2)', 'sh ended with exit code 1'],
  ])
  const screen = first.stderr.replace(/\s+/g, ' ')
  expect(screen).toContain(`login: ${MARK}-before-argument`)
  expect(screen).toMatch(/sh \(2\) printed: .* \*\*\* \*\*\* \*\*\* \$TOKEN/)
  const privately = path.join(former, 'private')
  for (const mark of [MARK, ...DISGUISES]) {
    expect(filesWith(mark, privately), mark).toContain(path.join(privately, '01_login_agent-2.txt'))
  }

  rmSync(broken)
  expect((await runs.end(runs.resume(), 1)).status).toBe('completed')
  expectOnlyInPrivatePlans(path.join(folder, 'results'))

  const sent = path.join(folder, 'sent')
  const [one, other] = [path.join(sent, 'one'), path.join(sent, 'other')]
  const filter = (file: string): boolean => !/\/(plan\.yaml|private|report\.html)$/.test(file)
  cpSync(former, one, { recursive: true, filter })
  await runs.end(runs.start(JSON.stringify(plan), '--run-id', 'b', '--set', `headers.x-set=${MARK}-other`), 0)
  cpSync(runs.newest, other, { recursive: true, filter })

  const report = runs.command(['report', one, '--json'])
  await expectExit(report, 0)
  expect(JSON.parse(report.stdout)).toMatchObject({ hash: failed.hash, verdict: failed.verdict })
  const comparison = runs.command(['report', '--compare', one, other, '--out', path.join(sent, 'compare.html')])
  await expectExit(comparison, 0)
  expect(comparison.stdout.replace(/\s+/g, ' ')).toMatch(/can't tell whether the runs differ in .*plan\.yaml of A, B/)
  const ofOwner = runs.command(['report', '--compare', former, runs.newest, '--out', path.join(sent, 'own.html')])
  await expectExit(ofOwner, 0)
  expect(ofOwner.stdout).toMatch(/headers\.x-set.*<private \d+>/s)
  expect(ofOwner.stdout).not.toContain("can't tell whether the runs differ")
  await runs.command(['report', '--record', other, '--out', path.join(sent, 'record.html')]).ended
  expect(readdirSync(sent)).toEqual(expect.arrayContaining(['compare.html', 'record.html', 'record.json']))
  expect([MARK, ...DISGUISES, 'text #'].flatMap((mark) => filesWith(mark, sent))).toEqual([])

  await expectRefusal(runs.command(['run', '--resume', one]), 2, 'only the user who ran it can read it')
})

it("what a command has printed isn't in the journal or the editions of a killed run", PATIENT, async () => {
  await using runs = await Runs.create()
  const load = { type: 'execute', duration: '60s', io_rate: 20, workload: [{ op: 'put', path: 'new/', size: '1KiB' }] }
  const during = [{ at: '0s', on: 'agent-1', ...talker('during', '/') }]
  const stages = [
    { name: 'login', type: 'custom', ...talker('custom') },
    { name: 'load', ...load, during },
  ]
  const run = runs.start(JSON.stringify({ target: TARGET, stages }))

  // The agents' own folders are in the temp folder, and an edition has the failed command.
  const { folder } = runs.cluster
  const hasEdition = (): boolean => filesWith('ended with exit code 1', folder).some((file) => /editions/.test(file))
  await expect.poll(() => orElse(hasEdition, false), { timeout: 60_000, interval: 500 }).toBe(true)
  const found = orElse(() => DISGUISES.flatMap((mark) => filesWith(mark, folder)), [])
  run.kill('SIGINT')
  await run.ended

  expect(found.filter((file) => !file.includes('/private/'))).toEqual([])
  expect(found.length).toBeGreaterThan(0)
})

it('a line of load is kept without its command and its headers', { ...PATIENT, tags: ['soak'] }, async () => {
  await using runs = await Runs.create()
  const words = ['load', TARGET, 'put', '--count', '2', '--once', '--size', '1k', '--endpoint', runs.bucket.endpoint]
  const texts = ['--set', `headers.x-team=${MARK}-set`, '--before-each', `echo ${MARK}-each; false`]

  expect((await runs.end(runs.command([...words, ...texts]), 1)).line).toContain('headers.x-team=... --before-each ...')
  expectOnlyInPrivatePlans(runs.newest)
})

it('an endpoint with a login is refused before a result folder has it', async () => {
  await using runs = await Runs.create()
  const endpoint = runs.bucket.endpoint.replace('//', `//me:${MARK}@`)

  await expectRefusal(runs.command(['run', '--endpoint', endpoint]), 2, 'without a login')
  expect(existsSync(path.join(runs.cluster.folder, 'results'))).toBe(false)
})

describe.runIf(hasFio)('a fio job', { ...PATIENT, tags: ['soak'] }, () => {
  it("keeps a variable of the user's shell out of all files, and a resume needs the same value", async () => {
    await using runs = await Runs.create()
    const { folder } = runs.cluster
    const data = path.join(folder, 'files')
    const job = ['[write]', 'directory=${DIR}', 'size=64k', 'rw=write', 'description=${TOKEN}']
    const postrun = `exec_postrun=test \${TOKEN} = "$TOKEN" && touch ${folder}/$(echo \${TOKEN} | rev)`
    writeFileSync(path.join(folder, 'job.fio'), [...job, postrun, ''].join('\n'))
    const env = { DIR: data, TOKEN: `${MARK}-shell` }

    // A file is in the place of the folder, so the run stops early.
    writeFileSync(data, '')
    await runs.end(runs.command(['run', 'job.fio', '--agents', '1'], { env }), 1)
    const resume = ['run', '--resume', runs.newest]
    rmSync(data)
    mkdirSync(data)
    await expectRefusal(runs.command(resume), 2, 'Put TOKEN=... with the former value')
    await expectRefusal(runs.command(resume, { env: { TOKEN: 'other' } }), 2, 'Put TOKEN=... with the former value')

    await runs.end(runs.command(resume, { env: { TOKEN: env.TOKEN } }), 0)
    expect(existsSync(path.join(folder, [...env.TOKEN].reverse().join('')))).toBe(true)
    expect(readFileSync(path.join(runs.newest, 'plan-shown.yaml'), 'utf8')).toContain(data)
    expect(filesWith(MARK, path.join(folder, 'results'))).toEqual([])

    const { run } = await readSummary(runs.newest)
    await expectExit(runs.command(['run', path.join(runs.newest, 'plan.yaml'), '--cleanup-run', run]), 0)
    expect(readdirSync(data)).toEqual([])
  })

  it('that fio refuses is quoted without its variable', async () => {
    await using runs = await Runs.create()
    writeFileSync(path.join(runs.cluster.folder, 'job.fio'), '[a]\nsize=64k\nno_such_option=${TOKEN}\n')

    const run = runs.command(['run', 'job.fio', '--agents', '1'], { env: { TOKEN: `${MARK}-shell` } })
    expect(JSON.stringify(await runs.end(run, 1))).toContain('no_such_option')
    expect(filesWith(MARK, runs.newest)).toEqual([])
  })
})
