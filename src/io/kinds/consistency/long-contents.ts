/** Contents that are too long for a message between agents travel as one line and a length: `line\n*9437184`. Pure. */

import { CONTENTS_CHARS_MAX } from '../../../work/kinds/consistency/topic.ts'

const LONG = /^(.+\n)\*(\d{1,8})$/

/** Returns the text that stands for this line, repeated up to this length. */
export function longContents(line: string, bytes: number): string {
  return `${line}*${bytes}`
}

/** Returns how many bytes a text stands for. */
export function lengthOf(contents: string): number {
  return Number(LONG.exec(contents)?.[2] ?? contents.length)
}

/** Returns the bytes that a text stands for. */
export function toBytes(contents: string): Buffer {
  const [, line, bytes] = LONG.exec(contents) ?? []
  return line === undefined ? Buffer.from(contents, 'latin1') : Buffer.alloc(Number(bytes), line, 'latin1')
}

/** Returns the text for these bytes. If they are long and don't repeat their first line, it only has their length. */
export function toText(data: Buffer): string {
  if (data.length <= CONTENTS_CHARS_MAX) return data.toString('latin1')

  const [line = ''] = /^.{1,200}\n/.exec(data.toString('latin1', 0, 201)) ?? []
  const repeats = line !== '' && data.equals(Buffer.alloc(data.length, line, 'latin1'))
  return longContents(repeats ? line : 'other bytes\n', data.length)
}
