/** `paceline run --hosts` on public addresses. Agents only join the first five hosts, so the last two must hear of each other. */

import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { buildExecutable } from '../e2e/executable.ts'
import type { Family } from './netns.ts'
import { SshHosts, whyNoSsh } from './ssh-hosts.ts'

const BUILDS_MS = 600_000
const FAMILIES: readonly Family[] = ['public ipv4', 'global ipv6']
const PLAN = `
target: null://x/
duration: 1s
concurrency: 1
io_rate: { iops: 20 }
workload: [{ op: put, path: a, size: 4KiB }]
`

describe.skipIf(whyNoSsh() !== null)('run --hosts', () => {
  let executable: string
  beforeAll(() => {
    executable = buildExecutable()
  }, BUILDS_MS)

  it.each(FAMILIES)('runs a plan on seven hosts with %s addresses, which they announce', async (family) => {
    await using set = await SshHosts.create(7, {}, family)
    const names = set.net.hosts.map(({ name }) => name)
    writeFileSync(path.join(set.folder, 'plan.yaml'), PLAN)

    const args = ['run', 'plan.yaml', '--hosts', names.join(','), '--allow', 'null://']
    const { code, text } = await set.start([executable], args).ended
    expect(code, text).toBe(0)

    const results = /^results: (.+)$/m.exec(text)?.[1] ?? 'none'
    const read = (file: string): string => readFileSync(path.resolve(set.folder, results, file), 'utf8')
    expect(JSON.parse(read('summary.json'))).toMatchObject({ status: 'completed', agents: names })
    expect(read('agents/h7/events.jsonl')).toContain(`${set.net.host(6).prefix}/tcp/`)
    expect(read('agents/h7/events.jsonl')).toMatch(/"peer\.joined".*"name":"h6"/)
  })
})
