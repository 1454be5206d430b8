/** What programs see of a group. */

export interface GroupOptions {
  /** How many members must be there before the group meets for the first time. Give all of them the same number. */
  readonly size: number
  /** This member's name, which must differ from the others'. Default: host name and process ID. */
  readonly name?: string | undefined
  /** Members on other hosts, as HOST:PORT. One that answers is enough. Members on this host find each other without it. */
  readonly peers?: readonly string[] | undefined
  /** HOST:PORT at which other hosts can reach this member. Default: any free port. */
  readonly listen?: string | undefined
  /**
   * Content of a key file, the same for all members: needed between hosts or users. `paceline keygen FILE` makes one. Default: the key of
   * this user on this host.
   */
  readonly secret?: string | Uint8Array | undefined
  /** `majority` (default): the others continue without a lost member. `all_or_nothing`: they get an error. */
  readonly policy?: 'majority' | 'all_or_nothing' | undefined
  /** How long a meeting waits for late members once a majority is ready. Default: as long as they answer. */
  readonly timeoutMs?: number | undefined
  /** How long to wait until `size` members are there. Default: a minute. */
  readonly joinTimeoutMs?: number | undefined
  /** Leaves the group when it is aborted. What is waited for rejects with its reason. */
  readonly signal?: AbortSignal | undefined
}

export interface LostMember {
  readonly name: string
  /**
   * `left`: it called `leave`. `lost`: its process ended, or it didn't answer. `late`: it took longer than `timeoutMs`.
   * `out of step`: it met with another label.
   */
  readonly reason: 'left' | 'lost' | 'late' | 'out of step'
}

/** The result of a meeting: the same for all its members. */
export interface Meeting<T> {
  /** 1 for the first meeting of the group, then one more each time. */
  readonly number: number
  /** What each member brought, by name in the order of `members`. */
  readonly data: ReadonlyMap<string, T>
  /** Sorted names. */
  readonly members: readonly string[]
  /** The member that has decided this meeting. It may have been lost since. */
  readonly leader: string
  /** Those who weren't at the last meeting. */
  readonly joined: readonly string[]
  /** Those who were at the last meeting, and aren't at this one. */
  readonly lost: readonly LostMember[]
}

export interface Group {
  readonly name: string
  /**
   * Waits until all members meet, and gives each one the data of all. Data travels as JSON. Members that meet with different labels
   * get `OUT_OF_STEP`. Throws a GroupError.
   */
  meet<T = undefined>(data?: T, options?: { readonly label?: string | undefined }): Promise<Meeting<T>>
  /** Leaves the group; the others continue. Never throws. */
  leave(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}
