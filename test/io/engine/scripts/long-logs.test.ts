/** A log or a trace that is too long is refused by counting, before its rows are collected. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { readReplayRows } from '../../../../src/io/engine/scripts/log-rows.ts'
import { readKvTrace } from '../../../../src/io/kinds/kv-cache/trace.ts'

function fileWith(...lines: readonly string[]): string {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-log-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(`${folder}/log`, `${lines.join('\n')}\n`)
  return `${folder}/log`
}

const HEAD = 'op,file,start,error'
const GET = 'GET,/a,2026-01-01T00:00:00Z,'

it('a log may have exactly as many rows as its limit, beside its header and comments', async () => {
  const log = fileWith(HEAD, GET, `${GET}timeout`, '', '# a comment', GET)

  expect(await readReplayRows(log, 3)).toMatchObject({ count: 2, leftover: { skipped: { failed: 1 } } })
  await expect(readReplayRows(log, 2)).rejects.toThrow('a log can have at most 2 rows')
})

it('a log is counted before its first row is read', async () => {
  const log = fileWith(HEAD, 'GET,/a,no time,', GET, GET)

  await expect(readReplayRows(log, 3)).rejects.toThrow("isn't a time")
  await expect(readReplayRows(log, 2)).rejects.toThrow('has too many operations')
})

it.each([
  ['JSON', ['{"timestamp": 1, "hash_ids": [1, 2], "more": [1, 2]}', '{"timestamp": 2, "hash_ids": []}']],
  ['CSV', ['Timestamp,Operation,Object_Size_Bytes,Tier,Key', ...Array<string>(3).fill('1,Write,1,Tier-2,a')]],
])('a trace in %s may have exactly as many blocks as its limit', async (_, lines) => {
  const trace = fileWith(...lines)

  expect((await readKvTrace(trace, 3)).warnings).toEqual([])
  await expect(readKvTrace(trace, 2)).rejects.toThrow('has more than 2 blocks')
})
