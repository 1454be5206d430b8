/** Generated lines of `paceline load` run on the reference storage, whose log must show exactly what they say. */

import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { mountFolder } from '../../bench/calibration/storage/folder.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import type { RunSummary } from '../../src/cli/mod.ts'
import { totalRowsIn } from '../../src/results/folder/stage-rows.ts'
import { clockVariables, ownAheadMs, readClocks } from '../agent-clocks.ts'
import { Cluster } from '../e2e/cluster.ts'
import { requestsIn } from '../generated-plans/oracle/depth-rules.ts'
import { isRoot } from '../io/helpers.ts'
import { depthCellsOf } from '../report/depth-cells.ts'
import { type ExactLine, exactLine, wordsOf } from './generate.ts'
import { faultsOf, mostAtOnce, type Request, readsOfHoles } from './judge.ts'

const canMount = isRoot && existsSync('/dev/fuse')
/** A margin around each stage, because no two clocks can be read at the same instant. */
const SLACK_MS = 1

/** Returns the requests of each measured iteration. Only their times come from Paceline. */
async function play(line: ExactLine, kills: readonly string[] = []): Promise<Request[][]> {
  await using cluster = await Cluster.create()
  const service = new Service({ ms: 12 })
  const folder = path.join(cluster.folder, 'data')
  const bucket = line.on === 'bucket' ? await startBucket(service) : null
  const close = bucket?.close ?? (await mountFolder(service, folder))

  try {
    const target = bucket === null ? [folder] : ['s3://bucket', '--endpoint', bucket.endpoint]
    const flags = kills.length === 0 ? [] : [...kills.flatMap((kill) => ['--kill', kill]), '--back-after', '100ms']
    const clockFile = path.join(cluster.folder, 'clocks')
    const program = cluster.command(['load', ...target, ...wordsOf(line), ...flags, '--json'], {
      env: { ...BUCKET_ENVIRONMENT, ...clockVariables(clockFile) },
    })
    expect((await program.ended).code, program.stderr).toBe(0)
    expect([...service.objects.keys(), ...(await readdir(folder))]).toEqual([])
    expect(readsOfHoles(service.log)).toEqual([])

    const { summary, results }: { summary: RunSummary; results: string } = JSON.parse(program.stdout)
    const { stages, answers } = summary
    expect(stages.flatMap(({ killed = [] }) => killed)).toHaveLength(kills.length)
    const measured = stages.filter(({ sequence }) => answers.some(({ sequences }) => sequences.includes(sequence)))
    for (const file of [line.stepFile, line.duringFile].filter((one) => one !== undefined)) {
      const steps = await readFile(path.join(cluster.folder, file), 'utf8')
      expect(steps.trimEnd().split('\n')).toEqual(measured.map(({ name }) => name))
    }
    if (line.intervalMs !== undefined) {
      const rows = (await Array.fromAsync(totalRowsIn(path.resolve(cluster.folder, results), summary))).flat()
      for (const { sequence, name, seconds } of measured) {
        // A busy agent makes longer rows.
        const least = Math.floor((0.5 * 1000 * seconds) / line.intervalMs)
        expect(rows.filter((row) => row.sequence === sequence).length, name).toBeGreaterThanOrEqual(least)
      }
    }

    const toMonotonic = await readClocks(clockFile)
    const inLog = (name: string, time: number): number => toMonotonic(name, time) + ownAheadMs()

    return measured.map(({ agents, sequence, name }) => {
      const from = Math.min(...agents.map((one) => inLog(one.name, one.startedAt))) - SLACK_MS
      const until = Math.max(...agents.map((one) => inLog(one.name, one.endedAt))) + SLACK_MS
      const requests = [...service.log, ...service.others].filter(
        ({ arrivedAt }) => from <= arrivedAt && arrivedAt <= until,
      )

      const cells = depthCellsOf(summary, sequence)
      expect(mostAtOnce(requests), `${name}: ${cells}`).toBeLessThanOrEqual(agents.length * requestsIn(cells))
      return requests
    })
  } finally {
    await close()
  }
}

const GATE_SEEDS = 6
const first = Number(process.env.PACELINE_TEST_FIRST_SEED ?? GATE_SEEDS)

for (let at = 0; at < 50; at++) {
  const isInGate = at < GATE_SEEDS
  const seed = isInGate ? at : first + at - GATE_SEEDS
  const line = exactLine(seed)

  it.skipIf(line.on === 'folder' && !canMount)(
    `seed ${seed}: ${line.on} ${wordsOf(line).join(' ')}`,
    { tags: isInGate ? [] : ['soak'] },
    async () => {
      expect(faultsOf(line, await play(line))).toEqual([])
    },
  )
}

it('kills at two barriers leave the load of a line as it is', async () => {
  const found = Array.from({ length: 50 }, (_, seed) => exactLine(seed)).find(
    ({ on, agents, rate }) => on === 'bucket' && agents === 2 && rate === null,
  ) as ExactLine
  // Only three agents or more survive a kill.
  const line = { ...found, agents: 3, count: found.count && Math.ceil(found.count / 6) * 6 }

  expect(faultsOf(line, await play(line, ['leader@2', 'random@3']))).toEqual([])
})

it('the judge notices each way in which a load differs from its line', async () => {
  const line: ExactLine = {
    on: 'bucket',
    phases: [{ get: 80, stat: 20 }],
    sizes: [4096],
    blocks: [],
    depths: [4],
    count: 20,
    ms: 1000,
    rate: null,
    repeat: 1,
    agents: 1,
    notShared: false,
  }
  const measured = await play(line)
  const others: Record<string, Partial<ExactLine>> = {
    operation: { phases: [{ get: 1 }] },
    share: { phases: [{ get: 30, stat: 70 }] },
    size: { sizes: [4000] },
    depth: { depths: [5] },
    time: { ms: 2000 },
    count: { count: 15 },
    rate: { rate: 8 },
    measurements: { repeat: 2 },
  }

  expect(faultsOf(line, measured)).toEqual([])
  for (const [fault, other] of Object.entries(others))
    expect(faultsOf({ ...line, ...other }, measured).join()).toContain(`${fault}:`)
  expect(readsOfHoles([{ op: 'get', key: 'a', offset: 0, bytes: 4096, arrivedAt: 0 }])).toHaveLength(1)
})
