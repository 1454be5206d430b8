/**
 * Keeps the lanes of a stage from taking the last free space of their file systems, which is the reserve. A Growth says how much the stage
 * adds to one folder. Lanes only write while their lease lasts, and a SpaceBudget extends it by a time in which they can't reach the reserve.
 */

import { stat, statfs } from 'node:fs/promises'
import path from 'node:path'
import { isOfOneHost } from '../../../shared/file-systems.ts'
import { codeOf, IoError } from '../../../shared/io-errors.ts'
import { resolvePath } from '../../../shared/system/paths.ts'
import { parseUri } from '../../../shared/uri.ts'
import { type Growth, removesAny, speedOf } from '../../../work/lanes/growth.ts'
import { isWorkload, UNTIMED } from '../../../work/lanes/lane-plan.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import { failResult } from '../../../work/results/result.ts'
import {
  lackOf,
  mayFill,
  type Room,
  roomOf,
  type Safeguards,
  type Space,
  spaceOf,
  usableIn,
} from '../../../work/safeguards.ts'
import type { StageContext, StageResult } from '../../../work/types.ts'
import { HEAD } from '../../lanes/counters/board.ts'
import { newSpaceLease, SPACE_LEASE } from '../../lanes/lane-lease.ts'
import type { Launched } from '../../lanes/launched.ts'
import { amountText, checkRoom, hasSize, SMALLER_OBJECTS, unitOf } from '../../stores/free-space.ts'
import { freeingMsOf } from '../../stores/late-space.ts'
import { mountOf } from '../../stores/mounts.ts'
import { now, sleep, within } from '../../system/clock.ts'
import { usableCpus } from '../../system/cpu.ts'
import { reclaimSpaceIn } from '../tasks/run-task.ts'
import { addedByBacklog, addedInFlight, addedPerMs, addsAnything, leastAdded, mostAdded } from './growth-totals.ts'
import { type Grant, SpaceBudget } from './space-budget.ts'

/** The free space of a file system that takes longer to answer before the start counts as unknown, ms. */
const ANSWER_MS = 10_000
/** Waits for late readings count as a stall if they add up to this many ms, and to this share of the stage. */
const STALL = { ms: 500, share: 0.1 }

/** What a stage writes. */
export interface Writes {
  readonly growths: readonly Growth[]
  /** Returns the same growths without what exists already. It may be slow, so it is only called if the room seems to be short. */
  exactly?(signal: AbortSignal): Promise<readonly Growth[]>
}

/** A file system that the stage writes to. */
interface Volume {
  /** An existing folder on it. */
  readonly folder: string
  /** The positions of its growths in `Writes`. */
  readonly positions: readonly number[]
  /** The agents that may write to it: those of this host, or all. */
  readonly sharers: number
  /** The bytes of one block in the counts of `statfs`. */
  readonly unit: number
  /** A sync makes it report the space of deleted files, as on btrfs. */
  readonly freesAtSync: boolean
  /** Its last reading before the start. */
  room: Room
}

/** A volume whose free space is read again and again while the load runs. */
interface Followed {
  readonly volume: Volume
  readonly budget: SpaceBudget
  readonly launched: Launched
  /** When the load ends by itself. Infinite without a duration. */
  readonly endAt: number
  readonly signal: AbortSignal
}

/** One reading of a volume during the load, and what its budget makes of it. */
interface Reading {
  /** Null if the file system has failed to answer. */
  readonly room: Room | null
  readonly grant: Grant
}

const UNLIMITED: Space = spaceOf(() => Number.POSITIVE_INFINITY)

/**
 * Refuses writes of a known size that don't fit, and ends the others before they take the reserve. It reads the free space, so the deletes
 * of a mix and the writes of other agents and programs count by themselves. The lanes do nothing for it but keep to a lease.
 */
export class SpaceWatch {
  /** For the job of the lanes. */
  readonly lease = newSpaceLease()
  readonly #writes: Writes
  readonly #volumes: readonly Volume[]
  readonly #safeguards: Safeguards | undefined
  readonly #agentsOnHost: number
  readonly #speedOfHost = speedOf(usableCpus())
  readonly #grants = new Map<SpaceBudget, Grant>()
  #growths: readonly Growth[]
  /** The reserve for which the load was ended. Null until then. */
  #reachedReserve: { readonly folder: string; readonly kept: string } | null = null

  private constructor(writes: Writes, volumes: readonly Volume[], context: StageContext, safeguards?: Safeguards) {
    this.#writes = writes
    this.#growths = writes.growths
    this.#volumes = volumes
    this.#safeguards = safeguards
    this.#agentsOnHost = context.agentsOnHost ?? 1
  }

  /** Takes a first reading of each file system. Null if nothing needs to be watched. Call it when the stage is armed. */
  static async arm(
    writes: Writes,
    context: StageContext,
    safeguards: Safeguards | undefined,
    signal: AbortSignal,
  ): Promise<SpaceWatch | null> {
    if (writes.growths.length === 0 || mayFill(safeguards)) return null

    const volumes = await within(ANSWER_MS, volumesOf(writes.growths, context, safeguards), signal).catch(() => [])
    if (volumes.length === 0) return null

    const watch = new SpaceWatch(writes, volumes, context, safeguards)
    // A timed load would end early if the deletes before it didn't count.
    for (const volume of volumes) if (volume.freesAtSync && !watch.#fits(volume)) await watch.#reclaim(volume, signal)
    return watch
  }

  /** Throws IoError NO_SPACE if writes of a known size don't fit. It only takes time if they didn't fit when the stage was armed. */
  async admit(signal: AbortSignal): Promise<void> {
    if (this.#volumes.every((volume) => this.#fits(volume))) return
    this.#growths = (await this.#writes.exactly?.(signal)) ?? this.#growths

    for (const volume of this.#volumes) {
      const needed = leastAdded(this.#growthsOn(volume), this.#agentsOnHost)
      if (fitsIn(needed, usableIn(volume.room))) continue

      // Other agents may still have been deleting at the first reading.
      await this.#readAgain(volume, signal)
      if (!fitsIn(needed, usableIn(volume.room))) await this.#reclaim(volume, signal)
      checkRoom(volume.folder, volume.room, needed, SMALLER_OBJECTS)
    }
  }

  async #reclaim(volume: Volume, signal: AbortSignal): Promise<void> {
    if (await reclaimSpaceIn(volume.folder, signal)) await this.#readAgain(volume, signal)
  }

  async #readAgain(volume: Volume, signal: AbortSignal): Promise<void> {
    volume.room = await within(ANSWER_MS, this.#read(volume), signal).catch(() => volume.room)
  }

  /** Reads the free space until `signal`, renews the lease of the lanes, and ends their load when its room is used up. */
  follow(launched: Launched, startAt: number, signal: AbortSignal): void {
    const { work } = launched.job
    const { warmupMs, durationMs } = isWorkload(work) ? work : UNTIMED
    const endAt = startAt + warmupMs + (durationMs ?? Number.POSITIVE_INFINITY)

    for (const volume of this.#volumes) {
      const growths = this.#growthsOn(volume)
      if (!addsAnything(growths)) continue

      const demand = {
        atOnce: addedInFlight(growths, volume.sharers),
        perMs: addedPerMs(growths, this.#agentsOnHost, this.#speedOfHost),
        fits: this.#fits(volume),
        mayShrink: isWorkload(work) && removesAny(work),
      }
      const budget = new SpaceBudget(demand, usableIn(volume.room), startAt, endAt)
      // The start doesn't wait for a new reading.
      this.#grant(budget, budget.take(usableIn(volume.room), startAt))
      this.#followOne({ volume, budget, launched, endAt, signal })
        // Once the readings end, for whatever reason, this volume must not hold up the lanes.
        .catch(() => {})
        .finally(() => this.#grant(budget, { until: Number.POSITIVE_INFINITY, lookInMs: ANSWER_MS, lack: undefined }))
    }
  }

  /** Renews one volume's grant with each reading, until the load is over or must be ended for the reserve. */
  async #followOne(followed: Followed): Promise<void> {
    const { volume, budget, launched, endAt, signal } = followed
    const { work } = launched.job
    const deletesLate = volume.freesAtSync && isWorkload(work) && removesAny(work)

    while (!signal.aborted) {
      let reading = await this.#takeReading(followed)
      if (deletesLate && reading?.grant.lack !== undefined) {
        // The load's own deletes may not count yet, so it gets a sync and a second reading. The lanes wait meanwhile, which counts as a stall.
        await reclaimSpaceIn(volume.folder, signal)
        if (signal.aborted) return
        reading = await this.#takeReading(followed)
      }
      if (reading === null) return

      const { room, grant } = reading
      if (room !== null && grant.lack !== undefined) {
        this.#reachedReserve ??= { folder: volume.folder, kept: amountText(room.kept, grant.lack) }
        return launched.finish()
      }
      this.#grant(budget, grant)
      await sleep(Math.min(grant.lookInMs, endAt - now()), signal)
    }
  }

  /** Reads the free space, and passes it to the budget. Null if the load is over. */
  async #takeReading({ volume, budget, launched, endAt, signal }: Followed): Promise<Reading | null> {
    const askedAt = now()
    const room = await this.#read(volume).catch(() => null)
    if (signal.aborted || askedAt >= endAt) return null

    // A failed reading must not stop the load: a server may fail to answer during a failover, and be back afterwards.
    const usable = room === null ? UNLIMITED : this.#usableIn(room, volume, launched)
    return { room, grant: budget.take(usable, askedAt, now()) }
  }

  /** What the load may still take. The budget knows the usual writes in flight, so only those of a backlog count here. */
  #usableIn(room: Room, volume: Volume, { boards }: Launched): Space {
    const usable = usableIn(room)
    if (this.#fits(volume)) return usable

    const busyShare = boards.filter(({ head }) => head[HEAD.BUSY_SINCE] !== 0).length / boards.length
    const backlog = addedByBacklog(this.#growthsOn(volume), volume.sharers, busyShare)
    return spaceOf((resource) => usable[resource] - backlog[resource])
  }

  /** Notes the grant of one volume. The lease lasts as long as the shortest grant. */
  #grant(budget: SpaceBudget, grant: Grant): void {
    const all = [...this.#grants.set(budget, grant).values()]
    this.lease[SPACE_LEASE.UNTIL] = Math.min(...all.map(({ until }) => until))
    this.lease[SPACE_LEASE.LOOK_MS] = Math.min(...all.map(({ lookInMs }) => lookInMs))
  }

  /** Says in a result that the load was ended for the reserve. A load without a duration has then failed, because its work is undone. */
  describeIn(result: StageResult, { job: { work } }: Launched): StageResult {
    const waitedMs = Math.max(0, ...[...this.#grants.keys()].map((budget) => budget.waitedMs))
    if (this.#reachedReserve === null) {
      const hasStalled = waitedMs > Math.max(STALL.ms, STALL.share * 1000 * result.seconds)
      return hasStalled
        ? withCauses(result, [causeOf('STALLED', { seconds: Math.round(waitedMs / 100) / 10 })])
        : result
    }

    const { folder, kept } = this.#reachedReserve
    if (isWorkload(work) && work.durationMs !== null) {
      const times = { seconds: Number(result.seconds.toPrecision(2)), duration: work.durationMs / 1000 }
      return withCauses(result, [causeOf('SPACE_ENDS_LOAD', { ...times, folder, kept })])
    }
    const why = `The writes were stopped, because ${kept} must stay free in ${folder}`
    return failResult(result, new IoError('NO_SPACE', `${why}: ${SMALLER_OBJECTS}, or lower keep_free`))
  }

  /** Whether all that the agents may write to a volume has room there. */
  #fits(volume: Volume): boolean {
    return fitsIn(mostAdded(this.#growthsOn(volume), volume.sharers), usableIn(volume.room))
  }

  #growthsOn({ positions }: Volume): Growth[] {
    return positions.flatMap((position) => this.#growths[position] ?? [])
  }

  async #read({ folder, unit }: Volume): Promise<Room> {
    return roomOf(await statfs(folder), unit, this.#safeguards)
  }
}

const fitsIn = (needed: Space, usable: Space): boolean => lackOf(needed, usable) === undefined

/** Groups the growths by their file systems. Those that report no size are left out. */
async function volumesOf(
  growths: readonly Growth[],
  context: StageContext,
  safeguards?: Safeguards,
): Promise<Volume[]> {
  const places = new Map<string, Place>()
  for (const { uri } of growths) if (!places.has(uri)) places.set(uri, await nearestFolder(parseUri(uri).path))

  const volumes: Volume[] = []
  const placed = growths.map(({ uri }, position) => ({ ...places.get(uri), position }))
  for (const onDevice of Map.groupBy(placed, ({ device }) => device).values()) {
    const { folder = '/' } = onDevice[0] ?? {}
    const counts = await statfs(folder).catch(() => null)
    if (counts === null || !hasSize(counts, folder)) continue

    const unit = unitOf(counts, folder)
    const isOfHost = isOfOneHost(mountOf(resolvePath(folder))?.fileSystem ?? '')
    const sharers = isOfHost ? (context.agentsOnHost ?? 1) : context.agents.length
    const positions = onDevice.map(({ position }) => position)
    volumes.push({
      folder,
      positions,
      sharers,
      unit,
      freesAtSync: freeingMsOf(folder) === 0,
      room: roomOf(counts, unit, safeguards),
    })
  }
  return volumes
}

interface Place {
  readonly folder: string
  readonly device: number
}

/** Returns the nearest existing folder at or above a path. Lanes create the missing ones. */
async function nearestFolder(place: string): Promise<Place> {
  try {
    const stats = await stat(place)
    if (stats.isDirectory()) return { folder: path.resolve(place), device: stats.dev }
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' || place === '/') throw error
  }
  return await nearestFolder(path.dirname(place))
}
