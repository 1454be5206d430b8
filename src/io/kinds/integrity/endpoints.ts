/** Lets the endpoints of a load take turns. Pure. */

/** After a failed write, an endpoint gets no writes for this long, ms. The time doubles with each further failure. */
const REST_MS_MIN = 100
const REST_MS_MAX = 10_000

interface Endpoint {
  readonly folder: string
  hasAnswered: boolean
  hasWritten: boolean
  restMs: number
  restsUntil: number
}

/** Chooses the endpoint for each read and write of an integrity load, in round-robin order, and tracks which endpoints fail. */
export class Endpoints {
  readonly #all: readonly Endpoint[]
  #reads: number
  #writes: number

  /** `folders`: the run's folder through each endpoint. `first`: the index at which the turns begin. */
  constructor(folders: readonly string[], first: number) {
    this.#all = folders.map((folder) => ({ folder, hasAnswered: false, hasWritten: false, restMs: 0, restsUntil: 0 }))
    this.#reads = first
    this.#writes = first
  }

  /** Returns the folders of all endpoints, beginning with the one whose turn it is. */
  forRead(): string[] {
    return this.#from(this.#reads++).map(({ folder }) => folder)
  }

  /**
   * Returns the folder for the next write, and skips endpoints that have just failed one. Each failed write costs an exception in the
   * ledger, so an endpoint that refuses writes gets few while another takes them.
   */
  forWrite(now: number): string {
    const all = this.#from(this.#writes++)
    return (all.find(({ restsUntil }) => restsUntil <= now) ?? all[0])?.folder ?? ''
  }

  /** Returns the folder of the endpoint that follows this one. */
  after(folder: string): string {
    return this.#from(this.#all.findIndex((one) => one.folder === folder) + 1)[0]?.folder ?? folder
  }

  noteAnswer(folder: string): void {
    for (const one of this.#all) if (one.folder === folder) one.hasAnswered = true
  }

  noteWrite(folder: string, isAcknowledged: boolean, now: number): void {
    const one = this.#all.find((endpoint) => endpoint.folder === folder)
    if (one === undefined) return
    one.hasAnswered ||= isAcknowledged
    one.hasWritten ||= isAcknowledged
    one.restMs = isAcknowledged ? 0 : Math.min(REST_MS_MAX, Math.max(REST_MS_MIN, 2 * one.restMs))
    one.restsUntil = now + one.restMs
  }

  /** Indexes of the endpoints that never answered, if another one did. */
  dead(): number[] {
    const dead = this.#all.flatMap(({ hasAnswered }, index) => (hasAnswered ? [] : index))
    return dead.length < this.#all.length ? dead : []
  }

  /** Indexes of the endpoints that answered reads, and failed all their writes while another one took some. */
  readOnly(): number[] {
    if (!this.#all.some(({ hasWritten }) => hasWritten)) return []
    return this.#all.flatMap(({ hasAnswered, hasWritten, restMs }, index) =>
      hasAnswered && !hasWritten && restMs > 0 ? index : [],
    )
  }

  #from(ticket: number): Endpoint[] {
    const at = ticket % this.#all.length
    return [...this.#all.slice(at), ...this.#all.slice(0, at)]
  }
}
