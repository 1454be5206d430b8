/** Judges a line by the log of the reference storage. It knows docs/guide/load.md, and nothing of the plan. */

import { type ExactLine, type Mix, NEIGHBOUR_BYTES } from './generate.ts'

export interface Request {
  readonly op: string
  readonly key: string
  readonly arrivedAt: number
  readonly endedAt?: number
  readonly bytes?: number
  readonly offset?: number
}

interface Measurement {
  readonly mix: Mix
  readonly phase: number
  readonly size: number
  readonly block: number | undefined
  readonly depth: number
}

/** The storage only knows gets and puts. */
const loggedAs = (op: string): string => op.replace(/.*read/, 'get').replace(/.*write/, 'put')

const isOfNeighbour = ({ key }: Request): boolean => key.includes('neighbour')

/** `measured`: the requests of each measured iteration. The main load must be the same alone and beside a neighbour. */
export function faultsOf(line: ExactLine, measured: readonly Request[][]): string[] {
  const { neighbour } = line
  if (neighbour === undefined) return faultsOfLoad(line, measured)

  const { alone = [], beside = [] } = Object.groupBy(measured, (all) => (all.some(isOfNeighbour) ? 'beside' : 'alone'))
  const main = beside.map((all) => all.filter((request) => !isOfNeighbour(request)))

  const { op, depth, rate } = neighbour
  const own: ExactLine = { ...line, on: 'folder', phases: [{ [op]: 1 }], count: op === 'put' ? null : 12, rate }
  const measurement = { mix: { [op]: 1 }, phase: 0, size: NEIGHBOUR_BYTES, block: NEIGHBOUR_BYTES, depth }
  const ofNeighbour = beside.flatMap((all) => [...faultsIn(own, measurement, all.filter(isOfNeighbour), [])])

  return [
    ...faultsOfLoad(line, alone),
    ...faultsOfLoad(line, main).map((fault) => `${fault} beside the neighbour`),
    ...ofNeighbour.map((fault) => `${fault} of the neighbour`),
  ]
}

/** Either each combination runs all phases, or each phase all combinations. */
function faultsOfLoad(line: ExactLine, measured: readonly Request[][]): string[] {
  const blocks = line.blocks.length > 0 ? line.blocks : [undefined]
  const combinations = line.sizes.flatMap((size) =>
    blocks.flatMap((block) => line.depths.map((depth) => ({ size, block, depth }))),
  )
  const repeated = <T>(one: T): T[] => Array(line.repeat).fill(one)
  const phasesOf = (one: (typeof combinations)[number]): Measurement[] =>
    line.phases.map((mix, phase) => ({ ...one, mix, phase }))

  const wholePasses = combinations.flatMap(repeated).flatMap(phasesOf)
  const orders = [
    wholePasses,
    combinations.flatMap(phasesOf).flatMap(repeated),
    wholePasses.toSorted((a, b) => a.phase - b.phase),
  ]
  if (measured.length !== wholePasses.length)
    return [`measurements: ${measured.length} instead of ${wholePasses.length}`]

  const faults = orders.map((order) =>
    order.flatMap((one, at) =>
      [...faultsIn(line, one, measured[at] ?? [], measured[at - one.phase] ?? [])].map(
        (fault) => `${fault} in measurement ${at + 1}`,
      ),
    ),
  )
  return faults.sort((a, b) => a.length - b.length)[0] ?? []
}

/** `ofFirst`: the requests of the first phase. */
function* faultsIn(line: ExactLine, one: Measurement, requests: Request[], ofFirst: Request[]): Iterable<string> {
  const { mix, size, block, depth } = one
  const ops = Object.keys(mix)
  const weights = Object.values(mix).reduce((a, b) => a + b)
  const bytesOf = (op: string): number => (line.on === 'folder' || /read/.test(op) ? (block ?? size) : size)

  const stray = requests.find(({ op }) => !ops.map(loggedAs).includes(op))
  if (stray !== undefined) yield `operation: ${stray.op} ${stray.key}`

  for (const [op, weight] of Object.entries(mix)) {
    const own = requests.filter((request) => request.op === loggedAs(op))
    const expected = (requests.length * weight) / weights
    // Five standard deviations.
    if (Math.abs(own.length - expected) > 1 + 5 * Math.sqrt(expected * (1 - weight / weights))) {
      yield `share: ${own.length} of ${requests.length} are ${op}`
    }
    const odd = own.find(({ bytes }) => bytes !== undefined && bytes !== bytesOf(op))
    if (odd !== undefined) yield `size: ${op} has ${odd.bytes} bytes`
  }

  const most = mostAtOnce(requests)
  const isFull = line.rate === null && most > 0
  if (most > depth * line.agents || (isFull && most < depth)) yield `depth: ${most} instead of ${depth}`

  const [op = ''] = ops
  const perObject = op === 'stat' || op === 'delete' ? 1 : size / bytesOf(op)
  const keys = keysIn(requests)
  const objects = objectsOf(line) ?? keysIn(ofFirst)
  if (line.ms === null || op === 'delete') {
    if (keys !== objects || requests.length !== objects * perObject)
      yield `count: ${requests.length} requests for ${keys} objects`
    return
  }

  if (!ops.includes('put') && keys > objects) yield `count: ${keys} objects`

  const ms =
    Math.max(...requests.map(({ arrivedAt }) => arrivedAt)) - Math.min(...requests.map(({ arrivedAt }) => arrivedAt))
  if (!(Math.abs(ms - line.ms) <= 0.35 * line.ms)) yield `time: ${Math.round(ms)} ms`

  const done = requests.length / (/read|write/.test(op) ? 1 : perObject) / line.agents
  if (line.rate !== null && Math.abs(done - (line.rate * line.ms) / 1000) > 3) yield `rate: ${done} operations`
}

function objectsOf({ count, agents, notShared, phases }: ExactLine): number | null {
  const isRounded = notShared || Object.keys(phases[0] ?? {}).join() === 'put'
  return count !== null && isRounded ? agents * Math.ceil(count / agents) : count
}

function keysIn(requests: readonly Request[]): number {
  return new Set(requests.map(({ key }) => key)).size
}

export function mostAtOnce(requests: readonly Request[]): number {
  const openAt = (time: number): number =>
    requests.filter(({ arrivedAt, endedAt = 0 }) => arrivedAt <= time && time < endedAt).length
  return Math.max(
    0,
    ...requests.filter(({ endedAt }) => endedAt !== undefined).map(({ arrivedAt }) => openAt(arrivedAt)),
  )
}

/** The reads of the folder that met a page which nobody had written. `log`: in the order of the answers. */
export function readsOfHoles(log: readonly Request[]): Request[] {
  const written = new Set<string>()
  return log.filter(({ op, key, offset, bytes = 0 }) => {
    if (offset === undefined) return false

    const pages = Array.from({ length: bytes / 4096 }, (_, at) => `${key} ${offset + 4096 * at}`)
    if (op === 'put') for (const page of pages) written.add(page)
    return !pages.every((page) => written.has(page))
  })
}
