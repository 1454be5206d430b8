/** Generated plans (test/generated-plans) are aborted or crashed in one iteration, and resumed. Their oracle judges the second attempt. */

import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, expect, it } from 'vitest'
import { Agent } from '../../../src/agent/agent.ts'
import { Observers } from '../../../src/agent/observer.ts'
import { nextAttempt, readUnfinished, withNewsOf } from '../../../src/cli/session/resume/resumed-run.ts'
import { resolveContainment } from '../../../src/io/mod.ts'
import { type Plan, type PlanStage, toPlanSpec } from '../../../src/plan/mod.ts'
import { type PlanNote, type RunSummary, readSummary, withNote } from '../../../src/results/mod.ts'
import { ownVersion } from '../../../src/shared/system/version.ts'
import { effectsOf } from '../../../src/work/kinds/effects.ts'
import { putNames } from '../../../src/work/objects/collections.ts'
import { agentsOf, type Case, isBucket, LISTED_FOLDER, yamlOf } from '../../generated-plans/case.ts'
import { describeCase } from '../../generated-plans/describe.ts'
import { changesObjects } from '../../generated-plans/entries.ts'
import { generate } from '../../generated-plans/generator/generate.ts'
import { startBucketSite } from '../../generated-plans/nodes/bucket-site.ts'
import { createFolderSite } from '../../generated-plans/nodes/folder-site.ts'
import { useProfiles } from '../../generated-plans/nodes/profiles.ts'
import type { ResultFolder, Site } from '../../generated-plans/nodes/site.ts'
import type { Run } from '../../generated-plans/oracle/evidence.ts'
import { judge } from '../../generated-plans/oracle/judge.ts'
import { keyOf, type StoredObject } from '../../generated-plans/storage.ts'
import { iterationsOf, validate } from '../../generated-plans/validate.ts'
import { led, met, World } from '../../mesh/helpers.ts'
import { objections } from './runs.ts'

const RUN_ID = 'local-0123abcd'
const SEEDS = process.env.PACELINE_TEST_SEEDS?.split(/\s+/).map(Number) ?? Array.from({ length: 20 }, (_, at) => at + 1)

interface Attempt {
  readonly given: Case
  readonly plan: Plan
  readonly site: Site
  readonly world: World
  readonly note: PlanNote
  readonly interruption?: { readonly sequence: number; readonly isCrash: boolean }
  readonly onIteration: (sequence: number) => void
}

async function attempt({
  given,
  plan,
  site,
  world,
  note,
  interruption,
  onIteration,
}: Attempt): Promise<ResultFolder[]> {
  const due = Promise.withResolvers<void>()
  const begun = new Set<number>()
  const changes = given.plan.stages.flatMap(({ workload = [] }) => workload.filter(changesObjects))
  const needsAllow = changes.some((entry) => entry.path.includes(LISTED_FOLDER))

  const startNode = async (name: string) => {
    const join = world.peers.flatMap(({ mesh }) => mesh.addrs())
    const { mesh } = await world.peer(name, { runId: RUN_ID, join, rendezvousDir: null, version: ownVersion() })
    const stopped = Promise.withResolvers<void>()
    mesh.onEvent((event) => {
      if (event.type === 'stop_stage' || event.type === 'cancel_stage') stopped.resolve()
      if (event.type !== 'run_stage' || begun.has(event.sequence)) return
      begun.add(event.sequence)
      onIteration(event.sequence)
    })

    const finished = Promise.withResolvers<ResultFolder>()
    const observers = new Observers()
    observers.add({
      log(event) {
        if (event.event === 'run.finished') finished.resolve({ agent: name, folder: event.results })
        const isUnderWay = event.event === 'stage.started' && event.sequence === interruption?.sequence
        if (isUnderWay) void site.underWay().then(due.resolve)
      },
    })
    const agent = new Agent({
      mesh,
      runId: RUN_ID,
      containment: resolveContainment(needsAllow ? plan.targetsFor(name) : [], true),
      ownPlan: plan.hash,
      endpoint: site.endpointOf(name),
      out: path.join(world.folder, name),
      atEnd: 'nothing',
      observers,
      async beforeReady(_, { sequence }) {
        if (sequence !== interruption?.sequence) return
        due.resolve()
        await stopped.promise
      },
    })
    const crash = () => Promise.all([mesh.close(), agent.leave(0), stopped.resolve()])
    return { mesh, crash, finished: finished.promise }
  }

  const nodes: Awaited<ReturnType<typeof startNode>>[] = []
  for (const name of agentsOf(given)) nodes.push(await startNode(name))
  await met(world.peers)
  await led(world.peers)

  const leader = nodes.find(({ mesh }) => mesh.status().role === 'leader')?.mesh
  leader?.submit(withNote(toPlanSpec(plan, RUN_ID, given.agents), JSON.stringify(note), ownVersion()))
  void due.promise.then(() =>
    interruption?.isCrash
      ? nodes.map(({ crash }) => crash())
      : leader?.abort({ code: 'stopped', by: 'abort', text: 'a test' }),
  )
  return await Promise.all(nodes.map(({ finished }) => finished))
}

/** An agent in this process can't be killed, so this removes what it has written when it left. */
function asIfKilled({ folder }: ResultFolder): void {
  const journal = path.join(folder, 'journal.jsonl')
  writeFileSync(journal, readFileSync(journal, 'utf8').replace(/^\{"(end|undelivered)":.*\n/gm, ''))
  rmSync(path.join(folder, 'agents'), { recursive: true, force: true })
}

function snapshotOf(site: Site, given: Case): StoredObject[] {
  const makerOf = (name: string) =>
    agentsOf(given).find((one) => name.includes(putNames({ run: RUN_ID }, one).agentTag))
  return site.snapshot().map((object) => ({ ...object, maker: object.maker ?? makerOf(object.name) }))
}

function iterationsIn(plan: Plan, run: RunSummary, states: ReadonlyMap<number, StoredObject[]>): Run['iterations'] {
  return iterationsOf(plan).flatMap((iteration) => {
    const before = states.get(iteration.sequence)
    const stage = run.stages[iteration.sequence - 1]
    if (before === undefined || stage === undefined || stage.skipped) return []

    const reported = stage.agents.map(({ name, ops, warmup, errors }) => ({
      agent: name,
      ops,
      warmUpOps: warmup?.ops ?? 0,
      errors: errors.map(({ message }) => message),
    }))
    return { ...iteration, before, members: stage.members, reported }
  })
}

beforeAll(useProfiles)

const cases = SEEDS.map((seed) => generate(seed)).filter(({ impossibleStage }) => impossibleStage === undefined)

it.for(cases)('seed $seed', async ({ loss: _, ...given }, { onTestFinished }) => {
  await using before = await World.create()
  await using after = await World.create()
  const site = isBucket(given.site)
    ? await startBucketSite(given)
    : createFolderSite(given, path.join(before.folder, 'site'))
  onTestFinished(() => site.close())
  const plan = validate(given, site.localize(yamlOf(given.plan))) as Plan
  const names = plan.stages.map(({ name }) => name)

  const sequence = names.length - (given.seed % names.length)
  const interruption = { sequence, isCrash: given.seed % 3 !== 0 }
  const note = { origin: { version: ownVersion() } }
  let atFirst: StoredObject[] = []
  const begin = (one: number): void => {
    site.begin(one)
    if (one === sequence) atFirst = site.snapshot()
  }
  const ended = await attempt({ given, plan, site, world: before, note, interruption, onIteration: begin })
  const earlier = site
    .readLog(ended, names)
    .splice(0)
    .map((one) => ({ ...one, iteration: Math.min(one.iteration, sequence - 1) }))
  if (interruption.isCrash) ended.forEach(asIfKilled)

  const [dir = '', ...others] = ended.map(({ folder }) => folder)
  const about = `${describeCase(given)}\n${JSON.stringify(interruption)} ${names[sequence - 1]}`
  const { loads } = effectsOf((plan.stages[sequence - 1] as PlanStage).workFor(agentsOf(given)[0] ?? ''))
  const unfinished = await readUnfinished(dir, { runId: null, agents: null })
    .then((read) => withNewsOf(read, others))
    .catch((error: Error) => error)
  if (unfinished instanceof Error) {
    // Only a stage that takes objects away, or a crash while it replaces files, may be beyond repair.
    const harmful = ['delete', 'rmdir', ...(interruption.isCrash ? ['rename', 'put'] : [])]
    expect(unfinished.message, about).toContain('Nothing can restore those')
    return expect(
      loads?.ops.some(({ op }) => harmful.includes(op)),
      about,
    ).toBe(true)
  }

  const next = nextAttempt(unfinished)
  const states = new Map<number, StoredObject[]>()
  const onIteration = (one: number): void => {
    site.begin(one)
    if (one >= sequence) states.set(one, snapshotOf(site, given))
  }
  const results = await attempt({ given, plan, site, world: after, note: next.note, onIteration })

  const run = await readSummary(results[0]?.folder ?? '')
  const failures = run.stages.flatMap(({ agents }) => agents.flatMap(({ reason }) => reason || []))
  expect([run.status, run.reason, failures, next.plan.resumesAt], about).toEqual(['completed', '', [], sequence])

  const keysOf = (all: readonly StoredObject[] = []) =>
    all
      .map(keyOf)
      .filter((key) => !/\.paceline|\/$/.test(key))
      .sort()
  if (loads !== undefined) expect(keysOf(states.get(sequence)), about).toEqual(keysOf(atFirst))

  const log = [...earlier, ...site.readLog(results, names)]
  const findings = judge(given, { iterations: iterationsIn(plan, run, states), log, final: site.snapshot() })
  expect(
    findings.filter(({ kind }) => kind !== 'a stage did not run'),
    about,
  ).toEqual([])

  // Some generated plans have these doubts without an interruption too.
  const fair = ['HOLLOW_NOT_VERIFIED', 'NOTHING_VERIFIED', 'ENTRY_WITHOUT_AGENTS', 'OBJECTS_RAN_OUT']
  expect(
    objections(run).filter((code) => !fair.includes(code)),
    about,
  ).toEqual([])
})
