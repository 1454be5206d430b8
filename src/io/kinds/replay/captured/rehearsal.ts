/**
 * Plays the calls of a captured log on a tree in memory. That gives each call what the log leaves open, such as the offset of an append, and
 * the names that it must keep its order on. A call that can't succeed in a new folder is found here, so a replay's errors are the storage's. Pure.
 */

import type { CapturedCall, How } from '../../../../work/kinds/replay/captured-rows.ts'
import { type Entry, isEmpty, Tree } from './tree.ts'

/** A call as the replay makes it. */
export interface Rehearsed extends Pick<CapturedCall, 'op' | 'to'> {
  /** For a call on an open file: the name that it has now. */
  readonly file: string
  /** The place of the open file among those of a copy; -1 for a call by name. */
  readonly place: number
  readonly offset: number
  readonly bytes: number
  readonly how: readonly How[]
  /** Whether it creates, empties, renames or removes its names. */
  readonly changesName: boolean
  /** Whether it makes its file longer. */
  readonly grows: boolean
}

type Changes = Partial<Rehearsed>

interface OpenFile {
  readonly entry: Entry
  readonly place: number
}

const MAKES = { mkdir: 'folder', symlink: 'link' } as const

/** Follows one log from its first call on. */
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
    let changes: Changes | null
    if (op === 'open') changes = this.#openFile(call)
    else changes = handle === undefined ? this.#byName(call) : this.#byHandle(call, handle)
    return changes && { op, file, to, place: -1, offset, bytes, how, changesName: false, grows: false, ...changes }
  }

  #openFile({ file = '', handle, thread, how = [] }: CapturedCall): Changes | null {
    const { tree } = this
    if (handle === undefined || this.#open.has(handle) || (file !== '' && !tree.folderAround(file))) return null

    const wantsFolder = how.includes('folder') || how.includes('unnamed')
    const found = how.includes('create') ? tree.find(file) : tree.expect(file, wantsFolder ? 'folder' : 'file')
    if (found?.kind === 'file' && wantsFolder && found.origin !== null && found.size === 0) found.kind = 'folder'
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
    return { place, how: waysToOpen(how, found, entry), changesName: found === undefined || isEmptied }
  }

  #byHandle({ op, thread, offset, bytes = 0, asked, how = [] }: CapturedCall, handle: number): Changes | null {
    const open = this.#open.get(handle)
    if (open === undefined) return null
    const { entry, place } = open
    const same = { file: entry.path, place }
    const isFile = entry.kind === 'file'

    switch (op) {
      case 'close':
        this.#open.delete(handle)
        this.#free.getOrInsert(thread, []).push(place)
        return same
      case 'read':
        if (bytes > 0) this.tree.expectSize(entry, (offset ?? 0) + bytes)
        return isFile ? { ...same, bytes: asked ?? bytes } : null
      case 'write':
      case 'allocate': {
        const start = offset ?? entry.size
        const grows = bytes > 0 && start + bytes > entry.size && !how.includes('keep-size')
        if (grows) this.tree.resize(entry, start + bytes)
        return isFile ? { ...same, offset: start, grows } : null
      }
      case 'truncate':
        this.tree.resize(entry, bytes)
        return isFile ? { ...same, changesName: true } : null
      case 'list':
        return entry.kind === 'folder' ? same : null
      default:
        return ['sync', 'lock', 'stat', 'chmod', 'chown', 'touch'].includes(op) ? same : null
    }
  }

  #byName({ op, file = '', to, bytes = 0, how = [] }: CapturedCall): Changes | null {
    const { tree } = this
    if (op === 'stat') return how.includes('may-fail') || tree.expect(file) === undefined ? { how: ['may-fail'] } : {}
    if (op === 'mkdir' || op === 'symlink') {
      if (tree.find(file) !== undefined || tree.folderAround(file) === undefined) return null
      tree.create(file, MAKES[op])
      return { changesName: true }
    }

    const entry = tree.expect(file, op === 'rmdir' ? 'folder' : 'file')
    if (entry === undefined) return null
    if (op === 'chmod') return entry.kind === 'link' ? null : {}
    if (op === 'chown' || op === 'touch') return {}
    if (file === '') return null

    const isPossible =
      op === 'rename' || op === 'link' ? this.#giveName(op, entry, file, to) : this.#take(op, entry, file, bytes)
    return isPossible ? { changesName: true } : null
  }

  /** Truncates or removes an entry. False if that isn't possible. */
  #take(op: CapturedCall['op'], entry: Entry, file: string, bytes: number): boolean {
    if (op === 'truncate' && entry.kind === 'file') {
      this.tree.resize(entry, bytes)
      return true
    }

    const isFolder = entry.kind === 'folder'
    if (op === 'rmdir' ? !isFolder || !isEmpty(entry) : op !== 'delete' || isFolder) return false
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
