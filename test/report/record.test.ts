/** An acceptance record has a row for each limit, and accepts only what was shown. */

import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { causeOf, NO_OUTLINE, type RunSummary } from '../../src/criteria/mod.ts'
import { parsePlan, planInFolder } from '../../src/plan/mod.ts'
import {
  type RecordedRun,
  recordInJunit,
  recordInTerminal,
  recordOf,
  recordPage,
  shownRecord,
} from '../../src/report/mod.ts'
import { readInspected } from '../../src/results/mod.ts'
import { gets, MS, planOf, summaryOf } from '../results/runs.ts'
import { statsOf } from '../results/samples.ts'

const LIMITS = 'p99_below: 5ms, ops_above: 5, each_agent: { max_below: 1s }, errors_below: 1%'
const yamlOf = (requirement: string, limits = LIMITS) =>
  planOf(`type: execute, requirement: ${JSON.stringify(requirement)}, expect: { ${limits} }`)

function ran(yaml: string, changes: Partial<RunSummary> = {}, ms = 1): RecordedRun {
  const summary = { ...summaryOf(yaml, [gets(100, ms)]), ...changes }
  return { name: 'plan', outline: summary.outline, summary, folder: '/results/x', reason: '' }
}

const notRun = (yaml: string, exit: number): RecordedRun => ({
  name: 'plan',
  outline: parsePlan(yaml).outline,
  summary: null,
  folder: null,
  reason: 'stopped',
  exit,
})
const good = ran(yamlOf('A'))

it('twelve limits are twelve rows in the order of the plans', () => {
  const record = recordOf([
    good,
    ran(yamlOf('B'), {}, 20),
    ran(yamlOf('C', LIMITS.replace('ops_above: 5', 'first_byte_below: 1s'))),
  ])
  expect(record.rows.map(({ requirement }) => requirement).join('')).toBe('AAAABBBBCCCC')
  expect(record.rows.slice(0, 4).map(({ check }) => check)).toEqual([
    'p99_below',
    'ops_above',
    'each_agent.max_below',
    'errors_below',
  ])
  expect(record.rows.filter(({ result }) => result !== 'held')).toMatchObject([
    { result: 'broken', measured: '20 ms' },
    { result: 'unchecked', check: 'first_byte_below' },
  ])
  expect(record).toMatchObject({ isAccepted: false, exit: 7 })
  expect(shownRecord(record).table.rows).toHaveLength(12)
  expect(recordInJunit(record)).toContain('<testsuites name="paceline" tests="12" failures="1" errors="1"')
})

const damaged = ran(yamlOf('B'), { damaged: [{ file: 'perf_log.tsv', problem: 'missing' }] })

it.each<[string, RecordedRun[], number]>([
  ['rows that held', [good], 0],
  ['no runs', [], 7],
  ['no limits', [ran(planOf('type: execute'))], 7],
  ['a requirement without a limit', [good, ran(planOf('type: execute, requirement: B'))], 7],
  ['a doubtful run', [good, ran(yamlOf('B'), { verdict: 'doubtful' })], 7],
  ['a doubtful run without limits', [good, ran(planOf('type: execute'), { verdict: 'doubtful' })], 7],
  ['Ctrl-C', [good, notRun(yamlOf('B'), 130)], 130],
  ['an unreadable folder', [good, { name: 'x', outline: NO_OUTLINE, summary: null, folder: '/x', reason: 'gone' }], 1],
  ['a lost quorum', [ran(yamlOf('B'), { status: 'quorum_lost', verdict: 'failed' })], 1],
  ['a damaged folder and Ctrl-C', [damaged, notRun(yamlOf('C'), 130)], 1],
  ['a damaged folder and lost data', [damaged, ran(yamlOf('C'), { verdict: 'data_lost' })], 8],
])('%s: JUnit agrees with the exit code', (_, runs, exit) => {
  const record = recordOf(runs)
  expect(record).toMatchObject({ isAccepted: exit === 0, exit })
  expect(/<(error|failure) /.test(recordInJunit(record))).toBe(exit !== 0)
})

it("the promises of a plan that didn't run have rows", () => {
  const { rows } = recordOf([
    notRun('target: /x\nstages: [{ type: consistency, promises: [flock] }, { type: integrity }]', 130),
  ])
  expect(rows.map(({ check, result }) => `${check} ${result}`)).toEqual([
    'flock not_run',
    'no_loss not_run',
    'no_corruption not_run',
  ])
})

it('a name stays text', () => {
  const record = recordOf([ran(yamlOf('<b>=1+1 & "x"'))])
  expect(recordInTerminal(shownRecord(record))).toContain('<b>=1+1 & "x"')
  expect(recordPage(shownRecord(record))).not.toContain('<b>=')
  expect(recordInJunit(record)).toContain('name="&#60;b&#62;=1+1 &#38; &#34;x&#34;: p99 below 5 ms"')
})

/** Two agents race for a name, each through one of `ways`. */
function raced(target: string, ways: readonly string[], broken = 0): RecordedRun {
  const counts = { rounds: 100, contested: 100, across: ways[0] === ways[1] ? 0 : 50, broken, undecided: 0 }
  const tallies = [{ promise: 'exclusive_create' as const, ...counts, examples: [], error: '', refusal: '' }]
  const agents = ['a', 'b']
  const works = agents.map((agent, at) => {
    const way = { base: target, host: agent, through: ways[at] ?? '', fileSystem: '' }
    const report = { agent, run: '0123456789ab', serial: 1, isFinal: true, ways: [way], tallies }
    return { seconds: 10, result: { stats: [statsOf('write', Array(100).fill(MS))], consistency: [report] } }
  })
  const yaml = `target: ${target}\nstages: [{ type: consistency, duration: 10s, promises: [exclusive_create] }]`
  const summary = summaryOf(yaml, [works], { agents })
  return { ...good, outline: summary.outline, summary }
}

it.each([
  ['file:///x/', ['one', 'one'], 0, 'unchecked', 7],
  ['file:///x/', ['one', 'one'], 3, 'broken', 7],
  ['file:///x/', ['one', 'other'], 0, 'held', 0],
  ['s3://bucket/x/', ['one', 'one'], 0, 'held', 0],
])('a promise on %s through %j with %i broken rounds is %s', (target, ways, broken, result, exit) => {
  expect(recordOf([raced(target, ways, broken)])).toMatchObject({ exit, rows: [{ result }] })
})

it('explains a broken promise below the table', () => {
  expect(recordOf([raced('file:///x/', ['one', 'other'], 3)]).rows).toMatchObject([
    { measured: 'exclusive_create is broken in 6 of 200 rounds', why: expect.stringMatching(/^Lock files/) },
  ])
})

it("one mount isn't accepted in an older folder either", async () => {
  const summary = await readInspected(fileURLToPath(new URL('../released/formats/4/consistency', import.meta.url)))
  const { rows } = recordOf([{ ...good, outline: summary.outline, summary }])
  expect([...new Set(rows.map(({ result, why }) => `${result}: ${why}`))]).toEqual([
    "unchecked: It wasn't tested between different hosts or mounts",
    expect.stringMatching(/^unchecked: append is unchecked/),
  ])
})

it.each([
  ['throughput_above: 250MB/s', 'throughput above 238 MiB/s (250 MB/s)'],
  ['each_agent: { throughput_above: 2GB/s }', 'throughput above 1.86 GiB/s (2,000 MB/s) on each agent'],
  ['throughput_above: 128MiB/s', 'throughput above 128 MiB/s'],
])('the row of %s has the unit of the contract', (limits, limit) => {
  expect(recordOf([ran(yamlOf('A', limits))]).rows).toMatchObject([{ limit }])
})

it('says once why a plan was aborted', () => {
  const aborted = ran(yamlOf('A'), {
    status: 'aborted',
    verdict: 'failed',
    ending: { code: 'other', text: 'full' },
    notReached: ['cleanup'],
  })
  expect(shownRecord(recordOf([aborted])).notes.filter(({ text }) => text.includes('was stopped: full'))).toHaveLength(
    1,
  )
})

it('stays a table in a narrow terminal', () => {
  const record = recordOf([ran(yamlOf('R-12: the log of the database that has the orders', 'p99_below: 5ms'))])
  expect(recordInTerminal(shownRecord(record), { width: 64 })).toContain(
    [
      '   requirement             limit           measured  result',
      '   R-12: the log of the    p99 below 5 ms  1 ms      ✓ held',
      '    database that has the',
      '    orders',
    ].join('\n'),
  )
})

it('names the commands that ran during a stage', () => {
  const { runs } = recordOf([ran(planOf('type: execute, during: [{ at: 500ms, name: restart, command: x }]'))])
  expect(runs[0]?.tested[0]?.lines).toEqual([expect.stringContaining('command "restart" at 500 ms')])
})

it('has the warnings that leave the verdict alone', () => {
  const causes = [causeOf('FIO_VERSIONS_DIFFER', { versions: '3.1, 3.2' }, { agents: [] })]
  const stages = good.summary?.stages.map((stage) => ({ ...stage, causes })) ?? []
  expect(recordOf([ran(yamlOf('A'), { stages })]).runs[0]?.notes.join()).toContain('different versions of fio')
})

const PUTS = 'workload: [{ op: put, path: a/, size: 1KiB }]\n'

it.each([
  [`${PUTS}target: /other`, 'names another place'],
  [PUTS.replace('a/', 'file:///other/'), 'names another place'],
  [PUTS.replace('a/', '../'), '..'],
  [`${PUTS}multi_endpoint: { endpoints: [file:///other/] }`, 'names another place'],
  [`${PUTS}distributed: { agents: [{ id: a, target_override: /other }] }`, 'names another place'],
  [`${PUTS}skip: [execute]`, 'runs all stages'],
  ['stages: [{ type: fio, job: "[a]\\nsize=1m\\ndirectory=/other" }]', 'chooses its own places'],
])('accept refuses %j', (text, why) => {
  expect(() => planInFolder(text, 'plan.yaml', '/mnt', '/mnt/new')).toThrow(why)
})

it.each([
  ['', 'direct'],
  ['target: /mnt/', 'direct'],
  ['target: file:///TARGET', 'file'],
])('a plan with "%s" moves into the new folder', (line, scheme) => {
  expect(planInFolder(PUTS + line, 'plan.yaml', '/mnt', '/mnt/new').targetsFor('a')).toEqual([`${scheme}:///mnt/new/`])
})

it('/TARGET also stands for a bucket', () => {
  const text = `${PUTS}target: /TARGET\nstages: [{ type: execute }, { type: cleanup }]`
  expect(planInFolder(text, 'plan.yaml', 's3://bucket', 's3://bucket/new').targetsFor('a')).toEqual([
    's3://bucket/new/',
  ])
})

it('a plan may allow more errors than max_error_share does by default', () => {
  const shareFor = (limit: string, more = '') => {
    const text = `${PUTS}${more}stages: [{ type: execute, expect: { errors_below: ${limit} } }]`
    return planInFolder(text, 'plan.yaml', '/mnt', '/mnt/new').stages[0]?.workFor('a')
  }
  expect([
    shareFor('5%'),
    shareFor('20%'),
    shareFor('20%', 'error_handling: { max_error_share: 0.3 }\n'),
  ]).toMatchObject([0.1, 1, 0.3].map((errorShareMax) => ({ errorShareMax })))
})

function onStorage(...mounts: readonly (readonly [folder: string, mountPoint: string, device: string])[]): RecordedRun {
  const storage = mounts.map(([folder, mountPoint, device], at) => {
    const uri = `file://${folder}/paceline-made-up/`
    return { agents: [`node${at + 1}`], uri, fileSystem: 'xfs', device, mountPoint, createdBy: 'prepare' }
  })
  return ran(yamlOf('A'), { storage, outline: { ...good.outline, targets: storage.map(({ uri }) => uri) } }, 20)
}

it('the head names the storage and the date, and joined rows name their target', () => {
  const log = onStorage(['/log', '/log', '/dev/sdb'])
  const { storage, date, table } = shownRecord(recordOf([onStorage(['/data', '/data', '/dev/sdc']), log, log]))

  expect(storage).toEqual(['/data on /dev/sdc (xfs, mounted at /data)', '/log on /dev/sdb (xfs, mounted at /log)'])
  expect(date).toBe('2027-01-15 08:00 UTC')
  expect([...new Set(table.rows.map(({ cells }) => cells[1]?.text))]).toEqual(['/data', '/log (run 2)', '/log (run 3)'])
})

it('names the host that used its root disk, but not one whose device has another name', () => {
  const notesWith = (mountPoint: string) =>
    recordOf([onStorage(['/log', '/log', '/dev/sdb'], ['/log', mountPoint, '/dev/sda'])]).runs[0]?.notes.join()

  expect(notesWith('/')).toContain('node1 used a mount of xfs; node2 used the root file system')
  expect(notesWith('/log')).not.toContain('node2')
})

it('JUnit cases differ, and failures have text', () => {
  const stage = 'type: execute, requirement: A, expect: { p99_below: 5ms }'
  const summary = summaryOf(planOf(`name: x, ${stage}`, `name: y, ${stage}`), [gets(100, 20), gets(100, 20)])
  const run = { ...good, outline: summary.outline, summary }
  const xml = recordInJunit(recordOf([run, run]))

  expect(new Set(xml.match(/<testcase .*>/g)).size).toBe(4)
  expect(xml.match(/measured: 20 ms\nresult: broken<\/failure>/g)).toHaveLength(4)
})
