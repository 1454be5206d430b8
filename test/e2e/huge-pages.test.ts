/** The report says if large direct blocks really had huge pages. */

import { tmpdir } from 'node:os'
import { expect, it } from 'vitest'
import { showsHugeBuffer } from '../../src/io/lanes/huge-pages.ts'
import { isOnDevice } from '../../src/io/stores/mounts.ts'
import { readTextOrEmpty } from '../../src/io/system/cpu.ts'
import { Cluster } from './cluster.ts'

const getsHugePages =
  /\[(always|madvise)\]/.test(readTextOrEmpty('/sys/kernel/mm/transparent_hugepage/enabled')) && isOnDevice(tmpdir())

it.each([
  ['read write --size 4m', Number(getsHugePages)],
  ['read write --size 4m --set huge_pages=false', 0],
  ['get --size 16k --count 4', 0],
])('load %s has %d lines about them', async (words, lines) => {
  await using cluster = await Cluster.create()
  const program = cluster.command(`load data ${words} --once --concurrency 2`.split(' '))
  expect((await program.ended).code, program.stderr).toBe(0)

  const report = cluster.command(['report', /^results: (.*)$/m.exec(program.stdout)?.[1] ?? ''])
  await report.ended
  expect(report.stdout.match(/had huge pages.*huge_pages=false/g) ?? []).toHaveLength(lines)
})

it("a buffer that only asked for huge pages doesn't count, nor does other memory", () => {
  const mapping = (kib: number, flags: string): string =>
    `AnonHugePages:  ${kib} kB\nSwap: 0 kB\nVmFlags: rd wr ${flags} \n`
  expect(showsHugeBuffer(mapping(2048, 'ac hg') + mapping(0, 'dc ac hg'))).toBe(false)
  expect(showsHugeBuffer(mapping(0, 'ac') + mapping(2048, 'dc ac hg'))).toBe(true)
})
