/** Seeded random texts like those that people and programs put into plans, each written as YAML. */

import { Prng } from '../sim/prng.ts'

const PARTS = [
  ...'azAZ09 _-.,:;/\\|#%&@!?*[]{}()<>=+~^$`"\'',
  ...'éßйж中文字かな한글',
  '\u{1f600}',
  '👩‍👩‍👧',
  'e\u0301',
  '\u00a0',
  '“x”',
  '\u202e',
  '\u200b',
  '\ufeff',
  ': ',
  ' #',
  '$HOME',
  '$(id)',
  '\\n',
  '\\x1b',
  '0755',
  '1.10',
  'null',
]
const CONTROLS = ['\n', '\r\n', '\t', '\u001b[2J', '\u0007', '\u007f', '\u009b31m', '\u2028']
/** Without quotes, YAML reads each of these as a number, a boolean or nothing. */
export const LOOKALIKES = [
  '0755',
  '007',
  '1.10',
  '1e3',
  '0x1F',
  '0o17',
  '+5',
  '-0',
  '.5',
  '.inf',
  '12345678901234567890',
  '0.1000000000000000055511151231257827',
  'True',
  'FALSE',
  'null',
  '~',
] as const

export interface WrittenText {
  readonly text: string
  readonly yaml: string
}

/** With `controls` also line breaks, tabs and escape codes. */
export function writtenTexts(seed: number, count: number, { controls }: { readonly controls: boolean }): WrittenText[] {
  const random = new Prng(seed)
  const parts = controls ? [...PARTS, ...CONTROLS] : PARTS
  return Array.from({ length: count }, (): WrittenText => {
    if (random.chance(0.1)) {
      const text = random.pick(LOOKALIKES)
      return { text, yaml: text }
    }
    const text = Array.from({ length: random.int(1, 12) }, () => random.pick(parts)).join('')
    const isOneLine = !/[\p{Cc}\u2028\ufeff]/u.test(text)
    return { text, yaml: isOneLine && random.chance(0.5) ? `'${text.replaceAll("'", "''")}'` : JSON.stringify(text) }
  })
}
