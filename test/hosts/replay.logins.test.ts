/** `paceline replay --hosts` with a log that only the user's machine has. */

import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { launcher } from '../e2e/cluster.ts'
import { SshHosts, whyNoSsh } from './ssh-hosts.ts'

describe.skipIf(whyNoSsh() !== null)('replay --hosts', { timeout: 600_000 }, () => {
  let set: SshHosts
  beforeAll(async () => {
    set = await SshHosts.create(3)
  }, 120_000)
  afterAll(async () => await set?.[Symbol.asyncDispose]())

  async function finished(...words: string[]): Promise<void> {
    const { code, text } = await set.start([process.execPath, launcher], words).ended
    expect(code, text).toBe(0)
  }

  /** Returns the counts of the play. The log is in /tmp, of which each host has its own. */
  async function countsOf(log: string, copies: number): Promise<Record<string, number>> {
    const target = mkdtempSync('/var/tmp/pl-replay-')
    onTestFinished(() => rmSync(target, { recursive: true }))
    const out = path.join(set.folder, `out-${log}`)
    await finished('replay', log, '--target', target, '--copies', String(copies), '--hosts', 'h1,h2,h3', '--out', out)

    expect(readdirSync(target)).toEqual([])
    expect(set.net.hosts.flatMap((host) => set.runsOn(host))).toEqual([])
    const { stages } = await readSummary(path.join(out, readdirSync(out)[0] ?? ''))
    const ops = stages.find(({ name }) => name === 'replay')?.ops ?? []
    return Object.fromEntries(ops.map(({ op, count }) => [op, count]))
  }

  it("plays copies of a server's log", async () => {
    const lineOf = (at: number): string =>
      `192.0.2.7 - - [10/Jan/2027:12:00:00 +0000] "GET /site/${at % 7} HTTP/1.1" 200 4096 "-" "-"\n`
    writeFileSync(path.join(set.folder, 'access.log'), Array.from({ length: 20 }, (_, at) => lineOf(at)).join(''))

    expect(await countsOf('access.log', 5)).toEqual({ get: 100 })
  })

  it('plays copies of a captured program, also if a host gets none', async () => {
    mkdirSync(path.join(set.folder, 'app'))
    await finished('capture', '--in', 'app', '--out', 'app.log', '--', 'sh', '-c', 'echo a > app/a; echo b >> app/a')

    expect(await countsOf('app.log', 2)).toMatchObject({ open: 4, write: 4 })
  })
})
