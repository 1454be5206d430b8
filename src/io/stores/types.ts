/** What lanes expect from a storage backend. A store is one lane's view of one base URI. */

import type { Collection, ObjectPath } from '../../work/objects/collections.ts'
import type { Owned } from '../../work/objects/ownership.ts'
import type { OpOptions } from '../../work/types.ts'
import type { Expected } from '../contents/content.ts'

/** Compares the data of a get with what it should be; throws IoError CORRUPT. */
export interface Verify {
  (offset: number, data: Buffer): void
  /** Returns contents that begin with `start` at `offset`, and that would pass. Null if it knows none. */
  readonly expect?: (offset: number, start: Buffer) => Expected | null
}

/** For a get that may have to begin again with another version of its object. */
export interface Verifier {
  readonly verify: Verify
  /** Forgets what it has seen. */
  restart(): void
}

/** Finds the names of numbered objects. */
export interface Names {
  locate(number: number, into: ObjectPath): void
}

/**
 * Points to the object that an operation works on, by its number or by its name. The name is only built when somebody asks: reading through
 * an open file doesn't. One ObjectRef serves all operations of a lane.
 */
export class ObjectRef {
  /** Null for objects that the plan didn't prepare. */
  collection: Collection | null = null
  /** With `number`, identifies the object. Collections count from 0; listings from -1 down. */
  collectionIndex = 0
  /** -1 for an object known only by its name. */
  number = 0
  /** Bytes that the object must have; -1 if unknown. */
  size = -1
  #names: Names | null = null
  #dir = ''
  #name = ''
  #hasName = true

  /** Returns a ref to the object with this path below a store's base. */
  static named(path: string): ObjectRef {
    const ref = new ObjectRef()
    ref.name('', path)
    return ref
  }

  /** Points to an object of a collection. */
  point(collection: Collection, collectionIndex: number, number: number): void {
    this.collection = collection
    this.#pointTo(collection, collectionIndex, number)
  }

  /** Points to an object that listing number `listing` found. */
  pointToListed(names: Names, listing: number, number: number): void {
    this.collection = null
    this.#pointTo(names, -1 - listing, number)
  }

  #pointTo(names: Names, collectionIndex: number, number: number): void {
    this.#names = names
    this.collectionIndex = collectionIndex
    this.number = number
    this.#hasName = false
  }

  /** Points to any other object, by its name. */
  name(dir: string, name: string): void {
    this.collection = null
    this.number = -1
    this.#dir = dir
    this.#name = name
    this.#hasName = true
  }

  /** The same, by its path below the store's base. */
  path(path: string): void {
    const cut = path.lastIndexOf('/') + 1
    this.name(path.slice(0, cut), path.slice(cut))
  }

  copy(from: ObjectRef): void {
    this.collection = from.collection
    this.collectionIndex = from.collectionIndex
    this.number = from.number
    this.size = from.size
    this.#names = from.#names
    this.#dir = from.#dir
    this.#name = from.#name
    this.#hasName = from.#hasName
  }

  /** Relative to the store's base: '' or with a slash at its end. */
  get dir(): string {
    if (!this.#hasName) this.#locate()
    return this.#dir
  }

  get file(): string {
    if (!this.#hasName) this.#locate()
    return this.#name
  }

  #locate(): void {
    scratch.dir = ''
    this.#names?.locate(this.number, scratch)
    this.#dir = scratch.dir
    this.#name = scratch.name
    this.#hasName = true
  }
}

/** `Names.locate` writes into it, so that finding a name allocates no object. */
const scratch: ObjectPath = { dir: '', name: '' }

/** One thread's view of one base URI. */
export interface Store {
  /** URI of its folder, with a slash at the end. */
  readonly base: string
  /** The same for all stores that reach the same objects through different hosts. */
  readonly place?: string
  /** Whether folders exist by themselves, so that a cleanup removes them. */
  readonly hasFolders?: boolean
  abortUploads?(owned: Owned): Promise<void>
  /** Whether this process has begun a multipart upload in this plan that it could neither complete nor abort. */
  readonly hasOpenUploads?: boolean
  /** Puts and deletes an empty object of this name. True if the answers show that the bucket keeps no versions. */
  isUnversioned?(probe: string): Promise<boolean>
  /** Deletes what listings don't show: old versions, delete markers, uncommitted blocks and empty folders. */
  removeHidden?(owned: Owned): Promise<void>
  /** Removes the base's own folder and those above it, `levels` in all, if the service has folders and they are empty. */
  removeBase?(levels: number): Promise<void>
  /** Yields the paths below `dir` in batches, relative to the base. On object storage, `dir` may be any prefix. Links go to `links`. */
  walk(dir: string, links?: string[]): Iterable<readonly string[]> | AsyncIterable<readonly string[]>
  /** The object's URI, for messages. */
  describe(ref: ObjectRef): string
}

/** An operation as its requests see it. They note times in it, by `performance.now()`. */
export interface Call {
  readonly options: OpOptions | undefined
  /** When the last chunk of a large body was passed to the connection. */
  sentAt: number
  /** When the latest answer began. */
  firstByteAt: number
  /** Requests that failed and were sent again. */
  retries?: number
  readonly progress?: CallProgress | undefined
  /** It asks for an object that may well not exist. A status of 500 isn't repeated then, and throws `MayBeMissing`. */
  readonly mayBeMissing?: boolean
}

/** Returns the call of a request for an object that may well not exist. */
export function callIfExists(): Call {
  return { options: undefined, sentAt: 0, firstByteAt: 0, mayBeMissing: true }
}

/** Hears how far the requests of an operation are. */
export interface CallProgress {
  /** Contents were transferred. Negative: they will be sent again. */
  addBytes(bytes: number): void
  /** The operation has made progress: see work/progress.ts. */
  note(): void
}
