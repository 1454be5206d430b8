/** Real engines run plans on files. Their results lose their counters, as on a parallel file system, and a record judges them. */

import { mkdirSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { resolveContainment } from '../../../src/io/mod.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { doubtAboutReads } from '../../../src/results/record/cached-reads.ts'
import { CacheHistory } from '../../../src/results/record/warm-share.ts'
import { context, runStage, startEngines, tempFolder } from '../../io/helpers.ts'
import { hasProgram } from '../../io/stores/store-servers.ts'
import { summaryOf } from '../runs.ts'
import type { Work } from '../samples.ts'

/** `hosts`: one letter for each agent. FOLDER stands for the target, in which `old/` has 40 files of 1 MiB. */
async function judge(stages: readonly string[], hosts = 'x'): Promise<'warm' | 'cold' | 'unknown'> {
  const folder = tempFolder()
  mkdirSync(`${folder}/old`)
  for (let at = 0; at < 40; at++) writeFileSync(`${folder}/old/${at}`, Buffer.alloc(2 ** 20, 1))
  for (const [name, files] of Object.entries({ once: [0, 1, 2, 3], twice: [0, 1, 0, 1] })) {
    const rows = files.map((file) => `GET,file://${folder}/old/${file},2026-01-01T12:00:00Z\n`)
    writeFileSync(`${folder}/${name}.csv`, `op,file,start\n${rows.join('')}`)
  }

  const listed = stages.map((keys, at) => `{ name: s${at}, ${keys} }`)
  const yaml = `target: file://FOLDER/\nconcurrency: 2\nstages: [${listed}]`.replaceAll('FOLDER', folder)
  const agents = ['a', 'b'].slice(0, hosts.length)
  const engines = startEngines(resolveContainment([`file://${folder}/`], true), agents)

  const works: Work[][] = []
  for (const [at, stage] of parsePlan(yaml).stages.entries()) {
    const running = engines.map(async (engine, agentIndex) => {
      const agent = agents[agentIndex] ?? ''
      const own = context({ sequence: at + 1, agent, agentIndex, agents, targets: [`file://${folder}/`] })
      const { reason, stats, reach, touches = [] } = await runStage(engine, stage.workFor(agent), own)
      expect(reason).toBe('')

      const onHost = touches.map((touch) => ({ ...touch, cache: touch.cache + hosts[agentIndex] }))
      return { seconds: 1, result: { stats, touches: onHost, ...(reach && { reach }) } }
    })
    works.push(await Promise.all(running))
  }

  const iterations = summaryOf(yaml, works, { agents }).stages
  expect(
    iterations
      .at(-1)
      ?.ops.map(({ op }) => op)
      .join(),
  ).toMatch(/get|read|stat|list/)

  const limit = { metric: 'ops', op: null, side: 'above', limit: 1 } as const
  const [doubt] = iterations
    .slice(-1)
    .flatMap((last) => doubtAboutReads(last, limit, new CacheHistory(iterations)) ?? [])
  if (doubt === undefined) return 'cold'
  if (doubt.values.warm === undefined) return 'unknown'
  expect(doubt.values.warm).toBeGreaterThan(10)
  return 'warm'
}

const prepare = (base = 'data/', count = 40): string =>
  `type: prepare, ensure_objects: [{ base_uri: "${base}", count: ${count}, size: 256KiB }]`
const epoch = (entry: string, more = ''): string => `type: execute, epochs: 1, workload: [{ ${entry} }], ${more}`
const times = (count: number, entry: string, more = ''): string =>
  `type: hybrid, expected_tasks: ${count}, workload: [{ ${entry} }], ${more}`

const GET = 'op: get, path: "data/*"'
const READ = 'op: read, path: "data/*"'
const STAT = 'op: stat, path: "data/*"'
const OLD = 'op: get, path: "old/*"'
const PUTS = times(20, 'op: put, path: data/, size: 4KiB')
const DROP = 'cache: drop'

it.each<[string, string, string[], string?]>([
  ['warm', 'what the prepare wrote', [prepare(), epoch(GET)]],
  ['cold', 'the same after a drop', [prepare(), epoch(GET, DROP)], 'xx'],
  ['cold', 'the same after direct writes', [prepare('direct://FOLDER/data/'), epoch(GET)]],
  ['warm', 'a second pass after a drop', [prepare(), times(3200, `${READ}, pattern: sequential`, DROP)]],
  ['cold', 'a few random blocks after an earlier drop', [prepare(), times(50, READ, DROP), times(50, READ)]],
  ['warm', 'a few hot blocks', [prepare(), times(200, `${READ}, skew: { zipf: 1.2 }`, DROP)]],
  ['warm', 'what the warm-up read', [prepare('data/', 1), times(5, READ, `${DROP}, warmup_period: 500ms`)]],
  ['warm', 'what another entry reads too', [epoch(`${OLD} }, { ${OLD}`)]],
  ['unknown', 'existing files, once', [prepare(), epoch(OLD)]],
  ['cold', 'the same after a drop', [epoch(OLD, DROP)]],
  ['warm', 'existing files, again', [epoch(OLD), epoch('op: get, path: "old/1*"')]],
  ['unknown', 'a few blocks of existing files', [times(500, 'op: read, path: "old/*"')]],
  ['warm', 'many blocks of existing files', [times(5000, 'op: read, path: "old/*"')]],
  ['cold', 'what another host prepared', [prepare(), epoch(GET, 'shift: 1')], 'xy'],
  ['warm', 'what another agent of the host prepared', [prepare(), epoch(GET, 'shift: 1')], 'xx'],
  ['cold', 'two halves of one file', [prepare('data/', 1), epoch(`${READ}, pattern: sequential`, DROP)], 'xx'],
  ['warm', 'earlier puts', [PUTS, epoch(GET)]],
  ['cold', 'the names that another host put', [PUTS, epoch(STAT, 'shift: 1')], 'xy'],
  ['warm', 'prepared names, even after a drop', [prepare(), epoch(STAT, DROP)]],
  ['warm', 'direct stats on a disk', [prepare(), epoch('op: stat, path: "direct://FOLDER/data/*"')]],
  ['unknown', 'one listing', [times(1, 'op: list, path: old/')]],
  ['warm', 'two listings', [times(2, 'op: list, path: old/')]],
  ['cold', 'a checkpoint', ['type: checkpoint, path: saved/, size: 1MiB, count: 1'], 'xx'],
  ['unknown', 'a log without repeats', ['type: replay, log: FOLDER/once.csv'], 'xx'],
  ['warm', 'a log with repeats', ['type: replay, log: FOLDER/twice.csv']],
])('%s: %s', async (expected, _, stages, hosts = 'x') => {
  expect(await judge(stages, hosts)).toBe(expected)
})

it.skipIf(!hasProgram('fio')).each([
  ['cold', 'loops=1'],
  ['warm', 'loops=2'],
  ['warm', 'numjobs=2'],
  ['warm', 'invalidate=0'],
])('%s: a fio job with %s', async (expected, option) => {
  expect(await judge([`type: fio, job: "[reader]\\nfilename=FOLDER/old/1\\nrw=read\\n${option}\\n"`])).toBe(expected)
})
