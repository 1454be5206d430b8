/** Every flag that takes a size, rate, count, time or share, with the spellings that people type. */

import { describe, expect, it } from 'vitest'
import type { z } from 'zod'
import { COMMANDS } from '../../../src/cli/arguments/command-table.ts'
import { notesOnValues, parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import { planOf } from '../../lines/translate.ts'

type Kind = 'size' | 'count' | 'time' | 'rate' | 'share' | 'factor'

/** With `,...`, the flag takes a list. */
const FLAGS: Readonly<Record<Kind, readonly string[]>> = {
  size: [
    '--size SIZE',
    '--size SIZE,...',
    '--block-size SIZE',
    '--block-size SIZE,...',
    '--volume-size SIZE',
    '--put-size SIZE',
  ],
  count: [
    ...['--agents N', '--agents N,...', '--nodes N', '--port PORT', '--count N', '--repeat N', '--size N'],
    ...[
      '--concurrency N',
      '--concurrency N,...',
      '--jobs N,...',
      '--depth N,...',
      '--cache-blocks N',
      '--copies N,...',
    ],
  ],
  time: [
    ...['--duration TIME', '--warmup TIME', '--time TIME', '--back-after TIME', '--until-all-back TIME'],
    ...['--linger SECONDS', '--wait SECONDS', '--timeout SECONDS', '--interval TIME'],
  ],
  rate: ['--io-rate RATE,...'],
  share: ['--fail-above SHARE'],
  factor: ['--speed FACTOR'],
}

/** The placeholders of all other flags. */
const TEXTS = `
  ADDRESS DIR FILE FOLDER HOST:PORT ID IMAGE KEY=VALUE LABEL LIST LOAD NAME NAME|PLAN PATH RESULTS RUN SHA-256 STAGE,... TEXT UID[:GID] URI URI-PREFIX URL
  NAME,... URL,... FROM..TO WHO@STAGE WHO@STAGE=TIME all|reports own|all json|pretty`
  .split(/\s+/)
  .concat("'TIME COMMAND'")

/** Each value is followed by its spellings. */
const SPELLINGS: Readonly<Record<Kind, readonly (readonly [number | string, ...string[]])[]>> = {
  size: [
    [8 * 2 ** 20, '8m', '8M', '8 M', '8Mi', '8MiB', '8 MiB', '8mib', '8192k', '8192K', '8388608', '8_388_608', ' 8m '],
    [2 ** 25, '0.03125g', '32m'],
    [2.56e7, '25.6MB', '25600 KB', '25600kb'],
  ],
  count: [[16, '16', '+16', '16.0', '1.6e1', ' 16 ']],
  time: [
    [90_000, '90', '90s', '90 s', '90sec', '90 seconds', '1.5m', '1.5min', '1m30s', '1m 30s', '90000ms', '90S'],
    [1500, '1.5', '1.5s', '1500ms'],
  ],
  rate: [
    [2500, '2500', '2_500', '2.5e3'],
    ['200MiB/s', '200MiB/s', '200 MiB/s', '200mib/s', '200m/s', '200M/s', '200M / s'],
    ['200MB/s', '200MB/s', '200mb/s'],
  ],
  share: [[0.025, '2.5%', '2.5 %']],
  factor: [
    [0.5, '0.5', '.5'],
    [0, 'max', 'MAX'],
  ],
}

const NONSENSE = ['many', '-1', '1..2', '4 4', 'NaN', 'Infinity']
const REFUSED: Readonly<Record<Kind, readonly string[]>> = {
  size: ['8s', '8%', '8m/s', '8Mbit', '8.5', '8mm'],
  count: ['1k', '16s', '16%', '1.5', '16B'],
  time: ['90k', '90MB', '90%', '1:30', '1,5s'],
  rate: ['5k', '5k/s', '200MiB', '10Gb/s', '10Gbit/s', '10Gbps', '2.5', '2,000'],
  share: ['10', '0.1', '2,5%'],
  factor: ['2x', '200%', '0,5'],
}

/** These flags pass their value on as text, to Kubernetes or into a plan. */
const AS_TEXT: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  '--volume-size': { [8 * 2 ** 20]: '8Mi', [2 ** 25]: '32Mi', 25600000: '25000Ki' },
  'replay --block-size': { [8 * 2 ** 20]: '8MiB', [2 ** 25]: '32MiB', 25600000: '25000KiB' },
}

const all = COMMANDS.flatMap(({ name: command, flags, schema }) =>
  flags.flatMap(({ key, name, value }) => {
    const type = (schema.in.shape as Readonly<Record<string, z.ZodType>>)[key] as z.ZodType
    return value === null || TEXTS.includes(value)
      ? []
      : { command, flag: `--${name}`, row: `--${name} ${value}`, type }
  }),
)

it('the table has every flag that takes a quantity', () => {
  expect([...new Set(all.map(({ row }) => row))].sort()).toEqual(Object.values(FLAGS).flat().sort())
})

describe.each(Object.keys(FLAGS) as Kind[])('each flag that takes a %s', (kind) => {
  const own = all.filter(({ row }) => FLAGS[kind].includes(row))

  it('reads the usual spellings alike in every command', () => {
    for (const { command, flag, type } of own) {
      for (const [value, ...texts] of SPELLINGS[kind]) {
        const expected = (AS_TEXT[flag] ?? AS_TEXT[`${command} ${flag}`])?.[value] ?? value
        for (const text of texts) {
          expect([type.safeParse(text).data].flat(), `${command} ${flag} ${text}`).toEqual([expected])
        }
      }
    }
  })

  it('refuses the units of other kinds', () => {
    for (const { command, flag, type } of own) {
      const accepted = [...NONSENSE, ...REFUSED[kind]].filter((text) => type.safeParse(text).success)
      expect(accepted, `${command} ${flag}`).toEqual([])
    }
  })
})

const notesOf = (line: string): string[] => notesOnValues(line.split(' '), {})

it('no flag silently guesses what a point or a comma means', () => {
  const texts = ['2,500', '8.000', '1,500ms', '8.000s', '1,5m', '8.000m', '1,500k', '2.000%', '1,500MB/s']
  for (const { command, flag, type } of all) {
    const required =
      { '--copies': ['--target', '/x'] }[flag] ?? (command === 'meet' && flag !== '--size' ? ['--size', '2'] : [])
    const operands = ['node', 'status', 'abort'].includes(command) ? [] : ['x']
    const needed = ['node', 'submit', 'status', 'abort'].includes(command) ? ['--run-id', 'x'] : required

    for (const text of texts.filter((one) => type.safeParse(one).success)) {
      // A list is clear if the flag wouldn't take it as one number.
      const readings = [text.replace(',', ''), text.replace(',', '.')]
      if (!readings.some((one) => type.safeParse(one).success)) continue

      const notes = notesOnValues([command, ...operands, ...needed, flag, text], {})
      expect(notes, `${command} ${flag} ${text}`).toEqual([expect.stringContaining(`${flag} ${text}: `)])
    }
  }
})

it.each([
  ['--io-rate 2,500', 'this is a sweep over 2 and 500. If you mean 2500, write that'],
  ['--size 1,5g', 'this is a sweep over 1 and 5g. If you mean 1.5g, write that'],
  ['--io-rate 10gb/s', 'this is 10GB/s, in bytes. If you mean bits (1.25GB/s), write that'],
  ['--count 10.000', 'this is 10. If you mean 10000, write that'],
  ['--duration 10,300', 'this is one value, and not a list. Write 10300 to make that clear'],
])('load %s gets a note', (words, note) => {
  expect(notesOf(`load /mnt/x get ${words}`)).toEqual([`${words}: ${note}`])
})

it('load --io-rate auto names the settings of a search', () => {
  expect(() => parseCommandLine('load /mnt/x get --io-rate auto'.split(' '), {})).toThrow('--set steps.io_rate=auto')
})

it.each(['--concurrency 4,128', '--io-rate 100,200,400,800', '--size 512,4k', '--agents 1,2', '--count 10,000'])(
  'load %s is clear',
  (words) => expect(notesOf(`load /mnt/x get ${words}`)).toEqual([]),
)

it.each([
  ['io_rate=2,500', '--set io_rate: 2,500 is one value here, and not a list. Write 2500 to make that clear'],
  ['io_rate=2.000', '--set io_rate: is 2; if you mean 2000, write that'],
])('load --set %s gets one note, which names the flag', async (setting, message) => {
  expect((await planOf(`/mnt/x put get --set ${setting}`)).notices).toEqual([{ message }])
})
