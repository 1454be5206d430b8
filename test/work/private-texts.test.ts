import { expect, it } from 'vitest'
import { masked, masksOf, masksOfShell } from '../../src/work/private-texts.ts'

it.each([
  [['hunter22'], 'bad password xhunter22x.', 'bad password x***x.'],
  [['-c', 'login --token=hunter22; exit 1'], 'hunter22 has expired', '*** has expired'],
  [['https://me:hunter22@host/'], 'me, hunter22', 'me, ***'],
  [['-phunter22'], 'hunter22', '***'],
  [['4711'], 'PIN 4711 after 147110 tries', 'PIN *** after 147110 tries'],
  [['abcdefgh', 'efghijkl'], 'abcdefghijkl!', '***!'],
  [['-i', '1'], '1 run took 1.5 s', '1 run took 1.5 s'],
])('with the arguments %j, %j becomes %j', (args, output, shown) => {
  expect(masked(output, masksOf({}, args))).toBe(shown)
})

it('a variable gets its name, and a word of it stars', () => {
  const masks = masksOf({ LOGIN: 'Bearer hunter22\n' }, [])
  expect(masked('Bearer hunter22, then hunter22', masks)).toBe('$LOGIN, then ***')
})

it("of a shell's variables, only long and whole values are masked", () => {
  const masks = masksOfShell({ USER: 'root', TOKEN: 'abc123', PATH: '/usr/local/programs:/bin' })
  expect(masked('root: abc123 in programs', masks)).toBe('root: $TOKEN in programs')
})
