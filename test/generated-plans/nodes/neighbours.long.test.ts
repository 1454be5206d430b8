/** Generated plans run beside a second plan, and after a killed one. Their sites have foreign objects too. */

import { beforeAll, expect, it } from 'vitest'
import { resolveContainment } from '../../../src/io/mod.ts'
import { openSmallFiles } from '../../../src/io/stores/small-files.ts'
import { endedHolder } from '../../io/engine/targets/left-locks.ts'
import { type SteppedPlan, startPlan } from '../../io/stepped-plan.ts'
import { type Case, isIsolated, prepareOf } from '../case.ts'
import { generate } from '../generator/generate.ts'
import { belowTarget } from '../names.ts'
import { judge } from '../oracle/judge.ts'
import { play, type SetUp } from './play.ts'
import { useProfiles } from './profiles.ts'

beforeAll(useProfiles)

/** No generated object has this size. */
const SIZE = 1237
const COUNT = 5
const CASES = 8

/** The folder of the first set that the plan prepares, below its target. */
function firstFolderOf({ plan }: Case): string | undefined {
  const stage = plan.skip === undefined ? plan.stages.find(({ type }) => type === 'prepare') : undefined
  const base = stage && prepareOf(plan, stage).ensure_objects?.[0]?.base_uri
  return base && belowTarget(base)
}

/** A second plan reaches the storage of these cases by their target. */
const cases = Array.from({ length: 400 }, (_, at) => generate(at + 1))
  .filter(({ site, loss, impossibleStage }) => ['folder', 'bucket'].includes(site) && !loss && !impossibleStage)
  .filter((given) => firstFolderOf(given) !== undefined && !isIsolated(given.plan))
  .slice(0, CASES)
  .map((given) => ({ given, seed: given.seed, site: given.site }))

/** Plays a case while another run reads the objects that it has prepared in `folder`. Returns the evidence, and how many of them are intact. */
async function playBesideReader(given: Case, folder: string) {
  let reader: SteppedPlan | undefined
  const setUp: SetUp = async (target, endpoint) => {
    const prepare = { type: 'prepare', ensure_objects: [{ base_uri: folder, count: COUNT, size: SIZE }] }
    const read = { type: 'execute', epochs: 1, workload: [{ op: 'get', path: `${folder}*` }] }
    {
      await using maker = startPlan('maker', { target, stages: [prepare] }, { endpoint })
      expect(await maker.rest()).toBe('ok')
    }
    reader = startPlan('reader', { target, stages: [prepare, read], skip: ['prepare'] }, { endpoint })
    expect(await reader.rest()).toBe('ok')
  }

  const evidence = await play(given, undefined, setUp).finally(() => reader?.[Symbol.asyncDispose]())
  if ('problems' in evidence) throw new Error('validate has refused the plan')
  return {
    evidence,
    intact: evidence.final.filter(({ name, size }) => name.startsWith(folder) && size === SIZE).length,
  }
}

it.each(cases)('seed $seed on a $site leaves alone the objects that another run reads', async ({ given }) => {
  const { evidence, intact } = await playBesideReader(given, firstFolderOf(given) ?? '')
  expect(intact).toBe(COUNT)
  const errors = evidence.iterations.flatMap(({ reported }) => reported.flatMap((agent) => agent.errors ?? []))
  expect(errors.join()).toContain('Run reader is using')
})

it.each(cases.slice(0, 4))('seed $seed on a $site runs beside a reader of another folder', async ({ given }) => {
  const names = Array.from({ length: COUNT }, (_, at) => `neighbour/prepared-0000000${at}.dat`)
  const { evidence, intact } = await playBesideReader(given, 'neighbour/')
  expect(intact).toBe(COUNT)

  const known: Case = { ...given, existing: [...given.existing, { kind: 'foreign', names, size: SIZE }] }
  const final = evidence.final.filter(({ name }) => !name.startsWith('neighbour/.paceline-'))
  const log = evidence.log.filter(({ iteration }) => iteration > 0)
  expect(judge(known, { ...evidence, final, log })).toEqual([])
})

it.each(cases.slice(4, 8))('seed $seed on a $site runs right after other runs were killed', async ({ given, seed }) => {
  const setUp: SetUp = async (target, endpoint) => {
    const prepare = { type: 'prepare', ensure_objects: [{ base_uri: firstFolderOf(given), count: 1, size: 1 }] }
    {
      // This leaves the empty folder.
      await using maker = startPlan('maker', { target, stages: [{ type: 'validation' }, prepare] }, { endpoint })
      await maker.step()
    }
    const access = { containment: resolveContainment([target], false), endpoint }
    const files = await openSmallFiles(target + firstFolderOf(given), access)
    await files.write(seed % 2 === 0 ? '.paceline-in-use' : '.paceline-in-use-read-7', 'killed', endedHolder())
    files.close()
  }
  expect(judge(given, await play(given, undefined, setUp))).toEqual([])
})
