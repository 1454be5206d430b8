/** Deletions over SSH if a host is down, or has its own disks. */

import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { startBucketOnHub } from '../bucket/process.ts'
import { pacelineArguments } from '../docs/pages.ts'
import { buildExecutable } from '../e2e/executable.ts'
import { KEYS } from '../e2e/resume/runs.ts'
import { SshHosts, whyNoSsh } from './ssh-hosts.ts'

/** Writes s3.env. Returns a function that gives the test objects that the bucket has now. */
async function startBucket({ net, folder }: SshHosts): Promise<() => string[]> {
  const { endpoint, log } = await startBucketOnHub(net, { folder: 'bench/' })
  const keys = Object.entries({ ...KEYS, AWS_ENDPOINT_URL: endpoint }).map(([name, value]) => `${name}=${value}\n`)
  writeFileSync(path.join(folder, 's3.env'), keys.join(''), { mode: 0o600 })

  return () => {
    const objects = new Set<string>()
    for (const { op, name } of log) {
      if (op === 'put' && !name.includes('.paceline-')) objects.add(name)
      if (op === 'delete') objects.delete(name)
    }
    return [...objects]
  }
}

const oneLine = (text: string): string => text.replace(/\s+/g, ' ')

describe.skipIf(whyNoSsh() !== null)('deletions on hosts', { timeout: 600_000 }, () => {
  it('two hosts empty the bucket after the third has lost its power, and the printed command needs no third', async () => {
    const program = [buildExecutable()]
    await using set = await SshHosts.create(3)
    const objects = await startBucket(set)
    const dead = set.net.host(1)

    const line = 'load s3://bucket/bench put --size 4k --io-rate 5 --duration 10m --hosts h1,h2,h3 --env-file s3.env'
    const load = set.start(program, line.split(' '))
    await expect.poll(() => objects().length, { timeout: 200_000 }).toBeGreaterThan(30)
    set.powerOff(dead)
    const { text } = await load.ended

    expect(objects(), text).toEqual([])
    expect(oneLine(text)).toContain('but h2 may still write there')

    const printed = pacelineArguments(/(?<=^ {2})paceline run .*--cleanup-run.*/m.exec(text)?.[0] ?? '') ?? []
    const without = await set.start(program, printed).ended
    expect(without.code, without.text).toBe(1)
    expect(oneLine(without.text)).toContain('h2 took no part in the cleanup')

    await set.boot(dead)
    const withAll = await set.start(program, printed).ended
    expect(withAll.code, withAll.text).toBe(0)
  })

  it("--cleanup-run only passes on the hosts' own disks if it has left nothing", async () => {
    const program = [buildExecutable()]
    await using set = await SshHosts.create(3)
    const disks = set.net.hosts.map((host) => path.join(set.homeOf(host), 'disk'))
    for (const disk of disks) mkdirSync(disk)
    const files = () =>
      disks
        .flatMap((disk) => readdirSync(disk, { recursive: true, encoding: 'utf8' }))
        .filter((name) => name.endsWith('.dat'))
    const plan = {
      target: 'file:///root/disk/',
      prepare: { ensure_objects: [{ base_uri: 'data/', count: 12, size: '4KiB' }] },
      stages: [{ name: 'fill', type: 'prepare' }],
    }
    writeFileSync(path.join(set.folder, 'fill.yaml'), JSON.stringify(plan))
    const run = (words: string) => set.start(program, `run fill.yaml ${words}`.split(' ')).ended

    const filled = await run('--run-id kept --hosts h1,h2')
    expect(files(), filled.text).toHaveLength(12)

    for (const hosts of ['h3', 'h1', 'h1,h2,h3']) {
      const { code, text } = await run(`--cleanup-run kept --hosts ${hosts}`)
      expect(files()).not.toEqual([])
      expect(code, text).toBe(1)
      expect(oneLine(text)).toContain('the run wrote to the local disks of')
    }

    const { code, text } = await run('--cleanup-run kept --hosts h2,h1')
    expect([code, files()], text).toEqual([0, []])

    // An agent with the right name finds nothing on a wrong host.
    const named = '--set distributed.agents=[{"id":"x"}]'
    await run(`--run-id named --hosts h1 ${named}`)
    const elsewhere = await run(`--cleanup-run named --hosts h2 ${named}`)
    expect(elsewhere.code, elsewhere.text).toBe(1)
    expect(oneLine(elsewhere.text)).toContain('the run wrote to the local disks of')

    const isolated = '--set distributed.shared_filesystem=false'
    await run(`--run-id own --hosts h1,h2 ${isolated}`)
    const fewer = await run(`--cleanup-run own --hosts h1 ${isolated}`)
    expect(oneLine(fewer.text)).toContain('run the command again with all hosts of the run')
    expect(fewer.text).not.toContain('--hosts h1')
  })

  it('--delete-data without --not-shared deletes on the disks of all hosts, and fails if it lacks one', async () => {
    const program = [buildExecutable()]
    await using set = await SshHosts.create(2)
    const disks = set.net.hosts.map((host) => path.join(set.homeOf(host), 'disk'))
    for (const disk of disks) mkdirSync(disk)
    const finished = async (words: string, exit = 0): Promise<string> => {
      const { code, text } = await set.start(program, `load /root/disk ${words} --data set`.split(' ')).ended
      expect(code, text).toBe(exit)
      return oneLine(text)
    }
    const fill = 'read --jobs 2 --size 64k --once --not-shared --hosts h1,h2'

    await finished(fill)
    expect(await finished('--delete-data --hosts h1,h2')).toContain('Deleted 4 objects')
    expect(disks.flatMap((disk) => readdirSync(disk))).toEqual([])

    await finished(fill)
    expect(await finished('--delete-data --hosts h1', 1)).toContain('had this data set on the local disks of')
    expect(await finished('--delete-data --hosts h2')).toContain('PASSED')
    expect(disks.flatMap((disk) => readdirSync(disk))).toEqual([])
  })
})
