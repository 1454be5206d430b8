/**
 * Matches names against patterns piece by piece. A state stands for all that the text so far may mean, so names whose starts lead to the
 * same state need only be followed once. States are built when they are first reached. Pure.
 */

/**
 * `char` and `one` match one character, `star` any number, `name` any number without a slash, and `folders` nothing or, with `within`,
 * everything up to a slash. `end` follows the last step of a pattern.
 */
export type Step =
  | { readonly kind: 'char'; readonly code: number }
  | { readonly kind: 'one' | 'star' | 'name' | 'folders' | 'within' | 'end' }

export interface State {
  readonly id: number
  /** Positions of the steps that may take the next character. Without any, no name that starts like this matches. */
  readonly active: readonly number[]
  readonly isMatch: boolean
  /** By the code of the next character, as far as they are known. */
  readonly next: (State | undefined)[]
}

const SLASH = 0x2f
/** A pattern such as `*a????????????????????` has a million states. Beyond this many, they are forgotten and built again. */
const STATES_MAX = 10_000

/** Returns the steps of a pattern that matches exactly this text. */
export function literalSteps(text: string): Step[] {
  return text.split('').map((char) => ({ kind: 'char', code: char.charCodeAt(0) }))
}

/** Matches names against glob patterns, piece by piece, so that a common start of many names is only followed once. */
export class Automaton {
  readonly start: State
  readonly #steps: readonly Step[]
  readonly #states = new Map<string, State>()
  #nextId = 0

  /** A name matches if it matches any of the patterns. */
  constructor(patterns: readonly (readonly Step[])[]) {
    this.#steps = patterns.flatMap((steps): Step[] => [...steps, { kind: 'end' }])

    const active = new Set<number>()
    let at = 0
    for (const { length } of patterns) {
      this.#enter(active, at)
      at += length + 1
    }
    this.start = this.#stateOf(active)
  }

  test(name: string): boolean {
    return this.after(this.start, name).isMatch
  }

  /** Whether a name with this start can match. */
  allowsStart(text: string): boolean {
    return this.after(this.start, text).active.length > 0
  }

  /** Returns the state that `text` leads to from the state `from`. */
  after(from: State, text: string): State {
    let state = from
    for (let at = 0; at < text.length; at++) {
      const code = text.charCodeAt(at)
      state = state.next[code] ?? this.#follow(state, code)
    }
    return state
  }

  /** The state that matches whatever one of these does. */
  anyOf(states: readonly State[]): State {
    return this.#stateOf(new Set(states.flatMap(({ active }) => active)))
  }

  #follow(state: State, code: number): State {
    const active = new Set<number>()
    for (const at of state.active) this.#take(active, at, code)

    const next = this.#stateOf(active)
    state.next[code] = next
    return next
  }

  #take(next: Set<number>, at: number, code: number): void {
    const step = this.#steps[at] as Step
    if (step.kind === 'star' || step.kind === 'within') this.#enter(next, at)
    if (step.kind === 'name' && code !== SLASH) this.#enter(next, at)
    if (step.kind === 'char' && code === step.code) this.#enter(next, at + 1)
    if (step.kind === 'one' && code !== SLASH) this.#enter(next, at + 1)
    if (step.kind === 'within' && code === SLASH) this.#enter(next, at + 1)
  }

  /** Activates a step, and the following ones that need no character. */
  #enter(active: Set<number>, at: number): void {
    if (active.has(at)) return
    active.add(at)

    const kind = this.#steps[at]?.kind
    if (kind === 'star' || kind === 'name' || kind === 'folders') this.#enter(active, at + 1)
    if (kind === 'folders') this.#enter(active, at + 2)
  }

  #stateOf(steps: ReadonlySet<number>): State {
    const active = [...steps].sort((a, b) => a - b)
    const key = active.join()
    const known = this.#states.get(key)
    if (known !== undefined) return known

    if (this.#states.size === STATES_MAX) {
      for (const { next } of [this.start, ...this.#states.values()]) next.length = 0
      this.#states.clear()
    }

    const isMatch = active.some((at) => this.#steps[at]?.kind === 'end')
    const state = { id: this.#nextId++, active, isMatch, next: [] }
    this.#states.set(key, state)
    return state
  }
}
