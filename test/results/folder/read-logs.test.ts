/** Logs that are too large for memory give the same sums as small ones. */

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { renderPage, reportOf } from '../../../src/report/mod.ts'
import { readResults } from '../../../src/results/folder/reader.ts'
import { openResults } from '../outlined.ts'
import { madeUpRun } from '../samples.ts'

it('a log above the limit is joined to intervals, and histograms to one for all agents', async () => {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-thinned-'))
  // Longer than a page has intervals: some are joined.
  const seconds = 3000
  const latenciesNs = Array.from({ length: 2 * seconds }, (_, at) => 1000 + at)
  const works = { alpha: { seconds, latenciesNs }, beta: { seconds, latenciesNs } }
  const stages = ['one', 'one'].map((name) => ({ name, leader: 'alpha', term: 1, works }))
  const { start, decisions } = madeUpRun({ agents: ['alpha', 'beta'], stages })
  const results = await openResults({ out, runId: 'long', start })
  for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 1 })
  await results.finish({ status: 'completed', ending: null, unilateral: false })

  const whole = await readResults(results.dir)
  const thinned = await readResults(results.dir, { logBytesMax: 0 })
  expect(whole.perf).toHaveLength(4 * seconds)
  expect(thinned.perf.length).toBeLessThan(2 * 1300)
  const sum = (rows: readonly { readonly ops: number }[]) => rows.reduce((total, { ops }) => total + ops, 0)
  expect(sum(thinned.perf)).toBe(sum(whole.perf))
  expect(thinned.latencies.map(({ sequence, op, agent }) => [sequence, op, agent])).toEqual([
    [1, 'get', ''],
    [2, 'get', ''],
  ])
  const [page, exact] = [thinned, whole].map((folder) => reportOf(folder, { madeBy: 'a test' }))
  const together = exact?.curves.filter(({ agent }) => agent === null)
  expect(page?.curves).toEqual(together)
  expect(page?.series.map(({ agents }) => agents.length)).toEqual([2, 2])
  await rm(out, { recursive: true })
})

it('a page packs large data', () => {
  const data = { text: 'x'.repeat(2_000_000), end: '</script>' }
  const html = renderPage({ title: 'large', main: 'main', data, text: '' })
  const [, packed = ''] = /data-encoding="gzip">([^<]+)</.exec(html) ?? []
  expect(JSON.parse(gunzipSync(Buffer.from(packed, 'base64')).toString())).toEqual(data)
  expect(html.length).toBeLessThan(500_000)
})
