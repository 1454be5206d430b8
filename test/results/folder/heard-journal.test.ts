import { appendFileSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import path from 'node:path'
import { expect, it, vi } from 'vitest'
import { HeardJournal, readHeardJournal } from '../../../src/results/folder/heard-journal.ts'
import { HeardLog, readHeard } from '../../../src/results/folder/heard-log.ts'
import { ledgerTopic } from '../../../src/work/kinds/integrity/topic.ts'
import { tempFolder } from '../../io/helpers.ts'
import { ledgerOf } from '../../io/kinds/integrity/sample-ledger.ts'

const postOf = (serial: number, more = {}) => ({ topic: 'ledger', message: { ...ledgerOf('a', serial), ...more } })
const serials = async (dir: string) => (await readHeard(dir)).statesOf(ledgerTopic).map(({ serial }) => serial)
const written = (dir: string, post: unknown) =>
  vi.waitFor(async () => expect(await readHeardJournal(dir)).toContainEqual(post), { timeout: 10_000, interval: 1 })

it('a folder knows what only its journal has, also around a torn line', async () => {
  const dir = tempFolder()
  const journal = new HeardJournal(dir)
  for (const serial of [1, 2]) {
    journal.add('a', postOf(serial))
    await written(dir, postOf(serial))
  }
  appendFileSync(path.join(dir, 'failover-1.jsonl'), '{"key":"a","base":1,"changes":{"mess')
  expect(await serials(dir)).toEqual([2])
  new HeardJournal(dir).add('a', postOf(3))
  await written(dir, postOf(3))
  expect(await serials(dir)).toEqual([3])
})

it('stays small, and drops a line only after failover.json was written', async () => {
  const dir = tempFolder()
  const journal = new HeardJournal(dir)
  const bytes = () => readdirSync(dir).reduce((sum, name) => sum + statSync(path.join(dir, name)).size, 0)
  // About 200 KB each.
  const large = (serial: number) => postOf(serial, { damaged: Array(500).fill(`${serial}`.padEnd(400)) })
  for (let serial = 1; serial <= 30; serial++) {
    journal.add('a', large(serial))
    await written(dir, large(serial))
    if (serial === 8) expect(await readHeardJournal(dir)).toHaveLength(8)
    if (serial >= 8) journal.beforeSave()()
  }
  expect(bytes()).toBeLessThan(3_000_000)
})

it('is removed when the folder is complete, but not by a reader of the folder', async () => {
  const dir = tempFolder()
  const log = new HeardLog(dir)
  log.addPost(postOf(1))
  await written(dir, postOf(1))
  await new HeardLog(dir).save()
  expect(readdirSync(dir)).toContain('failover-1.jsonl')
  await log.save()
  expect([readdirSync(dir), await serials(dir)]).toEqual([['failover.json'], [1]])
})

it('failover.json stays small in a long plan, the folder knows all at any time, and the file has all in the end', async () => {
  const dir = tempFolder()
  const log = new HeardLog(dir)
  const inFile = (): unknown[] => JSON.parse(readFileSync(path.join(dir, 'failover.json'), 'utf8')).ledgers
  const ofRun = (run: number) =>
    postOf(run, { run: `${run}`.padStart(12, '0'), damaged: Array(200).fill('x'.repeat(400)) })
  for (const run of [1, 2]) {
    log.addPost(ofRun(run))
    await vi.waitFor(() => expect(inFile()).toEqual([ofRun(run).message]), { timeout: 10_000, interval: 10 })
  }
  rmSync(path.join(dir, 'failover-1.jsonl'))
  expect(await serials(dir)).toEqual([1, 2])
  await log.save()
  expect([readdirSync(dir), inFile().length]).toEqual([['failover.json'], 2])
})
