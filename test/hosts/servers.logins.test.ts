/** `--servers` beside `--hosts`: the rows must reach the folder that the user gets, whoever makes it. */

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { readSummary, SERVERS_FILE, serverBatchesIn } from '../../src/results/mod.ts'
import { launcher } from '../e2e/cluster.ts'
import type { Host } from './netns.ts'
import { type Running, SshHosts, whyNoSsh } from './ssh-hosts.ts'

const WAIT = { timeout: 120_000, interval: 200 }
const PLAN = `target: null://x/
stages:
  - { name: puts, type: execute, duration: 2s, io_rate: { iops: 50 }, workload: [{ op: put, size: 1KiB }] }
  - { name: wait, type: custom, command: sh, args: [-c, "until [ -e /root/released ]; do sleep 0.1; done"] }`

describe.skipIf(whyNoSsh() !== null)('--servers with --hosts', { timeout: 600_000 }, () => {
  let set: SshHosts
  let [client, server]: Host[] = []
  beforeAll(async () => {
    set = await SshHosts.create(2)
    ;[client, server] = set.net.hosts
    writeFileSync(path.join(set.folder, 'plan.yaml'), PLAN)
  }, 120_000)
  afterAll(async () => await set?.[Symbol.asyncDispose]())

  const start = (line: string): Running => set.start([process.execPath, launcher], line.split(' '))
  const foldersIn = (out: string): string[] =>
    readdirSync(path.join(set.folder, out)).map((name) => path.join(set.folder, out, name))

  async function expectEnd({ ended }: Running, wanted: number): Promise<void> {
    const { code, text } = await ended
    expect(code, text).toBe(wanted)
  }

  async function untilRows(out: string): Promise<void> {
    const rows = (): string[] =>
      readFileSync(path.join(foldersIn(out)[0] ?? '', SERVERS_FILE), 'utf8').match(/"row"/g) ?? []
    await vi.waitFor(() => expect(rows().length).toBeGreaterThan(2), WAIT)
  }

  async function expectRowsInOneFolder(out: string): Promise<void> {
    const [dir = '', ...others] = foldersIn(out)
    expect(others).toEqual([])
    let rows = 0
    for await (const batch of serverBatchesIn(dir, await readSummary(dir))) rows += batch.rows.length
    expect(rows).toBeGreaterThan(2)
    expect(readFileSync(path.join(dir, 'report.html'), 'utf8')).toContain('h2')

    await vi.waitFor(() => expect(set.processesOn(server as Host)).toEqual([]), WAIT)
    expect(existsSync(path.join(set.homeOf(server as Host), '.cache'))).toBe(false)
    expect(readdirSync(path.join(set.folder, 'temp', 'h2'))).toEqual([])
  }

  it('the folder has the rows after Ctrl-C', async () => {
    const running = start('run plan.yaml --hosts h1 --servers h2 --out stopped')
    await untilRows('stopped')
    running.child.kill('SIGINT')
    await expectEnd(running, 130)
    await expectRowsInOneFolder('stopped')
  })

  it('results that are fetched later get the rows of a command that had attached', async () => {
    await expectEnd(start('run plan.yaml --hosts h1 --run-id soak --detach'), 0)
    const watching = start('run --attach soak --servers h2 --out fetched')
    await untilRows('fetched')
    watching.child.kill('SIGKILL')
    await watching.ended

    writeFileSync(path.join(set.homeOf(client as Host), 'released'), '')
    await vi.waitFor(() => expect(set.processesOn(client as Host)).toEqual([]), WAIT)
    await expectEnd(start('run --attach soak --out fetched'), 0)
    await expectRowsInOneFolder('fetched')
  })
})
