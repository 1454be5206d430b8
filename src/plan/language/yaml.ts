/** Reads YAML as text in lists and mappings, with the place of each. Limits keep a small text from taking much time or memory. */

import {
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type Node,
  type Pair,
  parseDocument,
  Scalar,
  type YAMLMap,
  type YAMLParseError,
} from 'yaml'
import { describeCharacter } from '../../shared/width.ts'
import type { PlanProblem } from './errors.ts'
import type { Path } from './schema-walk.ts'

const depthMax = 64
/** Includes the values that aliases repeat. */
const valuesMax = 100_000
/** Of all keys and values, also those that aliases repeat. */
const charsMax = 8 * 1024 * 1024
/** Words, signs and spaces. Counted before parsing, as the tree takes a hundred times the memory of the text. */
const lexemesMax = 200_000
/** Further problems aren't even counted. */
const problemsMax = 1000

const tooDeep = `lists and mappings are nested more than ${depthMax} deep`

/**
 * Parses YAML into values that are all texts, knows the line and column of each key, and edits single keys without reformatting the rest.
 * It collects syntax errors in `problems` instead of throwing.
 */
export class YamlText {
  /** Each scalar is the text that was typed. Keys without a value exist and are undefined. */
  readonly value: unknown
  readonly problems: PlanProblem[] = []
  readonly #lines = new LineCounter()
  readonly #document: Document
  readonly #anchors = new Map<string, Node>()
  /** Where the value of a pair and its comment end, before aliases are replaced. */
  readonly #ends = new Map<Pair, number>()
  readonly #text: string
  /** New texts, by where they begin. */
  readonly #edits = new Map<number, { readonly end: number; readonly text: string }>()
  #values = 0
  #chars = 0
  #isTooLarge = false

  constructor(text: string) {
    this.#text = text
    const refusal = refusalOf(text)
    this.#document = parseDocument(refusal === null ? text : '', {
      schema: 'failsafe',
      resolveKnownTags: false,
      lineCounter: this.#lines,
      prettyErrors: false,
      // The parser compares each key with all others.
      uniqueKeys: false,
    })
    if (refusal !== null) this.#report(0, refusal)
    else this.#checkSyntax(text)
    if (this.problems.length > 0) return
    this.#expand(this.#document.contents, 0)
    if (this.problems.length === 0 && !isMap(this.#document.contents)) {
      this.#report(0, 'a plan is a mapping of keys to values, such as "target: file:///tmp/paceline/x/"')
    }
    if (this.problems.length === 0) this.value = this.#document.toJS()
  }

  /** Returns the line and column of the key or value at a path, or of the path's innermost part that exists. */
  placeOf(path: Path, what: 'key' | 'value'): Omit<PlanProblem, 'message'> {
    const key = this.#pairAt(path)?.key
    const value = this.#document.getIn(path, true)
    const node = what === 'key' ? (key ?? value) : (value ?? key)
    const range = isNode(node) ? node.range : undefined
    return range == null && path.length > 0 ? this.placeOf(path.slice(0, -1), 'value') : this.#placeAt(range?.[0] ?? 0)
  }

  /** Whether there is such a key, even without a value. */
  has(path: Path): boolean {
    return this.#document.hasIn(path)
  }

  #pairAt(path: Path): Pair | undefined {
    const holder = this.#document.getIn(path.slice(0, -1), true)
    return isMap(holder) ? holder.items.find(({ key }) => String(key) === path.at(-1)) : undefined
  }

  /** The text with its changes. Everything else is as it was typed. */
  get changed(): string {
    const edits = [...this.#edits].sort(([a], [b]) => b - a)
    return edits.reduce((all, [from, { end, text }]) => all.slice(0, from) + text + all.slice(end), this.#text)
  }

  /** Replaces the key at a path and its value. `write` gets what is before the key in its line. */
  replace(path: Path, write: (before: string) => string): void {
    const pair = this.#pairAt(path)
    const from = isNode(pair?.key) ? pair.key.range?.[0] : undefined
    if (pair === undefined || from === undefined) return
    const end = this.#text.slice(0, this.#ends.get(pair)).trimEnd().length
    this.#edits.set(from, { end, text: write(this.#before(from)) })
  }

  /** Adds a key and its value before all others. */
  prepend(text: string): void {
    const { contents } = this.#document
    const from = contents?.range?.[0] ?? 0
    if (isMap(contents) && contents.flow === true) this.#edits.set(from + 1, { end: from + 1, text: ` ${text},` })
    else this.#edits.set(from, { end: from, text: `${text}\n${this.#before(from)}` })
  }

  /** Adds a key and its value after all others of the mapping at a path. Does nothing if that is empty. */
  append(path: Path, text: string): void {
    const map = this.#document.getIn(path, true)
    if (!isMap(map) || map.range == null || map.items.length === 0) return

    const [start, end] = map.range
    const from = this.#text.slice(0, map.flow === true ? end - 1 : end).trimEnd().length
    const gap = map.flow === true ? ', ' : `\n${' '.repeat(this.#before(start).length)}`
    this.#edits.set(from, { end: from, text: gap + text })
  }

  #before(offset: number): string {
    return this.#text.slice(this.#text.lastIndexOf('\n', offset - 1) + 1, offset)
  }

  #placeAt(offset: number): Omit<PlanProblem, 'message'> {
    const { line, col } = this.#lines.linePos(offset)
    return { line: Math.max(1, line), column: Math.max(1, col) }
  }

  #report(at: unknown, message: string): void {
    const offset = typeof at === 'number' ? at : isNode(at) ? at.range?.[0] : 0
    if (this.problems.length < problemsMax) this.problems.push({ ...this.#placeAt(offset ?? 0), message })
  }

  #checkSyntax(text: string): void {
    const { errors } = this.#document
    for (const { 0: found, index } of errors.length === 0 ? [] : text.matchAll(wrongSpaces)) {
      this.#report(index, `${describeCharacter(found)} instead of an ordinary one, probably pasted from a document`)
    }
    // The parser's errors only follow from such a space.
    if (this.problems.length === 0) for (const error of errors) this.#report(error.pos[0], messageOf(error))
  }

  /**
   * Puts what aliases and `<<` stand for in their place, so that each path leads to a node. The library could do it for the
   * values alone, but takes seconds for some thousand merges. `key`: of the node, '' in a list.
   */
  #expand(node: unknown, depth: number, key = ''): unknown {
    if (this.#isTooLarge) return undefined
    this.#chars += key.length + (isScalar(node) ? String(node.value).length : 0)
    const excess = excessOf(++this.#values, this.#chars, depth)
    if (excess !== null) {
      this.#isTooLarge = true
      this.#report(node, excess)
      return undefined
    }
    if (isAlias(node)) {
      const target = this.#anchors.get(node.source)
      if (target === undefined) this.#report(node, `there is no anchor &${node.source} before this alias`)
      return target && this.#expand(target, depth + 1, key)
    }
    if (isNode(node) && node.anchor !== undefined) this.#anchors.set(node.anchor, node)
    if (isSeq(node)) {
      for (const [at, item] of node.items.entries()) node.items[at] = unlessEmpty(this.#expand(item, depth + 1), /^$/)
    } else if (isMap(node)) this.#expandMapping(node, depth, key)
    return node
  }

  #expandMapping(map: YAMLMap, depth: number, name: string): void {
    // Variables can have any text.
    const empty = name === 'env' ? /^$/ : /^(~|null|Null|NULL|)$/
    const pairs = new Map<string, Pair>()
    for (const pair of map.items) {
      const key = isScalar(pair.key) ? String(pair.key) : null
      if (key === null) this.#report(pair.key, 'a key must be a word, not a list or mapping')
      else if (pairs.has(key)) this.#report(pair.key, `the key "${key}" occurs twice`)
      else {
        pairs.set(key, pair)
        if (isNode(pair.value) && !this.#ends.has(pair)) this.#ends.set(pair, pair.value.range?.[2] ?? 0)
        pair.value = unlessEmpty(this.#expand(pair.value, depth + 1, key), empty)
      }
    }
    const merged = pairs.get('<<')?.value
    pairs.delete('<<')
    for (const source of isSeq(merged) ? merged.items : [merged]) {
      if (isMap(source)) {
        // Keys that are there already win.
        for (const pair of source.items) if (!pairs.has(String(pair.key))) pairs.set(String(pair.key), pair)
      } else if (source !== undefined) this.#report(merged, '<< takes a mapping, or a list of mappings')
    }
    map.items = [...pairs.values()]
  }
}

function excessOf(values: number, chars: number, depth: number): string | null {
  if (depth > depthMax) return tooDeep
  if (values > valuesMax) return `a plan can have at most ${valuesMax} values: aliases repeat too much`
  return chars > charsMax
    ? `the values of a plan can have at most ${charsMax} characters: aliases repeat too much`
    : null
}

/** The node, or one without a value if nothing was typed there, or a word for nothing. */
function unlessEmpty(node: unknown, empty: RegExp): unknown {
  const isEmpty = node === null || (isScalar(node) && node.type === 'PLAIN' && empty.test(String(node)))
  return isEmpty ? Object.assign(new Scalar(undefined), { range: node?.range }) : node
}

/** Why we don't parse a text at all. */
function refusalOf(text: string): string | null {
  if (/^\s*(```|~~~)/.test(text)) return 'remove the Markdown fence (```) around the plan'
  let count = 0
  for (const _ of new Lexer().lex(text)) {
    if (++count > lexemesMax) return `a plan can have at most ${lexemesMax} words and signs`
  }
  return null
}

/** Spaces that YAML takes as letters, in an indentation or after a colon or hyphen. */
const wrongSpaces = /(?<=^[ \u00a0\u202f]*|^[^#"'\n]*[:-])[\u00a0\u202f]/gm

/** The parser's words for common mistakes, in ours. */
const plainMessages: Readonly<Record<string, string>> = {
  MULTIPLE_DOCS: 'a second plan begins here (---): give each plan a file of its own',
  BAD_INDENT: 'this line is not indented like the others of its list or mapping',
  MULTILINE_IMPLICIT_KEY: 'a colon is missing here, or the space after it',
  TAB_AS_INDENT: 'indent with spaces, not with tabs',
}

function messageOf({ code, message }: YAMLParseError): string {
  const plain = plainMessages[/^Sequence item without/.test(message) ? 'BAD_INDENT' : code]
  if (plain !== undefined) return plain
  // The parser calls itself once per level of indentation.
  return /call stack|too much recursion/.test(message) ? tooDeep : message.replace(/\n.*/s, '')
}
