/**
 * File names on Linux are bytes and need not be UTF-8. In text, each byte that isn't valid UTF-8 becomes a lone surrogate
 * (0xff is U+DCFF), as in Python, so a listed file can be opened by its name.
 */

const ODD_BYTES = /([\udc80-\udcff])/u
const REPLACEMENT = '\ufffd'

/** Converts the bytes of a file name to text. Each byte that isn't valid UTF-8 becomes a lone surrogate, so `encodeName` can restore it. */
export function decodeName(bytes: Buffer, start = 0, end = bytes.length): string {
  const text = bytes.toString('utf8', start, end)
  return text.includes(REPLACEMENT) ? decodeOdd(bytes.subarray(start, end)) : text
}

function decodeOdd(bytes: Buffer): string {
  let text = ''
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at] as number
    const character = bytes.subarray(at, at + lengthOf(first))
    const decoded = character.toString('utf8')
    if (Buffer.from(decoded).equals(character)) {
      text += decoded
      at += character.length
    } else {
      text += String.fromCharCode(0xdc00 + first)
      at++
    }
  }
  return text
}

/** Bytes of a UTF-8 character that begins with `first`. */
function lengthOf(first: number): number {
  if (first < 0xc0) return 1
  return first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4
}

/** Converts a file name from `decodeName` back to its bytes, also those that aren't valid UTF-8. */
export function encodeName(text: string): Buffer {
  if (text.isWellFormed()) return Buffer.from(text)
  const parts = text.split(ODD_BYTES)
  return Buffer.concat(parts.map((part, i) => (i % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) & 0xff))))
}

/** Returns a path in the form that `node:fs` needs: the same text, or its bytes if it has some that aren't valid UTF-8. */
export function fsPath(text: string): string | Buffer {
  return text.isWellFormed() ? text : encodeName(text)
}

/** Escapes the bytes of a file name that aren't valid UTF-8, for messages and logs: `caf\xe9.txt`. */
export function showName(text: string): string {
  if (text.isWellFormed()) return text
  const parts = text.split(ODD_BYTES)
  return parts.map((part, i) => (i % 2 === 0 ? part : `\\x${(part.charCodeAt(0) & 0xff).toString(16)}`)).join('')
}
