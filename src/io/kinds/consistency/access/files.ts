import { codeOf, IoError, messageOf } from '../../../../shared/io-errors.ts'
import { parseUri } from '../../../../shared/uri.ts'
import type { Endpoint } from '../../../../work/kinds/consistency/data.ts'
import { FileThread } from '../../../stores/file-thread.ts'
import { mountOf, optionsAboutLimits } from '../../../stores/mounts.ts'
import { within } from '../../../system/clock.ts'
import { bootId, hostName } from '../../../system/environment.ts'
import { type Access, type AccessOptions, Deadlines, type Lock, type LockKind, type Outcome } from './access.ts'
import type { FileCalls } from './file-worker.ts'

/** More threads start while all are busy. Each takes about 10 MB, and 0.2 s of CPU time to start. */
const THREADS_MIN = 2
const THREADS_MAX = 4
/** How long the storage may take to resolve the links in its path, ms. */
const RESOLVE_MS = 2000

type Thread = FileThread<FileCalls>

/**
 * Starts the threads that make a consistency stage's calls on one mount, and returns the access to the stage's folder. Throws IoError if
 * the folder isn't allowed, or for a null:// URI.
 */
export async function openFiles({ base, folder, timeoutMs, containment }: AccessOptions): Promise<Access> {
  const { scheme, path } = parseUri(base)
  if (scheme === 'null') throw new IoError('BAD_URI', `${base} stores nothing, so nothing can be checked there`)
  const root = path + folder
  const deadlines = new Deadlines(timeoutMs)
  const all: Thread[] = []
  const ready: Thread[] = []
  const start = async (): Promise<void> => {
    const thread: Thread = new FileThread(import.meta.url, containment)
    all.push(thread)
    await thread.started()
    ready.push(thread)
  }
  const leastBusy = (): Thread => {
    const best = ready.reduce((one, other) => (other.pending < one.pending ? other : one))
    // If it can't start, the others do its work.
    if (best.pending > 0 && all.length === ready.length && all.length < THREADS_MAX) start().catch(() => {})
    return best
  }
  const close = (): void => {
    deadlines.close()
    for (const thread of all.splice(0)) thread.close(thread.call('releaseAll'))
  }
  const lock = async (name: string, kind: LockKind, at: number): Promise<Outcome<Lock>> => {
    // Only the thread that has opened a file may use it.
    const thread = leastBusy()
    const outcome = await thread.call('lock', root, at, name, kind)
    if (outcome.is !== 'done') return outcome
    const write = () => deadlines.run(() => thread.call('writeLocked', root, outcome.value))
    const release = () => deadlines.run(() => thread.call('release', root, outcome.value))
    return { is: 'done', value: { write, release } }
  }

  using opening = new DisposableStack()
  opening.defer(close)
  await Promise.all(Array.from({ length: THREADS_MIN }, start))
  const endpoint = endpointOf(base, await resolved(leastBusy(), path))
  opening.move()

  return {
    endpoint,
    storage: 'files',
    makeFolder: (name) => deadlines.run(() => leastBusy().call('makeFolder', root, name)),
    create: (name, contents, at = 0) => deadlines.run(() => leastBusy().call('create', root, at, name, contents)),
    createFolder: (name, at = 0) => deadlines.run(() => leastBusy().call('createFolder', root, at, name)),
    write: (...args) => deadlines.run(() => leastBusy().call('write', root, ...args)),
    replace: (name, contents, at = 0) => deadlines.run(() => leastBusy().call('replace', root, at, name, contents)),
    swap: async () => ({ is: 'refused', reason: 'only object storage has this call' }),
    append: (name, records, at = 0) => deadlines.run(() => leastBusy().call('append', root, at, name, records)),
    read: (name, at = 0) => deadlines.run(() => leastBusy().call('read', root, at, name)),
    lock: (name, kind, at = 0) => deadlines.run(() => lock(name, kind, at), { onLate: (late) => void late.release() }),
    list: (name) => deadlines.run(() => leastBusy().call('list', root, name)),
    remove: (name) => deadlines.run(() => leastBusy().call('remove', root, name)),
    removeFolder: (name) => deadlines.run(() => leastBusy().call('removeFolder', root, name)),
    removeAll(except, permit) {
      const remove = () => leastBusy().callWhileMoving(timeoutMs, 'removeAll', root, [...except], permit)
      return deadlines.run(remove, { isLimited: false })
    },
    close,
  }
}

/** The path without links, or as it is if the storage doesn't answer. Each call checks again that its folder is allowed. */
function resolved(thread: Thread, path: string): Promise<string> {
  return within(RESOLVE_MS, thread.call('resolve', path)).catch((error) => {
    if (codeOf(error) === 'NOT_ALLOWED') throw new IoError('NOT_ALLOWED', messageOf(error))
    return path
  })
}

/** Containers and bind mounts share the kernel's boot ID and the number of the device, as they share caches and locks. */
function endpointOf(base: string, path: string): Endpoint {
  const host = hostName()
  const kernel = bootId() || host
  const mount = mountOf(path)
  const options = mount === null ? [] : optionsAboutLimits(mount)
  const endpoint = { base, host, through: `${kernel} ${mount?.number ?? ''}`, fileSystem: mount?.fileSystem ?? '' }
  return options.length === 0 ? endpoint : { ...endpoint, options }
}
