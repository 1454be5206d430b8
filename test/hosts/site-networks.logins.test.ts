/** `run --hosts` on untidy networks: it passes if the hosts have any working path, and is refused with the cause otherwise. */

import { readdirSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { beforeAll, describe, expect, it, vi } from 'vitest'
import { buildExecutable } from '../e2e/executable.ts'
import { Site } from './site.ts'
import { expectPassed, PLAN, runWords } from './site-runs.ts'
import { whyNoSsh } from './ssh-hosts.ts'

const CUT_MS = 30_000

describe.skipIf(whyNoSsh() !== null)('the network of a site', () => {
  let executable: string
  beforeAll(() => {
    executable = buildExecutable()
  }, 600_000)

  const start = (site: Site, hosts: string, plan?: string) => site.start([executable, ...runWords(site, hosts, plan)])

  it.for([
    ['firewall', 'open TCP port 4001'],
    ['security-group', 'drops the packets'],
    ['jumbo', 'the same MTU'],
  ] as const)('with %s is refused before the plan', async ([trait, words]) => {
    await using site = await Site.create(2, [trait])
    const { code, text } = await start(site, 'h1,h2').ended

    expect(code, text).toBe(1)
    expect(text).toMatch(new RegExp(`^h1 +h2 cannot reach it at 10.1.0.1:4001: .*${words}`, 'm'))
    expect(readdirSync(site.bench)).toEqual([])
  })

  it('works if only the network that was not named has the port open', async () => {
    await using site = await Site.create(2, ['storage-net', 'security-group'])
    for (const host of ['h1', 'h2']) await site.run(`root@${host}`, 'nft insert rule inet host input iif eth1 accept')

    expectPassed(site, await start(site, 'h1,h2').ended)
  })

  it('loses nobody if each of two networks is cut for 30 s during a load', { timeout: 400_000 }, async () => {
    await using site = await Site.create(3, ['storage-net', 'rails=3', 'docker'])
    const run = start(site, 'h1,h2,h3', PLAN.replace('duration: 1s', 'duration: 70s'))
    await vi.waitUntil(() => run.text().includes('(execute)'), { timeout: 200_000 })

    // The second cut hits the network to which the links have just moved.
    for (const device of ['eth0', 'eth1'] as const) {
      await site.cut('h3', device)
      await sleep(CUT_MS)
      await site.heal()
    }
    expectPassed(site, await run.ended)
  })
})
