/** A storage in memory. It keeps names and sizes, and logs each request. */

import { allPlacesOf, type Case, type Op } from './case.ts'

/** A storage can't tell a `read` from a `get`. It logs a `delete` for each object of a batch. */
export type LoggedOp = Exclude<Op, 'read' | 'multi_delete'>

export function loggedOpOf(op: string): LoggedOp {
  if (op === 'read') return 'get'
  return op === 'multi_delete' ? 'delete' : (op as LoggedOp)
}

export interface Address {
  /** See `placesOf`. */
  readonly place: string
  /** Below the target. */
  readonly name: string
}

export interface StoredObject extends Address {
  readonly size: number
  /** The agent that has created it, if that is known. */
  readonly maker?: string | undefined
}

export interface Request extends Address {
  readonly op: LoggedOp
  readonly agent?: string | undefined
  /** The profile that has signed it. */
  readonly tenant?: string | undefined
  /** Of a put, or of a block. */
  readonly size?: number
  /** Of a block, if the log has it. */
  readonly offset?: number
  /** The name of the copy that a `copy` creates. */
  readonly copyName?: string
}

export interface LoggedRequest extends Request {
  /** The sequence of the iteration, from 1. */
  readonly iteration: number
  readonly existed: boolean
}

export const keyOf = ({ place, name }: Address): string => `${place}:${name}`

export function objectsBefore(given: Case): StoredObject[] {
  const objects = given.existing.flatMap(({ names, size }) => names.map((name) => ({ name, size })))
  return allPlacesOf(given).flatMap((place) => objects.map((object) => ({ ...object, place })))
}

export class MemoryStorage {
  readonly log: LoggedRequest[] = []
  /** By `keyOf`. */
  readonly objects: Map<string, StoredObject>
  /** The driver sets it when an iteration begins. */
  iteration = 0

  constructor(objects: readonly StoredObject[]) {
    this.objects = new Map(objects.map((object) => [keyOf(object), object]))
  }

  /** Returns the object as it was before. A rename changes nothing, because its stage gives the name back. */
  perform(request: Request): StoredObject | undefined {
    const { op, place, name, agent, size = 0, copyName } = request
    const found = this.objects.get(keyOf(request))
    this.log.push({ ...request, iteration: this.iteration, existed: found !== undefined })

    if (op === 'put' || op === 'mkdir') this.#store({ place, name, size, maker: agent })
    if (op === 'delete' || op === 'rmdir') this.objects.delete(keyOf(request))
    if (copyName !== undefined && found !== undefined) this.#store({ ...found, name: copyName, maker: agent })
    return found
  }

  /** Sorted by name. */
  list(place: string, prefix: string): StoredObject[] {
    const found = this.snapshot().filter((object) => object.place === place && object.name.startsWith(prefix))
    return found.sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  snapshot(): StoredObject[] {
    return [...this.objects.values()]
  }

  #store(object: StoredObject): void {
    this.objects.set(keyOf(object), object)
  }
}
