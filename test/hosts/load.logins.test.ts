/** `paceline load` on hosts that only have an SSH server. */

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { sum } from '../../src/shared/numbers.ts'
import { launcher } from '../e2e/cluster.ts'
import { startDisk } from '../io/helpers.ts'
import { linesOnOneSet } from '../lines/data-set.ts'
import { expectScaling, SCALING_WORDS } from '../lines/scaling.ts'
import { SshHosts, whyNoSsh } from './ssh-hosts.ts'

describe.skipIf(whyNoSsh() !== null)('load --hosts', { timeout: 900_000 }, () => {
  let set: SshHosts
  beforeAll(async () => {
    set = await SshHosts.create(3)
  }, 120_000)
  afterAll(async () => await set?.[Symbol.asyncDispose]())

  async function finished(line: string): Promise<string> {
    const { code, text } = await set.start([process.execPath, launcher], ['load', ...line.split(' ')]).ended
    expect(code, `${line}\n${text}`).toBe(0)
    return text
  }
  const writtenIn = (text: string): number => Number(/has got (\d+) new object/.exec(text)?.[1] ?? 0)
  const deletionIn = (text: string): string => /^ {2}paceline load (.*--delete-data.*)/m.exec(text)?.[1] ?? ''

  it('runs a line on the first host, and then on two', async ({ onTestFinished }) => {
    // Each host has its own /tmp.
    const folder = mkdtempSync('/var/tmp/pl-load-')
    onTestFinished(() => rmSync(folder, { recursive: true }))

    expectScaling(await finished(`${folder} ${SCALING_WORDS} --hosts h1,h2`))
    expect(readdirSync(folder)).toEqual([])
  })

  it('ten lines on one to three hosts write a shared set once', async ({ onTestFinished }) => {
    const folder = mkdtempSync('/var/tmp/pl-data-')
    onTestFinished(() => rmSync(folder, { recursive: true }))

    const texts: string[] = []
    for (const [at, words] of linesOnOneSet('folder').entries()) {
      texts.push(await finished(`${folder} ${words} --hosts ${['h1', 'h2,h3', 'h1,h2,h3'][at % 3]}`))
    }
    expect(sum(texts, writtenIn)).toBe(12)
    expect(readdirSync(folder)).toEqual(['set'])

    expect(await finished(deletionIn(texts.at(-1) ?? ''))).toContain('Deleted 12 objects')
    expect(readdirSync(folder)).toEqual([])
  })

  it('hosts divide the blocks of a shared device, and a host fills its own device of the same name', async () => {
    const MIB = 2 ** 20
    const [shared, own] = [startDisk(8 * MIB, 512), startDisk(8 * MIB, 512)]
    for (const host of set.net.hosts)
      symlinkSync(host.name === 'h3' ? own : shared, path.join(set.homeOf(host), 'disk'))
    const writtenTo = (disk: string): number =>
      512 *
      Number(
        readFileSync(`/sys/block/${path.basename(disk)}/stat`, 'utf8')
          .trim()
          .split(/ +/)[6],
      )
    const before = [shared, own].map(writtenTo)

    const text = await finished('/root/disk write read --size 8m --once --verify --allow /root/disk --hosts h1,h2,h3')
    expect([shared, own].map((disk, at) => writtenTo(disk) - (before[at] ?? 0))).toEqual([8 * MIB, 8 * MIB])
    expect(text).not.toContain('not verified')
    expect(text).toContain("isn't known to be the same device")
  })

  it('each host keeps and deletes the sets on its own disks', async () => {
    const disks = set.net.hosts.flatMap((host) => ['a', 'b'].map((name) => path.join(set.homeOf(host), name)))
    for (const disk of disks) mkdirSync(disk)
    const line = '/root/a /root/b read --jobs 2 --size 64k --once --verify --not-shared --data set --hosts'

    expect(writtenIn(await finished(`${line} h2,h3`))).toBe(8)
    const text = await finished(`${line} h1,h2,h3`)
    expect(writtenIn(text)).toBe(4)

    expect(await finished(deletionIn(text))).toContain('Deleted 12 objects')
    expect(disks.flatMap((disk) => readdirSync(disk))).toEqual([])
  })
})
