/** Two flags of one line that contradict each other are refused, in every command that has them. */

import { expect, it } from 'vitest'
import { COMMANDS } from '../../../src/cli/arguments/command-table.ts'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'

const parse = (line: string) => () => parseCommandLine(line.split(' '), {})
const WITH_PLAN = ['run p', 'submit p --run-id r', 'validate p']

it.each([
  ['--no-cleanup --set prepare.cleanup=true', '--set prepare.cleanup contradicts --no-cleanup'],
  ['--no-cleanup --set prepare.cleanup_only=TRUE', 'contradicts --no-cleanup'],
  ['--no-cleanup --set cleanup_run=old', '--set cleanup_run contradicts --no-cleanup'],
  ['--prepare-only --set skip=[prepare]', '--set skip contradicts --prepare-only'],
  ['--skip-prepare --set cleanup_run=old', 'contradicts --skip-prepare'],
])('%s is refused beside a plan', (flags, why) => {
  for (const start of WITH_PLAN) expect(parse(`${start} ${flags}`)).toThrow(why)
})

it.each([
  '--no-cleanup --set prepare.cleanup=false',
  '--prepare-only --set skip=[validation]',
  '--set cleanup_run=old',
])('%s is no contradiction', (flags) => {
  for (const start of WITH_PLAN) expect(parse(`${start} ${flags}`)).not.toThrow()
})

it.each([
  ['run p --cleanup-run a --set cleanup_run=b', 'contradicts --cleanup-run'],
  ['run --attach a --run-id b', 'Leave out --run-id'],
  ['run --attach a --prepare-only', '--attach: follows a plan'],
  ['submit --run-id a --attach --no-cleanup', '--attach: follows a plan'],
  ['run p --hosts a --detach --before-each sync', '--before-each: cannot be combined with --detach'],
  ['run --resume r --before-each sync', '--before-each: cannot be combined with --resume'],
  ['load /x get --size 4k --set size=8k', '--set size contradicts --size'],
  ['load /x get --io-rate 5 --set stages.*.io_rate=9', 'contradicts --io-rate'],
  ['load /x write read --no-cleanup --set prepare.cleanup=true', '--set prepare.cleanup contradicts --no-cleanup'],
  ['check /a /b --one-mount', '--one-mount contradicts a second TARGET'],
])('%s is refused', (line, why) => {
  expect(parse(line)).toThrow(why)
})

it('no command takes two lists of hosts', () => {
  const starts: Record<string, string> = { abort: '--run-id r', accept: '/x --for etcd', load: '/x get' }
  const names = COMMANDS.filter(({ flags }) => flags.some(({ key }) => key === 'hostsFile')).map(({ name }) => name)

  expect(names).toEqual(expect.arrayContaining(['run', 'load', 'abort', 'verify']))
  for (const name of names) {
    expect(parse(`${name} ${starts[name] ?? '/x'} --hosts a --hosts-file f`)).toThrow('Give one list of hosts')
  }
})
