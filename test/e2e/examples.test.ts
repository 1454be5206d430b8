/** Every file in examples/ is a documented, valid plan; the quick ones are run. */

import { readdirSync, readFileSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'
import { type RunSummary, readSummary } from '../../src/results/mod.ts'
import { Cluster } from './cluster.ts'

const root = path.resolve(import.meta.dirname ?? 'test/e2e', '../..')
const folder = path.join(root, 'examples')
const examples = readdirSync(folder).filter((name) => name.endsWith('.yaml'))

describe.each(examples)('examples/%s', (name) => {
  const text = readFileSync(path.join(folder, name), 'utf8')

  it('starts with its purpose, requirements, command and what to look for', () => {
    const heads = text.split('\n').map((line) => /^# ([A-Z][a-z ]+): \S/.exec(line)?.[1])
    expect(heads.slice(0, 4)).toEqual(['Purpose', 'Prerequisites', 'Command', 'Look for'])
    expect(text).toContain(name === 'quickstart.yaml' ? 'npm start' : `examples/${name}`)
  })

  it('is a valid plan without ignored keys', () => {
    // The note about warm-ups explains a difference from sai3-bench; nothing is ignored.
    const ignored = parsePlan(text, name).notices.filter(({ message }) => !message.includes('the warm-up comes before'))
    expect(ignored).toEqual([])
  })
})

describe('run', () => {
  let cluster: Cluster
  beforeAll(async () => {
    cluster = await Cluster.create()
  })
  afterAll(async () => {
    await cluster[Symbol.asyncDispose]()
  })

  /** Runs the example on its own peers, in a folder of this test. */
  async function run(name: string, flags: readonly string[]): Promise<{ dir: string; summary: RunSummary }> {
    const out = path.join(cluster.folder, name)
    const plan = path.join(folder, name)
    const program = cluster.command(['run', plan, '--out', out, ...flags])
    const { code } = await program.ended
    expect({ code, stderr: code === 0 ? '' : program.stderr }).toEqual({ code: 0, stderr: '' })
    const [result = ''] = await readdir(out)
    const dir = path.join(out, result)
    return { dir, summary: await readSummary(dir) }
  }

  const opsOf = ({ stages }: RunSummary, stage: string) =>
    stages.find(({ name }) => name === stage)?.ops.reduce((sum, { count }) => sum + count, 0) ?? 0

  it('policies.yaml completes every stage, under every policy', async () => {
    const { summary } = await run('policies.yaml', ['--agents', '2'])
    expect(summary.stages.map(({ name, policy }) => [name, policy])).toEqual([
      ['preflight', 'all_or_nothing'],
      ['prepare', 'all_or_nothing'],
      ['read', 'majority'],
      ['cleanup', 'best_effort'],
    ])
    expect(summary.status).toBe('completed')
    expect(opsOf(summary, 'cleanup')).toBe(300)
  })

  it('custom-stage.yaml: commands get the documented environment, and an optional one may fail', async () => {
    const { dir, summary } = await run('custom-stage.yaml', ['--agents', '2', '--allow-exec'])
    const note = await readFile(path.join(dir, 'private/03_note_agent-2.txt'), 'utf8')
    expect(note).toMatch(/^hi agent-2, stage 3 of local-\w+\nwith agent-1,agent-2\n$/)
    const perhaps = summary.stages.find(({ name }) => name === 'perhaps')
    expect(perhaps?.outcome).toBe('degraded')
    expect(perhaps?.agents.map(({ status, exitCode }) => [status, exitCode])).toEqual([
      ['failed', 3],
      ['failed', 3],
    ])
  })

  it('hybrid.yaml: one stage ends by number of operations, the other by time', async () => {
    const { summary } = await run('hybrid.yaml', ['--agents', '2'])
    expect(opsOf(summary, 'few')).toBe(600)
    expect(opsOf(summary, 'slow')).toBeLessThan(2000)
    expect(summary.stages.find(({ name }) => name === 'slow')?.seconds).toBeGreaterThan(1.5)
  })

  it('multi-endpoint.yaml: agents use both endpoints and delete all their objects', async () => {
    const { summary } = await run('multi-endpoint.yaml', [])
    expect(summary.agents).toEqual(['fast', 'wide'])
    expect(summary.stages.map(({ name }) => name)).toEqual(['validation', 'prepare', 'execute', 'cleanup'])
    expect(opsOf(summary, 'prepare')).toBe(200)
    const put = summary.stages.find(({ name }) => name === 'execute')?.ops.find(({ op }) => op === 'put')
    expect(opsOf(summary, 'cleanup')).toBe(200 + (put?.count ?? 0))
  })

  it('hpc.yaml writes each record once, and deletes each file that it has created', async () => {
    const { summary } = await run('hpc.yaml', ['--agents', '2'])
    expect(opsOf(summary, 'ior-hard-write-epoch-1')).toBe(1200)
    expect(opsOf(summary, 'mdtest-easy-delete-epoch-1')).toBe(4000)
    expect(opsOf(summary, 'mdtest-hard-delete-epoch-1')).toBe(4000)
  })

  it('failover.yaml meets its limits, and has no rate that a slow disk could miss', async () => {
    const { summary } = await run('failover.yaml', ['--agents', '3'])
    const results = Object.fromEntries(summary.checks.map(({ name, result }) => [name, result]))
    expect(results).toMatchObject({ pause_below: 'held', stale_below: 'held', no_loss: 'held' })
    expect(results).not.toHaveProperty('rate_reached')
  })

  it('tree.yaml creates 160 files in 16 folders', async () => {
    const { summary } = await run('tree.yaml', ['--agents', '2'])
    expect(opsOf(summary, 'prepare')).toBe(160)
    expect(opsOf(summary, 'cleanup')).toBe(160)
    expect(opsOf(summary, 'execute')).toBeGreaterThan(100)
  })
})
