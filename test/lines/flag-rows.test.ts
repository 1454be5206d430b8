/** Each flag of `load` is printed as it was typed, and its row only names flags that exist. */

import { describe, expect, it } from 'vitest'
import { z } from 'zod'
import { command } from '../../src/cli/arguments/command.ts'
import { COMMANDS } from '../../src/cli/arguments/command-table.ts'
import { describeFlag, duration, flag, seconds, share, size, toggle } from '../../src/cli/arguments/flags.ts'
import { load } from '../../src/cli/arguments/load-command.ts'
import { type LoadLine, lineText } from '../../src/cli/commands/load/line.ts'
import { pacelineArguments } from '../docs/pages.ts'

/** A value for each placeholder, in its printed form. */
const SAMPLES: Readonly<Record<string, string>> = {
  DIR: 'folder',
  FILE: 'file',
  'HOST:PORT': '127.0.0.1:8080',
  IMAGE: 'debian:13',
  'KEY=VALUE': 'checksum=md5',
  LIST: 'a,b',
  LOAD: '"/mnt/b c" get:7,put:3 --size 4KiB,1MiB --count 9 --block-size 8KiB --concurrency 2 --io-rate 5MiB/s',
  N: '7',
  'N,...': '2,8',
  NAME: 'name',
  'NAME,...': 'eth0,eth1',
  PATH: '/mnt/a',
  PORT: '4002',
  'RATE,...': '200MiB/s,1GiB/s',
  SECONDS: '90',
  SIZE: '100Gi',
  'SIZE,...': '4KiB,1MB',
  TEXT: 'two words',
  TIME: '90s',
  "'TIME COMMAND'": '90s ssh gw1 reboot',
  'UID[:GID]': '1000:2000',
  'URI-PREFIX': '/dev/sdx',
  'URL,...': 'http://gw1:9000,http://gw2:9000',
  'WHO@STAGE': 'leader@get',
  'WHO@STAGE=TIME': 'leader@get=3s',
}

describe('the printed form', () => {
  it.each(load.flags)('of --$name is what was typed', ({ key, name, value, repeatable }) => {
    const sample = value === null ? true : SAMPLES[value]
    expect(sample, `SAMPLES needs a value for ${value}`).toBeDefined()

    // The schema has no rules, so a flag can stand without those that it needs.
    const line: LoadLine = load.schema.parse({
      target: '/mnt/a',
      [key]: repeatable ? [sample, sample] : sample,
    }).options
    const words = sample === true ? [`--${name}`] : [`--${name}`, sample]
    const typed = ['load', '/mnt/a', ...words, ...(repeatable ? words : [])]
    expect(pacelineArguments(lineText(line).trim())).toEqual(typed)
  })

  it.each([
    ['2m', duration.refine((ms) => ms > 0)],
    ['0', duration],
    ['1.5', seconds.prefault('5')],
    ['64KiB', size.default(1)],
    ['7%', share],
  ])('%s comes from the type of the value', (text, type) => {
    const { print } = describeFlag(['any', flag('VALUE', type, 'help')])
    expect(print?.(type.parse(text))).toBe(text)
  })
})

describe('a row that names another flag', () => {
  it('must not need one that its command lacks', () => {
    const options = { fast: toggle('help', { needs: 'typo' }), name: flag('NAME', z.string(), 'help') }
    expect(() => command({ name: 'any', summary: '', options, notes: [] }).rules).toThrow('--fast names "typo"')
    expect(() => COMMANDS.map(({ rules }) => rules)).not.toThrow()
  })

  it('names a flag of load', () => {
    const superseded = load.flags.flatMap(({ supersedes = [] }) => supersedes.map((one) => one.flag))
    const companions = load.flags.flatMap(({ planKeys = [] }) => planKeys.flatMap((one) => one.with ?? []))
    expect(load.flags.map(({ key }) => key)).toEqual(expect.arrayContaining([...superseded, ...companions]))
  })
})
