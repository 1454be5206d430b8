/** Plays a case through real nodes, and collects the evidence. Call `useProfiles` first. */

import { randomBytes } from 'node:crypto'
import path from 'node:path'
import { isRoutinePutCheck } from '../../../src/criteria/mod.ts'
import { unpackJournal } from '../../../src/results/folder/journal.ts'
import { agentRowsIn } from '../../../src/results/folder/stage-rows.ts'
import { type PerfRow, type RunSummary, readSummary, type StageSummary } from '../../../src/results/mod.ts'
import { putNames } from '../../../src/work/objects/collections.ts'
import { countOf, type FineHistogram } from '../../../src/work/results/fine-histogram.ts'
import { World } from '../../mesh/helpers.ts'
import { depthCellsOf } from '../../report/depth-cells.ts'
import { agentsOf, type Case, isBucket, yamlOf } from '../case.ts'
import type { AgentCounts, Evidence, Row, Run } from '../oracle/evidence.ts'
import type { StoredObject } from '../storage.ts'
import { iterationsOf, validate } from '../validate.ts'
import { startBucketSite } from './bucket-site.ts'
import { Cluster, type ClusterOptions } from './cluster.ts'
import { createFolderSite } from './folder-site.ts'
import type { Site } from './site.ts'

/** Called before each iteration, to plant faults. */
export type Tamper = (site: Site, sequence: number) => void

/** Called before the run, with the target and the endpoint of the first agent. */
export type SetUp = (
  target: string,
  endpoint: string | null,
  run: { readonly site: Site; readonly runId: string },
) => Promise<void>

/** `parent`: of a site of folders. Default: a temp folder. */
export async function play(given: Case, tamper?: Tamper, setUp?: SetUp, parent?: string): Promise<Evidence> {
  const world = await World.create()
  const site = isBucket(given.site)
    ? await startBucketSite(given)
    : createFolderSite(given, path.join(parent ?? world.folder, 'site'))
  try {
    const plan = validate(given, site.localize(yamlOf(given.plan)))
    if ('problems' in plan) return plan
    if (given.impossibleStage !== undefined) return { iterations: [], log: [], final: [] }

    // Agents trust an ID of the first form to be new. The second is like one from `--run-id`.
    const runId = `${given.seed % 4 === 3 ? 'named' : 'local'}-${randomBytes(4).toString('hex')}`
    await setUp?.(plan.targetsFor('agent-1')[0] ?? '', site.endpointOf('agent-1'), { site, runId })
    return await run({ given, plan, site, world, runId }, tamper)
  } finally {
    await site.close()
    await world[Symbol.asyncDispose]()
  }
}

async function run(options: Omit<ClusterOptions, 'onIteration'>, tamper?: Tamper): Promise<Run> {
  const { given, plan, site, runId } = options
  const states = new Map<number, StoredObject[]>()
  const onIteration = (sequence: number): void => {
    tamper?.(site, sequence)
    site.begin(sequence)
    states.set(sequence, withMakers(site.snapshot(), given, runId))
  }

  const results = await new Cluster({ ...options, onIteration }).run()
  const survivor = results.findLast(({ agent }) => agent !== given.loss?.agent)
  const folder = survivor?.folder ?? ''
  // An agent's folder only has a journal, and no log of rows.
  const summary = (await unpackJournal(folder)) ?? (await readSummary(folder))
  const rows = (await Array.fromAsync(agentRowsIn(folder, summary))).flat()

  const iterations = iterationsOf(plan).flatMap((iteration) => {
    const before = states.get(iteration.sequence)
    const stage = summary.stages.find(({ sequence }) => sequence === iteration.sequence)
    if (before === undefined || stage?.skipped) return []
    return {
      ...iteration,
      before,
      members: stage?.members ?? agentsOf(given),
      reported: stage?.agents.map(countsOf) ?? [],
      rows: rows.filter(({ sequence }) => sequence === iteration.sequence).map(rowOf),
      depthCells: depthCellsOf(summary, iteration.sequence),
    }
  })
  const names = plan.stages.map(({ name }) => name)
  return {
    iterations,
    log: site.readLog(results, names),
    spans: site.readSpans(results, names),
    final: site.snapshot(),
    ...endOf(summary),
  }
}

/** Folders and gateways don't know who has put an object, but its name tells. */
function withMakers(objects: readonly StoredObject[], given: Case, run: string): StoredObject[] {
  const tags = agentsOf(given).map((agent) => ({ agent, tag: putNames({ run }, agent).agentTag }))
  return objects.map((object) => ({
    ...object,
    maker: object.maker ?? tags.find(({ tag }) => object.name.includes(tag))?.agent,
  }))
}

function countsOf({ name, status, reason, code, ops, warmup, errors }: StageSummary['agents'][number]): AgentCounts {
  const failed = ops.reduce((sum, row) => sum + row.errors, warmup?.errors ?? 0)
  // An abort cancels the stage on the other agents, which says nothing about its cause.
  const texts = status === 'ok' || reason.includes('cancelled') ? [] : [reason]
  if (failed > 0) texts.push(`${failed} operations failed: ${JSON.stringify(errors[0])}`)
  return { agent: name, ops, warmUpOps: warmup?.ops ?? 0, errors: texts, code }
}

function rowOf({ agent, second, ops, bytes, errors, histogram, loads }: PerfRow): Row {
  const latenciesIn = (one?: FineHistogram): number => (one === undefined ? 0 : countOf(one))
  const counted = loads?.map((load) => ({ ...load, latencies: latenciesIn(load.histogram) }))
  return { agent, second, ops, bytes, errors, latencies: latenciesIn(histogram), loads: counted }
}

function endOf({ status, reason, verdict, checks }: RunSummary): Pick<Run, 'abort' | 'verdict' | 'causes'> {
  const causes = checks
    .filter((check) => check.verdict !== 'passed')
    .flatMap(({ name, causes }) => {
      // The routine check of puts lowers no verdict, so it only gets the blame if nothing else can.
      const others = causes.filter((cause) => !isRoutinePutCheck(cause))
      return (others.length > 0 ? others : causes).map(({ code }) => ({ check: name, code }))
    })
  return { verdict, causes, ...(status !== 'completed' && { abort: `${status}: ${reason}` }) }
}
