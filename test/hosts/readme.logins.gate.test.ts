/** The guide's commands for many hosts work as they stand, and `run` says what to do if the hosts share no storage. */

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { readmeArguments, readmeNodeLines, readmePlan } from '../docs/readme.ts'
import { buildExecutable } from '../e2e/executable.ts'
import { whyNoNamespaces } from './netns.ts'
import { SshHosts, whyNoSsh } from './ssh-hosts.ts'
import { StageSet } from './stage-set.ts'

const HOSTS = ['h1', 'h2', 'h3']

it.skipIf(whyNoNamespaces() !== null)('nodes with one run ID accept a plan', { timeout: 240_000 }, async () => {
  await using set = await StageSet.create(3)
  const bench = path.join(set.folder, 'bench')
  writeFileSync(path.join(set.homeOf('laptop'), 'plan.yaml'), readmePlan(bench))
  for (const { who, line } of readmeNodeLines) {
    if (who === 'laptop') {
      const { code, text } = await set.run(who, line)
      expect(code, `${line}\n${text}`).toBe(0)
      continue
    }
    const listening = ['host1', 'host2', 'host3'].map(async (host) => {
      let log = ''
      const node = set.start(host, `exec ${line.replace('/mnt/bench', bench)}`)
      for (const stream of [node.stdout, node.stderr]) {
        stream?.setEncoding('utf8').on('data', (more: string) => {
          log += more
        })
      }
      await vi.waitFor(() => expect(log).toContain('"node.listening"'), { timeout: 60_000 })
    })
    await Promise.all(listening)
  }
  const results = path.join(set.homeOf('laptop'), 'results')
  const summary = JSON.parse(readFileSync(path.join(results, readdirSync(results)[0] ?? '', 'summary.json'), 'utf8'))
  expect(summary.status).toBe('completed')
  expect(summary.agents).toHaveLength(3)
})

describe.skipIf(whyNoSsh() !== null)('over SSH', { timeout: 240_000 }, () => {
  let set: SshHosts
  let executable: string
  /** Each host has a /tmp of its own; this folder is the same on all of them. */
  let shared: string
  beforeAll(async () => {
    executable = buildExecutable()
    set = await SshHosts.create(HOSTS.length)
    shared = mkdtempSync('/var/tmp/paceline-shared-')
  }, 600_000)
  afterAll(async () => {
    await set?.[Symbol.asyncDispose]()
    rmSync(shared, { recursive: true, force: true })
  })

  const run = async (plan: string, more: readonly string[] = []) => {
    writeFileSync(path.join(set.folder, 'plan.yaml'), plan)
    const typed = readmeArguments('--hosts').map((word) => word.replace('host1,host2,host3', HOSTS.join(',')))
    return await set.start([executable], [...typed, ...more]).ended
  }

  it('with a storage that they share', async () => {
    const { code, text } = await run(readmePlan(shared))
    expect(code, text).toBe(0)
    expect(readdirSync(path.join(shared, 'data'))).toEqual([])
  })

  it('with a storage of their own, after the line that the message names was added', { tags: ['soak'] }, async () => {
    const plan = readmePlan('/tmp/bench')
    const refused = await run(plan)
    expect(refused.code, refused.text).toBe(1)
    const [, line = ''] = /has its own storage, add "(.*?)" to the plan/.exec(refused.text) ?? []
    const { code, text } = await run(`${plan}${line}\n`)
    expect(code, text).toBe(0)
  })

  it('with another device on each host, each allowed by itself', { tags: ['soak'] }, async () => {
    const devices = HOSTS.map((name) => {
      const temp = path.join(set.folder, 'temp', name)
      mkdirSync(temp, { recursive: true })
      writeFileSync(path.join(temp, `disk-of-${name}`), '')
      return { name, device: `/tmp/disk-of-${name}` }
    })
    const agents = devices.map(({ name, device }) => `{ id: ${name}, env: { DEV: ${device} } }`)
    const stage = `{ name: look, order: 1, type: custom, command: cat, args: [/dev/null] }`
    const plan = `distributed: { agents: [${agents.join(', ')}], stages: [${stage}] }\n`
    const flags = devices.flatMap(({ device }) => ['--allow', device])
    const { code, text } = await run(plan, flags)
    expect(code, text).toBe(0)
  })
})
