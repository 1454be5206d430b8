/** `paceline accept` judges real storage, writes a record however it ends, and leaves the target empty. */

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { REQUIREMENTS } from '../../src/cli/arguments/record-commands.ts'
import { planInFolder } from '../../src/plan/mod.ts'
import { type AcceptanceRecord, hasRequests } from '../../src/report/mod.ts'
import { Cluster, type Program } from './cluster.ts'

const textOf = (file: string): string => readFileSync(path.join(REQUIREMENTS, file), 'utf8')

/** The plan for etcd, but shorter. */
function writeEtcd({ folder }: Cluster, duration = '1s', change = (text: string) => text): string {
  const file = path.join(folder, `etcd-${duration}.yaml`)
  writeFileSync(
    file,
    change(textOf('etcd.yaml').replace('duration: 10s', `duration: ${duration}`).replace('100MiB', '4MiB')),
  )
  return file
}

async function recordFrom(program: Program): Promise<AcceptanceRecord> {
  const { code } = await program.ended
  const record: AcceptanceRecord = JSON.parse(program.stdout)
  expect(code, program.stderr).toBe(record.exit)
  return record
}

it.each(readdirSync(REQUIREMENTS))("%s has limits and a source, and isn't a certification", (file) => {
  const { outline, notices } = planInFolder(textOf(file), file, '/mnt', '/mnt/new')
  // This requirement has blocks of 1 GiB, and its assumptions say how they are written.
  const split = file === 'ibm-software-hub.yaml' ? [{ message: expect.stringContaining('several calls for 1GiB') }] : []
  expect([hasRequests(outline), notices]).toEqual([true, split])
  expect(outline.source).toContain('not a certification')
  expect(textOf(file)).toContain('We assumed')
})

it('a disk is accepted, and report --record says the same', async () => {
  await using cluster = await Cluster.create()
  // Any disk meets these limits.
  const plan = writeEtcd(cluster, '200ms', (text) =>
    text.replace('10ms, ops_above: 50', '60s').replace('10MB/s }', '1KB/s }'),
  )
  const record = await recordFrom(cluster.command(['accept', 'data', '--for', plan, '--json']))
  const [run] = record.runs
  expect(record).toMatchObject({ isAccepted: true, exit: 0 })
  expect(readdirSync(path.join(cluster.folder, 'data'))).toEqual([])
  expect(await recordFrom(cluster.command(['report', '--record', run?.folder ?? '', '--json']))).toEqual(record)
  const whole = path.dirname(run?.folder ?? '')
  expect(await recordFrom(cluster.command(['report', '--record', whole, '--json']))).toEqual(record)
  mkdirSync(path.join(whole, 'later'))
  expect(await recordFrom(cluster.command(['report', '--record', whole, '--json']))).toMatchObject({ exit: 1 })
})

it('with two mounts, promises use both, and other plans run on each', { timeout: 120_000 }, async () => {
  await using cluster = await Cluster.create()
  symlinkSync('data', path.join(cluster.folder, 'other'))
  const locks = 'stages: [{ type: consistency, duration: 1s, io_rate: 200, promises: [flock] }]'
  writeFileSync(path.join(cluster.folder, 'locks.yaml'), locks)

  const plans = ['--for', 'locks.yaml', '--for', writeEtcd(cluster, '200ms')]
  const { runs, rows } = await recordFrom(cluster.command(['accept', 'data', 'other', ...plans, '--json']))

  expect(runs.map(({ target }) => target.replaceAll(/\S*\//g, ''))).toEqual(['data, other', 'data', 'other'])
  // A link isn't another mount.
  expect(rows[0]).toMatchObject({ check: 'flock', result: 'unchecked' })
  expect(readdirSync(path.join(cluster.folder, 'data'))).toEqual([])
})

it.skipIf(!existsSync('/dev/shm'))("tmpfs isn't accepted", async () => {
  await using cluster = await Cluster.create()
  const folder = mkdtempSync('/dev/shm/paceline-')
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const { rows, exit } = await recordFrom(
    cluster.command(['accept', folder, '--for', writeEtcd(cluster, '200ms'), '--json']),
  )
  expect([exit, readdirSync(folder)]).toEqual([7, []])
  for (const { why } of rows) expect(why).toContain('memory')
})

it.skipIf(!existsSync('/usr/bin/strace'))(
  'syncs of 20 ms break the p99 (needs strace)',
  { timeout: 120_000 },
  async () => {
    await using cluster = await Cluster.create()
    const prefix = 'strace -f --seccomp-bpf -o /dev/null -e trace=fdatasync -e inject=fdatasync:delay_exit=20000'.split(
      ' ',
    )
    const { rows, exit } = await recordFrom(
      cluster.command(['accept', 'data', '--for', writeEtcd(cluster), '--json'], { prefix }),
    )
    expect([exit, rows[0]?.check, rows[0]?.result]).toEqual([7, 'each_agent.p99_below', 'broken'])
    expect(rows[0]?.figures.value).toBeGreaterThanOrEqual(20_000)
  },
)

it('Ctrl-C in the second of three plans keeps the rows of the first', async () => {
  await using cluster = await Cluster.create()
  const long = writeEtcd(cluster, '60s', (text) => text.replace('name: log', 'name: long'))
  const program = cluster.command([
    'accept',
    'data',
    '--for',
    writeEtcd(cluster, '200ms'),
    '--for',
    long,
    '--for',
    'openshift',
  ])
  await program.says('(long): started')
  program.kill('SIGINT')
  expect((await program.ended).code, program.stderr).toBe(130)
  const page = /\nNOT ACCEPTED +(\S+)\.html\n$/.exec(program.stdout)?.[1]
  const { rows }: AcceptanceRecord = JSON.parse(readFileSync(path.resolve(cluster.folder, `${page}.json`), 'utf8'))
  expect(rows.map(({ result }) => result === 'not_run')).toEqual([false, false, false, true, true, true, true, true])
  const joined = await recordFrom(cluster.command(['report', '--record', path.dirname(page ?? ''), '--json']))
  expect(joined.rows).toEqual(rows)
  expect(readdirSync(path.join(cluster.folder, 'data'))).toEqual([])
})

it.each([
  [['data', '--for', 'etcd', '--for', 'openshift', '--for', 'typo.yaml'], 'typo.yaml:1:1: unknown key "expcet"'],
  [['data', '--for', 'etdc'], 'there is no requirement or file "etdc"'],
  [['data', '--for', 'etcd', '--junit', 'typo.yaml/record.xml'], 'choose another file with --junit'],
  [['s3://bucket/x', '--for', 'etcd'], 'needs a file system'],
])('accept %j is refused before anything runs', async (args, why) => {
  await using cluster = await Cluster.create()
  writeFileSync(path.join(cluster.folder, 'typo.yaml'), 'expcet: {}\n')
  const program = cluster.command(['accept', ...args])
  expect([(await program.ended).code, program.stderr]).toEqual([2, expect.stringContaining(why)])
  expect(existsSync(path.join(cluster.folder, 'results'))).toBe(false)
})
