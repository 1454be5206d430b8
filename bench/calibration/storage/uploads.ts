/** The unfinished multipart uploads of the reference bucket. */

import { randomUUID } from 'node:crypto'

const PART_BYTES_MIN = 5 * 2 ** 20

export class Upload {
  readonly id: string = randomUUID()
  readonly key: string
  /** By their numbers. */
  readonly parts = new Map<number, Buffer>()

  constructor(key: string) {
    this.key = key
  }

  /** `list`: the XML that completes the upload. Returns the object, or the code with which AWS refuses the list. */
  join(list: string): Buffer | string {
    const numbers = [...list.matchAll(/<PartNumber>(\d+)</g)].map(([, number]) => Number(number))
    const parts = numbers.flatMap((number) => this.parts.get(number) ?? [])

    if (numbers.length === 0) return 'MalformedXML'
    if (parts.length < numbers.length) return 'InvalidPart'
    if (numbers.some((number, at) => number <= (numbers[at - 1] ?? 0))) return 'InvalidPartOrder'
    if (parts.slice(0, -1).some(({ length }) => length < PART_BYTES_MIN)) return 'EntityTooSmall'
    return Buffer.concat(parts)
  }
}
