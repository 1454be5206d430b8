/** Editions in result folders: while their stage runs, after a crash, and beside the reports that replace them. */

import { existsSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { StageReport } from '../../../../src/barrier/mod.ts'
import { parsePlan } from '../../../../src/plan/mod.ts'
import {
  EditionJournal,
  Editions,
  Journal,
  openResults,
  readEditions,
  readResults,
  rebuildResults,
  reportsToJoin,
  type ToldEdition,
  tornEditionFiles,
} from '../../../../src/results/mod.ts'
import { decodeReport, encodeReport } from '../../../../src/results/reports/stage-report.ts'
import { tempFolder } from '../../../io/helpers.ts'
import { finalOf, runOf, toldOf, workIn } from '../../made-up-editions.ts'
import { messagesOf } from '../../messages.ts'

const WAIT = { timeout: 60_000, interval: 20 }
const HOW = { unilateral: false, waitedMs: 0 }
const COMPLETED = { status: 'completed', ending: null, unilateral: false } as const
const { start, releases } = runOf(['a', 'b'], 5)
const [first, second] = releases
if (first === undefined || second === undefined) throw new Error('The made-up run has two stages')
const initOf = () => ({ out: tempFolder(), runId: 'made-up', start, outline: parsePlan(start.spec.yaml).outline })

function wholeOf(name: string, at: number): StageReport[] {
  const editions = new Editions()
  editions.add(toldOf(name, at, 0))
  return editions.reports(start)
}

/** The folder of an agent in its first stage. */
async function agentFolder(from = start) {
  const journal = await Journal.open({ ...initOf(), start: from })
  await journal.record(from, false)
  const { dir } = journal.folder
  const editions = new Editions()
  const files = new EditionJournal(dir, editions, (error) => expect.fail(String(error)))
  onTestFinished(() => files.close())

  const write = async (told: ToldEdition): Promise<void> => {
    editions.add(told)
    const isWritten = ({ name, serial }: StageReport) => name === told.name && serial === told.serial
    await vi.waitUntil(async () => (await readEditions(dir, start)).some(isWritten), WAIT)
  }
  return { dir, editions, files, write }
}

it('old editions are overwritten, each sample is written once, and the files go with the decision', async () => {
  const { dir, editions, files, write } = await agentFolder()
  const textOf = (name: string): string => readFileSync(path.join(dir, name), 'utf8')
  let at = 0
  do await write(toldOf('a', ++at))
  while (textOf('editions-1-a.jsonl').includes('"serial":1}'))

  expect(existsSync(path.join(dir, 'editions-1-b.jsonl'))).toBe(true)
  expect((await readEditions(dir, start)).map(workIn)).toEqual([`a: ${10 * at} gets, ${at} samples`])
  expect(textOf('editions-1.jsonl').match(/"\d+,\d+,0,0,/g)).toHaveLength(at - 1)

  editions.settle(first)
  files.recorded(1)
  await vi.waitUntil(() => !readdirSync(dir).some((name) => name.startsWith('editions')), WAIT)
})

it('a final report replaces the editions, unless its line is torn', async () => {
  const { dir, write } = await agentFolder()
  await write(toldOf('a', 4, 0))
  await write(finalOf('a', 5))
  expect((await readEditions(dir, start)).map(workIn)).toEqual(['a: 50 gets, 5 samples'])
  expect(await tornEditionFiles(dir)).toEqual([])

  const file = path.join(dir, 'editions-1.jsonl')
  truncateSync(file, statSync(file).size - 9)
  expect((await readEditions(dir, start)).map(workIn)).toEqual(['a: 40 gets, 4 samples'])
  expect(await tornEditionFiles(dir)).toEqual(['editions-1.jsonl'])
})

it('joined folders give the newest edition of each agent, and a folder of another run is refused', async () => {
  const own = await agentFolder()
  const other = await agentFolder()
  await Promise.all([own.write(toldOf('a', 4, 0)), own.write(toldOf('b', 2, 0))])
  await Promise.all([other.write(toldOf('a', 3, 0)), other.write(toldOf('b', 3, 0))])
  expect((await rebuildResults(own.dir)).stages[0]?.ops[0]?.count).toBe(60)

  const killedEarly = await agentFolder()
  truncateSync(path.join(killedEarly.dir, 'journal.jsonl'))
  await expect(reportsToJoin(own.dir, [killedEarly.dir])).rejects.toThrow('lacks the start of its plan')

  const joined = await reportsToJoin(own.dir, [other.dir])
  const summary = await rebuildResults(own.dir, undefined, undefined, undefined, joined)
  expect(summary.stages[0]?.ops[0]?.count).toBe(70)
  expect(await rebuildResults(own.dir)).toEqual(summary)

  const later = await agentFolder({ ...start, startAt: start.startAt + 1 })
  await expect(reportsToJoin(own.dir, [later.dir])).rejects.toMatchObject({ code: 'RESULTS_OF_OTHER_RUN' })
})

it.each([
  ['its final report follows', [finalOf('b', 7)], 7],
  ['no report follows', [], 3],
])("the logs have a late agent's work once, if %s its edition", async (_, later, seconds) => {
  const results = await openResults(initOf())
  await results.recordDecision(start, HOW)
  await results.recordDecision({ ...first, ready: ['peer-a'], reports: [finalOf('a', 5), ...wholeOf('b', 3)] }, HOW)
  await results.recordDecision({ ...second, reports: [...later, ...second.reports] }, HOW)
  const summary = await results.finish(COMPLETED)

  const { perf, latencies } = await readResults(results.dir)
  expect(summary.stages[0]?.ops[0]?.count).toBe(50 + 10 * seconds)
  expect(perf.filter(({ agent, stage }) => agent === 'b' && stage === 'one')).toHaveLength(seconds)
  expect(latencies.filter(({ agent, sequence }) => agent === 'b' && sequence === 1)).toHaveLength(1)
  rmSync(path.join(results.dir, 'summary.json'))
  expect(messagesOf((await rebuildResults(results.dir)).stages[0])).toEqual(messagesOf(summary.stages[0]))
})

it('an edition that no decision carried adds its wrong data, and no work', async () => {
  const excluded = [{ peer: 'peer-b', name: 'b', reason: 'dead' }] as const
  const release = {
    ...first,
    members: first.members.slice(0, 1),
    excluded,
    reports: [finalOf('a', 5), ...wholeOf('b', 3)],
  }
  const newer = toldOf('b', 4, 0)
  const content = decodeReport(newer.payload)
  const failures = [{ op: 'get', reason: 'wrong', class: 'wrong_data', origin: 'written', count: 1 }] as const
  const editions = new Editions()
  editions.add({ ...newer, payload: encodeReport({ ...content, result: { ...content.result, failures } }) })
  editions.settle(release)

  const results = await openResults(initOf())
  for (const decision of [start, release]) await results.recordDecision(decision, HOW)
  for (const report of editions.reports(start)) results.addUndelivered(report)
  const written = await results.finish(COMPLETED)
  rmSync(path.join(results.dir, 'summary.json'))
  for (const { verdict, stages } of [written, await rebuildResults(results.dir)]) {
    expect(verdict).toBe('data_lost')
    expect(stages[0]?.ops[0]?.count).toBe(80)
  }
})
