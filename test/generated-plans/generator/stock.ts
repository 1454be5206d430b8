/** The forecast's bounds on the objects of agents that share them. */

import type { Entry, Existing } from '../case.ts'
import { matcherOf, topFolderOf } from '../names.ts'

/** `possible`: stands for puts that may or may not have happened. */
type Origin = Existing['kind'] | 'put' | 'possible'

export class Stock {
  readonly agents: readonly string[]
  /** The files that sequential or interleaved writes may have reached. */
  readonly written = new Set<string>()
  readonly #origins = new Map<string, Origin>()
  /** Each says that up to `count` of its names may be missing. */
  readonly #gaps: { readonly names: Set<string>; readonly count: number }[] = []
  #puts = 0

  constructor(agents: readonly string[]) {
    this.agents = agents
  }

  add(names: readonly string[], origin: Origin): void {
    for (const name of names) {
      this.#origins.set(name, origin)
      for (const gap of this.#gaps) gap.names.delete(name)
    }
  }

  /** The entry has created at least `count` objects. */
  addNew({ op, path }: Entry, count: number): void {
    const prefix = op === 'put' && path.endsWith('*') ? path.slice(path.lastIndexOf('/') + 1, -1) : ''
    const start = topFolderOf(path) + prefix
    const newName = (): string => `${start}obj_${this.#puts++}`

    this.add(Array.from({ length: count }, newName), 'put')
    this.add([newName()], 'possible')
  }

  remove(names: readonly string[]): void {
    for (const name of names) {
      this.#origins.delete(name)
      this.written.delete(name)
    }
  }

  mayLack(names: readonly string[], count: number): void {
    this.#gaps.push({ names: new Set(names), count })
  }

  /** The names that match the path, and have one of these origins. */
  find(path: string, ...origins: readonly Origin[]): string[] {
    const folder = topFolderOf(path)
    const matches = matcherOf(path)
    const found: string[] = []
    for (const [name, origin] of this.#origins) {
      if (origins.includes(origin) && name.startsWith(folder) && matches(name)) found.push(name)
    }
    return found
  }

  /** What a cleanup deletes. */
  ownNames(): string[] {
    return [...this.#origins].filter(([, origin]) => origin !== 'listed' && origin !== 'foreign').map(([name]) => name)
  }

  /** A path that matches prepared objects means only those. */
  meantBy(path: string): string[] {
    const prepared = this.find(path, 'prepared')
    return prepared.length > 0 ? prepared : this.find(path, 'put', 'possible', 'listed', 'foreign')
  }

  /** How many objects the path surely has. */
  leastIn(path: string): number {
    const names = this.meantBy(path).filter((name) => this.#origins.get(name) !== 'possible')
    const missing = this.#gaps.map((gap) => Math.min(gap.count, names.filter((name) => gap.names.has(name)).length))
    return missing.reduce((left, count) => left - count, names.length)
  }
}
