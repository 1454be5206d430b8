/** A label reaches every folder of its run, and `paceline report` lists, compares and exports these folders. */

import { globSync } from 'node:fs'
import { readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { Cluster } from './cluster.ts'

const PLAN = `target: null://x/
duration: 300ms
io_rate: 100
stages: [{ name: write, type: execute, steps: { concurrency: [1, 2] }, workload: [{ op: put, path: d/, size: 1KiB }] }]
`

it('labelled runs are listed, compared and exported, each once, and a damaged folder is left out', async () => {
  await using cluster = await Cluster.of(['a'])
  const paceline = async (...args: string[]) => {
    const program = cluster.command(args)
    const { code } = await program.ended
    return { code, stdout: program.stdout }
  }
  const json = async (...args: string[]) => JSON.parse((await paceline(...args, '--json')).stdout)

  await writeFile(path.join(cluster.folder, 'plan.yaml'), PLAN)
  const client = ['--run-id', cluster.runId, '--no-mdns', '--wait', '30']
  await json('submit', 'plan.yaml', ...client, '--out', 'all', '--label', 'old')
  const { results } = await json(
    'run',
    'plan.yaml',
    '--agents',
    '1',
    '--out',
    'all',
    '--label',
    'new',
    '--set',
    'duration=400ms',
  )

  // The node has a folder of the first run too.
  const folders = globSync('**/summary.json', { cwd: cluster.folder }).map((file) => path.dirname(file))
  expect(folders).toHaveLength(3)
  expect((await json('report', '--compare', ...folders)).table.columns).toMatchObject([
    { name: 'old', runs: [0] },
    { name: 'new', runs: [1] },
  ])
  expect((await paceline('report', 'all')).stdout).toMatch(
    /UTC +old +write 1 KiB x \d .*ops\/s +[A-Z]+ .*\n.*UTC +new /,
  )

  await paceline('report', '--csv', 'all.csv', ...folders)
  const [head = [], ...rows] = (await readFile(path.join(cluster.folder, 'all.csv'), 'utf8'))
    .trim()
    .split('\r\n')
    .map((line) => line.split(','))
  const cellsOf = (...titles: string[]): string[] =>
    rows.map((row) => titles.map((title) => row[head.indexOf(title)]).join(' '))
  expect(cellsOf('label', 'stage', 'op', 'size_bytes', 'concurrency', 'duration')).toEqual([
    'old write put 1024 1 300ms',
    'old write put 1024 2 300ms',
    'new write put 1024 1 400ms',
    'new write put 1024 2 400ms',
  ])
  expect(Number(cellsOf('bytes_per_second')[0]) / Number(cellsOf('ops_per_second')[0])).toBeCloseTo(1024)

  await rm(path.resolve(cluster.folder, results, 'plan.yaml'))
  for (const args of [['all'], ['--compare', ...folders]]) {
    const { exit, runs, warnings } = await json('report', ...args)
    expect([exit, runs.length, warnings[0]]).toEqual([
      1,
      1,
      expect.stringContaining(`${path.basename(results)} is left out`),
    ])
  }
})
