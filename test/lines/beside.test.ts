/** `--beside` becomes stages with a neighbour, or is refused with the reason. */

import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { parseCommandLine } from '../../src/cli/arguments/parse-arguments.ts'
import type { LoadLine } from '../../src/cli/commands/load/line.ts'
import { announcementOf } from '../../src/cli/commands/load/sentences.ts'
import { chooseTargets, siteOf } from '../../src/cli/commands/load/site.ts'
import { stagesOfLine } from '../../src/cli/commands/load/translate.ts'
import { lanesOf } from '../../src/io/lanes/assignments.ts'
import { parsePlan } from '../../src/plan/mod.ts'
import { laneGroups } from '../../src/work/lanes/lane-plan.ts'
import type { ExecuteWork, StageContext } from '../../src/work/types.ts'
import { pacelineArguments } from '../docs/pages.ts'
import { planOf, workingLine } from './translate.ts'

const stagesOf = async (text: string) => parse((await planOf(text)).yaml).stages.slice(1, -1)

async function workOf(text: string, name: string): Promise<ExecuteWork> {
  const stage = (await planOf(text)).stages.find((one) => one.name === name)
  return stage?.workFor('agent-1') as ExecuteWork
}

it.each([
  [
    "randread --beside 'write --io-rate 200MiB/s,1GiB/s'",
    'prepare prepare-neighbour randread randread-beside-at200MiB randread-beside-at1GiB',
  ],
  ["put get get --beside 'put'", 'put put-beside get get-beside get2 get2-beside'],
  ["get --concurrency 1,8 --beside 'get'", 'prepare prepare-neighbour get get-beside'],
  ["get --size 4k,8k --beside 'put'", 'prepare-4KiB get-4KiB get-4KiB-beside prepare-8KiB get-8KiB get-8KiB-beside'],
  ["get:8,put:1,delete:1 --beside 'put'", 'prepare mixed prepare2 mixed-beside'],
  [
    "get --repeat 2 --beside 'put:1,delete:1'",
    'prepare-run1 prepare-neighbour-run1 get-run1 get-run1-beside prepare-neighbour-run2 get-run2 get-run2-beside',
  ],
])('%s has the stages %s', async (line, names) => {
  expect((await stagesOf(`/mnt/x ${line}`)).map(({ name }: { name: string }) => name).join(' ')).toBe(names)
})

it('the neighbour inherits nothing of the load, and the main load is the same beside it', async () => {
  const flags =
    '--size 8m --count 3 --block-size 8k --concurrency 2 --io-rate 50 --sync --set skew.zipf=1.1 --set fill=zero'
  const [, prepare, alone, beside] = await stagesOf(`/mnt/x randwrite ${flags} --beside write`)

  expect(prepare.ensure_objects).toEqual([{ base_uri: 'data-neighbour/', count: 1, size: '1GiB' }])
  expect(beside.workload.pop()).toEqual({
    neighbour: true,
    op: 'write',
    path: 'data-neighbour/*',
    block_size: '1MiB',
    pattern: 'sequential',
    concurrency: 16,
  })
  expect(beside).toEqual({ ...alone, name: 'randwrite-beside', sweep: 'randwrite' })
})

it("a neighbour's mix shares one rate and one set of lanes, and steps change neither", async () => {
  const line =
    "/mnt/x randread --block-size 4k,8k --io-rate 10,20 --beside 'read:3,write:1 --concurrency 5 --io-rate 70'"
  const work = await workOf(line, 'randread-beside-8KiB-20')

  expect(laneGroups(work, null)).toMatchObject([
    { ops: [0], lanes: 16, rate: { opsPerSecond: 20 } },
    { ops: [1, 2], lanes: 5, rate: { opsPerSecond: 70 } },
  ])
  expect(work.ops.map(({ blockBytes }) => blockBytes)).toEqual([8192, 2 ** 20, 2 ** 20])
})

it('the jobs of a line leave the lanes of its neighbour as they are', async () => {
  const work = await workOf("/mnt/x read --jobs 2 --depth 4 --beside 'write --concurrency 3'", 'read-beside')
  const context = {
    agent: 'agent-1',
    agents: ['agent-1'],
    agentIndex: 0,
    sequence: 1,
    seed: 1,
  } as unknown as StageContext

  const depths = lanesOf(work, context, 100, 2).map(({ inJob }) => inJob.depth)
  expect(depths).toEqual([...Array(8).fill(4), 1, 1, 1])
})

it('a neighbour with a target of its own gets a folder there, which the cleanup removes', async () => {
  const { stages } = parse((await planOf(`/mnt/x get --beside '"/mnt/y z" put'`)).yaml)

  expect(stages.at(-2).workload[1].path).toMatch(/^\/mnt\/y z\/paceline-load-\w+\/data-neighbour\/$/)
  expect(stages.at(-1).remove_folders).toEqual([
    expect.stringMatching('^/mnt/x/pace'),
    expect.stringMatching('^/mnt/y z/pace'),
  ])
})

it.each([
  ['/mnt/x', '/mnt/y', ['direct:///mnt/x', 'direct:///mnt/y']],
  ['/mnt/x', 'file:///mnt/y', ['direct:///mnt/x', 'file:///mnt/y']],
  ['/mnt/x', 'file:///mnt/x', ['direct:///mnt/x', 'file:///mnt/x']],
  ['file:///mnt/x', '/mnt/x', ['file:///mnt/x', 'direct:///mnt/x']],
  ['file:///mnt/x --data set', '/mnt/y', ['file:///mnt/x', 'direct:///mnt/y']],
  ['/mnt/w /mnt/x', 'file:///mnt/y', ['direct:///mnt/w', 'direct:///mnt/x', 'file:///mnt/y']],
])(
  '%s beside a neighbour on %s: each load works in its own target, with its own scheme',
  async (own, other, places) => {
    const { ops } = await workOf(`${own.replace(/ --|$/, ' read$&')} --beside '${other} read'`, 'read-beside')
    expect(
      ops.map(({ uris }) => uris.join().replace(/\/(paceline-load-\w+|set)\/(data|[\w-]+)[\w-]*\/\*$/, '')),
    ).toEqual(places)
  },
)

it.each([
  ['--sync', true],
  ['--sync end', 'end'],
])('only the neighbour gets its %s', async (flag, syncs) => {
  const { ops } = await workOf(`/mnt/x write --beside 'write ${flag} --io-rate 5'`, 'write-beside')
  expect(ops.map((op) => op.syncs)).toEqual([undefined, syncs])
})

it.each([
  ["/mnt/x get --beside ' '", 'needs a phase'],
  ["/mnt/x get --beside 'put get'", 'takes one phase'],
  ["/mnt/x get --beside 'put --duration 1s'", 'a neighbour has no flag --duration'],
  ["/mnt/x get --beside 'put --size'", '--size needs a value'],
  ["/mnt/x get --beside 'put --size 1k --size=2k'", '--size was given twice'],
  ["/mnt/x get --beside 'put --io-rate fast'", '--beside: --io-rate: must be'],
  ["/mnt/x get --beside 's3://bucket put'", 'must be of one kind'],
  ["/mnt/x get --beside '/dev/none write'", 'must be of one kind'],
  ["s3://bucket get --beside 'gs://other put'", 'must have one scheme'],
  ["/mnt/x get --beside 'get --sync'", '--beside: --sync has no effect'],
  ['/mnt/x get --beside put --set expect.put.p99_below=1s', 'its workload has none'],
  ['/mnt/x get --beside put --set expect.each_agent.p99_below=1s', 'both loads together'],
  ['/mnt/x get --beside put --set expect.pause_below=5s', 'both loads together'],
  ['/mnt/x get --beside put --set until_steady=true', "can't be combined with a neighbour"],
])('%s is refused: %s', async (line, why) => {
  await expect(planOf(line)).rejects.toThrow(why)
})

it.each([
  ['/mnt/x get --once --beside put', 'Leave out --once', '/mnt/x get --beside put'],
  ['/mnt/x get --existing --beside put', '--existing creates nothing', '/mnt/x get --beside put'],
  ['/dev/none randread --beside read', 'a raw device has none', '/dev/none randread'],
  ['/mnt/x get delete --beside put', 'delete ends with its last object', '/mnt/x get --beside put'],
  ['/mnt/x get --beside delete', 'a neighbour works for the whole phase', '/mnt/x get'],
  ['/mnt/x /mnt/y get --beside put', 'name that of the neighbour', "/mnt/x /mnt/y get --beside '/mnt/x put'"],
  ['/mnt/x read --jobs 2 --beside put', 'can only read and write blocks', '/mnt/x read --concurrency 2 --beside put'],
  ['/mnt/x write --set reserve=true --beside put', 'only the first write', '/mnt/x write --beside put'],
  ['s3://bucket get --beside write', '--beside: write needs files', 's3://bucket get --beside put'],
  ["/mnt/x get --beside 'put --count 5'", '--beside: --count has no effect', '/mnt/x get --beside put'],
  [
    "/mnt/x get --size 4k,8k --io-rate 1,2 --beside 'put --io-rate 5,6'",
    'these have one: --size, --io-rate, --io-rate of --beside',
    "/mnt/x get --size 4KiB,8KiB --io-rate 1 --beside 'put --io-rate 5,6'",
  ],
])('%s is refused, and another line is offered', async (line, why, offered) => {
  await expect(planOf(line)).rejects.toThrow(why)
  expect(await workingLine(line)).toBe(offered)
})

it('both loads must fit into the free space together', async () => {
  const line = "/mnt/x read --size 6m --beside 'write --size 6m'"
  const room = { bytes: 10 * 2 ** 20 }

  await planOf(line, { ...room, neighbour: { ...room, isShared: false } })
  await expect(planOf(line, { ...room, neighbour: { ...room, isShared: true } })).rejects.toThrow(
    '--beside: --size and --count need 6',
  )
})

it.each([
  [
    'write --size 8m --io-rate 10MiB/s,20MiB/s',
    /neighbour writes 1 file \(8 MiB\).*\nAt its rate, the neighbour writes about 300 MiB in place/,
  ],
  [
    'write --size 8m',
    /neighbour writes 1 file \(8 MiB\).*\nThe neighbour overwrites blocks in its files as fast as it can/,
  ],
  [
    '/mnt/y put --io-rate 10',
    /neighbour writes about 100 files \(100 MiB\) to \/mnt\/y\/paceline-\S+, which is removed afterwards/,
  ],
])('the writes of the neighbour %s are announced apart from those of the load', async (neighbour, said) => {
  const text = `/mnt/x get --size 4k --count 5 --beside '${neighbour}'`
  const { options: line } = parseCommandLine(pacelineArguments(`paceline load ${text}`) ?? [], {}) as {
    options: LoadLine
  }
  const chosen = await chooseTargets(line)
  const site = siteOf(line, chosen.targets, chosen.agents, chosen.neighbour)

  const announcement = announcementOf(
    line,
    chosen.targets,
    site,
    stagesOfLine(line, site),
    await planOf(text),
    chosen.neighbour,
  )
  expect(announcement).toMatch(/^Writing 5 files \(20 KiB\) to/)
  expect(announcement).toMatch(said)
})

describe('a plan with neighbour: true', () => {
  const get = { op: 'get', path: 'a/*' }
  const put = { op: 'put', path: 'b/', size: '4KiB', neighbour: true }

  it.each([
    [{ workload: [put] }, 'needs another entry'],
    [{ workload: [get, { ...put, name: 'mine' }] }, "can't be combined with neighbour"],
    [{ workload: [{ ...get, name: 'neighbour' }, put] }, 'only a neighbour can have the name'],
    [{ workload: [get, put, { ...put, io_rate: 5 }] }, 'the same concurrency, io_rate'],
    [{ workload: [get, put], steps: { size: ['4KiB', '8KiB'] } }, 'Write a stage for each size'],
    [{ workload: [get, put], steps: { concurrency: 'auto' } }, 'Use a list of values'],
    [{ workload: [get, put], expect: { put: { p99_below: '1s' } } }, 'is about the main load, which has no put'],
    [{ workload: [get, put], type: 'hybrid', expected_tasks: 5 }, "can't be combined with a neighbour"],
  ])('is refused if it is %j', (stage, why) => {
    expect(() => parsePlan(JSON.stringify({ target: 's3://b/', stages: [{ type: 'execute', ...stage }] }))).toThrow(why)
  })
})
