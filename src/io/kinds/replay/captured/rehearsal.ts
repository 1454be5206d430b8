/**
 * Plays the calls of a captured log on a tree in memory. That gives each call what the log leaves open, such as the offset of an append, and
 * the names that it must keep its order on. A call that can't succeed in a new folder is found here, so a replay's errors are the storage's. Pure.
 */

import type { CallName, CapturedCall, How } from '../../../../work/kinds/replay/captured-rows.ts'
import { type Entry, isEmpty, settled, Tree } from './tree.ts'

/** A call as the replay makes it. */
export interface Rehearsed extends Pick<CapturedCall, 'op' | 'to'> {
  /** For a call on an open file: the name that it has now. */
  readonly file: string
  /** The place of the open file among those of a copy; -1 for a call by name. */
  readonly place: number
  readonly offset: number
  readonly bytes: number
  readonly how: readonly How[]
  /** Whether it creates, renames or removes its names. */
  readonly changesName: boolean
  /** The file whose contents it uses. That may have several names, or none. */
  readonly contents?: Entry
  /** What it does to the size of that file: it makes it longer, or sets it. */
  readonly size?: 'grows' | 'set'
}

/** What the rehearsal has found out about a call. The methods return null instead if the call can't be repeated. */
type Derived = Partial<Rehearsed>

interface OpenFile {
  readonly entry: Entry
  readonly place: number
}

const MAKES = { mkdir: 'folder', symlink: 'link' } as const
/** The other calls work on any kind of entry. A delete or a link by name also works on a symbolic link. */
const NEEDS: Partial<Record<CallName, Entry['kind']>> = {
  read: 'file',
  write: 'file',
  allocate: 'file',
  truncate: 'file',
  delete: 'file',
  link: 'file',
  list: 'folder',
  rmdir: 'folder',
}

/** Follows one log. `tree.expect` takes an unknown name to have existed before it, and `settled` decides an entry's kind if that is open. */
export class Rehearsal {
  readonly tree = new Tree()
  /** The places for open files that a copy needs, and the most that are open at once. */
  places = 0
  mostOpen = 0
  readonly #open = new Map<number, OpenFile>()
  /** By thread: the places whose files it has closed. Taking those of another thread would make it wait for that one. */
  readonly #free = new Map<number, number[]>()

  /** Returns the call as the replay makes it. Null if it can't be repeated, because it depends on what another program has done. */
  play(call: CapturedCall): Rehearsed | null {
    const { op, file = '', to, handle, offset = 0, bytes = 0, how = [] } = call
    let derived: Derived | null
    if (op === 'open') derived = this.#openFile(call)
    else derived = handle === undefined ? this.#byName(call) : this.#byHandle(call, handle)
    return derived && { op, file, to, place: -1, offset, bytes, how, changesName: false, ...derived }
  }

  #openFile({ file = '', handle, thread, how = [] }: CapturedCall): Derived | null {
    const { tree } = this
    if (handle === undefined || this.#open.has(handle) || (file !== '' && !tree.folderAround(file))) return null

    const wantsFolder = how.includes('folder') || how.includes('unnamed')
    const kind = wantsFolder ? 'folder' : 'file'
    const found = how.includes('create') ? settled(tree.find(file), kind) : tree.expect(file, kind)
    if (wantsFolder && found?.kind !== 'folder') return null
    if (found?.kind === 'link' && !how.includes('path-only')) return null

    const isUnnamed = how.includes('unnamed')
    const entry = found === undefined || isUnnamed ? tree.create(file, 'file', !isUnnamed) : found
    const isEmptied = how.includes('truncate') && entry.kind === 'file'
    if (isEmptied) tree.resize(entry, 0)

    const place = this.#free.get(thread)?.pop() ?? this.places++
    this.#open.set(handle, { entry, place })
    this.mostOpen = Math.max(this.mostOpen, this.#open.size)
    entry.path = file
    const emptied = isEmptied ? ({ contents: entry, size: 'set' } as const) : {}
    return { place, how: waysToOpen(how, found, entry), changesName: found === undefined, ...emptied }
  }

  #byHandle({ op, thread, offset, bytes = 0, asked, how = [] }: CapturedCall, handle: number): Derived | null {
    const open = this.#open.get(handle)
    if (open === undefined) return null
    const { entry, place } = open
    const same = { file: entry.path, place, contents: entry }
    if (entry.kind !== (NEEDS[op] ?? entry.kind)) return null

    switch (op) {
      case 'close':
        this.#open.delete(handle)
        this.#free.getOrInsert(thread, []).push(place)
        return same
      case 'read':
        if (bytes > 0) this.tree.expectSize(entry, (offset ?? 0) + bytes)
        return { ...same, bytes: asked ?? bytes }
      case 'write':
      case 'allocate': {
        const start = offset ?? entry.size
        const grows = bytes > 0 && start + bytes > entry.size && !how.includes('keep-size')
        if (grows) this.tree.resize(entry, start + bytes)
        return { ...same, offset: start, ...(grows && { size: 'grows' }) }
      }
      case 'truncate':
        this.tree.resize(entry, bytes)
        return { ...same, size: 'set' }
      default:
        return ['list', 'sync', 'chmod', 'lock', 'stat', 'chown', 'touch'].includes(op) ? same : null
    }
  }

  #byName({ op, file = '', to, bytes = 0, how = [] }: CapturedCall): Derived | null {
    const { tree } = this
    if (op === 'stat') return how.includes('may-fail') || tree.expect(file) === undefined ? { how: ['may-fail'] } : {}
    if (op === 'mkdir' || op === 'symlink') {
      if (tree.find(file) !== undefined || tree.folderAround(file) === undefined) return null
      tree.create(file, MAKES[op])
      return { changesName: true }
    }

    const entry = tree.expect(file, NEEDS[op])
    if (entry === undefined) return null
    if (op === 'chmod') return entry.kind === 'link' ? null : {}
    if (op === 'chown' || op === 'touch') return {}
    if (op === 'truncate' && entry.kind === 'file') {
      tree.resize(entry, bytes)
      return { contents: entry, size: 'set' }
    }
    if (file === '') return null

    const isPossible =
      op === 'rename' || op === 'link' ? this.#giveName(op, entry, file, to) : this.#remove(op, entry, file)
    return isPossible ? { changesName: true } : null
  }

  /** Removes an entry. False if that isn't possible. */
  #remove(op: CapturedCall['op'], entry: Entry, file: string): boolean {
    const isFolder = entry.kind === 'folder'
    const isPossible = isFolder ? op === 'rmdir' && isEmpty(entry) : op === 'delete'
    if (!isPossible) return false
    this.tree.name(file, null)
    this.tree.release(entry)
    return true
  }

  /** Renames or links an entry. False if that isn't possible. */
  #giveName(op: 'rename' | 'link', entry: Entry, file: string, to = ''): boolean {
    const { tree } = this
    if (to === '' || to.startsWith(`${file}/`) || tree.folderAround(to) === undefined) return false

    const replaced = tree.find(to)
    // A rename between two names of one file leaves both.
    if (replaced === entry) return op === 'rename'
    // Only an entry of its own kind can be replaced.
    if (replaced !== undefined) {
      settled(entry, replaced.kind === 'folder' ? 'folder' : 'file')
      settled(replaced, entry.kind === 'folder' ? 'folder' : 'file')
    }
    const isFolder = entry.kind === 'folder'
    if (op === 'link' && (isFolder || replaced !== undefined)) return false
    if (replaced !== undefined && (isFolder !== (replaced.kind === 'folder') || !isEmpty(replaced))) return false

    if (replaced !== undefined) tree.release(replaced)
    if (op === 'rename') tree.name(file, null)
    tree.name(to, entry)
    return true
  }
}

/** Returns the words of an open that fit what the replay finds: `found` has that name, and `entry` is opened. */
function waysToOpen(how: readonly How[], found: Entry | undefined, entry: Entry): readonly How[] {
  if (entry.kind === 'folder') return how.filter((word) => ['read', 'folder', 'path-only'].includes(word))
  if (found === undefined) return [...how.filter((word) => word !== 'path-only'), 'create']
  return found === entry ? how.filter((word) => word !== 'new') : how
}
