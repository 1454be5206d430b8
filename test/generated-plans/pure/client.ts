/** One agent's client of the storage in memory. It counts what succeeds, and gives listings the stores that they need. */

import type { Reader } from '../../../src/io/engine/listings/listing.ts'
import { FileStore } from '../../../src/io/stores/file.ts'
import type { ObjectRef } from '../../../src/io/stores/types.ts'
import { type Case, GATEWAYS, isBucket, MKDIR_FOLDER, placesOf } from '../case.ts'
import { belowTarget } from '../names.ts'
import type { AgentCounts } from '../oracle/evidence.ts'
import { type Address, keyOf, loggedOpOf, type MemoryStorage, type Request, type StoredObject } from '../storage.ts'

export class Client {
  readonly agent: string
  readonly errors: string[] = []
  readonly #counts = new Map<string, number>()
  readonly #given: Case
  readonly #storage: MemoryStorage
  #requestsLeft: number

  /** After `requests`, the agent is lost, and changes nothing any more. */
  constructor(agent: string, given: Case, storage: MemoryStorage, requests: number) {
    this.agent = agent
    this.#given = given
    this.#storage = storage
    this.#requestsLeft = requests
  }

  get report(): AgentCounts {
    return { agent: this.agent, errors: this.errors, ops: [...this.#counts].map(([op, count]) => ({ op, count })) }
  }

  countOf(op: string): number {
    return this.#counts.get(op) ?? 0
  }

  #addressOf(uri: string): Address {
    const places = placesOf(this.#given.site, this.agent)
    return { place: places.at(uri.includes(`${GATEWAYS[1]}`) ? -1 : 0) ?? '', name: belowTarget(uri) }
  }

  find(uri: string): StoredObject | undefined {
    return this.#storage.objects.get(keyOf(this.#addressOf(uri)))
  }

  /** Their names are below the folder. */
  list(folder: string): StoredObject[] {
    const { place, name: start } = this.#addressOf(folder)
    return this.#storage.list(place, start).map((one) => ({ ...one, name: one.name.slice(start.length) }))
  }

  /** Like S3, a bucket answers the delete of a missing object with a success. */
  perform(op: string, uri: string, more: Partial<Request> = {}): void {
    if (this.#requestsLeft-- <= 0) return

    const found = this.#storage.perform({ ...this.#addressOf(uri), op: loggedOpOf(op), agent: this.agent, ...more })
    const hasSucceeded = op !== 'delete' || found !== undefined || isBucket(this.#given.site)
    if (hasSucceeded) this.#counts.set(op, this.countOf(op) + 1)
  }

  get reader(): Reader {
    return { open: (folder) => this.#open(folder), beat() {}, blockUntilLeased() {}, count() {}, [Symbol.dispose]() {} }
  }

  #open(folder: string) {
    const all = this.list(folder)
    const hasFolders = belowTarget(folder) === MKDIR_FOLDER
    const sizeOf = ({ dir, file }: ObjectRef) => this.find(folder + dir + file)?.size

    return Object.assign(Object.create(isBucket(this.#given.site) ? null : FileStore.prototype), {
      sizeOf,
      findSize: sizeOf,
      foldersCalled: (start: string) => all.filter(({ name }) => name.startsWith(start)).map(({ name }) => `${name}/`),
      *entries({ start }: { start: string }) {
        const page = all.filter(({ name }) => name.startsWith(start))
        yield { names: page.map(({ name }) => name), sizes: page.map(({ size }) => size) }
      },
      *walk(_dir: string, _links: string[], { enters }: { enters(dir: string): boolean }) {
        const paths = all.map(({ name }) => (hasFolders ? `${name}/` : name))
        const closed = [...new Set(paths.flatMap(foldersAbove))].filter((dir) => !enters(dir))
        // A folder has its names in no order.
        yield paths.filter((path) => !hasFolders && !closed.some((dir) => path.startsWith(dir))).reverse()
      },
    })
  }
}

function foldersAbove(path: string): string[] {
  return [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1))
}
