/** Takes the advice that a refusal gives for an unknown flag, and looks at what errors say about plans that the user didn't write. */

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { ENTRY_KEYS, PLAN_KEYS, REQUEST_KEYS } from '../../../src/cli/arguments/set-keys.ts'
import { runCommand } from '../../../src/cli/commands/dispatch.ts'
import { AgentProcess } from '../../../src/cli/launch/local/agent-process.ts'
import { pacelineArguments } from '../../docs/pages.ts'
import { tempFolder } from '../../io/helpers.ts'

// A line that gets this far is accepted.
vi.mock('../../../src/cli/launch/launchers.ts', () => ({ runWithLauncher: async () => 0 }))

const FILES = {
  'plain.yaml': 'target: s3://bucket/a/\nduration: 1s\nworkload: [{ op: put, path: a/, size: 1MiB }]\n',
  'blocks.yaml': `target: file:///tmp/a/
prepare: { ensure_objects: [{ base_uri: a/, count: 1, size: 1MiB }] }
stages: [{ type: prepare }, { type: execute, duration: 1s, workload: [{ op: read, path: a/*, block_size: 8KiB }] }]\n`,
  'job.fio': '[job]\nfilename=/tmp/a\nsize=1m\n',
  'log.csv': 'op,file,start,bytes\nPUT,s3://prod/a,2027-01-09T12:00:00Z,4096\n',
}

let folder = ''
let said = ''
beforeEach(() => {
  folder = tempFolder()
  for (const [name, text] of Object.entries(FILES)) writeFileSync(path.join(folder, name), text)
  vi.spyOn(AgentProcess, 'startAhead').mockImplementation(() => {})
  for (const stream of [process.stdout, process.stderr]) {
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      said += text
      return true
    })
  }
})
afterEach(() => void vi.restoreAllMocks())

/** `line`: all after "paceline". DIR stands for the folder with the files. */
async function type(line: string): Promise<{ readonly exit: number; readonly said: string }> {
  said = ''
  const exit = await runCommand(pacelineArguments(`paceline ${line.replaceAll('DIR', folder)}`) ?? [])
  return { exit, said }
}

describe('the advice on an unknown flag', () => {
  it.each([
    ['run DIR/plain.yaml --duration 10s', 'use --set duration=10s ['],
    ['run DIR/blocks.yaml --duration 10s', "use --set 'stages.*.duration=10s' ["],
    ['run DIR/blocks.yaml --block-size 4KiB', "use --set 'stages.*.workload.*.block_size=4KiB' ["],
    ['run --verify DIR/blocks.yaml', 'use --set verify=true ['],
    [
      'run DIR/plain.yaml --time 3s --iodepth 4',
      'use --set duration=3s --set concurrency=4, in place of it and the other',
    ],
    ['validate DIR/plain.yaml --target=s3://other/', 'use --set target=s3://other/ ['],
    ['submit DIR/plain.yaml --run-id r --io-rate 5', 'use --set io_rate=5 ['],
    ['check s3://bucket --encryption sse-s3', 'use --set encryption=sse-s3 ['],
    ['load s3://bucket put --part.size 8MiB --size 20m', 'use --set part_size=8MiB ['],
    ['load s3://bucket put --md5', 'use --set checksum=md5 ['],
    ['load s3://bucket put --header a:secret', 'use --set headers.NAME=VALUE ['],
    ['load DIR put --md5', '--help" lists its flags'],
    ['run - --duration 10s', '--help" lists its flags'],
    ['profile DIR --duration 1s', 'use --time'],
  ])('for %s is: %s', async (line, advice) => {
    expect(await type(line)).toEqual({ exit: 2, said: expect.stringContaining(advice) })
  })

  const OF_TOOLS = ['time', 'iodepth', 'rate', 'warmup', 'bs', 'count', 'part.size', 'max-keys', 'md5', 'obj.randsize']
  const ALL = [...PLAN_KEYS, ...ENTRY_KEYS, ...OF_TOOLS]
  const FEW = [...REQUEST_KEYS, 'keep_free', 'require_mount', 'check_puts', 'huge_pages', 'barrier', 'duration']
  const VALUES = ['', '4', '10s', '8MiB', 'md5']

  it.each([
    ['load DIR put get', ALL],
    ['load s3://bucket put list', ALL],
    ['run DIR/plain.yaml', ALL],
    ['run DIR/blocks.yaml', ALL],
    ['run DIR/job.fio', FEW],
    ...['DIR', 's3://bucket', 'az://account/container'].flatMap((target) =>
      [`profile ${target}`, `check ${target} --one-mount`].map((line) => [line, FEW] as const),
    ),
    ['diagnose s3://bucket', FEW],
    ['accept DIR --for etcd', FEW],
  ] as const)('works when it is taken: %s', { timeout: 600_000 }, async (line, keys) => {
    const refused: string[] = []
    let taken = 0
    for (const flag of keys.flatMap((key) => VALUES.map((value) => `--${key.replaceAll('_', '-')} ${value}`))) {
      const first = await type(`${line} ${flag}`)
      if (!first.said.includes('has no flag')) continue

      for (const [setting] of first.said.matchAll(/--set ('[^']*'|[^\s,]*=[^\s,]*)/g)) {
        taken += 1
        const second = await type(`${line} ${setting.replace('NAME=VALUE', 'x-a=b').replace('=...', '=a')}`)
        if (second.exit === 2) refused.push(`${flag}\n${first.said}${second.said}`)
      }
    }
    expect(refused).toEqual([])
    expect(taken).toBeGreaterThan(0)
  })
})

it.each([
  ['replay log.csv --target /mnt/a --hosts a', 'Cannot read the log log.csv'],
  ['replay DIR/log.csv --from s3://prod/', '--from needs --target'],
  ['check DIR --one-mount --set encryption=sse-s3', 'encryption'],
  ['check s3://bucket --set checksum=wrong', 'checksum'],
  ['diagnose s3://bucket --set kms_key_id=a', 'kms_key_id'],
  ['profile az://account/container --set encryption=sse-s3', 'encryption'],
  ['accept s3://bucket --for etcd', '--for etcd: '],
  ['accept DIR --for etcd --set encryption=sse-s3', 'encryption'],
  ['load DIR put --set steps.concurrency=[0]', 'concurrency'],
  ['load DIR read --set part_size=1', 'part_size'],
  ['load DIR get --set until_steady=true --once', 'steady'],
  ['run DIR/job.fio --set skip=[validation,fio]', 'skip'],
  ['run DIR/job.fio --set stages.*.job_file=/none', 'job'],
])("the refusal of %s cites no plan that the user didn't write", async (line, words) => {
  const { exit, said } = await type(line)
  expect([exit, said]).toEqual([2, expect.stringContaining(words)])
  expect(said).not.toMatch(/\.yaml|:\d+:\d+: |stages\[|distributed\.|\^\n/)
})
