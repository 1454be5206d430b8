/** Text for terminals: what it may contain, how many columns it takes, and cutting it to fit. Pure. */

/** East Asian wide characters and pictures take two columns. */
const WIDE =
  /[\p{Emoji_Presentation}\u{1100}-\u{115f}\u{2e80}-\u{303e}\u{3041}-\u{a4cf}\u{a960}-\u{a97f}\u{ac00}-\u{d7a3}\u{f900}-\u{faff}\u{fe30}-\u{fe6f}\u{ff00}-\u{ff60}\u{ffe0}-\u{ffe6}\u{20000}-\u{3fffd}]/u
const ZERO = /[\p{Mn}\p{Me}\p{Cf}]/u
/**
 * Characters that change the terminal or the order of the text around them, or that can't be seen. Joiners stay: emoji and
 * some scripts need them.
 */
const HIDDEN = /(?![\u200c\u200d])[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** Escapes control characters and other hidden ones, as `\n`, `\x1b` or `\u202e`, so that the text is one line and safe for a terminal. */
export function printable(text: string): string {
  return text.replace(HIDDEN, escapeOf)
}

/** Escapes hidden characters like `printable`, but keeps the line breaks. */
export function printableLines(text: string): string {
  return text.split(/\r?\n/).map(printable).join('\n')
}

/** Replaces each hidden character with a visible one, and each tab with a space, so that the other characters keep their columns. */
export function printableInPlace(text: string): string {
  return text.replaceAll('\t', ' ').replace(HIDDEN, (character) => {
    const code = character.charCodeAt(0)
    return code < 32 ? String.fromCharCode(0x2400 + code) : '\ufffd'.repeat(character.length)
  })
}

/**
 * Returns a JSON text with its hidden characters written as escapes such as `\u200b`, except for line breaks. JSON itself only requires that below U+0020.
 */
export function withHiddenEscaped(json: string): string {
  const escaped = (character: string) =>
    character.replace(/[\s\S]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
  return json.replace(HIDDEN, (character) => (character === '\n' ? '\n' : escaped(character)))
}

/** Quotes a text as one word of a bash command, if it needs quotes. */
export function shellWord(text: string): string {
  if (/^[\p{L}\p{N}_@%+=:,./-]+$/u.test(text)) return text
  if (text.search(HIDDEN) === -1) return `'${text.replaceAll("'", "'\\''")}'`
  return `$'${text.replace(/[\\']/g, '\\$&').replace(HIDDEN, escapeOf)}'`
}

/** Names a character that is easily taken for another one, with its code point: "a no-break space (U+00A0)". */
export function describeCharacter(character: string): string {
  const code = `U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`
  if (/[\u00a0\u2007\u202f]/.test(character)) return `a no-break space (${code})`
  return /[\u00ad\u200b\u2060\ufeff]/.test(character) ? `an invisible character (${code})` : `${character} (${code})`
}

function escapeOf(character: string): string {
  const code = character.codePointAt(0) ?? 0
  const short = SHORT_ESCAPES[character]
  if (short !== undefined) return short
  if (code < 0x80) return `\\x${code.toString(16).padStart(2, '0')}`
  return code < 0x10000 ? `\\u${code.toString(16).padStart(4, '0')}` : `\\U${code.toString(16).padStart(8, '0')}`
}

/** Returns how many columns of a terminal a text takes. Wide characters take two, and combining marks none. */
export function columnsOf(text: string): number {
  let columns = 0
  for (const character of text) columns += columnsOfOne(character)
  return columns
}

/** Cuts to `width` columns. An ellipsis marks the cut. */
export function clip(text: string, width: number): string {
  if (width <= 0) return ''
  if (columnsOf(text) <= width) return text
  let cut = ''
  let columns = 0
  for (const character of text) {
    columns += columnsOfOne(character)
    if (columns > width - 1) break
    cut += character
  }
  return `${cut}…`
}

function columnsOfOne(character: string): number {
  if (character <= '~') return 1
  if (ZERO.test(character)) return 0
  return WIDE.test(character) ? 2 : 1
}
