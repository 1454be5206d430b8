/** Says a load and its parts in words. Pure. */

import { BLOCK_OPS, countOf, LANES, type Load, mainAndNeighbour, type Outline, opsOf } from '../../criteria/mod.ts'
import { formatCount, plural } from '../../shared/format.ts'

const TITLES: Readonly<Record<string, string>> = {
  op: 'mix',
  beside: 'neighbour',
  block_size: 'block size',
  concurrency: 'queue depth',
  depth: 'depth of each job',
  requests: 'requests in flight',
  io_rate: 'fixed rate of each agent',
  'io_rate.distribution': 'gaps',
}

const OPS_IN_WORDS: Readonly<Record<string, string>> = {
  read: 'sequential reads',
  write: 'sequential writes',
  randread: 'random reads',
  randwrite: 'random writes',
  list: 'listings',
  versions: 'listings of versions',
  copy: 'copies',
  multi_delete: 'batched deletes',
}

const MISSING_IN_WORDS: Readonly<Record<string, string>> = {
  io_rate: 'no fixed rate',
  targets: '1 target',
  beside: 'alone',
  speed: 'the logged speed',
  buffered: 'unbuffered',
  requests: 'one request for each operation',
}

const COUNTED = ['jobs', 'agents', 'targets', 'requests', 'threads', 'accelerators']

/** The phrase of a load says these in words of its own. */
const IN_PHRASE = [
  'op',
  'size',
  'block_size',
  'concurrency',
  'jobs',
  'depth',
  'requests',
  'io_rate',
  'agents',
  'beside',
]

/** Returns the title of a part of the load, for an axis or a row of settings: "queue depth" for `concurrency`. */
export function titleOfPart(part: string): string {
  return TITLES[part] ?? part
}

/**
 * Formats the value of a part of the load, without the part's name: "4 KiB", "8". An undefined value is called by its default: "no limit".
 */
export function valueText(part: string, value: string | undefined): string {
  if (value === undefined)
    return { io_rate: 'no limit', 'io_rate.distribution': 'even', beside: 'nothing' }[part] ?? 'default'
  const count = wholeCountOf(value)
  if (part === 'io_rate' && count !== undefined) return `${formatCount(count)} ops/s`

  return /size$|^io_rate$/.test(part) ? value.replace(/(\d)([KMGTP]?i?B)\b/g, '$1 $2') : value
}

function wholeCountOf(value: string): number | undefined {
  const count = countOf(value)
  return Number.isInteger(count) ? count : undefined
}

/** Says a part of the load with its value, for a legend or a sentence: "4 KiB", "depth 8", "2 agents", "sync=end". */
export function partInWords(part: string, value: string | undefined): string {
  if (value === undefined) return MISSING_IN_WORDS[part] ?? `without ${part}`
  if (part === 'op' || part === 'size' || part === 'io_rate') return valueText(part, value)
  if (part === 'beside') return `beside ${value}`
  if (part === 'block_size') return `${valueText(part, value)} blocks`
  if (part === 'concurrency' || part === 'depth') return `depth ${value}`

  const count = COUNTED.includes(part) ? wholeCountOf(value) : undefined
  if (count !== undefined) return plural(count, part.slice(0, -1))
  return value === 'true' ? part : `${part}=${value}`
}

/**
 * Says a load as briefly as possible, for a sentence: "4 KiB gets at depth 1". It also names the parts in `varying`, which tell it from
 * other loads. `name` stands in for the operations if they aren't known.
 */
export function loadInBrief(load: Load, name: string, varying: readonly string[] = []): string {
  const needed = (part: string): boolean => varying.includes(part)
  const { op, size, block_size: block, io_rate: rate, agents } = load
  const isOnBlocks = op !== undefined && opsOf(load).every((one) => BLOCK_OPS.includes(one))
  const moved = isOnBlocks ? block : size

  const showsLanes = rate === undefined || LANES.some(needed)
  const at = [
    ...(rate === undefined ? [] : [valueText('io_rate', rate)]),
    ...(showsLanes ? lanesInWords(load, varying) : []),
  ]
  const others = varying.filter((part) => !IN_PHRASE.includes(part) && load[part] !== undefined)

  return [
    ...(moved === undefined ? [] : [valueText('size', moved)]),
    op === undefined ? name : opsOf(load).length > 1 ? op : (OPS_IN_WORDS[op] ?? `${op}s`),
    ...(isOnBlocks && size !== undefined && needed('size') ? [`on ${valueText('size', size)}`] : []),
    ...(!isOnBlocks && block !== undefined && needed('block_size') ? [`in ${partInWords('block_size', block)}`] : []),
    ...(at.length === 0 ? [] : [`at ${at.join(' and ')}`]),
    ...(showsLanes && load.requests !== undefined ? [`(${partInWords('requests', load.requests)})`] : []),
    ...(agents !== undefined && needed('agents') ? [`from ${partInWords('agents', agents)}`] : []),
    ...(others.length === 0 ? [] : [`with ${others.map((part) => partInWords(part, load[part])).join(', ')}`]),
    ...(load.beside === undefined ? [] : [partInWords('beside', load.beside)]),
  ].join(' ')
}

/**
 * Says a load with all its parts, for a picture that must make sense by itself. `name` stands in for the operations if they aren't known.
 */
export function wholeLoadInWords(load: Load, name: string): string {
  const parts = Object.keys(load).filter((part) => part !== 'jobs' || load.jobs !== '1')
  return loadInBrief(load, name, parts)
}

/** "depth 8", or "depth 8 in 4 jobs". Several targets have their total. Nothing if they are unknown. */
function lanesInWords({ concurrency, jobs, depth, targets }: Load, varying: readonly string[]): string[] {
  if (jobs === undefined || (jobs === '1' && !varying.includes('jobs'))) {
    if (concurrency !== undefined) return [`depth ${concurrency}`]
    return depth === undefined ? [] : [`depth ${depth} in each job`]
  }

  const inJobs = partInWords('jobs', jobs)
  if (depth === undefined) return [inJobs]
  const isOfEachJob = wholeCountOf(depth) !== undefined && (targets === undefined || concurrency === undefined)
  return isOfEachJob ? [`depth ${depth} in ${inJobs}`] : [`a total depth of ${concurrency} in ${inJobs}`]
}

/** Returns a planned load with one part `beside`, which says its neighbour in words. That makes the neighbour one axis of a sweep. */
export function withNeighbourInWords(planned: Load): Load {
  const { main, neighbour } = mainAndNeighbour(planned)
  return neighbour === null ? main : { ...main, beside: neighbourInWords(neighbour, () => true) }
}

/** Says a neighbour with its rate, and with what tells it from the other neighbours of the plan: "write 200 MiB/s", "put 4 KiB x 8". */
export function neighbourInBrief(neighbour: Load, { stages }: Outline): string {
  const planned = stages.flatMap(({ iterations }) => iterations)
  const all = planned.map(({ load = {} }) => mainAndNeighbour(load).neighbour).filter((other) => other !== null)
  return neighbourInWords(neighbour, (part) => all.some((other) => other[part] !== neighbour[part]))
}

function neighbourInWords(load: Load, isWanted: (part: string) => boolean): string {
  const shown = (part: string, before = ''): string[] =>
    load[part] !== undefined && isWanted(part) ? [before + valueText(part, load[part])] : []

  const block = load.block_shares === undefined ? shown('block_size') : shown('block_shares')
  const rate = load.io_rate === undefined ? [] : [valueText('io_rate', load.io_rate)]
  const rest = [...block, ...shown('size', load.block_size === undefined ? '' : 'on '), ...shown('concurrency', 'x ')]
  const op = opsOf(load).length > 1 && !isWanted('op') ? 'mixed' : load.op
  // A narrow column cuts the end, and the rate differs most often.
  return [op, rate.length > 0 && rest.length > 0 ? `${rate},` : rate, rest].flat().join(' ')
}
