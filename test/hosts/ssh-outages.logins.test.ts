/** `paceline load` over SSH with the default barrier, while a host is away. Its SSH connection fails with its other ones. */

import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { buildExecutable } from '../e2e/executable.ts'
import { type Running, SshHosts, whyNoSsh } from './ssh-hosts.ts'

async function startLoad(set: SshHosts, duration: string): Promise<{ folder: string; load: Running }> {
  // Each host has its own /tmp.
  const folder = mkdtempSync('/var/tmp/pl-outage-')
  onTestFinished(() => rmSync(folder, { recursive: true }))

  const line = `load ${folder} put --size 4k --io-rate 5 --duration ${duration} --hosts h1,h2,h3`
  const load = set.start([buildExecutable()], line.split(' '))
  await expect.poll(() => load.text(), { timeout: 200_000 }).toMatch(/\(put\): started/)
  return { folder, load }
}

it.skipIf(whyNoSsh() !== null)(
  'a command that hears the hosts, but reaches none, reports no lost quorum',
  { timeout: 600_000 },
  async () => {
    await using set = await SshHosts.create(3)
    const { load } = await startLoad(set, '3s')
    for (const host of set.net.hosts) set.net.cut(set.net.hub, host)
    await sleep(90_000)
    set.net.heal()

    const { code, text } = await load.ended
    expect(code, text).toBe(0)
    expect(text).not.toMatch(/too few agents|lost all peers/i)
  },
)

describe.skipIf(whyNoSsh() !== null)('a host that is away', { timeout: 600_000 }, () => {
  it('for 30 s holds up the run, which then completes with all hosts', async () => {
    await using set = await SshHosts.create(3)
    const { folder, load } = await startLoad(set, '10s')
    await sleep(5000)
    set.net.isolate(set.net.host(1))
    await sleep(30_000)
    set.net.heal()

    const { code, text } = await load.ended
    expect(code, text).toBe(0)
    expect(text).toMatch(/no answer from h2 for \d+ s; waiting up to \d+ s more/)
    expect(text).toMatch(/h2 gave no answer for 3\d s/)
    expect(text).not.toMatch(/lost|warning/)
    expect([readdirSync(folder), ...set.net.hosts.map((host) => set.runsOn(host))]).toEqual([[], [], [], []])
  })

  it('for good ends the run after a minute, and the others remove its data', async () => {
    await using set = await SshHosts.create(3)
    const { folder, load } = await startLoad(set, '10m')
    await sleep(3000)
    // Otherwise its kernel would close the connections, which proves that the agent has ended.
    set.net.isolate(set.net.host(1))
    set.powerOff(set.net.host(1))

    const { code, text } = await load.ended
    expect(code, text).toBe(1)
    expect(text.replace(/\s+/g, ' ')).toMatch(/h2 was lost \(no answer for 6\d s\).*--set barrier.type=majority/)
    expect(readdirSync(folder)).toEqual([])
  })
})
