/** `paceline load --beside` on three hosts that share one storage, whose log says what each load got. */

import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { describe, expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT } from '../../bench/calibration/storage/bucket.ts'
import { mountFolder } from '../../bench/calibration/storage/folder.ts'
import { type Served, Service } from '../../bench/calibration/storage/service.ts'
import type { RunSummary } from '../../src/cli/mod.ts'
import { readSummary } from '../../src/results/mod.ts'
import { launcher } from '../e2e/cluster.ts'
import { CROWDED, crowdedLine, expectTableOfLog } from '../lines/neighbour-log.ts'
import { SshHosts, whyNoSsh } from './ssh-hosts.ts'

async function summaryOf(set: SshHosts, words: readonly string[]): Promise<RunSummary> {
  const { code, text } = await set.start([process.execPath, launcher], ['load', ...words, '--hosts', 'h1,h2,h3']).ended
  expect(code, text).toBe(0)

  const summary = await readSummary(/^results: (.*)$/m.exec(text)?.[1] ?? '')
  expect(summary.agents).toHaveLength(3)
  return summary
}

describe.skipIf(whyNoSsh() !== null)(
  "on three hosts, each load has the rate and the p99 of the storage's log",
  { timeout: 600_000 },
  () => {
    it('on a bucket', async () => {
      await using set = await SshHosts.create(3)
      const { hub } = set.net
      const script = path.join(import.meta.dirname ?? '', 'logging-bucket.ts')
      const server = set.net.spawn(hub, process.execPath, [script, hub.address, JSON.stringify(CROWDED)], {
        stdio: ['ignore', 'pipe', 'inherit'],
      })

      const lines = createInterface({ input: server.stdout as Readable })
      const [port] = await once(lines, 'line')
      const log: Served[] = []
      lines.on('line', (line) => log.push(JSON.parse(line)))

      const file = path.join(set.folder, 's3.env')
      const variables = Object.entries(BUCKET_ENVIRONMENT).filter(([name]) => /ACCESS_KEY/.test(name))
      writeFileSync(file, variables.map(([name, value]) => `${name}=${value}\n`).join(''), { mode: 0o600 })

      const target = ['s3://bucket', '--endpoint', `http://${hub.address}:${port}`, '--env-file', file]
      expectTableOfLog(await summaryOf(set, [...target, ...crowdedLine('bucket', 3)]), log)
    })

    it.skipIf(!existsSync('/dev/fuse'))('on a folder', async ({ onTestFinished }) => {
      // Each host has its own /tmp, and sees the mounts that exist when it starts.
      const folder = mkdtempSync('/var/tmp/pl-beside-')
      const service = new Service(CROWDED)
      const unmount = await mountFolder(service, folder)
      onTestFinished(async () => {
        await unmount()
        rmSync(folder, { recursive: true })
      })

      await using set = await SshHosts.create(3)
      expectTableOfLog(await summaryOf(set, [folder, ...crowdedLine('folder', 3)]), service.log)
    })
  },
)
