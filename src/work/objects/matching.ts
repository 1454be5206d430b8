/**
 * Finds the objects of a collection that patterns match, exactly and without building their names. Pure.
 *
 * A path is some folders and a name with a number. Folders that lead the automaton to the same state are treated as one stretch, and
 * pages of numbers whose first digits do so have the same matches. With `d1_3/*7.dat`, a tree has three stretches (before, in and after
 * `d1_3`), and all pages in the second one are equal.
 *
 * Paths are compared without the agent's own folder, on any endpoint. Files of a tree and sharded objects also match as if they were
 * directly in their base folder.
 */

import type { Automaton, State } from './automaton.ts'
import type { Collection, NameLayout } from './collections.ts'
import { stateIn } from './glob.ts'
import {
  allBelow,
  copyBits,
  EMPTY_PAGE,
  FULL_PAGE,
  fromPages,
  NO_NUMBERS,
  newPage,
  PAGE_NUMBERS,
  type Page,
  remembered,
  type Selection,
} from './selection.ts'

const DIGITS = [...'0123456789']
const PAGE_DIGITS = Math.log10(PAGE_NUMBERS)

/** `matchesAny` gives up after this many folders and pages, which take a few ms. */
const QUICK_STEPS = 20_000

/** Returns the numbers of a collection's objects whose whole URIs `paths` matches. At worst, the time grows with the number of folders. */
export function matchCollection(collection: Collection, paths: Automaton): Selection {
  const matching = new Matching(collection, paths)
  if (matching.isElsewhere()) return NO_NUMBERS
  if (matching.isWhole()) return allBelow(collection.count)
  return fromPages(collection.count, (index) => matching.pageAt(index))
}

/**
 * Tells whether `paths` matches any object of a collection. It is quick for any number of objects, and returns null if only
 * `matchCollection` can tell.
 */
export function matchesAny(collection: Collection, paths: Automaton): boolean | null {
  const matching = new Matching(collection, paths)
  if (matching.isElsewhere()) return false
  if (matching.isWhole()) return true

  const { width, depth } = collection.layout
  if (width * depth > QUICK_STEPS) return null

  for (let index = 0; index * PAGE_NUMBERS < collection.count; index++) {
    if (matching.steps > QUICK_STEPS) return null
    const page = matching.pageAt(index)
    if (page !== EMPTY_PAGE && page.some((word) => word !== 0)) return true
  }
  return false
}

/** The objects from `first` to before `end` are in folders that lead to this state. */
type Visit = (state: State, first: number, end: number) => void

class Matching {
  /** A measure of the work so far. */
  steps = 0
  readonly #paths: Automaton
  readonly #count: number
  readonly #layout: NameLayout
  /** The state after the collection's base folders. */
  readonly #base: State
  #folderNames: readonly string[] | undefined
  readonly #subfolders = new Map<number, readonly State[]>()
  readonly #commonStates = new Map<number, State | null>()
  readonly #nameStarts = new Map<State, State>()
  readonly #verdicts = new Map<number, boolean | null>()
  readonly #pages = new Map<State, Page>()

  constructor({ count, layout, logicalBases }: Collection, paths: Automaton) {
    this.#paths = paths
    this.#count = count
    this.#layout = layout
    this.#base = stateIn(paths, logicalBases)
  }

  isElsewhere(): boolean {
    return this.#base.active.length === 0
  }

  /** True if each name matches, whatever its folder and its digits are. False proves nothing. */
  isWhole(): boolean {
    for (let digits = String(this.#count - 1).length; digits > 0; digits--) {
      if (this.#verdict(this.#beforeDigits(this.#base, digits), digits) !== true) return false
    }
    return true
  }

  pageAt(index: number): Page {
    const low = index * PAGE_NUMBERS
    const known = new Map<State, Page>()
    let page = EMPTY_PAGE

    this.#visitFolders(low, Math.min(this.#count, low + PAGE_NUMBERS), (state, first, end) => {
      this.steps++
      const names = known.get(state) ?? remembered(known, state, () => this.#namesAfter(state, index))
      if (names === EMPTY_PAGE) return
      if (end - first === PAGE_NUMBERS) {
        page = names
        return
      }
      if (page === EMPTY_PAGE) page = newPage()
      copyBits(names, page, first - low, end - low)
    })
    return page
  }

  /** Visits the objects from `low` to before `end`. */
  #visitFolders(low: number, end: number, visit: Visit): void {
    const { width, depth, topLevel, perFolder, folders } = this.#layout

    // A folder on `level`. Its `size` objects from `first` on are `below` levels further down.
    const descend = (state: State, level: number, below: number, first: number, size: number): void => {
      const common = this.#commonState(state, level, below)
      if (common !== null) {
        visit(common, Math.max(low, first), Math.min(end, first + size))
        return
      }

      const subfolders = this.#subfoldersOf(state, level)
      const each = size / width
      for (let at = Math.max(0, Math.floor((low - first) / each)); at < width && first + at * each < end; at++) {
        descend(subfolders[at] as State, level + 1, below - 1, first + at * each, each)
      }
    }

    const common = topLevel < depth ? null : this.#commonState(this.#base, 0, depth)
    if (common !== null) {
      visit(common, low, end)
      return
    }

    // A tree goes through its folders once, a sharded set again and again.
    for (let first = low - (low % (folders * perFolder)); first < end;) {
      for (let level = topLevel; level <= depth && first < end; level++) {
        const size = perFolder * width ** level
        if (first + size > low) descend(this.#base, 0, level, first, size)
        first += size
      }
    }
  }

  #subfoldersOf(state: State, level: number): readonly State[] {
    const { width, depth } = this.#layout
    return remembered(this.#subfolders, state.id * depth + level, () => {
      this.steps += width
      this.#folderNames ??= this.#layout.folderNames()
      return this.#folderNames.slice(level * width, (level + 1) * width).map((name) => this.#paths.after(state, name))
    })
  }

  /** The state of all folders that are `below` levels under a folder on `level`. Null if they differ. */
  #commonState(state: State, level: number, below: number): State | null {
    if (below === 0 || state.active.length === 0) return state

    const levels = this.#layout.depth + 1
    return remembered(this.#commonStates, (state.id * levels + level) * levels + below, () =>
      sameForAll(this.#subfoldersOf(state, level), (one) => this.#commonState(one, level + 1, below - 1)),
    )
  }

  /** The state after a folder, and after what a name has before a number with so many digits. */
  #beforeDigits(folder: State, digits: number): State {
    const { prefix, padding, digits: least } = this.#layout
    const paths = this.#paths
    const start = remembered(this.#nameStarts, folder, () => paths.after(paths.anyOf([folder, this.#base]), prefix))
    return paths.after(start, padding.repeat(Math.max(0, least - digits)))
  }

  /** The numbers of a page that would match if they were all in a folder with this state. */
  #namesAfter(folder: State, index: number): Page {
    if (index === 0) return this.#firstNamesAfter(folder)

    const leading = String(index)
    const state = this.#paths.after(this.#beforeDigits(folder, leading.length + PAGE_DIGITS), leading)
    return remembered(this.#pages, state, () => {
      const verdict = this.#verdict(state, PAGE_DIGITS)
      if (verdict !== null) return verdict ? FULL_PAGE : EMPTY_PAGE

      const page = newPage()
      this.#mark(page, state, PAGE_DIGITS, 0)
      return page
    })
  }

  /** Only the numbers of the first page differ in length. */
  #firstNamesAfter(folder: State): Page {
    const page = newPage()
    for (let digits = 1; digits <= PAGE_DIGITS; digits++) {
      const state = this.#beforeDigits(folder, digits)
      for (let leading = digits === 1 ? 0 : 1; leading < 10; leading++) {
        this.#mark(page, this.#paths.after(state, String(leading)), digits - 1, leading * 10 ** (digits - 1))
      }
    }
    return page
  }

  /** Adds the matches among the numbers that differ from `first` only in their last digits. */
  #mark(page: Page, state: State, digits: number, first: number): void {
    if (first >= this.#count) return

    const verdict = this.#verdict(state, digits)
    if (verdict === true) copyBits(FULL_PAGE, page, first, first + 10 ** digits)
    if (verdict !== null) return

    this.steps++
    const each = 10 ** (digits - 1)
    for (const [at, digit] of DIGITS.entries()) {
      this.#mark(page, this.#paths.after(state, digit), digits - 1, first + at * each)
    }
  }

  /** Whether a name matches after so many more digits, which are less than 32. Null if that depends on them. */
  #verdict(state: State, digits: number): boolean | null {
    if (digits === 0) return this.#paths.after(state, this.#layout.suffix).isMatch

    return remembered(this.#verdicts, state.id * 32 + digits, () =>
      sameForAll(DIGITS, (digit) => this.#verdict(this.#paths.after(state, digit), digits - 1)),
    )
  }
}

/** Null if the items have different values. There must be at least one. */
function sameForAll<Item, Value>(items: readonly Item[], of: (item: Item) => Value | null): Value | null {
  const value = of(items[0] as Item)
  return value !== null && items.every((item, at) => at === 0 || of(item) === value) ? value : null
}
