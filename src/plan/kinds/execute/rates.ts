/** The fixed rates of a workload: which one an iteration has, which have no meaning, and how a run announces them. */

import { formatCount } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import { parseByteRate, parseSize } from '../../../shared/quantities.ts'
import { bySharedLanes } from '../../../work/lanes/lane-plan.ts'
import { isNeighbour } from '../../../work/lanes/neighbour.ts'
import { meanBytes } from '../../../work/objects/amounts.ts'
import { transferOf } from '../../../work/operations.ts'
import { bytesPerSecondOf, isFixedRate } from '../../../work/rates.ts'
import type { ExecuteWork, RateSpec, WorkloadOp } from '../../../work/types.ts'
import type { Path } from '../../language/schema-walk.ts'
import type { OpTemplate } from '../../language/storage.ts'
import type { WrittenRepeats } from '../keys.ts'
import type { Reading, Scene, StageWorks } from '../kind.ts'
import { type Role, rolesIn } from './roles.ts'

/** Returns an agent's rate limit in one iteration: that of the search or the step, else the stage's `io_rate` (`own`), else the plan's. */
export function rateIn({ plan, steps, searched }: Scene, own: RateSpec | undefined): RateSpec {
  const rate = own ?? plan.settings.rate
  const { arrivals } = rate

  if (searched !== undefined) {
    if (searched === null || rate.throughput === undefined) return { opsPerSecond: searched, arrivals }
    return { ...rate, throughput: { ...rate.throughput, amount: searched } }
  }
  if (steps.io_rate === undefined) return rate

  const throughput = parseByteRate(steps.io_rate)
  if (throughput === undefined) return { opsPerSecond: Number(steps.io_rate), arrivals }
  // Random gaps are the default only for a rate in operations.
  return { opsPerSecond: null, throughput, arrivals: rate.throughput === undefined ? 'fixed' : arrivals }
}

/** Reports a problem for each `io_rate` in bytes whose operations transfer no bytes. */
export function checkByteRates(written: WrittenRepeats, ops: readonly OpTemplate[], at: Reading): void {
  const sizes = written.steps?.size
  const movesBytes = ({ op, size, blockBytes }: OpTemplate['op']): boolean => {
    if (transferOf(op) === undefined) return false
    if (Array.isArray(sizes) && blockBytes === undefined) return sizes.every((text) => parseSize(text) !== 0)
    return size === null || meanBytes({ size }) > 0
  }
  const refuse = (path: Path, what: string): void =>
    at.source.problem(path, `is in bytes, but ${what} moves none. Give it an io_rate in operations per second, or max`)

  const running = ops.filter(({ op }) => op.weight > 0)
  for (const one of running) {
    const sharers = isNeighbour(one.op) ? running.map(({ op }) => op).filter(isNeighbour) : [one.op]
    if (one.byteRateAt !== undefined && !sharers.some(movesBytes)) refuse(one.byteRateAt, `this ${one.op.op}`)
  }

  const path = placeOfByteRate(written, at)
  const groups = bySharedLanes(running.map(({ op }) => op).filter(({ rate }) => rate === undefined))
  if (path === null || groups.every((own) => own.some(movesBytes))) return
  refuse(path, `${groups.length > 1 ? 'a tenant or lane group of ' : ''}stage "${at.name}"`)
}

/** Null if the stage has no rate in bytes. */
function placeOfByteRate({ steps, io_rate: own }: WrittenRepeats, { plan, keys }: Reading): Path | null {
  if (Array.isArray(steps?.io_rate)) {
    return steps.io_rate.some((text) => parseByteRate(text) !== undefined) ? [...keys, 'steps', 'io_rate'] : null
  }
  if ((own ?? plan.settings.rate).throughput === undefined) return null
  return own === undefined ? ['io_rate'] : [...keys, 'io_rate']
}

/** Formats a fixed rate per agent, and its total if there are several agents: "500 ops/s", "3 agents × 200 = 600 MiB/s". */
export function rateText({ opsPerSecond, throughput }: RateSpec, agents = 1): string {
  const each = throughput?.amount ?? opsPerSecond ?? 0
  const show = throughput === undefined ? formatCount : (amount: number): string => amount.toLocaleString('en-US')

  const total = `${show(agents * each)} ${throughput?.unit ?? 'ops/s'}`
  return agents === 1 ? total : `${agents} agents × ${show(each)} = ${total}`
}

/** The number of agents that perform one of these entries at a fixed rate. */
function pacedAgents(roles: readonly Role[], isMeant: (op: WorkloadOp, work: ExecuteWork) => boolean): number {
  const paced = roles.filter(({ work, mixes }) =>
    mixes.some(({ ops, rate }) => isFixedRate(rate) && ops.some((op) => isMeant(op, work))),
  )
  return sum(paced, ({ names }) => names.length)
}

/**
 * Counts the agents that run at the stage's fixed `io_rate`: those that perform an operation without a rate of its own. 0 if the stage has
 * no fixed rate.
 */
export function agentsAtStageRate(roles: readonly Role[]): number {
  return pacedAgents(roles, ({ rate }) => rate === undefined)
}

/** `The entry "log"`, or `The entry "get" (2 of 3)` if several have this name and a rate of their own. */
function entryText(entry: WorkloadOp, { ops }: ExecuteWork): string {
  if (isNeighbour(entry)) return 'The neighbour'

  const nameOf = ({ op, name = op }: WorkloadOp): string => name
  const alike = ops.filter((op) => op.rate !== undefined && nameOf(op) === nameOf(entry))
  const which = alike.length > 1 ? ` (${alike.indexOf(entry) + 1} of ${alike.length})` : ''
  return `The entry "${nameOf(entry)}"${which}`
}

interface Announced {
  readonly who: string
  readonly rate: RateSpec
  readonly agents: number
}

/** Returns the sentences that announce the highest fixed rate of a stage, and of each entry that has its own. Empty without fixed rates. */
export function ratesText({ iterations, name }: StageWorks<ExecuteWork>): string[] {
  const all = iterations.flatMap((shares): Announced[] => {
    const work = shares[0]?.work
    if (work === undefined) return []

    const roles = rolesIn(shares)
    const ofStage = { who: 'The workload', rate: work.rate, agents: agentsAtStageRate(roles) }
    return work.ops.map((entry, position) => {
      if (entry.rate === undefined) return ofStage

      const agents = pacedAgents(roles, (op, { ops }) => op === ops[position])
      return { who: entryText(entry, work), rate: entry.rate, agents }
    })
  })

  const highestFirst = (own: Announced[]): Announced[] => own.sort((a, b) => totalOf(b) - totalOf(a))
  const fixed = all.filter(({ agents }) => agents > 0)
  const where = name === undefined ? '' : ` in stage "${name}"`
  return [...Map.groupBy(fixed, ({ who }) => who)].map(([who, own]) => {
    const texts = highestFirst(own).map(({ rate, agents }) => rateText(rate, agents))
    return `${who} runs at ${new Set(texts).size > 1 ? 'up to ' : ''}${texts[0]}${where}.`
  })
}

function totalOf({ rate: { opsPerSecond, throughput }, agents }: Announced): number {
  return agents * (throughput === undefined ? (opsPerSecond ?? 0) : bytesPerSecondOf(throughput))
}
