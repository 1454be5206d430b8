/** How a lane reaches the folders of an integrity stage, on files, object storage or a raw device. It never repeats a write by itself. */

import { causeCodeOf, codeOf, IoError } from '../../../shared/io-errors.ts'
import { devicePath } from '../../../shared/system/paths.ts'
import { isRemote, parseUri } from '../../../shared/uri.ts'
import type { Disk, Home, IntegrityWork, Region, Witness } from '../../../work/kinds/integrity/data.ts'
import { folderOf, runIn, writerOf } from '../../../work/kinds/integrity/folder.ts'
import { contentThreads } from '../../../work/kinds/integrity/sector.ts'
import { SILENCE_MS } from '../../../work/progress.ts'
import type { StoreOptions } from '../../../work/types.ts'
import type { LeaveOut } from '../../engine/meters/call-meter.ts'
import { listObjects, type Permit, removeObjects, untilPermitted } from '../../engine/targets/permit.ts'
import { openMeasuredRemote } from '../../engine/tasks/measured-remote.ts'
import { FileThread } from '../../stores/file-thread.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import { type StorageAccess, settingsFor } from '../../stores/remote.ts'
import { type Call, ObjectRef, type Store, type Verify } from '../../stores/types.ts'
import { now } from '../../system/clock.ts'
import { checkAllowed } from '../../system/containment.ts'
import { BucketContents } from './bucket-contents.ts'
import { byteOffsetOf } from './device-regions.ts'
import type { Checked, FileCalls, FileSettings } from './file-worker.ts'
import type { Returned } from './judge.ts'
import type { Version } from './sectors.ts'

/**
 * One call at a time. `folder` is the URI of a folder below one of the bases, with a slash at its end. `leaveOut` gets the time that a call
 * spent on making or checking contents.
 */
export interface Access {
  /** Makes the folder, and says where it is if that is a disk of this host. Fails if the disk `former` isn't mounted. */
  create(folder: string, former?: Disk): Promise<Home | undefined>
  /** Resolves when the storage has acknowledged the write. */
  write(folder: string, object: Version, isNew: boolean, leaveOut?: LeaveOut): Promise<void>
  /** Null only if the storage is there and says that the object isn't. */
  read(folder: string, expected: Version, witness?: Witness, leaveOut?: LeaveOut): Promise<Returned>
  /** When a large read last made progress, by the engine's clock. */
  movedAt?(): number
  list(folder: string, permit?: Permit): Promise<string[]>
  remove(folder: string, names: readonly string[], permit?: Permit): Promise<void>
}

/** The storage, with one Access for each lane. */
export interface Place {
  /** Whether a write replaces an object as a whole, as on object storage. */
  readonly isAtomic: boolean
  readonly lanes: readonly Access[]
  /** Whether reads may have come from the page cache. */
  isCached(): boolean
  /** Changes while requests make progress. */
  progress?(): number
  /** Calls that hang are abandoned. */
  close(): void
}

export interface PlaceOptions extends StorageAccess {
  /** One for each endpoint. */
  readonly bases: readonly string[]
  readonly lanes: number
  readonly size: number
  readonly syncs: boolean
  /** For whole requests; undefined: only their silence is limited. Calls on files can't be interrupted. */
  readonly timeoutMs: number | undefined
  readonly store: StoreOptions | undefined
  /** For a raw device: where the objects of a writer are. */
  regionOf?(run: string, writer: string): Region | undefined
}

/** Opens the storage, with one access for each lane. It doesn't touch the storage yet. Throws IoError. */
export async function openPlace(options: PlaceOptions): Promise<Place> {
  const remote = options.bases.filter(isRemote)
  const local = options.bases.filter((base) => !isRemote(base))
  if (local.length === 0) return await openObjects(options)
  if (remote.length === 0) return await openFiles(options)

  // Some products serve the same data as files and as objects. Each call then goes to the side that its folder is on.
  const objects = await openObjects({ ...options, bases: remote })
  const files = await openFiles({ ...options, bases: local }).catch((error) => {
    objects.close()
    throw error
  })
  const lanes = files.lanes.map((access, lane): Access => {
    const sideOf = (folder: string): Access => (isRemote(folder) ? objects.lanes[lane] : undefined) ?? access
    return {
      create: (folder, former) => sideOf(folder).create(folder, former),
      write: (folder, ...rest) => sideOf(folder).write(folder, ...rest),
      read: (folder, ...rest) => sideOf(folder).read(folder, ...rest),
      movedAt: () => objects.lanes[lane]?.movedAt?.() ?? 0,
      list: (folder, permit) => sideOf(folder).list(folder, permit),
      remove: (folder, ...rest) => sideOf(folder).remove(folder, ...rest),
    }
  })
  const close = (): void => {
    objects.close()
    files.close()
  }
  return { ...objects, ...files, lanes, close }
}

async function openObjects(options: PlaceOptions): Promise<Place> {
  const { bases, lanes, size, timeoutMs, containment, store } = options
  for (const base of bases) checkAllowed(base, containment)
  let answers = 0
  // No retries: the first of two attempts could land after the next version, and make an honest store look like a liar.
  const remote = await openMeasuredRemote(await settingsFor(bases, options, store), {
    timeoutMs: timeoutMs ?? null,
    onSign: (sign) => {
      if (sign === 'answered') answers++
    },
    retries: false,
  })
  const settings: FileSettings = { containment, size, syncs: false, isDirect: false }
  const contents = new BucketContents(
    Array.from({ length: contentThreads(size, lanes) }, () => new FileThread<FileCalls>(import.meta.url, settings)),
  )
  const close = (): void => {
    remote.close()
    contents.close()
  }
  const stores = new Map<string, HttpStore>()
  const storeOf = (folder: string): HttpStore => stores.getOrInsertComputed(folder, () => remote.open(folder))

  using opening = new DisposableStack()
  opening.defer(close)
  // No request waits for DNS. The requests report a name without an address.
  for (const base of bases) storeOf(base)
  await Promise.all([contents.started(), remote.lookUp()])
  opening.move()

  return {
    isAtomic: true,
    lanes: Array.from({ length: lanes }, () => objectAccess(storeOf, contents, store?.createBucket !== undefined)),
    isCached: () => false,
    progress: () => answers,
    close,
  }
}

function objectAccess(
  storeOf: (folder: string) => HttpStore,
  contents: BucketContents,
  createsBucket: boolean,
): Access {
  let movedAt = 0
  const note = (): void => {
    movedAt = now()
  }
  const call: Call = { options: undefined, sentAt: 0, firstByteAt: 0, progress: { addBytes: () => {}, note } }
  /** Memory for one object. Only a call that ends well gives it back: a failed request may still use it, and wrong data is handed on. */
  const spare: Buffer<ArrayBuffer>[] = []
  const take = (size: number): Buffer<ArrayBuffer> => {
    const memory = spare.pop()
    return memory?.length === size ? memory : Buffer.allocUnsafeSlow(size)
  }

  return {
    movedAt: () => movedAt,
    create: async (folder) => {
      if (createsBucket) await (await import('../../stores/http/probe.ts')).provideBucket(storeOf(folder), () => {})
      return undefined
    },
    write: async (folder, object, _isNew, leaveOut) => {
      const beganAt = now()
      const data = await contents.fill(take(object.size), object)
      leaveOut?.(now() - beganAt)
      await storeOf(folder).overwrite(object.name, data)
      spare.push(data)
    },
    read: async (folder, expected, _witness, leaveOut) => {
      const store = storeOf(folder)
      const read = await readInto(take(expected.size), store, expected.name, call)
      if (read === null) {
        // A proxy without a backend also answers 404. So a short listing must show that the storage is there, and a second read decides.
        await store.glance().catch((error) => (codeOf(error) === 'FORBIDDEN' ? null : Promise.reject(error)))
        return await store.read(expected.name)
      }
      const beganAt = now()
      const [data, isRight] = await contents.check(read, expected)
      leaveOut?.(now() - beganAt)
      if (!isRight) return data
      spare.push(data)
      return 'right'
    },
    list: async (folder, permit) => await listObjects(storeOf(folder), permit),
    remove: async (folder, names, permit) => {
      const store: HttpStore & Pick<Store, 'abortUploads'> = storeOf(folder)
      await removeObjects(store, names, permit)
      const removed = new Set(names)
      // Old versions and parts stay if the bucket or the credentials don't allow listing them.
      await store.removeHidden({ start: '', hasObject: (name) => removed.has(name) }).catch(() => {})
      await untilPermitted(permit)
      if (store.usesParts) await store.abortUploads?.({ start: '', hasObject: () => true }).catch(() => {})
    },
  }
}

/** Reads a whole object into `memory`, or into new memory if it is longer. Null if the object doesn't exist. */
async function readInto(
  memory: Buffer<ArrayBuffer>,
  store: HttpStore,
  name: string,
  call: Call,
): Promise<Buffer<ArrayBuffer> | null> {
  const ref = ObjectRef.named(name)
  let data = memory
  let length = 0
  const append: Verify = (_offset, piece) => {
    if (length + piece.length > data.length) data = Buffer.concat([data], 2 * (length + piece.length))
    length += piece.copy(data, length)
  }
  try {
    await store.get(ref, append, call)
  } catch (error) {
    // The error for a missing bucket has another cause.
    if (causeCodeOf(error) === 'NOT_FOUND') return null
    throw error
  }
  return data.subarray(0, length)
}

async function openFiles(options: PlaceOptions): Promise<Place> {
  const { bases, lanes, size, syncs, containment, regionOf, timeoutMs = 0 } = options
  const empty = bases.find((base) => parseUri(base).scheme === 'null')
  if (empty !== undefined) throw new IoError('BAD_URI', `${empty} stores nothing, so nothing can be checked there`)
  const settings = { containment, size, syncs, isDirect: bases.every((base) => parseUri(base).scheme === 'direct') }
  const threads = Array.from({ length: lanes }, () => new FileAccess(settings, Math.max(timeoutMs, SILENCE_MS)))
  const device = devicePath(bases[0] ?? '')
  const close = (): void => {
    for (const thread of threads)
      thread.close(device !== null && thread.pending === 0 ? thread.call('closeDevice') : undefined)
  }
  using opening = new DisposableStack()
  opening.defer(close)
  await Promise.all(threads.map((thread) => thread.started()))
  opening.move()

  const all = device === null ? threads : threads.map((one) => deviceAccess(one, `direct://${device}`, regionOf))
  return { isAtomic: false, lanes: all, isCached: () => threads.some(({ isCached }) => isCached), close }
}

/** Calls `action` with the run's folder through each endpoint in turn. Only throws if it fails for all of them. */
export async function onAnyEndpoint(
  { bases }: IntegrityWork,
  run: string,
  action: (folder: string) => Promise<void>,
): Promise<void> {
  const errors: unknown[] = []
  for (const base of bases) await action(base + folderOf(run)).catch((error) => errors.push(error))
  if (errors.length === bases.length) throw errors[0]
}

/** A device has no folders. Their names only say which run an object belongs to. */
function deviceAccess(thread: FileThread<FileCalls>, uri: string, regionOf: PlaceOptions['regionOf']): Access {
  const offsetOf = (folder: string, name: string): number => {
    const region = regionOf?.(runIn(folder), writerOf(name) ?? '')
    if (region === undefined) throw new IoError('BAD_URI', `${uri} is a raw device, but ${name} wasn't written to one`)
    return byteOffsetOf(region, name)
  }
  return {
    create: (_folder, former) => thread.call('findDevice', uri, former),
    write: async (folder, object, _isNew, leaveOut) => {
      const ownMs = await thread.call('writeDevice', uri, offsetOf(folder, object.name), object)
      leaveOut?.(ownMs)
    },
    read: async (folder, expected, witness, leaveOut) => {
      const checked = await thread.call('readDevice', uri, offsetOf(folder, expected.name), expected, witness?.disk)
      return returnedBy(checked, leaveOut)
    },
    list: async () => [],
    remove: async () => {},
  }
}

function returnedBy({ data, ownMs }: Checked, leaveOut: LeaveOut | undefined): Returned {
  leaveOut?.(ownMs)
  return data === null || data === 'right' ? data : Buffer.from(data.buffer, data.byteOffset, data.length)
}

const pathOf = (uri: string): string => parseUri(uri).path

class FileAccess extends FileThread<FileCalls> implements Access {
  isCached = false
  readonly #silenceMs: number

  constructor(settings: FileSettings, silenceMs: number) {
    super(import.meta.url, settings)
    this.#silenceMs = silenceMs
  }

  readonly create: Access['create'] = (folder, former) => this.call('create', pathOf(folder), former)
  readonly list: Access['list'] = (folder) => this.callWhileMoving(this.#silenceMs, 'list', pathOf(folder))
  readonly remove: Access['remove'] = (folder, ...args) =>
    this.callWhileMoving(this.#silenceMs, 'remove', pathOf(folder), ...args)

  async write(folder: string, object: Version, isNew: boolean, leaveOut?: LeaveOut): Promise<void> {
    const ownMs = await this.call('write', pathOf(folder), object, isNew)
    leaveOut?.(ownMs)
  }

  async read(folder: string, expected: Version, witness?: Witness, leaveOut?: LeaveOut): Promise<Returned> {
    const withPath = witness && { ...witness, folder: witness.folder && pathOf(witness.folder) }
    const checked = await this.call('read', pathOf(folder), expected, withPath)
    this.isCached ||= checked.isCached
    return returnedBy(checked, leaveOut)
  }
}
