/** Any log of valid rows is played without an error, and leaves the files that its rehearsal has foreseen. */

import { readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { CAPTURE_HEADER } from '../../src/work/kinds/replay/captured-rows.ts'
import { mix32 } from '../../src/work/random.ts'
import { Cluster } from './cluster.ts'

const PROGRAMS = Number(process.env.PACELINE_TEST_PROGRAMS ?? 60)
const ROWS = 150
/** They are few, so that the threads meet. */
const NAMES = ['a', 'b', 'c', 'd', 'd/a', 'd/b', 'd/e', 'd/e/a', '../a', 'line\nbreak']

/** Three threads work on the same names in one folder. Many of their calls can't succeed, and become stats. */
function* rowsOf(program: number): Generator<object> {
  let state = program * 1e5
  const below = (count: number): number => (mix32(++state) >>> 0) % count
  const pick = <T>(all: readonly T[]): T => all[below(all.length)] as T
  const name = (): string => `${program}/${pick(NAMES)}`
  const open: number[] = []

  yield { op: 'had', file: name(), bytes: below(9000) }
  for (let row = 0; row < ROWS; row++) {
    const call = { thread: below(3), pause: 0, took: 1 }
    const handle = pick(open)
    const bytes = { offset: below(9000), bytes: below(5000) }
    const kind = handle === undefined ? below(3) : below(6)

    if (kind === 0) {
      open.push(program * ROWS + row)
      const how = ['read', 'write', ...pick([[], ['create'], ['create', 'new'], ['create', 'truncate']])]
      yield { ...call, op: 'open', file: name(), handle: open.at(-1), how }
    } else if (kind === 1) yield { ...call, op: pick(['rename', 'link']), file: name(), to: name() }
    else if (kind === 2) {
      const op = pick(['mkdir', 'rmdir', 'delete', 'stat', 'symlink', 'truncate', 'touch', 'chmod'])
      yield { ...call, op, file: name(), bytes: bytes.bytes }
    } else if (kind === 3) yield { ...call, op: 'close', handle: open.splice(below(open.length), 1)[0] }
    else yield { ...call, op: pick(['read', 'write', 'write', 'truncate', 'list', 'stat']), handle, ...bytes }
  }
  for (const handle of open) yield { thread: 0, pause: 0, took: 1, op: 'close', handle }
}

it(`${PROGRAMS} generated programs`, async () => {
  await using cluster = await Cluster.create()
  const rows = Array.from({ length: PROGRAMS }, (_, program) => [...rowsOf(program)]).flat()
  const lines = [CAPTURE_HEADER, ...rows.map((row) => JSON.stringify(row))]
  writeFileSync(path.join(cluster.folder, 'app.log'), `${lines.join('\n')}\n`)

  const replay = cluster.command('replay app.log --target data --copies 3 --agents 2 --speed max'.split(' '))
  expect((await replay.ended).code, replay.stdout + replay.stderr).toBe(0)

  const results = path.join(cluster.folder, 'results')
  const { stages } = await readSummary(path.join(results, readdirSync(results)[0] ?? ''))
  const ops = stages.find(({ name }) => name === 'replay')?.ops ?? []
  expect(
    ops.filter(({ errors }) => errors > 0),
    replay.stdout,
  ).toEqual([])
  expect(ops.reduce((sum, { count }) => sum + count, 0)).toBe(3 * (rows.length - PROGRAMS))
  expect(stages.flatMap(({ causes }) => causes.map(({ code }) => code))).toContain('PUTS_FOUND')
  expect(readdirSync(path.join(cluster.folder, 'data'))).toEqual([])
})
