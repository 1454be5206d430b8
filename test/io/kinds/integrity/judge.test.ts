import { expect, it } from 'vitest'
import { judge } from '../../../../src/io/kinds/integrity/judge.ts'
import { contentsOf } from '../../../../src/io/kinds/integrity/sectors.ts'

const file = { run: '0123456789ab', name: 'a.0.1.0.dat', size: 1024, version: 4, isAtomic: false }

/** Version `main`, with `bytes` bytes of version `other` in the middle of a sector. */
function mix(main: number, other: number, bytes: number): Buffer {
  const data = contentsOf(file, main, file.size)
  contentsOf(file, other, file.size).copy(data, 700, 700, 700 + bytes)
  return data
}

it.each([1, 2])('a write in progress explains %i bytes of the version before or after', (bytes) => {
  for (const data of [mix(4, 5, bytes), mix(7, 6, bytes), mix(7, 4, bytes)]) {
    expect(judge(data, { ...file, writes: 'running' })).toBeNull()
    expect(judge(data, { ...file, writes: 'none' })).not.toBeNull()
  }
})

it('a write in progress explains no flipped bit, and no byte that is older than acknowledged', () => {
  const flipped = contentsOf(file, 4, file.size)
  flipped.writeUInt8(flipped.readUInt8(700) ^ 1, 700)
  for (const data of [flipped, mix(4, 3, 1)]) {
    expect(judge(data, { ...file, writes: 'running' })).toMatchObject({ kind: 'corrupt', offset: 512 })
  }
})
