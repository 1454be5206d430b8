/** The files and folders of a captured program, as its calls change them. Paths are below the captured folder, which is ''. Pure. */

import type { Space } from '../../../../work/safeguards.ts'

export interface Entry {
  /** A stat or a rename doesn't say what it has found. If no later call does, the replay makes a file. */
  kind: 'file' | 'folder' | 'link' | 'unknown'
  size: number
  /** Its path before the program began. Null if the program has made it. */
  readonly origin: string | null
  /** Its size then. Reads may show that, until the program resizes it. */
  firstSize: number
  isResized: boolean
  /** Of a folder. Null stands for a name that the program has removed. */
  readonly children: Map<string, Entry | null>
  /** The name by which it was last reached. */
  path: string
}

/** Follows what exists, what must have existed before, and how much space that takes. */
export class Tree {
  /** What the program has found. */
  readonly originals: Entry[] = []
  readonly #root = newEntry('folder', '', '')
  /** What the program has added so far, and at most. */
  readonly #added = { bytes: 0, inodes: 0 }
  readonly #mostAdded = { bytes: 0, inodes: 0 }

  /** Returns what has this path now. Undefined if the log has shown nothing there. */
  find(path: string): Entry | undefined {
    if (path === '') return this.#root
    return this.find(parentOf(path))?.children.get(nameOf(path)) ?? undefined
  }

  /**
   * Returns what has this path now, for a call that has found something there. If the log hasn't shown it yet, it must have existed before.
   * Undefined if it can't have, because the program has removed that name or made its folder: then another program has made it.
   */
  expect(path: string, kind: Entry['kind'] = 'unknown'): Entry | undefined {
    if (path === '') return this.#root
    const parent = this.folderAround(path)
    const name = nameOf(path)
    if (parent?.origin == null || parent.children.has(name)) return settled(parent?.children.get(name), kind)

    const entry = newEntry(kind, path, parent.origin === '' ? name : `${parent.origin}/${name}`)
    parent.children.set(name, entry)
    this.originals.push(entry)
    return entry
  }

  /** Returns the folder that has this path, as `expect` does. */
  folderAround(path: string): Entry | undefined {
    const folder = this.expect(parentOf(path), 'folder')
    return folder?.kind === 'folder' ? folder : undefined
  }

  /** Makes an entry. One without a name of its own, such as a temporary file, isn't `named`. */
  create(path: string, kind: Entry['kind'], isNamed = true): Entry {
    const entry = newEntry(kind, path, null)
    if (isNamed) this.name(path, entry)
    this.#add(0, 1)
    return entry
  }

  /** Gives an entry this path, in place of what had it. Null removes the name. */
  name(path: string, entry: Entry | null): void {
    this.folderAround(path)?.children.set(nameOf(path), entry)
    if (entry !== null) entry.path = path
  }

  /** Counts the space of an entry as free. */
  release({ size }: Entry): void {
    this.#add(-size, -1)
  }

  resize(entry: Entry, size: number): void {
    this.#add(size - entry.size, 0)
    entry.size = size
    entry.isResized = true
  }

  /** Notes that a file has at least this size. If the program hasn't changed it, it had that size before. */
  expectSize(entry: Entry, size: number): void {
    if (entry.origin === null || entry.isResized || size <= entry.size) return
    entry.firstSize = size
    entry.size = size
  }

  #add(bytes: number, inodes: number): void {
    this.#added.bytes += bytes
    this.#added.inodes += inodes
    this.#mostAdded.bytes = Math.max(this.#mostAdded.bytes, this.#added.bytes)
    this.#mostAdded.inodes = Math.max(this.#mostAdded.inodes, this.#added.inodes)
  }

  get peak(): Space {
    const bytes = this.originals.reduce((sum, { firstSize }) => sum + firstSize, 0)
    return { bytes: bytes + this.#mostAdded.bytes, inodes: this.originals.length + this.#mostAdded.inodes }
  }

  /** Yields the path and the size of each file that exists now. */
  *files(folder = this.#root, start = ''): Generator<[string, number]> {
    for (const [name, entry] of folder.children) {
      if (entry?.kind === 'folder') yield* this.files(entry, `${start}${name}/`)
      else if (entry !== null && entry.kind !== 'link') yield [start + name, entry.size]
    }
  }
}

/** Returns the entry. If its kind was unknown, it now has this one. */
export function settled(entry: Entry | null | undefined, kind: Entry['kind']): Entry | undefined {
  if (entry?.kind === 'unknown') entry.kind = kind
  return entry ?? undefined
}

/** Tells whether a folder has no entries now. */
export function isEmpty({ children }: Entry): boolean {
  return children.values().every((entry) => entry === null)
}

/** Returns the path of the folder that has this one. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')))
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

function newEntry(kind: Entry['kind'], path: string, origin: string | null): Entry {
  return { kind, size: 0, origin, firstSize: 0, isResized: false, children: new Map(), path }
}
