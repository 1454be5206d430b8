/** `paceline diagnose` on folders: it checks that they are one storage, answers, and leaves them as they were. */

import { mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { causeOf } from '../../src/criteria/mod.ts'
import { overviewOf } from '../../src/report/mod.ts'
import { Cluster } from './cluster.ts'

const SMALL = '--agents 2 --time 1s --block-size 64KiB --concurrency 1'.split(' ')
const namesIn = ({ folder }: Cluster, name: string) => readdirSync(path.join(folder, name), { recursive: true })

it('two paths to one folder take turns, and report rebuilds the answer', { timeout: 180_000 }, async () => {
  await using cluster = await Cluster.create()
  symlinkSync('data', path.join(cluster.folder, 'link'))
  const program = cluster.command(['diagnose', 'data', 'link', ...SMALL, '--json'])
  expect((await program.ended).code, program.stderr).toBe(0)
  const { summary, results }: { summary: RunSummary; results: string } = JSON.parse(program.stdout)
  const stageOf = (start: string) => summary.stages.findLast(({ name }) => name.startsWith(start))
  const workers = stageOf('large-writes-alone')?.agents.filter(({ ops }) => ops.length > 0)
  expect(workers?.map(({ name }) => name)).toEqual(['agent-2'])
  const used = stageOf('large-writes-through')?.endpoints.filter(({ ops }) => ops > 0)
  expect(used?.map(({ uri }) => uri)).toEqual([expect.stringContaining('/link/')])
  expect(summary.bottlenecks?.length).toBeGreaterThan(0)
  expect(summary.bottlenecks?.filter(({ cause }) => cause === 'host' || cause === 'link')).toEqual([])
  // One measurement that finds an agent slow must not reach the page.
  stageOf('large-reads-together')?.causes.push(causeOf('SLOW_AGENT', { percent: 37 }, { agents: ['agent-2'] }))
  const { verdict, checks, headlines } = overviewOf(summary)
  const isKnown = summary.bottlenecks?.some(({ cause }) => cause !== 'unknown')
  expect([verdict.word, headlines]).toEqual([isKnown ? 'DIAGNOSED' : 'CAUSE UNKNOWN', []])
  expect(checks.map(({ text }) => text).join()).not.toContain('slower')
  expect(program.stderr).not.toContain('so the storage gets it')
  expect(namesIn(cluster, 'data')).toEqual([])
  rmSync(path.resolve(cluster.folder, results, 'summary.json'))
  const report = cluster.command(['report', results, '--json'])
  await report.ended
  expect(JSON.parse(report.stdout).bottlenecks).toEqual(summary.bottlenecks)
})

it('two different folders are refused before anything is measured', async () => {
  await using cluster = await Cluster.create()
  mkdirSync(path.join(cluster.folder, 'other'))
  const program = cluster.command(['diagnose', 'data', 'other', ...SMALL])
  expect((await program.ended).code, program.stderr).toBe(1)
  expect(program.stderr).toContain("aren't ways to one storage")
  expect(program.stderr).not.toContain('together): started')
  expect([namesIn(cluster, 'data'), namesIn(cluster, 'other')]).toEqual([[], []])
})
