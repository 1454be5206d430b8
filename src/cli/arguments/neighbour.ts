/** The text of `--beside`: a second load, with a few of the flags of `paceline load`. Pure. */

import { z } from 'zod'
import { shortSizeText } from '../../shared/quantities.ts'
import { blockSizeText } from './block-sizes.ts'
import { flagName, path, place, printedAs, refuse } from './flags.ts'
import { blockSizes, concurrencies, objectCount, phase, phaseText, rates, sizes } from './load-values.ts'

const flags = {
  size: sizes.nullable().default(null),
  count: objectCount.nullable().default(null),
  blockSize: blockSizes.nullable().default(null),
  concurrency: concurrencies.nullable().default(null),
  ioRate: rates.nullable().default(null),
  sync: z.union([z.literal('end'), z.stringbool()], { error: 'takes no value, or "end"' }).default(false),
}

/** The keys of the flags that a neighbour takes. */
export const NEIGHBOUR_FLAGS = Object.keys(flags) as readonly (keyof typeof flags)[]

const fields = z.object({ target: place.nullable(), phase, ...flags })
/** Its fields mean what those of a line mean. Null: not given. */
export type Neighbour = Readonly<z.output<typeof fields>>

const EXAMPLE = "'write --block-size 1m --io-rate 200MiB/s'"
/** Quotes keep the spaces of a path. */
const WORD = /"([^"]*)"(?!\S)|'([^']*)'(?!\S)|\S+/g

export const neighbour = printedAs(
  path.transform((text, context): Neighbour => {
    const read = readNeighbour(text)
    return typeof read === 'string' ? refuse(context, read) : read
  }),
  neighbourText,
)

/** Returns the neighbour, or a sentence that says what is wrong with the text. */
function readNeighbour(text: string): Neighbour | string {
  const words = [...text.matchAll(WORD)].map(([word, inDouble, inSingle]) => inDouble ?? inSingle ?? word)
  const operands: string[] = []
  const values = new Map<string, string>()

  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    if (!word.startsWith('-')) {
      operands.push(word)
      continue
    }

    const [name = '', joined] = word.split(/=(.*)/)
    const key = NEIGHBOUR_FLAGS.find((one) => name === `--${flagName(one)}`)
    if (key === undefined) {
      return `a neighbour has no flag ${name}. It takes only ${NEIGHBOUR_FLAGS.map((one) => `--${flagName(one)}`).join(', ')}`
    }
    const isToggle = key === 'sync' && !/^(end|true|false)$/.test(words[0] ?? '')
    const value = joined ?? (isToggle ? 'true' : words.shift()) ?? ''
    if (value === '' || value.startsWith('--')) return `${name} needs a value`
    if (values.has(key)) return `${name} was given twice`
    values.set(key, value)
  }

  const target = operands[0]?.includes('/') ? operands.shift() : null
  if (operands.length === 0) return `needs a phase, as in ${EXAMPLE}`
  if (operands.length > 1) {
    return `takes one phase, such as write or get:70,put:30, but got ${operands.join(' ')}. A target comes first, and needs a slash, as in ./b`
  }

  const { data, error } = fields.safeParse({ target, phase: operands[0], ...Object.fromEntries(values) })
  if (data !== undefined) return data

  const [issue] = error.issues
  const key = String(issue?.path[0])
  return `${values.has(key) ? `--${flagName(key)}: ` : ''}${issue?.message}`
}

/** Returns a neighbour as `--beside` takes it. */
function neighbourText({ target, phase, size, count, blockSize, concurrency, ioRate, sync }: Neighbour): string {
  const texts = {
    size: size?.map(shortSizeText).join(),
    count,
    blockSize: blockSize?.map(blockSizeText).join(),
    concurrency: concurrency?.join(),
    ioRate: ioRate?.join(),
    sync: sync === false ? null : sync === 'end' ? sync : '',
  }
  const given = NEIGHBOUR_FLAGS.flatMap((key) => (texts[key] == null ? [] : `--${flagName(key)} ${texts[key]}`.trim()))
  return [...(target === null ? [] : [quoted(target)]), phaseText(phase), ...given].join(' ')
}

function quoted(word: string): string {
  if (!/\s/.test(word)) return word
  return word.includes('"') ? `'${word}'` : `"${word}"`
}
