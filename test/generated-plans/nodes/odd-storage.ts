/** Plays generated plans on storage that is healthy but odd. The storage's own state says what a run has left. */

import { type SteppedPlan, startPlan } from '../../io/stepped-plan.ts'
import { agentsOf, type Case, isBucket, placesOf } from '../case.ts'
import { isBookkeeping } from '../names.ts'
import { type Evidence, type Finding, findingFor, type Run } from '../oracle/evidence.ts'
import { judge } from '../oracle/judge.ts'
import { keyOf, objectsBefore, type StoredObject } from '../storage.ts'
import { mountVolume, ODD_VOLUMES, type OddVolume } from './odd-volumes.ts'
import { play } from './play.ts'

export const ODDITIES = [
  'lagging listings',
  'lifecycle rule',
  'slow answers',
  '500 for missing keys',
  'same ID',
  ...ODD_VOLUMES,
] as const
export type Oddity = (typeof ODDITIES)[number]

/** The causes with which a run says that objects may stay. */
const SAYING_LEFT = ['OBJECTS_LEFT', 'CLEANUP_UNCHECKED', 'LISTING_LAGS', 'PUTS_MISSING']
/** The causes with which it says that objects are missing. Only a listing that lags makes that true. */
const SAYING_MISSING = ['OBJECTS_MISSING', 'PUTS_MISSING']

/** Nobody can compute the name of a copy, so it is enough to say that it stays. */
const isCopy = ({ name }: StoredObject): boolean => /obj_[^/]*_of[0-9a-f]+$/.test(name)

export const isVolume = (oddity: Oddity): oddity is OddVolume => ODD_VOLUMES.some((one) => one === oddity)

/** Whether the case can run on such a storage. */
export function fitsOddity(given: Case, oddity: Oddity): boolean {
  if (given.impossibleStage !== undefined) return false
  if (isVolume(oddity)) return !isBucket(given.site)
  if (oddity !== 'same ID') return isBucket(given.site)
  return ['folder', 'bucket'].includes(given.site) && given.loss === undefined && firstPutPath(given) !== undefined
}

/** The run must complete, lose no data, and leave nothing without saying so. */
export async function playOnOddStorage(given: Case, oddity: Oddity): Promise<Finding[]> {
  if (oddity === 'same ID') return await playAsSecondRun(given)
  if (isVolume(oddity)) return await playOnVolume(given, oddity)

  const run = await play(given, undefined, async (_target, _endpoint, { site }) => site.makeTrouble(oddity))
  if ('problems' in run) return [{ kind: 'a possible plan was refused', detail: run.problems[0]?.message ?? '' }]

  const codes = run.causes?.map(({ code }) => code) ?? []
  if (run.verdict === 'data_lost') return [{ kind: 'a false loss', detail: codes.join(', ') }]
  if (run.abort !== undefined) return [{ kind: 'the run was aborted', detail: run.abort }]

  const left = leftoversOf(given, run)
  const hasSaidSo = codes.some((code) => SAYING_LEFT.includes(code))
  const missing = oddity === 'lagging listings' ? [] : codes.filter((code) => SAYING_MISSING.includes(code))
  return [
    ...findingFor('an object was left without a word', hasSaidSo ? [] : left.map(keyOf)),
    ...findingFor('an object with a known name was left', left.filter((one) => !isCopy(one)).map(keyOf)),
    ...findingFor('objects were called missing', missing),
  ]
}

/** The run must be as right as on any other folder. */
async function playOnVolume(given: Case, kind: OddVolume): Promise<Finding[]> {
  using volume = mountVolume(kind)
  const reserving = { ...given, plan: { ...given.plan, keep_free: volume.keepFree } }
  return judge(reserving, await play(reserving, undefined, async () => volume.understate(), volume.folder))
}

/** Returns the objects that the run has created, and that are still there after one of its cleanups. Lock files only count at the end. */
function leftoversOf(given: Case, run: Run): StoredObject[] {
  const { plan, site, loss } = given
  const earlier = new Set(objectsBefore(given).map(keyOf))
  // Nobody reaches the storage on the host of a lost agent.
  const reached = agentsOf(given).flatMap((agent) => (agent === loss?.agent ? [] : placesOf(site, agent)))

  const afterCleanups = run.iterations.flatMap(({ stage }, at) => {
    const isCleanup = plan.stages.some(({ name, type }) => name === stage && type === 'cleanup')
    return isCleanup ? (run.iterations[at + 1]?.before ?? run.final).filter(({ name }) => !isBookkeeping(name)) : []
  })
  const locks = loss === undefined ? run.final.filter(({ name }) => isBookkeeping(name)) : []
  return [...afterCleanups, ...locks].filter((one) => reached.includes(one.place) && !earlier.has(keyOf(one)))
}

function firstPutPath({ plan }: Case): string | undefined {
  const entries = plan.stages.flatMap(({ workload = [] }) => workload)
  return entries.find(({ op, path }) => op === 'put' && path.startsWith('new'))?.path
}

/** A run with the same ID has put where the plan will, and waits before its cleanup. The plan must be refused before it puts there. */
async function playAsSecondRun(given: Case): Promise<Finding[]> {
  const put = { type: 'hybrid', expected_tasks: 5, workload: [{ op: 'put', path: firstPutPath(given), size: 1237 }] }
  let first: SteppedPlan | undefined
  let ofFirst: StoredObject[] = []
  let run: Evidence
  try {
    run = await play(given, undefined, async (target, endpoint, { site, runId }) => {
      first = startPlan(runId, { target, stages: [put, { type: 'cleanup' }] }, { endpoint })
      await first.step()
      ofFirst = site.snapshot().filter(({ size }) => size === 1237)
    })
  } finally {
    await first?.[Symbol.asyncDispose]()
  }
  if ('problems' in run) return [{ kind: 'a possible plan was refused', detail: run.problems[0]?.message ?? '' }]
  if (ofFirst.length === 0) return [{ kind: 'the first run has put nothing', detail: '' }]

  const { final, abort = '', verdict } = run
  const harmed = ofFirst.filter((one) => !final.some((other) => keyOf(other) === keyOf(one) && other.size === one.size))
  const isRefused = run.iterations.some(({ reported }) => reported.some(({ code }) => code === 'IN_USE'))
  return [
    ...findingFor("the first run's object was changed", harmed.map(keyOf)),
    ...findingFor('the second run was not refused', isRefused ? [] : [`${verdict} ${abort}`]),
    ...findingFor('a false loss', verdict === 'data_lost' ? [abort] : []),
  ]
}
