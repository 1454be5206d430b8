/** The lanes with which a line prepares, fills and cleans up: as many as it measures with, so that it doesn't wait for them. Pure. */

import { LANES_MAX } from '../../../work/limits.ts'
import { meanBytes } from '../../../work/objects/amounts.ts'
import type { Keys } from '../own-plan.ts'
import { concurrenciesOf, type LoadLine, type Site, sizeSet, USUAL_DEPTH } from './line.ts'

const MIB = 2 ** 20
const BYTES_IN_FLIGHT_MAX = 256 * MIB
/** A lane writes a file in calls of this size. */
const CALL_BYTES = MIB
/** Of each device. One job can't make the contents for a fast drive. */
const FILL_JOBS = 4

/**
 * Chooses the concurrency of a line's unmeasured stages: prepares, fills and the cleanup. It follows the line's highest concurrency, within
 * limits on lanes and on bytes in flight.
 */
export class SetupLanes {
  readonly #site: Site
  /** For all targets together. */
  readonly #highest: number

  /** `line`: with all its lists. */
  constructor(line: LoadLine, site: Site) {
    this.#site = site
    this.#highest = Math.max(...(concurrenciesOf(line) ?? [USUAL_DEPTH])) * site.places.length
  }

  /**
   * Returns the `concurrency` key of a prepare, or no key if the default is enough. `count`: the objects in each target. `line` has their
   * sizes.
   */
  ofPrepare(count: number, line: LoadLine): Keys {
    const size = sizeSet(line)
    const bytes = Math.max(1, ...(size === undefined ? (line.size ?? []) : [meanBytes({ size })]))
    const inFlight = this.#site.kind === 'objects' ? bytes : Math.min(bytes, CALL_BYTES)

    const requests = count * (line.size?.length ?? 1) * this.#site.places.length * Math.ceil(bytes / inFlight)
    return this.#upTo(Math.min(requests, Math.floor(BYTES_IN_FLIGHT_MAX / inFlight)))
  }

  /**
   * Returns the `concurrency` key of the cleanup, or no key if the default is enough. `objects`: in each target; infinite if their number
   * is unknown.
   */
  ofCleanup(objects: number): Keys {
    return this.#upTo(objects * this.#site.places.length)
  }

  /** Returns the `concurrency` key, for each target, of a stage that creates folders. */
  ofFolders(): Keys {
    const targets = this.#site.places.length
    return { concurrency: Math.max(USUAL_DEPTH, Math.floor(Math.min(this.#highest, LANES_MAX) / targets)) }
  }

  /** Returns the `jobs` and `concurrency` keys, for each device, of a stage that fills devices. */
  ofFill(blockBytes: number): Keys {
    const inAll = Math.min(this.#highest, LANES_MAX, BYTES_IN_FLIGHT_MAX / blockBytes)
    return { jobs: FILL_JOBS, concurrency: Math.max(FILL_JOBS, Math.floor(inAll / this.#site.places.length)) }
  }

  /** Nothing if that isn't above the default of plans. */
  #upTo(most: number): Keys {
    const lanes = Math.min(this.#highest, most, this.#site.kind === 'objects' ? most : LANES_MAX)
    return lanes > USUAL_DEPTH ? { concurrency: lanes } : {}
  }
}
