import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { HeardLog, readHeard } from '../../../src/results/folder/heard-log.ts'
import { ledgerOf } from '../../io/kinds/integrity/sample-ledger.ts'

const dir = mkdtempSync(path.join(tmpdir(), 'paceline-heard-'))
const file = path.join(dir, 'failover.json')
afterAll(() => rmSync(dir, { recursive: true, force: true }))

it('failover.json keeps its released form: the newest ledger of each writer and run, then the commands', async () => {
  const action = { name: 'stop', atMs: 1, ms: 2, exitCode: 0, reason: '' }
  const actions = [{ sequence: 1, action }]
  writeFileSync(file, JSON.stringify({ ledgers: [ledgerOf('a', 1), ledgerOf('b', 7)], actions }))
  const log = new HeardLog(dir)
  const ofOtherRun = ledgerOf('a', 1, 'ffffffffffff')
  for (const message of [ledgerOf('a', 3), ledgerOf('a', 2), ledgerOf('b', 6), ofOtherRun]) {
    log.addPost({ topic: 'ledger', message })
  }
  await log.save()
  const ledgers = [ledgerOf('a', 3), ledgerOf('b', 7), ofOtherRun]
  expect(readFileSync(file, 'utf8')).toBe(`${JSON.stringify({ ledgers, actions })}\n`)
})

it.each(['{', '{"ledgers":[{}]}', '[]'])('%s is damaged', async (text) => {
  writeFileSync(file, text)
  await expect(readHeard(dir)).rejects.toMatchObject({ code: 'RESULTS_DAMAGED' })
})
