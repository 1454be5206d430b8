/** Counts what a listing shows of the puts of scripts: see engine/scripts. Their names aren't numbered, but their logs have them. */

import type { Address } from '../../../work/inventory/acknowledged.ts'
import { OPS } from '../../../work/operations.ts'
import { timesOf } from '../../lanes/counters/script-times.ts'
import type { ScriptPuts } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'

const PUT = OPS.indexOf('put')
/** What follows the tag of the agent in a `laneTag`. */
const REST_OF_TAG = /^\d+_\d+_(r\d+_)?\d+_/

/** The threads that share its `memory` may each list a part. */
export class ScriptCall {
  /** For each script: how many of its names were listed. */
  readonly memory: Int32Array
  readonly #scripts: readonly ScriptPuts[]
  readonly #agentTag: string
  readonly #positions: ReadonlyMap<string, number>

  /** `memory`: that of another call of the same scripts. Default: a new one. */
  constructor(scripts: readonly ScriptPuts[], agentTag: string, memory?: Int32Array) {
    this.memory = memory ?? new Int32Array(new SharedArrayBuffer(4 * scripts.length))
    this.#scripts = scripts
    this.#agentTag = agentTag
    this.#positions = new Map(scripts.map(({ tag }, at) => [tag, at]))
  }

  /** Notes that a listing has this path. */
  note(path: string): void {
    if (this.#scripts.length === 0) return

    const [, rest = ''] = path.split(this.#agentTag)
    const position = this.#positions.get(this.#agentTag + REST_OF_TAG.exec(rest)?.[0])
    if (position !== undefined) Atomics.add(this.memory, position, 1)
  }

  /**
   * Returns how many successful puts the listings have lacked, and all objects of the scripts of which some weren't listed. Call it after
   * all listings have ended.
   */
  unlisted(): { readonly count: number; readonly addresses: Address[] } {
    let count = 0
    const addresses: Address[] = []
    for (const [at, script] of this.#scripts.entries()) {
      const { tried, succeeded } = objectsOf(script)
      const listed = this.memory[at] ?? 0
      if (!script.mayBeDeleted) count += Math.max(0, succeeded.size - listed)
      if (listed < tried.size) for (const address of addressesOf(script, tried)) addresses.push(address)
    }
    return { count, addresses }
  }
}

/** Yields the objects of a script's successful puts. */
export function acknowledgedIn(script: ScriptPuts): Generator<Address> {
  return addressesOf(script, objectsOf(script).succeeded)
}

function* addressesOf({ log: { names: listing } }: ScriptPuts, numbers: Iterable<number>): Generator<Address> {
  const names = new ListedNames(listing)
  for (const number of numbers) yield { folder: listing.bases[names.baseOf(number)] ?? '', path: names.pathOf(number) }
}

/** Returns the numbers of the names that a script has put, or was to. It may put one several times. */
function objectsOf({ log, times: memory }: ScriptPuts): Record<'tried' | 'succeeded', Set<number>> {
  const ops = new Uint8Array(log.ops)
  const times = timesOf(memory)
  const objects = { tried: new Set<number>(), succeeded: new Set<number>() }
  for (const [position, name] of new Uint32Array(log.nameOf).entries()) {
    if (ops[position] !== PUT) continue
    objects.tried.add(name)
    if (times(position)?.isAnswered === true) objects.succeeded.add(name)
  }
  return objects
}
