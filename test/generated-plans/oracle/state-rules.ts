/** The rules about what an iteration leaves on the storage. */

import { isIsolated, MKDIR_FOLDER, type ObjectSet, placesOf, prepareOf } from '../case.ts'
import { entriesWithSizeSteps, removes } from '../entries.ts'
import { namesOf, topFolderOf } from '../names.ts'
import { keyOf, type StoredObject } from '../storage.ts'
import { type Finding, findingFor } from './evidence.ts'
import type { Scene } from './scene.ts'

/** A cleanup removes the folders of a `mkdir` without logging or counting them. */
const isSwept = ({ stage }: Scene, key: string): boolean => stage.type === 'cleanup' && key.includes(`:${MKDIR_FOLDER}`)

/** A workload may change listed objects, but nothing may touch foreign ones. */
export function judgeForeignObjects(scene: Scene): Finding[] {
  const used = new Set(scene.log.map(keyOf))
  const touched = [...scene.before.values()]
    .filter((object) => used.has(keyOf(object)) || scene.after.get(keyOf(object))?.size !== object.size)
    .filter(
      (object) =>
        scene.isExisting('foreign', object) || (scene.entries.length === 0 && scene.isExisting('listed', object)),
    )
  return findingFor('a foreign object was touched', touched.map(keyOf))
}

/** On a folder, the log is Paceline's own. This rule ties it to the files. */
export function judgeChanges(scene: Scene): Finding[] {
  const expected = new Set(scene.before.keys())
  for (const request of scene.log) {
    const { op, place, copyName, existed } = request
    if (op === 'put' || op === 'mkdir') expected.add(keyOf(request))
    if (copyName !== undefined && existed) expected.add(keyOf({ place, name: copyName }))
    if (removes(request)) expected.delete(keyOf(request))
  }

  return [
    ...findingFor(
      'an object vanished',
      [...expected].filter((key) => !scene.after.has(key) && !isSwept(scene, key)),
    ),
    ...findingFor(
      'an object exists against the log',
      [...scene.after.keys()].filter((key) => !expected.has(key)),
    ),
  ]
}

function judgePrepared(scene: Scene): Finding[] {
  const { plan } = scene.given
  // Steps over sizes may replace the set as it is written.
  const replaced = plan.stages.flatMap(entriesWithSizeSteps).map(({ path }) => topFolderOf(path))
  const sets = (prepareOf(plan, scene.stage).ensure_objects ?? []).filter(
    (set) => !replaced.includes(topFolderOf(set.base_uri)),
  )
  const missing = sets.flatMap((set) => scene.finishers.flatMap((agent) => missingOf(scene, set, agent)))
  return findingFor('a prepared object is missing or has another size', [...new Set(missing)])
}

/** The others finish the lost share, unless it belongs on the lost host. They only put an object again if the prepare rewrites all. */
export function judgePrepareWithLoss(scene: Scene): Finding[] {
  const { plan, site, loss } = scene.given
  const isOutOfReach = site === 'bucket on each host' && !isIsolated(plan) && !loss?.comesBack

  const puts = scene.logged('put').map(keyOf)
  const rewrites = prepareOf(plan, scene.stage).force_overwrite === true || puts.some((key) => scene.before.has(key))
  const twice = rewrites ? [] : puts.filter((key, at) => puts.indexOf(key) < at)
  return [...(isOutOfReach ? [] : judgePrepared(scene)), ...findingFor('an object was prepared twice', twice)]
}

export function judgePrepare(scene: Scene): Finding[] {
  const puts = scene.logged('put').map(keyOf)
  const counted = scene.counted('put')
  return [
    ...judgePrepared(scene),
    ...findingFor(
      'an object was prepared twice',
      puts.filter((key, at) => puts.indexOf(key) < at),
    ),
    ...findingFor(
      'counts differ from the log',
      counted === puts.length ? [] : [`put: ${counted} counted, ${puts.length} logged`],
    ),
  ]
}

function missingOf(scene: Scene, set: ObjectSet, agent: string): string[] {
  const { plan, site } = scene.given
  // Agents that take their servers for one storage each create a share.
  const places = site === 'bucket on each host' ? scene.workers : placesOf(site, agent)
  const exists = (place: string, name: string): boolean => {
    const object = scene.after.get(keyOf({ place, name }))
    return object !== undefined && (typeof set.size !== 'number' || object.size === set.size)
  }

  const names = namesOf(set, prepareOf(plan, scene.stage), isIsolated(plan) ? agent : undefined)
  return names.filter((name) => !places.some((place) => exists(place, name)))
}

function leftovers(scene: Scene): StoredObject[] {
  // Nobody reaches the storage on the host of a lost agent.
  const reached = scene.finishers.flatMap((agent) => placesOf(scene.given.site, agent))
  return [...scene.after.values()]
    .filter(({ place }) => reached.includes(place))
    .filter((object) => !scene.isExisting('foreign', object) && !scene.isExisting('listed', object))
}

export function judgeCleanup(scene: Scene): Finding[] {
  return [...findingFor('the cleanup left an object', leftovers(scene).map(keyOf)), ...judgeCleanupCount(scene)]
}

/** The others delete all that they reach. The lost process takes its last counts with it, so only too high a count is wrong. */
export function judgeCleanupWithLoss(scene: Scene): Finding[] {
  // A process that comes back repeats its whole share.
  const counts = scene.given.loss?.comesBack ? [] : judgeCleanupCount(scene)
  return [...findingFor('the cleanup left an object', leftovers(scene).map(keyOf)), ...counts]
}

/** S3 doesn't say whether a delete has removed anything. So a cleanup may count an absent object, unless the plan has deleted it. */
function judgeCleanupCount(scene: Scene): Finding[] {
  const { given, earlierLog } = scene
  const lost = scene.isAfterLoss ? given.loss?.agent : undefined
  const reported = earlierLog.filter(({ agent }) => lost === undefined || (agent ?? lost) !== lost)
  const gone = new Set([...reported.filter(removes).map(keyOf), ...scene.before.keys()])
  const unknown = new Set(
    scene
      .logged('delete')
      .map(keyOf)
      .filter((key) => !gone.has(key)),
  )

  const removed = [...scene.before.keys()].filter((key) => !scene.after.has(key) && !isSwept(scene, key)).length
  const counted = scene.counted('delete')
  if ((counted >= removed || scene.hasLoss) && counted <= removed + unknown.size) return []
  return [
    {
      kind: 'the cleanup miscounted',
      detail: `${counted} counted, ${removed} removed, ${unknown.size} more might have existed`,
    },
  ]
}
