/** What the hosts did gets from the agents' reports into the logs, and back. */

import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { readResults } from '../../../src/results/folder/reader.ts'
import type { PerfRow } from '../../../src/results/mod.ts'
import { PERF_LOG_HEAD, perfLine, perfRowReader } from '../../../src/results/tables/perf-log.ts'
import { sum } from '../../../src/shared/numbers.ts'
import type { MachineSample } from '../../../src/work/machines/sample.ts'
import { History } from '../histories.ts'
import { openResults } from '../outlined.ts'
import { madeUpRun } from '../samples.ts'

const SECONDS = 2500
const MACHINE: MachineSample = {
  seconds: 1,
  cpu: { cores: 8, busySeconds: 2, busiestCore: 0.9 },
  links: [{ name: 'eth0', receivedBytes: 100e6, sentBytes: 5000, speed: 125e6 }],
  tcp: { sent: 2000, retransmitted: 1 },
  nfs: { requests: 400, roundTripMs: 100 },
}

async function writeFolder(): Promise<string> {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-hosts-'))
  onTestFinished(() => rm(out, { recursive: true }))
  const result = new History({ seed: 1, agents: 1, seconds: SECONDS, opsPerSecond: 2 }).resultOf(0)
  const work = {
    seconds: SECONDS,
    result: { ...result, perf: result.perf?.map((one) => ({ ...one, machine: MACHINE })) ?? [] },
  }
  const stages = [{ name: 'read', leader: 'a', term: 1, works: { a: work, b: work } }]
  const { start, decisions } = madeUpRun({ agents: ['a', 'b'], stages })

  const results = await openResults({ out, runId: 'hosts', start })
  for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 1 })
  await results.finish({ status: 'completed', ending: null, unilateral: false })
  return results.dir
}

async function hostCellsIn(dir: string, name: string): Promise<Record<string, string | undefined>> {
  const [head = [], row = []] = (await readFile(path.join(dir, name), 'utf8'))
    .split('\n', 2)
    .map((line) => line.split('\t'))
  expect(row).toHaveLength(head.length)
  const cells = head.map((column, at) => [column, row[at]] as const).slice(head.indexOf('machine') + 1)
  return Object.fromEntries(cells.filter(([, cell]) => cell !== ''))
}

it('each agent has its figures, the total has none, and a thinned log has the same sums', async () => {
  const dir = await writeFolder()
  expect(await hostCellsIn(dir, 'perf_log.tsv')).toEqual({
    cpu_busy_pct: '25.0',
    busiest_core_pct: '90.0',
    link_pct: '80.0',
    retransmits_pct: '0.050',
    nfs_round_trip_us: '250',
  })
  expect(await hostCellsIn(dir, 'perf_log_all.tsv')).toEqual({})

  const [whole, thinned] = [(await readResults(dir)).perf, (await readResults(dir, { logBytesMax: 0 })).perf]
  expect(whole[0]?.machine).toEqual(MACHINE)
  expect(thinned.length).toBeLessThan(whole.length / 2)
  expect(sum(thinned, ({ machine }) => machine?.nfs?.requests ?? 0)).toBe(2 * SECONDS * 400)

  // Logs of earlier formats end after `max_us` or `loads`, or before both.
  const [names, cells] = [PERF_LOG_HEAD, perfLine(whole[0] as PerfRow)].map((line) => line.slice(0, -1).split('\t'))
  for (const last of ['p99_us', 'max_us', 'loads']) {
    const count = (names?.indexOf(last) ?? 0) + 1
    const row = perfRowReader(names?.slice(0, count).join('\t'))(cells?.slice(0, count).join('\t') ?? '')
    expect([row?.agent, row?.machine]).toEqual([whole[0]?.agent, undefined])
  }
})
