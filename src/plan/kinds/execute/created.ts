/** How much a workload creates, as far as its rates, its time or its number of operations say. Pure. */

import { formatBytes, formatSeconds, plural } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import { isRemote } from '../../../shared/uri.ts'
import { bytesOfMix, bytesOfOp } from '../../../work/objects/amounts.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import { opsPerSecondAt } from '../../../work/rates.ts'
import type { ExecuteWork, WorkloadOp } from '../../../work/types.ts'
import type { Amount, StageWorks } from '../kind.ts'
import { type Mix, type Role, rolesIn, shareAmong } from './roles.ts'

interface Created extends Amount {
  /** The speed of the storage decides whether it gets this much. */
  readonly isUpperBound?: boolean
}

type IsMeant = (op: WorkloadOp, work: ExecuteWork) => boolean

/** Tells whether a workload entry creates objects or folders. An entry with the weight 0 never does. */
export function creates({ op, weight }: WorkloadOp): boolean {
  return weight > 0 && OPERATIONS[op].does === 'create'
}

/**
 * Says how much the workload of a stage creates on all agents: "about 1,500 objects (1.46 MiB) in 4 s", or "as much as it can in 4 s" if no
 * rate or count limits it.
 */
export function createdText({ iterations, mayEndEarly }: StageWorks<ExecuteWork>): string {
  const roles = iterations.flatMap(rolesIn).filter(({ mixes }) => mixes.length > 0)
  const seconds = sum(iterations, ([first]) => (first === undefined ? 0 : secondsOf(first.work)))
  const opsMax = iterations.flat()[0]?.work.opsMax ?? null

  const limits: string[] = []
  if (Number.isFinite(seconds))
    limits.push(`${mayEndEarly ? 'at most ' : ''}${formatSeconds(seconds).replace(/\.0+ /, ' ')}`)
  if (opsMax !== null) limits.push(`${plural(opsMax * mostIterations(roles), 'operation')} per agent`)
  const ends = limits.join(' or ')

  const created = roles.map((role) => times(role.names.length, createdBy(role)))
  const { objects, bytes } = total(created)
  if (!Number.isFinite(objects)) return `as much as it can in ${ends}`

  const areFolders = iterations.flat().every(({ work }) => work.ops.filter(creates).every(({ op }) => op === 'mkdir'))
  const count = plural(Math.round(objects), areFolders ? 'folder' : 'object')
  const size = bytes === 0 ? '' : ` (${formatBytes(Math.round(bytes))})`
  const mayBeLess = mayEndEarly || limits.length > 1 || created.some(({ isUpperBound }) => isUpperBound)
  return `${mayBeLess ? 'up to ' : ''}about ${count}${size} in ${ends}`
}

/**
 * Adds up the objects and bytes of the entries that `isMeant` chooses, on all these agents. Both are infinite if such an entry has no fixed
 * rate, or if neither a time nor a number of operations ends its load.
 */
export function amountAtRates(roles: readonly Role[], isMeant: IsMeant): Amount {
  const amounts = roles.flatMap(({ work, mixes, names }) => {
    const ofAll = sum(mixes, (mix) => opsPerSecondOf(mix, work))
    // Mixes without a fixed rate may take none of `opsMax`.
    const secondsOfCount =
      Number.isFinite(ofAll) && work.opsMax !== null ? work.opsMax / ofAll : Number.POSITIVE_INFINITY
    const seconds = Math.min(secondsOf(work), secondsOfCount)

    return mixes.flatMap((mix) => {
      const each = amountOfOne(mix, work, isMeant)
      return each.objects === 0 ? [] : times(names.length * seconds * opsPerSecondOf(mix, work), each)
    })
  })
  return total(amounts)
}

function secondsOf({ durationMs, warmupMs }: ExecuteWork): number {
  return ((durationMs ?? Number.POSITIVE_INFINITY) + warmupMs) / 1000
}

/** In turns, each agent works in some iterations only. */
function mostIterations(roles: readonly Role[]): number {
  const counts = new Map<string, number>()
  for (const name of roles.flatMap(({ names }) => names)) counts.set(name, (counts.get(name) ?? 0) + 1)
  return Math.max(0, ...counts.values())
}

/** By one agent in one iteration. All its mixes take from the same `opsMax`. */
function createdBy({ work, mixes }: Role): Created {
  const opsMax = work.opsMax ?? Number.POSITIVE_INFINITY
  const all = mixes.map((mix) => ({ perSecond: opsPerSecondOf(mix, work), each: amountOfOne(mix, work, creates) }))
  const creating = all.filter(({ each }) => each.objects > 0)
  const createdIn = (seconds: number): Amount =>
    total(creating.map(({ perSecond, each }) => times(seconds * perSecond, each)))

  const ofAll = sum(all, ({ perSecond }) => perSecond)
  if (Number.isFinite(ofAll)) return createdIn(Math.min(secondsOf(work), opsMax / ofAll))

  const inTime = createdIn(secondsOf(work))
  if (work.opsMax === null) return inTime

  // Without fixed rates, any mix may get nearly all of the operations.
  const objects = Math.max(...all.map(({ each }) => each.objects))
  const bytes = Math.max(...all.map(({ each }) => each.bytes))
  return {
    objects: Math.min(inTime.objects, opsMax * objects),
    bytes: Math.min(inTime.bytes, opsMax * bytes),
    isUpperBound: all.some(({ each }) => each.objects < objects || each.bytes < bytes),
  }
}

function opsPerSecondOf({ ops, rate }: Mix, work: ExecuteWork): number {
  return opsPerSecondAt(rate, rate.throughput === undefined ? 0 : bytesOfMix(ops, work, 'least'))
}

/** By one operation of a mix, on average. With `versions: 3`, three puts write one object. A delete may take a batch of them. */
function amountOfOne({ ops }: Mix, work: ExecuteWork, isMeant: IsMeant): Amount {
  const amounts = ops
    .filter((op) => isMeant(op, work))
    .map((op) => {
      const versions = op.uris.every(isRemote) ? (op.versions ?? 1) : 1
      return times(shareAmong(ops, op), { objects: (op.batch ?? 1) / versions, bytes: bytesOfOp(op, work)?.most ?? 0 })
    })
  return total(amounts)
}

/** `factor` may be infinite. */
function times(factor: number, one: Created): Created {
  return { ...one, objects: factor * one.objects, bytes: one.bytes === 0 ? 0 : factor * one.bytes }
}

function total(amounts: readonly Amount[]): Amount {
  return { objects: sum(amounts, ({ objects }) => objects), bytes: sum(amounts, ({ bytes }) => bytes) }
}
