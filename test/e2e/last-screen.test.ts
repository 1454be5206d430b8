/**
 * After an ordinary failure, the last six lines of a terminal have the cause, the next step, what became of the data, and the verdict.
 * Each test then takes that step. test/hosts/ssh-aborts.logins.test.ts has the host that is cut off.
 */

import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { sum } from '../../src/shared/numbers.ts'
import { tag } from '../bucket/answers.ts'
import { Bucket } from '../bucket/bucket.ts'
import { Cluster } from './cluster.ts'
import { COLUMNS, hasScript, type Typed, typeLine } from './terminal.ts'

const mayMount = spawnSync('unshare', ['--mount', 'true']).status === 0
const LOAD = 'paceline load data put --size 4k --io-rate 50'
const DATA_STAYS = 'The test data stays on the storage. To delete it, use the --cleanup-run command above.'

async function workplace(): Promise<string> {
  const cluster = await Cluster.create()
  onTestFinished(() => cluster[Symbol.asyncDispose]())
  const { folder } = cluster

  const workload = 'workload: [{ op: put, path: new/, size: 64KiB }]'
  writeFileSync(
    path.join(folder, 'plan.yaml'),
    `target: file://${folder}/data/\nduration: 8s\nio_rate: 50\n${workload}\n`,
  )
  return folder
}

/** Expects a screen that ends with these lines, in six rows at most. A sentence that was wrapped counts as two lines. */
function expectEnd(lines: readonly string[], expected: readonly (string | RegExp)[]): void {
  const matchers = expected.map((line) => (typeof line === 'string' ? line : expect.stringMatching(line)))
  expect(lines.slice(-expected.length), lines.join('\n')).toEqual(matchers)
  // The length of a path depends on the machine's temp folder.
  const rows = lines
    .slice(-expected.length)
    .map((line) => Math.ceil(line.replaceAll(tmpdir(), '/tmp').length / COLUMNS))
  expect(sum(rows, (count) => count)).toBeLessThanOrEqual(6)
  expect(lines.filter((line) => /^(PASSED|FAILED|UNFINISHED|DOUBTFUL) /.test(line))).toHaveLength(1)
}

const filesIn = (folder: string): string[] => readdirSync(path.join(folder, 'data'), { recursive: true }).map(String)
const commandIn = (lines: readonly string[], word: string): string =>
  lines.findLast((line) => line.includes(word)) ?? ''

async function untilWorking(folder: string, typed: Typed): Promise<Typed> {
  await expect.poll(() => filesIn(folder).length, { timeout: 120_000 }).toBeGreaterThan(30)
  return typed
}

async function expectSuccess(folder: string, line: string): Promise<void> {
  const { code, lines } = await typeLine(folder, line).ended
  expect(code, lines.join('\n')).toBe(0)
}

/** A bucket that gives `refusal`'s answer, if there is one. Returns its host and port. */
async function refusingBucket(refusal: (method: string, url: string) => [number, string] | null): Promise<string> {
  const bucket = await Bucket.start()
  onTestFinished(() => bucket.close())
  bucket.faultOf = ({ method, url }) => {
    const [status, code] = refusal(method, url) ?? []
    return status === undefined ? null : { status, body: code ? tag('Error', tag('Code', code)) : '' }
  }
  return new URL(bucket.endpoint).host
}

describe.skipIf(!hasScript)('in a terminal', { timeout: 300_000 }, () => {
  const onBucket = (server: string): string =>
    `paceline load s3://bucket put --size 4k --io-rate 20 --duration 1s --env-file s3.env --endpoint http://${server}`
  const KEYS = 'AWS_ACCESS_KEY_ID=test-id\nAWS_SECRET_ACCESS_KEY=test-secret\n'

  it('a wrong secret', async () => {
    const folder = await workplace()
    writeFileSync(path.join(folder, 's3.env'), KEYS)
    const server = await refusingBucket(() => [403, 'SignatureDoesNotMatch'])

    expectEnd((await typeLine(folder, onBucket(server)).ended).lines, [
      `The server at ${server} rejected the secret key (403 SignatureDoesNotMatch). [FORBIDDEN]`,
      'Check AWS_SECRET_ACCESS_KEY in s3.env.',
      'Nothing was written.',
      /^FAILED {3}results\/load-\S+\/report\.html$/,
    ])
  })

  it('a wrong clock', async () => {
    const folder = await workplace()
    writeFileSync(path.join(folder, 's3.env'), KEYS)
    const server = await refusingBucket(() => [403, 'RequestTimeTooSkewed'])

    const { lines } = await typeLine(folder, onBucket(server)).ended
    expect(lines.join(' ')).toContain(`The clocks of the agent and of the server at ${server} differ too much`)
    expectEnd(lines, ['Set both clocks, for example with NTP.', 'Nothing was written.', /^FAILED /])
  })

  it('a denied access', async () => {
    const folder = await workplace()
    writeFileSync(path.join(folder, 's3.env'), KEYS)
    const server = await refusingBucket(() => [403, 'AccessDenied'])

    const { lines } = await typeLine(folder, onBucket(server).replace(' put ', ' put get ')).ended
    expectEnd(lines, [
      /^Stage check failed: write s3:\/\/bucket\/paceline-load-\w+\/: access was denied/,
      /^ {2}.*\[FORBIDDEN\]$/,
      /^Check the permissions\. /,
      /^ {2}--set encryption=sse-s3, /,
      'Nothing was written.',
      /^FAILED /,
    ])
    expect(lines.join(' ')).not.toMatch(/more\s+place/)
  })

  it('a missing bucket', async () => {
    const folder = await workplace()
    writeFileSync(path.join(folder, 's3.env'), KEYS)
    let exists = false
    const server = await refusingBucket((method, url) => {
      if (exists) return null
      exists = method === 'PUT' && /^\/bucket\/?$/.test(url)
      return exists ? [200, ''] : [404, 'NoSuchBucket']
    })

    expectEnd((await typeLine(folder, onBucket(server)).ended).lines, [
      `The server at ${server} has no bucket "bucket" (404 NoSuchBucket). [NOT_REACHABLE]`,
      'Correct the name, or add --set create_bucket=true to create the bucket.',
      'Nothing was written.',
      /^FAILED /,
    ])
    await expectSuccess(folder, `${onBucket(server)} --set create_bucket=true`)
  })

  it.skipIf(!mayMount)('a full target', async () => {
    const folder = await workplace()
    const onSmall = (line: string) =>
      typeLine(folder, `mount -t tmpfs -o size=4m none data && ${line}`, ['unshare', '--mount']).ended

    const { lines } = await onSmall('paceline load data put --size 1m --duration 2s --set keep_free=0')
    expectEnd(lines.join('\n').replace('\n  [', ' [').replace('\n  (E', ' (E').split('\n'), [
      `The file system at ${folder}/data ran out of space during put (ENOSPC). [TOO_MANY_ERRORS]`,
      'Free some space (df -h) or inodes (df -i).',
      /^To store less, .* With --once, a put stops after --count objects\.$/,
      'The test data was removed.',
      /^FAILED /,
    ])
    expect((await onSmall('paceline load data put --size 1m --duration 2s --once --count 3')).code).toBe(0)
  })

  it.skipIf(!mayMount)('an --out that is full from the start collects no empty folders', async () => {
    const folder = await workplace()
    const fill = 'mkdir out && mount -t tmpfs -o size=64k none out && head -c 64k /dev/zero > out/other'
    const line = `${fill} && TMPDIR=$PWD ${LOAD} --duration 2s --out out; ls out`
    const { lines } = await typeLine(folder, line, ['unshare', '--mount']).ended

    expect(lines.slice(-2), lines.join('\n')).toEqual([expect.stringMatching(/^UNFINISHED /), 'other'])
  })

  it.skipIf(!mayMount)('a full --out', async () => {
    const folder = await workplace()
    const line = `mkdir out && mount -t tmpfs -o size=64k none out && TMPDIR=$PWD ${LOAD} --duration 2s --out out`
    const { lines } = await typeLine(folder, line, ['unshare', '--mount']).ended

    expectEnd(lines, [
      'Cannot write the results to out: no space left on the device (ENOSPC). [RESULTS_UNWRITABLE]',
      "Free some space there, or use another --out. An agent's copy has the results:",
      /^ {2}paceline report /,
      'The test data was removed.',
      /^UNFINISHED /,
    ])
    const report = await typeLine(folder, commandIn(lines, 'paceline report')).ended
    expect(report.lines.join('\n')).toMatch(/^put +4 KiB x 16 /m)
    expect(filesIn(folder)).toEqual([])
  })

  it('Ctrl-C in a load', async () => {
    const folder = await workplace()
    const { child, ended } = await untilWorking(folder, typeLine(folder, `${LOAD} --duration 1h`))
    child.stdin?.write('\u0003')

    expectEnd((await ended).lines, [
      'Stopped by Ctrl-C during put.',
      'To start over, run the same command again.',
      'The test data was removed.',
      /^UNFINISHED /,
    ])
    expect(filesIn(folder)).toEqual([])
  })

  it('Ctrl-C in a plan', async () => {
    const folder = await workplace()
    const { child, ended } = await untilWorking(folder, typeLine(folder, 'paceline run plan.yaml --agents 1'))
    child.stdin?.write('\u0003')

    const { lines } = await ended
    expectEnd(lines, [
      'Stopped by Ctrl-C during execute.',
      'To go on at stage 2 (execute):',
      /^ {2}paceline run --resume /,
      DATA_STAYS,
      /^UNFINISHED /,
    ])
    expect(lines.join(' ')).toMatch(/This run has left about \d+ objects /)
    await expectSuccess(folder, commandIn(lines, '--resume'))
    await expectSuccess(folder, commandIn(lines, 'plan.yaml --cleanup-run'))
    expect(filesIn(folder).filter((name) => name.includes('obj_'))).toEqual([])
  })

  it('a killed agent of two in a plan, which ends at once', async () => {
    const folder = await workplace()
    const { ended } = await untilWorking(folder, typeLine(folder, 'paceline run plan.yaml --agents 2'))
    process.kill(agentIn(folder, 'agent-2'), 'SIGKILL')

    const { lines } = await ended
    expectEnd(lines, [
      "agent-2 died during execute, and 1 of 2 can't go on alone.",
      'With --set barrier.type=best_effort, a run survives such a loss. To go on at stage 2 (execute):',
      /^ {2}paceline run --resume /,
      DATA_STAYS,
      /^FAILED /,
    ])
    await expectSuccess(folder, commandIn(lines, '--resume'))
  })

  it('a killed agent of two', async () => {
    const folder = await workplace()
    const killOne = async (flags: string) => {
      const line = `${LOAD} --duration 5s --agents 2 ${flags}`
      const { ended } = await untilWorking(folder, typeLine(folder, line))
      process.kill(agentIn(folder, 'agent-2'), 'SIGKILL')
      return await ended
    }

    expectEnd((await killOne('')).lines, [
      "agent-2 died during put, and 1 of 2 can't go on alone.",
      'With --set barrier.type=best_effort, a run survives such a loss.',
      'The test data was removed.',
      /^FAILED /,
    ])
    expect(filesIn(folder)).toEqual([])

    const { lines } = await killOne('--set barrier.type=best_effort')
    expect(lines.at(-1)).toMatch(/^DOUBTFUL /)
    expect(lines.join('\n')).not.toContain('came back')
    expect(lines.filter((line) => line.includes('agent lost'))).toHaveLength(1)
    expect(lines.filter((line) => /(went on|continued) alone/.test(line))).toHaveLength(1)
  })

  it('a plan that passes ends with one table and its verdict', async () => {
    const folder = await workplace()
    const mix = '[{ op: put, path: new/, size: 4KiB }, { op: list, path: new/ }]'
    const { lines } = await typeLine(folder, `paceline run plan.yaml --set duration=1s --set 'workload=${mix}'`).ended

    expect(lines.filter((line) => / size x depth /.test(line))).toHaveLength(1)
    expect(lines.filter((line) => /^ +(execute|put|list) .* ops\/s/.test(line))).toHaveLength(3)
    expect(lines.filter((line) => line.length > COLUMNS)).toEqual([])
    expect(lines.at(-1)).toMatch(/^(PASSED|DOUBTFUL) /)
  })
})

/** The process of a local agent that works in this folder. */
function agentIn(folder: string, name: string): number {
  const isIt = (pid: string): boolean => {
    try {
      return readlinkSync(`/proc/${pid}/cwd`) === folder && readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(name)
    } catch {
      return false
    }
  }
  return Number(readdirSync('/proc').find(isIt))
}
