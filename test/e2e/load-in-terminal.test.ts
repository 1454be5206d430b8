/** What `paceline load` prints before its table, in a real pseudo-terminal of 100 columns. */

import { spawnSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import { shellWord } from '../../src/shared/width.ts'
import { Screen } from '../cli/terminal/screen.ts'
import { Cluster, Program, runtimeCommand } from './cluster.ts'

const COLUMNS = 100
const LINES_MAX = 5
const hasScript = spawnSync('script', ['--version'], { encoding: 'utf8' }).stdout?.includes('util-linux') === true

/** The lines that stay on the screen above the table, also empty ones. */
async function linesBeforeTable({ folder }: Cluster, line: string): Promise<string[]> {
  const words = [...runtimeCommand({}), 'load', ...line.split(' '), '--duration', '1s'].map(shellWord)
  const command = `stty cols ${COLUMNS} rows 40 && exec ${words.join(' ')}`
  const env = { ...process.env, ...BUCKET_ENVIRONMENT, TERM: 'xterm', SHELL: '/bin/sh' }
  const program = new Program(['script', '-qefc', command, '/dev/null'], { cwd: folder, env })
  expect((await program.ended).code, program.stdout).toBe(0)

  const screen = new Screen(COLUMNS)
  screen.write(program.stdout)
  const lines = screen.lines.map((one) => one.trimEnd())
  const table = lines.findIndex((one) => /^phase +size x depth/.test(one))
  expect(table, lines.join('\n')).toBeGreaterThan(0)

  const before = lines.slice(0, table)
  // Paceline indents the rest of a sentence that it has wrapped. Only the one with the path of its folder may be that long.
  const wrapped = before.filter((one, at) => !one.startsWith(' ') && before[at + 1]?.startsWith(' '))
  expect(wrapped.filter((one) => !one.startsWith('Writing '))).toEqual([])
  expect(before.filter((one) => one.length > COLUMNS)).toEqual([])
  return before
}

describe.skipIf(!hasScript)('before its table (needs script of util-linux)', () => {
  it('a load on a folder says what it writes and deletes, in five lines at most', async () => {
    await using cluster = await Cluster.create()
    const lines = await linesBeforeTable(cluster, 'data randread --size 1m')

    expect(lines.length, lines.join('\n')).toBeLessThanOrEqual(LINES_MAX)
    expect(lines.join('\n').replaceAll(/\n +/g, ' ')).toMatch(
      /^Writing 1 file \(1 MiB\) to \S+\/data\/paceline-load-\w+\/, which is removed afterwards\.$/m,
    )
    expect(lines.join('\n')).not.toMatch(/leader|barrier|policy/)
  })

  it('so does a load on a data set', async () => {
    await using cluster = await Cluster.create()
    const lines = await linesBeforeTable(cluster, 'data randwrite --size 1m --data kept --agents 2')

    expect(lines.length, lines.join('\n')).toBeLessThanOrEqual(LINES_MAX)
    expect(lines.join('\n')).toMatch(/writes missing .*\nIt overwrites blocks in them\.\nThe data set stays: \S+kept/)
  })

  it('a sweep of a mix on a bucket has one more line for each step', async ({ onTestFinished }) => {
    await using cluster = await Cluster.create()
    const { endpoint, close } = await startBucket(new Service({ ms: 5 }))
    onTestFinished(close)

    const sweep = '--size 4k --count 20 --concurrency 1,16 --io-rate 100 --agents 2'
    const lines = await linesBeforeTable(cluster, `s3://bucket get:3,put:1 ${sweep} --endpoint ${endpoint}`)

    expect(lines.length, lines.join('\n')).toBeLessThanOrEqual(LINES_MAX + 2)
    expect(lines.filter((one) => /^done: mixed .* ops\/s.* p50 /.test(one))).toHaveLength(2)
  })
})
