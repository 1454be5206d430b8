import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { serverLine } from '../../../src/results/folder/servers/records.ts'
import {
  joinServerFiles,
  type RunSummary,
  SERVERS_FILE,
  type ServerBatch,
  ServerFile,
  type ServerRecord,
  serverBatchesIn,
} from '../../../src/results/mod.ts'
import { gets, planOf, summaryOf } from '../runs.ts'

const root = mkdtempSync(path.join(tmpdir(), 'paceline-servers-'))
afterAll(() => rmSync(root, { recursive: true, force: true }))

const made = summaryOf(planOf('name: one, type: execute, duration: 1s', 'name: two, type: execute, duration: 1s'), [
  gets(1),
  gets(1),
])

/** Agent `a` begins its stages at 100 s and 200 s by its own clock, and the leaders' clocks are ahead of it by `offsetsMs`. */
function runWith(...offsetsMs: readonly number[]): Pick<RunSummary, 'stages'> {
  const stages = made.stages.map((stage, at) => ({
    ...stage,
    agents: stage.agents.map((one) => ({ ...one, startedAt: (at + 1) * 100_000, offsetMs: offsetsMs[at] ?? 0 })),
  }))
  return { stages }
}

const NAMED: ServerRecord = { type: 'servers', at: 0, names: ['s1', 's2'] }
const clock = (offsetMs: number, agent = 'a'): ServerRecord => ({ type: 'clock', at: 0, agent, offsetMs, errorMs: 1 })
const row = (endedAt: number, name = 's1'): ServerRecord => ({ type: 'row', name, endedAt, sample: { seconds: 1 } })

function folderOf(...records: readonly (ServerRecord | string)[]): string {
  const dir = mkdtempSync(path.join(root, 'run-'))
  const lines = records.map((one) => (typeof one === 'string' ? one : serverLine(one)))
  writeFileSync(path.join(dir, SERVERS_FILE), lines.join(''))
  return dir
}

async function read(dir: string, run = runWith()) {
  const batches: ServerBatch[] = []
  for await (const batch of serverBatchesIn(dir, run)) batches.push(batch)
  return {
    names: batches.at(-1)?.names,
    ends: batches.flatMap(({ rows }) => rows.map(({ endedAt }) => endedAt)),
    gaps: batches.flatMap(({ gaps }) => gaps),
    damaged: batches.reduce((sum, { damagedLines }) => sum + damagedLines, 0),
  }
}

it('a folder without the file has no servers', async () => {
  expect(await read(root)).toEqual({ names: undefined, ends: [], gaps: [], damaged: 0 })
})

it("rows move from the command's clock to that of each stage's leader", async () => {
  const dir = folderOf(NAMED, clock(90_000), row(9000), row(11_000), row(111_000))
  expect(await read(dir, runWith(5, 7000))).toMatchObject({ names: ['s1', 's2'], ends: [99_005, 101_005, 208_000] })
})

it('rows without the clock of an agent that has results are a gap', async () => {
  const { ends, gaps } = await read(folderOf(NAMED, clock(0, 'stranger'), row(5000), row(6000), clock(0), row(7000)))
  expect(ends).toEqual([7000])
  expect(gaps.at(-1)).toMatchObject({ name: 's1', from: 4000, until: 6000, reason: expect.stringContaining('clock') })
})

it('a gap keeps its start while the clocks are compared again', async () => {
  const gap = (until: number): ServerRecord => ({ type: 'gap', name: 's2', from: 1000, until, reason: 'no answer' })
  const { gaps } = await read(folderOf(NAMED, clock(10), gap(2000), clock(12), gap(3000)))
  expect(gaps.map(({ from, until }) => [from, until])).toEqual([
    [1010, 2010],
    [1010, 3012],
  ])
})

it('a time that two commands have read counts once', async () => {
  const dir = folderOf(NAMED, clock(0), row(2000), row(3000), NAMED, clock(0), row(2300), row(3300), row(4300))
  expect((await read(dir)).ends).toEqual([2000, 3000, 4300])
})

it('the files of several commands are joined in the order of their starts, and only once', async () => {
  const killed = folderOf(NAMED, clock(0), row(2000), '{"type":"ro')
  const dir = folderOf({ type: 'servers', at: 5000, names: ['s3'] }, clock(0), row(7000, 's3'))
  const text = (): string => readFileSync(path.join(dir, SERVERS_FILE), 'utf8')
  await joinServerFiles(dir, [killed, root])
  expect(await read(dir)).toMatchObject({ names: ['s1', 's2', 's3'], ends: [2000, 7000], damaged: 0 })

  const joined = text()
  await joinServerFiles(dir, [killed])
  expect(text()).toBe(joined)
})

it('a cut last line is ignored, and damaged lines are counted', async () => {
  const negative = '{"type":"row","name":"s1","endedAt":3000,"sample":{"seconds":-1}}\n'
  const dir = folderOf(NAMED, clock(0), row(2000), '{\n', negative, row(4000, 'unnamed'), row(5000), '{"type":"ro')
  expect(await read(dir)).toMatchObject({ ends: [2000, 5000], damaged: 3 })
})

it('an endless line ends the reading without an error', async () => {
  const dir = folderOf(NAMED, clock(0), row(2000))
  appendFileSync(path.join(dir, SERVERS_FILE), 'x'.repeat(6 * 1024 * 1024))
  expect(await read(dir)).toMatchObject({ ends: [2000], damaged: 1 })
})

it('hidden characters in the file are escaped', async () => {
  const { gaps } = await read(
    folderOf(NAMED, { type: 'gap', name: 's1', from: 1, until: 2, reason: '\u001b[2J\u202e' }),
  )
  expect(gaps[0]?.reason).toBe('\\x1b[2J\\u202e')
})

it('lines that could not be written are written with the next ones', async () => {
  const dir = path.join(root, 'later')
  const file = new ServerFile()
  file.add(NAMED)
  await expect(file.flush(dir)).rejects.toThrow()

  mkdirSync(dir)
  file.add(row(1000))
  await Promise.all([file.flush(dir), file.flush(dir)])
  expect(readFileSync(path.join(dir, SERVERS_FILE), 'utf8')).toBe(serverLine(NAMED) + serverLine(row(1000)))
})

it('without a folder, the waiting lines have a limit', () => {
  const file = new ServerFile()
  for (let count = 0; count < 100_000; count++) file.add(row(count, 'x'.repeat(200)))
  expect(file.hasDropped).toBe(true)
  expect(file.bytes).toBeLessThan(17 * 1024 * 1024)
})
