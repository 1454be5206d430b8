/** docs/reference/result-files.md names every file of a result folder and every column of its tables. */

import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it } from 'vitest'
import { openResults } from '../results/outlined.ts'
import { madeUpRun } from '../results/samples.ts'

const page = await readFile(
  path.resolve(import.meta.dirname ?? 'test/docs', '../../docs/reference/result-files.md'),
  'utf8',
)

it('names every file and column', async () => {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-documented-'))
  const works = { alpha: { seconds: 1, latenciesNs: [1000], output: 'hello' } }
  const { start, decisions } = madeUpRun({
    agents: ['alpha'],
    stages: [{ name: 'read', leader: 'alpha', term: 1, works }],
  })
  const results = await openResults({ out, runId: 'documented', start })
  for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
  await results.finish({ status: 'completed', ending: null, unilateral: false })
  const files = (await readdir(results.dir, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile())
  const names = [...new Set(files.map(({ name }) => name.replace(/^01_read/, 'NN_<stage>')))]
  expect(names.length).toBeGreaterThan(9)
  expect(names.filter((name) => !page.includes(name.replace('_alpha.', '_<agent>.')))).toEqual([])
  for (const name of ['01_read_results.tsv', 'perf_log.tsv']) {
    const [head = ''] = (await readFile(path.join(results.dir, name), 'utf8')).split('\n')
    // Columns of one kind of operation are listed without its prefix.
    const columns = head.split('\t').map((column) => column.replace(/^(get|put|meta)_/, ''))
    expect(columns.filter((column) => !page.includes(`\`${column}\``))).toEqual([])
  }
  await rm(out, { recursive: true })
})
