/** Parses the values of `paceline load`: its phases, and the lists of its flags. Each export is the schema of one kind of value. Pure. */

import { z } from 'zod'
import { expandEndpoints } from '../../plan/language/endpoints.ts'
import { wordsOfList } from '../../plan/language/ranges.ts'
import { nearestWord } from '../../shared/nearest.ts'
import { parseByteRate, parseCount, parseSize, shortSizeText, within } from '../../shared/quantities.ts'
import { COPIES_MAX } from '../../work/kinds/replay/data.ts'
import { DEPTH_MAX } from '../../work/limits.ts'
import { type OpName, WORKLOAD_OPS } from '../../work/operations.ts'
import { type BlockSize, blockBytesIn, blockSizeText, isMixText, parseBlockMix } from './block-sizes.ts'
import { AGENTS_MAX } from './common-flags.ts'
import { count, path, printedAs, refuse, url } from './flags.ts'

export type LoadOp = OpName | 'randread' | 'randwrite' | 'multi_delete'
/** One operation, or a mix. */
export type Phase = readonly { readonly op: LoadOp; readonly weight: number }[]

const LOAD_OPS: readonly LoadOp[] = [...WORKLOAD_OPS, 'randread', 'randwrite', 'multi_delete']
const LIST_LENGTH_MAX = 100
const ADVICE_ON_TARGETS = 'The target comes first, and further ones need a slash, as in ./b'

/** What fio, warp and elbencho call a phase. */
const OTHER_PHASES: ReadonlyMap<string, string> = new Map([
  ['randrw', 'randread:50,randwrite:50'],
  ['rw', 'read:50,write:50'],
  ['readwrite', 'read:50,write:50'],
  ['mixed', 'get:45,stat:30,put:15,delete:10'],
  ['head', 'stat'],
  ['create', 'put'],
  ['upload', 'put'],
  ['download', 'get'],
  ['remove', 'delete'],
  ['unlink', 'delete'],
])

/** `get`, `get:70` or `get:0.5%`. */
const WEIGHTED_OP = /^([a-z_-]+)(?::(\d{1,6}(?:\.\d{1,3})?)%?)?$/

export const phase = path.transform((text, context): Phase => {
  const entries: Phase[number][] = []

  for (const part of text.toLowerCase().split(',')) {
    const [, word = '', weight] = WEIGHTED_OP.exec(part.trim()) ?? []
    if (word === '') {
      const advice = text.includes('/')
        ? 'Targets come before the phases, and --allow takes one path'
        : ADVICE_ON_TARGETS
      return refuse(context, `"${text}" must be an operation such as get, or a mix such as get:70,put:30. ${advice}`)
    }

    const op = LOAD_OPS.find((one) => one === word)
    if (op === undefined) return refuse(context, `"${word}" isn't an operation: ${adviceOnOp(word)}`)
    if (entries.some((one) => one.op === op)) return refuse(context, `"${text}" has ${op} twice. Give it one weight`)
    if (weight === undefined && text.includes(':')) {
      return refuse(context, `${op} has no weight in "${text}". Give each operation one, as in get:70,put:30`)
    }
    entries.push({ op, weight: Number(weight ?? 1) })
  }

  // A shell loop over the share of reads may begin with 0.
  const used = entries.filter(({ weight }) => weight > 0)
  return used.length > 0 ? used : refuse(context, `"${text}" needs a weight above 0`)
})

/** Returns the phase as it is typed, such as `get` or `get:70,put:30`. */
export function phaseText(phase: Phase): string {
  return phase.map(({ op, weight }) => (phase.length === 1 ? op : `${op}:${weight}`)).join(',')
}

function adviceOnOp(word: string): string {
  const meant = OTHER_PHASES.get(word) ?? nearestWord(word, LOAD_OPS)
  return meant === undefined ? `use ${LOAD_OPS.join(', ')}. ${ADVICE_ON_TARGETS}` : `did you mean ${meant}?`
}

/** Values with commas between them. `read` returns undefined for a wrong one. `advice`: what to write instead of certain wrong values. */
function listOf<T>(
  expected: string,
  read: (text: string) => T | undefined,
  print: (value: T) => string = String,
  advice: ReadonlyMap<string, string> = new Map(),
) {
  const list = path.transform((text, context): readonly T[] => {
    const values: T[] = []
    for (const part of text.split(',').map((one) => one.trim())) {
      // Such as the 000 of 1,000.
      const isGroupOfDigits = /^0\d/.test(part)
      if (isGroupOfDigits)
        return refuse(context, `commas make a list here, so write numbers without them: got "${text}"`)

      const value = read(part)
      if (value === undefined)
        return refuse(context, advice.get(part) ?? `must be ${expected}, or a list of them: got "${part}"`)
      if (values.includes(value)) return refuse(context, `has ${part} twice`)
      values.push(value)
    }
    return values.length > LIST_LENGTH_MAX ? refuse(context, `has more than ${LIST_LENGTH_MAX} values`) : values
  })
  return printedAs(list, (values) => values.map(print).join(','))
}

export const sizes = listOf('a size such as 4k or 1g', (text) => within(parseSize(text), 0, 2 ** 50), shortSizeText)

const plainBlockSizes = listOf('a size from 1 byte to 1g, such as 4k', blockBytesIn)
/** A list of sizes, or one mix. */
export const blockSizes = printedAs(
  path.transform((text, context): readonly BlockSize[] => {
    if (isMixText(text)) {
      const mix = parseBlockMix(text)
      return 'fault' in mix ? refuse(context, mix.fault) : [mix.size]
    }

    const list = plainBlockSizes.safeParse(text)
    return list.data ?? refuse(context, list.error?.issues[0]?.message ?? 'is wrong')
  }),
  (sizes) => sizes.map(blockSizeText).join(','),
)

const countsUpTo = (most: number) => listOf(`a number from 1 to ${most}`, (text) => within(parseCount(text), 1, most))
export const concurrencies = countsUpTo(65_536)
/** Only files and devices have jobs. */
export const depths = countsUpTo(DEPTH_MAX)
export const copyCounts = countsUpTo(COPIES_MAX)
export const agentCounts = countsUpTo(AGENTS_MAX)

const FOR_AUTO = `has no "auto". To search for the highest rate with a p99 below 5 ms, use --set steps.io_rate=auto --set stop_when.p99_above=5ms instead`

/** Operations per second, or bytes per second as plans write them. */
export const rates = listOf(
  'whole operations per second such as 500, or bytes such as 200MiB/s',
  (text) => {
    const inBytes = parseByteRate(text)
    if (inBytes === undefined) return within(parseCount(text), 1, 1e9)

    return inBytes.amount > 0 ? `${inBytes.amount}${inBytes.unit}` : undefined
  },
  String,
  new Map([['auto', FOR_AUTO]]),
).refine((all) => all.every((one) => typeof one === typeof all[0]), 'give all rates a unit, or none')

export const objectCount = count(1e12)

export const endpoints = z.string().transform((text, context): readonly string[] => {
  const expanded = expandEndpoints(wordsOfList(text))
  if ('fault' in expanded) return refuse(context, expanded.fault)

  const { names } = expanded
  const wrong = names.length === 0 ? text : names.find((one) => !url.safeParse(one).success)
  if (wrong !== undefined) return refuse(context, `each must be a URL such as http://127.0.0.1:9000: got "${wrong}"`)

  const twice = names.find((one, at) => names.indexOf(one) < at)
  return twice === undefined ? names : refuse(context, `has ${twice} twice`)
})

/** A line for `sh -c`. It becomes one argument of a command in the plan. */
export const shellText = z
  .string()
  .max(4096, 'is too long: put the commands into a script')
  .refine((text) => text.trim() !== '', 'must be a command, such as ./drop-caches.sh')
