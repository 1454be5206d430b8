/** The captured folder: which paths are in it, and what it had before the program began. */

import { lstatSync, readdirSync, realpathSync } from 'node:fs'
import path from 'node:path'
import { decodeName, fsPath } from '../../../io/mod.ts'
import { orElse } from '../../../shared/io-errors.ts'
import type { CapturedRow } from '../../../work/kinds/replay/captured-rows.ts'

/** The real paths of this many other folders are remembered. */
const REAL_PATHS_MAX = 10_000

type Had = Extract<CapturedRow, { op: 'had' }>

/** A size, or the entries of a folder. */
type Found = number | Map<string, Found>

/** The log only gets the files that the program has used, and those of the folders that it has listed or moved. */
export class CapturedFolder {
  readonly #real: string
  readonly #before: Found
  readonly #told = new Set<string>([''])
  readonly #realPaths = new Map<string, string>()

  /** Reads all names and sizes below the folder. Throws if it isn't one. */
  constructor(folder: string) {
    this.#real = realpathSync(folder)
    this.#before = entriesOf(this.#real)
  }

  /** Returns the name below the folder of a path that has no links. Null if it is elsewhere. */
  nameOfReal(real: string): string | null {
    const top = this.#real === '/' ? '/' : `${this.#real}/`
    if (real === this.#real) return ''
    return real.startsWith(top) ? real.slice(top.length) : null
  }

  /** The same for any full path. */
  nameOf(full: string): string | null {
    const name = this.nameOfReal(full)
    if (name !== null) return name

    if (this.#realPaths.size >= REAL_PATHS_MAX) this.#realPaths.clear()
    const resolve = (folder: string): string => orElse(() => decodeName(realpathSync(fsPath(folder), 'buffer')), folder)
    return this.nameOfReal(
      path.join(this.#realPaths.getOrInsertComputed(path.dirname(full), resolve), path.basename(full)),
    )
  }

  /** Yields a row for this name if it existed before, and for `depth` levels below it. No name gets two. */
  *had(name: string, depth = 0): Generator<Had> {
    let found: Found | undefined = this.#before
    for (const part of name === '' ? [] : name.split('/'))
      found = typeof found === 'object' ? found.get(part) : undefined
    if (found === undefined) return

    if (!this.#told.has(name)) yield { op: 'had', file: name, ...(typeof found === 'number' && { bytes: found }) }
    this.#told.add(name)
    if (typeof found === 'number' || depth === 0) return
    for (const child of found.keys()) yield* this.had(name === '' ? child : `${name}/${child}`, depth - 1)
  }
}

/** A link counts as an empty file. What can't be read is left out. */
function entriesOf(folder: string): Map<string, Found> {
  const entries = new Map<string, Found>()
  for (const name of readdirSync(fsPath(folder), 'buffer').map((bytes) => decodeName(bytes))) {
    const full = path.join(folder, name)
    const stats = orElse(() => lstatSync(fsPath(full)), null)
    if (stats?.isDirectory())
      entries.set(
        name,
        orElse(() => entriesOf(full), new Map()),
      )
    else if (stats !== null) entries.set(name, stats.isFile() ? stats.size : 0)
  }
  return entries
}
