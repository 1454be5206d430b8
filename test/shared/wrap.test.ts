import { expect, it } from 'vitest'
import { COMMANDS } from '../../src/cli/arguments/command-table.ts'
import { renderHelp } from '../../src/cli/arguments/help.ts'
import { wrap } from '../../src/shared/wrap.ts'

it.each([
  ['between words', 'one two three four', ['one two', '  three four']],
  ['never in a path', 'see /a/very/long/path now', ['see', '  /a/very/long/path', '  now']],
  ['never in a quoted command', 'run "paceline report a", then', ['run', '  "paceline report a",', '  then']],
  ['never between a number and its unit', 'it lasted 5 ms', ['it lasted', '  5 ms']],
])('text breaks %s', (_, text, lines) => {
  expect(wrap(text, 12, '', '  ')).toEqual(lines)
})

it('no line of any help is wider than 80 columns', () => {
  const lines = [null, ...COMMANDS.map(({ name }) => name)].flatMap((topic) => renderHelp(topic).split('\n'))
  expect(lines.filter(({ length }) => length > 80)).toEqual([])
})
