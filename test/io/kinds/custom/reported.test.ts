/** Results that custom commands report through PACELINE_RESULTS. */

import { expect, it, vi } from 'vitest'
import { summarize } from '../../../../src/work/results/stats.ts'
import type { StageResult } from '../../../../src/work/types.ts'
import { allowing, custom, runStage, startEngine, tempFolder } from '../../helpers.ts'

async function report(...lines: readonly string[]): Promise<StageResult> {
  const engine = startEngine({ ...allowing(tempFolder()), allowExec: true })
  return await runStage(engine, custom('sh', ['-c', 'printf "%s\\n" "$@" > "$PACELINE_RESULTS"', 'sh', ...lines]))
}

it('lines of one operation are added up, with exact counts and percentiles', async () => {
  const result = await report(
    '{"op":"read","count":3,"bytes":12288,"latency_ns":{"1560":2,"90000":1}}',
    '{"op":"read","count":1,"bytes":4096,"errors":2,"latency_ns":{"90000":1}}',
    '{"op":"sync","count":5}',
  )
  expect(result).toMatchObject({ status: 'ok', reason: '' })
  const [read, sync] = result.stats
  if (read === undefined) throw new Error('no reads')
  expect(read).toMatchObject({ op: 'read', count: 4, bytes: 16_384, errors: 2, totalNs: 2 * 1560 + 2 * 90_000 })
  const { p50Us, p99Us } = summarize(read, 2)
  expect([p50Us, Math.round(p99Us)]).toEqual([1.56, 90])
  expect(sync).toMatchObject({ op: 'sync', count: 5, bytes: 0 })
})

it.each([
  ['no JSON', 'oops', 'Line 2'],
  ['an unknown operation', '{"op":"sing","count":1}', 'Line 2'],
  ['more latencies than operations', '{"op":"get","count":1,"latency_ns":{"5":2}}', 'more latencies than operations'],
  ['a negative count', '{"op":"get","count":-1}', 'count'],
])('%s fails the stage and names the line', async (_, line, reason) => {
  const result = await report('{"op":"get","count":1}', line)
  expect(result).toMatchObject({ status: 'failed', code: 'BAD_RESULT' })
  expect(result.reason).toContain(reason)
})

it('a command that reports nothing has no results', async () => {
  const engine = startEngine({ ...allowing(tempFolder()), allowExec: true })
  expect(await runStage(engine, custom('true', []))).toMatchObject({ status: 'ok', stats: [] })
})

it('a command runs without the file if the temp folder cannot be written to', async () => {
  const engine = startEngine({ ...allowing(tempFolder()), allowExec: true })
  vi.stubEnv('TMPDIR', '/no/such/folder')
  try {
    const result = await runStage(engine, custom('sh', ['-c', 'test -z "$PACELINE_RESULTS"']))
    expect(result).toMatchObject({ status: 'ok', stats: [] })
  } finally {
    vi.unstubAllEnvs()
  }
})
