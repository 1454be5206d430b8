/** Lines of `paceline load`, from a seed. */

import { Prng } from '../sim/prng.ts'

/** Weights by operation. */
export type Mix = Readonly<Record<string, number>>

/** A line that must work, with nothing left to defaults that depend on other flags. */
export interface ExactLine {
  readonly on: 'bucket' | 'folder'
  readonly phases: readonly Mix[]
  readonly sizes: readonly number[]
  /** Empty: no --block-size. */
  readonly blocks: readonly number[]
  readonly depths: readonly number[]
  /** Null: a timed put comes first. */
  readonly count: number | null
  /** Null: --once. */
  readonly ms: number | null
  readonly rate: number | null
  readonly repeat: number
  readonly agents: number
  readonly notShared: boolean
  /** Missing: no --interval. */
  readonly intervalMs?: number
  /** With --before-each, a file gets the name of each step. */
  readonly stepFile?: string
  /** With --during, a file gets the name of each step. */
  readonly duringFile?: string
  /** Missing: no --beside. It works on objects or blocks of NEIGHBOUR_BYTES. */
  readonly neighbour?: { readonly op: string; readonly depth: number; readonly rate: number | null }
}

export const NEIGHBOUR_BYTES = 12_288

const COMMON = ['get', 'put', 'put get', 'put get delete', 'delete', 'randread', 'read', 'put read']
const PHASES = {
  bucket: [...COMMON, 'put stat get delete', 'stat get'],
  folder: [...COMMON, 'write read', 'randwrite randread', 'write get', 'write'],
}
const MIXES = {
  bucket: ['get:45,stat:30,put:15,delete:10', 'get:20,put:80', 'put get:80,stat:20'],
  folder: ['randread:80,randwrite:20', 'read:25,write:75 randread'],
}

function mixOf(text: string): Mix {
  return Object.fromEntries(
    text
      .split(',')
      .map((part) => part.split(':'))
      .map(([op, weight = 1]) => [op, Number(weight)]),
  )
}

export function exactLine(seed: number): ExactLine {
  const random = new Prng(seed)
  const on = seed % 2 === 0 ? 'bucket' : 'folder'
  const isMixed = random.chance(0.3)
  const text = random.pick((isMixed ? MIXES : PHASES)[on])
  const isOnce = !isMixed && random.chance(0.6)

  const hasBlocks = /read|write/.test(text) || (on === 'folder' && text !== 'delete' && random.chance(0.5))
  const lists = random.shuffled(['size', 'block', 'depth', 'repeat']).slice(0, random.pick([0, 1, 1, 2]))
  const some = (name: string, values: number[]): number[] =>
    random.shuffled(values).slice(0, lists.includes(name) ? 2 : 1)
  const agents = random.pick([1, 1, 2])

  const line: ExactLine = {
    on,
    phases: text.split(' ').map(mixOf),
    sizes: some('size', [16_384, 32_768]),
    blocks: hasBlocks ? some('block', [4096, 8192]) : [],
    depths: some('depth', [1, 3, 8]),
    count: text.startsWith('put') && !isOnce ? null : random.int(17, 24) * (text.includes('delete:') ? 10 : 1),
    ms: isOnce ? null : 1000,
    rate: !isOnce && !text.endsWith('delete') && random.chance(0.2) ? 8 : null,
    repeat: lists.includes('repeat') ? 2 : 1,
    agents,
    notShared: agents > 1 && random.chance(0.4),
    ...(seed % 3 === 1 && { intervalMs: 200 }),
    ...(seed % 5 < 2 && { stepFile: 'steps.txt' }),
    // Only a timed phase is sure to last until its command.
    ...(seed % 4 > 1 && !isOnce && !text.endsWith('delete') && { duringFile: 'during.txt' }),
  }

  // The judge counts the objects of a timed put in the log, and can't know which put a later phase reads.
  const takesNeighbour = !isOnce && !text.endsWith('delete') && (line.count !== null || line.phases.length === 1)
  if (!takesNeighbour || !random.chance(0.4)) return line

  const op = random.pick(on === 'bucket' ? ['get', 'put', 'randread'] : ['get', 'put', 'read', 'randwrite'])
  return { ...line, neighbour: { op, depth: random.pick([2, 5]), rate: random.pick([null, 10]) } }
}

/** All after the target. */
export function wordsOf({
  phases,
  sizes,
  blocks,
  depths,
  count,
  ms,
  rate,
  repeat,
  agents,
  notShared,
  intervalMs,
  stepFile,
  duringFile,
  neighbour,
}: ExactLine): string[] {
  const inK = (all: readonly number[]): string => all.map((bytes) => `${bytes / 1024}k`).join()
  const words = [
    ...phases.map((mix) =>
      Object.entries(mix)
        .map(([op, weight]) => (weight === 1 ? op : `${op}:${weight}`))
        .join(),
    ),
    `--size ${inK(sizes)} --concurrency ${depths}`,
    blocks.length > 0 && `--block-size ${inK(blocks)}`,
    count && `--count ${count}`,
    ms === null ? '--once' : `--duration ${ms}ms`,
    rate && `--io-rate ${rate}`,
    repeat > 1 && `--repeat ${repeat}`,
    agents > 1 && `--agents ${agents}`,
    notShared && '--not-shared',
    intervalMs && `--interval ${intervalMs}ms`,
  ]
  const command = stepFile === undefined ? [] : ['--before-each', `echo "$PACELINE_STAGE" >> ${stepFile}`]
  const during = duringFile === undefined ? [] : ['--during', `200ms echo "$PACELINE_STAGE" >> ${duringFile}`]
  const beside = neighbour === undefined ? [] : ['--beside', neighbourText(neighbour)]
  return [...words.filter(Boolean).join(' ').split(' '), ...command, ...during, ...beside]
}

function neighbourText({ op, depth, rate }: NonNullable<ExactLine['neighbour']>): string {
  const isOnBlocks = /read|write/.test(op)
  const sizes = isOnBlocks
    ? `--size ${4 * NEIGHBOUR_BYTES} --block-size ${NEIGHBOUR_BYTES}`
    : `--size ${NEIGHBOUR_BYTES}`
  return [op, sizes, op !== 'put' && '--count 12', `--concurrency ${depth}`, rate && `--io-rate ${rate}`]
    .filter(Boolean)
    .join(' ')
}

const ALL_OPS =
  'get get put put stat list delete read write randread randwrite mkdir rmdir rename setattr copy tag versions multi_delete'.split(
    ' ',
  )
const ANY_FLAGS = [
  ['--size 0', '--size 8k', '--size 10KB', '--size 4k,64k'],
  ['--count 1', '--count 7', '--count 200'],
  [
    '--block-size 4k',
    '--block-size 1000',
    '--block-size 512,16k',
    '--block-size 4k:3,512:1',
    '--block-size read=4k,write=8k',
  ],
  ['--concurrency 2', '--concurrency 1,4'],
  ['--io-rate 200', '--io-rate 100,300', '--io-rate 2MiB/s'],
  ['--duration 500ms'],
  ['--once'],
  ['--warmup 100ms'],
  ['--repeat 2'],
  ['--sync', '--sync end'],
  ['--verify'],
  ['--not-shared'],
  ['--no-cleanup', '--existing', '--data set', '--data set'],
  ['--jobs 2', '--jobs 1,3'],
  ['--depth 2', '--depth 1,4'],
  ['--agents 2', '--agents 3', '--agents 1,3'],
  ['--interval 200ms'],
  ['--before-each true'],
  ["--during '0s true'"],
]
/** The first five are those that a neighbour takes. */
const NEIGHBOUR_FLAGS = ANY_FLAGS.slice(0, 5)

/** Any phases with any flags, after the target. Most such lines can't work. */
export function anyWords(seed: number): string[] {
  const random = new Prng(seed)
  const phase = (): string => {
    const ops = new Set(Array.from({ length: random.pick([1, 1, 1, 2, 3]) }, () => random.pick(ALL_OPS)))
    return [...ops].map((op) => (ops.size === 1 ? op : `${op}:${random.int(1, 9)}`)).join()
  }

  const phases = Array.from({ length: random.int(1, 4) }, phase)
  const someOf = (flags: readonly string[][]): string[] =>
    flags.flatMap((choices) => (random.chance(0.3) ? random.pick(choices).split(' ') : []))

  const words = [...phases, ...someOf(ANY_FLAGS)]
  return random.chance(0.4) ? [...words, '--beside', `'${[phase(), ...someOf(NEIGHBOUR_FLAGS)].join(' ')}'`] : words
}
