/**
 * Answers questions about a parsed line of `paceline load`: what its phases do, what it sweeps over, what its `--set` says, and how it is
 * typed. Pure.
 *
 * In `paceline load /mnt/a put get:70,put:30 --size 4KiB,1MiB`, the target is /mnt/a, and there are two phases: `put`, and a mix. A flag
 * with a list, as `--size` here, is swept: each value gets its own row of results. `--beside` adds a second load, the neighbour. `--data`
 * names a data set, which stays on the storage for later lines.
 */

import { isDeepStrictEqual } from 'node:util'
import { valueAt } from '../../../plan/language/plain-values.ts'
import { objectSize } from '../../../plan/language/schema-sizes.ts'
import { YamlText } from '../../../plan/language/yaml.ts'
import { OPERATIONS, type OpName } from '../../../work/operations.ts'
import type { SizeSpec } from '../../../work/types.ts'
import type { Direction } from '../../arguments/block-sizes.ts'
import type { FlagSpec, Options } from '../../arguments/command-table.ts'
import { type ListFlag, load } from '../../arguments/load-command.ts'
import { type LoadOp, type Phase, phaseText } from '../../arguments/load-values.ts'
import { flagWords } from '../../arguments/parse-arguments.ts'
import { commandLine, srunWords } from '../../session/command-lines.ts'
import type { Target } from '../own-target.ts'

export type LoadLine = Options<'load'>

/** All that the translation knows besides the line. */
export interface Site {
  readonly kind: Target['kind']
  /** Where the plan works: in each target, or in the only one through each gateway. */
  readonly uris: readonly string[]
  /** One for each target. */
  readonly places: readonly Place[]
  /** All that are started. With a list of --agents, some rows have fewer. */
  readonly agents: number
  /** Where the neighbour of `--beside` works. It has one place. */
  readonly neighbour?: Site
  /** The neighbour has its own target, and some entries have full paths. A plan with a target would take them for paths below it. */
  readonly hasFullPaths?: true
}

/** How the plan names what is in one target. `own` and `kept` are prefixes of paths: each is empty, or ends with a slash. */
export interface Place {
  /** The target's name in the results. Null if the line has only one target. */
  readonly name: string | null
  /** Starts the paths of temporary or existing objects. For a device, it is the whole path. */
  readonly own: string
  /** Starts the paths in the data set. */
  readonly kept: string
}

/** Why a line can't do what it says. */
export interface Fault {
  readonly why: string
  /** The change that removes it. */
  readonly cure: Partial<LoadLine>
}

export const USUAL_DEPTH = 16

export function targetsOf({ target, otherTargets }: LoadLine): string[] {
  return [target, ...otherTargets]
}

/** Returns the fields of a line that name these targets. */
export function withTargets([target = '', ...otherTargets]: readonly string[]): Pick<
  LoadLine,
  'target' | 'otherTargets'
> {
  return { target, otherTargets }
}

/** Reads the value of a flag, for code that treats all flags alike. */
export function valueIn(line: LoadLine, { key }: FlagSpec): unknown {
  const values: Readonly<Record<string, unknown>> = line
  return values[key]
}

/** Whether the flag has another value than its default. */
export function isGiven(flag: FlagSpec, line: LoadLine): boolean {
  const value = valueIn(line, flag)
  return value != null && !isDeepStrictEqual(value, flag.usual)
}

/** Returns the default values of these flags, by key. Spread the result over a line to reset those flags. */
export function withoutFlags(flags: readonly FlagSpec[]): Partial<LoadLine> {
  return Object.fromEntries(flags.map(({ key, usual }) => [key, usual]))
}

/** The flags that take lists. The first one changes slowest. */
const LISTS = load.flags
  .flatMap(({ key, sweep, print = String }) => (sweep === undefined ? [] : { key: key as ListFlag, print, ...sweep }))
  .sort((a, b) => a.rank - b.rank)

/** Returns the flags that the line sweeps: those to which it gives more than one value. The first one changes slowest. */
export function listsOf(line: LoadLine): ListFlag[] {
  return LISTS.map(({ key }) => key).filter((flag) => (line[flag]?.length ?? 0) > 1)
}

/** Returns the labels of one point of a sweep: for each swept flag in `lists`, its prefix and its value, such as `bs4KiB` and `x16`. */
export function wordsOfCombination(combination: LoadLine, lists: readonly ListFlag[]): string[] {
  const varied = LISTS.filter(({ key }) => lists.includes(key))
  return varied.map(({ key, prefix, print }) => prefix + print(combination[key]))
}

/** Returns the end of the names of stages and folders for these labels: "-4KiB-at200MiB". Empty without labels. */
export function suffixOf(words: readonly string[]): string {
  return ['', ...words].join('-').replace('@', 'at').replace('/s', '')
}

/** Expands a sweep: returns one line for each combination of the listed values, in which each flag has a single value. */
export function combinationsOf(line: LoadLine): LoadLine[] {
  let lines = [line]
  for (const flag of listsOf(line)) {
    lines = lines.flatMap((one) => (line[flag] ?? []).map((value) => ({ ...one, [flag]: [value] })))
  }
  return lines
}

/** Returns the values of `--concurrency`, or else each distinct product of `--jobs` and `--depth`. Null without these flags. */
export function concurrenciesOf({ concurrency, jobs, depth }: LoadLine): readonly number[] | null {
  if (concurrency !== null || (jobs === null && depth === null)) return concurrency

  return [...new Set((jobs ?? [1]).flatMap((count) => (depth ?? [1]).map((each) => count * each)))]
}

/** Tells whether all operations of the phase read or write blocks within files. Only such a phase can have jobs. */
export function hasOnlyBlocks(phase: Phase): boolean {
  return opsIn(phase).every(isOnBlocks)
}

/** Returns the name under which results count the operation, such as `read` for `randread`. */
export function plainOp(op: LoadOp): OpName {
  if (op === 'randread') return 'read'
  if (op === 'randwrite') return 'write'
  return op === 'multi_delete' ? 'delete' : op
}

export const isOnBlocks = (op: LoadOp): boolean => OPERATIONS[plainOp(op)].isOnBlocks === true
export const readsData = (op: LoadOp): boolean => OPERATIONS[plainOp(op)].group === 'get'
export const writesData = (op: LoadOp): boolean => OPERATIONS[plainOp(op)].group === 'put'
export const movesData = (op: LoadOp): boolean => readsData(op) || writesData(op)
export const directionOf = (op: LoadOp): Direction => (writesData(op) ? 'write' : 'read')
export const isRandom = (op: LoadOp): boolean => op.startsWith('rand')
export const changesNothing = (op: LoadOp): boolean => OPERATIONS[plainOp(op)].does === 'read'
/** Tells whether the operation removes an object or a folder, which another operation must have made. */
export const removes = (op: LoadOp): boolean => OPERATIONS[plainOp(op)].maker !== undefined
/** Tells whether the operation creates objects or folders under new names, and so needs no prepared objects. */
export const makes = (op: LoadOp): boolean => op === 'put' || op === 'mkdir'

/** Returns the operations of all these phases, without their weights. */
export function opsIn(...phases: readonly Phase[]): LoadOp[] {
  return phases.flat().map(({ op }) => op)
}

export function phaseOf(op: LoadOp): Phase {
  return [{ op, weight: 1 }]
}

/** Tells whether the phase makes a single pass instead of running for a time. One that only removes must: nothing can be deleted twice. */
export function runsOnce(phase: Phase, { once }: LoadLine): boolean {
  return once || opsIn(phase).every(removes)
}

/** Returns a KEY=VALUE of `--set` without the leading `stages.*.` and `workload.*.`, which `run` needs and `load` doesn't. */
export function plainSetting(typed: string): string {
  return typed.trim().replace(/^(stages\.\*\.)?(workload\.\*\.)?/, '')
}

/** Returns the VALUE of the line's last `--set KEY=VALUE` for this key, if any. A setting for a single stage doesn't count. */
export function valueSet({ set }: LoadLine, key: string): string | undefined {
  const word = set.map(plainSetting).findLast((one) => one.split('=')[0]?.trim() === key)
  return word?.slice(word.indexOf('=') + 1).trim()
}

/** Tells whether the line has `--set until_steady`, or one of its keys, so that its loads run in rounds. */
export function runsRounds({ set }: LoadLine): boolean {
  // Matches `until_steady.KEY=...`, and `until_steady=` with any value but false.
  return set.map(plainSetting).some((word) => /^\s*until_steady\s*(\.|=(?!\s*false\s*$))/.test(word))
}

/** Tells whether the line has `--set reserve`, with which all writes begin with empty files. */
export function wantsEmptyFiles(line: LoadLine): boolean {
  return valueSet(line, 'reserve') !== undefined
}

/** Tells whether the line has `--set skew`, which makes some objects or blocks more popular than others. */
export function hasSkew({ set }: LoadLine): boolean {
  return set.some((word) => /^skew\b/.test(plainSetting(word)))
}

/** Returns the size or distribution that `--set size` gives. Undefined if it is missing or wrong, which the check of the plan explains. */
export function sizeSet(line: LoadLine): SizeSpec | undefined {
  const text = valueSet(line, 'size')
  if (text === undefined) return undefined

  const { value } = new YamlText(`size:\n${text.replace(/^/gm, '  ')}`)
  return objectSize.safeParse(valueAt(value, ['size'])).data
}

/** Returns the whole `paceline load` command for this line, to be copied into a shell. */
export function lineText(line: LoadLine): string {
  const flags = load.flags.filter((flag) => isGiven(flag, line)).flatMap((flag) => wordsOf(flag, line))
  const phases = line.phases.map(phaseText)
  return commandLine([...srunWords(line), 'paceline', 'load', ...targetsOf(line), ...phases, ...flags])
}

/** The words that give a flag the value that it has in the line. */
function wordsOf(flag: FlagSpec, line: LoadLine): string[] {
  const { key, repeatable, print = String } = flag
  const value = valueIn(line, flag)
  if (value === true) return flagWords({ [key]: true })

  const values: readonly unknown[] = repeatable && Array.isArray(value) ? value : [value]
  return flagWords({ [key]: values.map((one) => print(one)) })
}
