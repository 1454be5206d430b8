/** Contracts about reads and calls on names. The truth comes from caches that are played file by file, not from the product's estimate. */

import { skipsCache } from '../../../src/io/engine/meters/touches/places.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { type AcceptanceRecord, recordOf } from '../../../src/report/mod.ts'
import { ResultsSoFar } from '../../../src/results/mod.ts'
import type { CacheEvidence } from '../../../src/work/results/evidence.ts'
import type { Touch } from '../../../src/work/touches.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { madeUpRun, statsOf, type Work } from '../../results/samples.ts'
import { Prng } from '../../sim/prng.ts'

const AGENTS = ['a', 'b']
/** In the share of each agent. */
const FILES = 2000
const FILE_BYTES = 2 ** 20
/** From docs/guide/files.md. */
const SENT: Readonly<Record<string, readonly string[]>> = { lustre: ['setattr'], beegfs: ['setattr'] }

interface Load {
  readonly op: 'put' | 'get' | 'stat' | 'setattr'
  readonly folder: string
  /** 1: each agent uses the other's share. */
  readonly shift: number
  readonly order: 'sequential' | 'random'
  readonly passes: number
  readonly warmPasses: number
  readonly isDirect: boolean
  readonly drops: boolean
}

interface CacheContract {
  readonly seed: number
  readonly fileSystem: string
  readonly isOneHost: boolean
  /** The hosts have so little memory that their caches keep nothing. Only counters can show that. */
  readonly forgets: boolean
  /** The last one has the limit. */
  readonly loads: readonly Load[]
}

function cacheContractOf(seed: number): CacheContract {
  const random = new Prng(seed)
  const loadOf = (op: Load['op']): Load => ({
    op,
    folder: random.pick(['data', 'data', 'data', 'other']),
    shift: random.int(0, 1),
    order: random.pick(['sequential', 'random']),
    passes: random.pick([0.05, 0.5, 1, 1, 1.1, 1.2, 3]),
    warmPasses: random.pick([0, 0, 0, 1]),
    isDirect: (op === 'get' || op === 'put') && random.chance(0.2),
    drops: op !== 'put' && random.chance(0.4),
  })

  const earlier = Array.from({ length: random.int(0, 2) }, () => loadOf(random.pick(['put', 'get', 'stat'])))
  return {
    seed,
    fileSystem: random.pick(['lustre', 'beegfs', 'wekafs', 'ceph', 'ext4', 'nfs4']),
    isOneHost: random.chance(0.5),
    forgets: random.chance(0.25),
    loads: [...earlier, loadOf(random.pick(['get', 'get', 'get', 'stat', 'setattr']))],
  }
}

const hostOf = ({ isOneHost }: CacheContract, agent: number): string => (isOneHost ? 'one' : `host ${agent}`)

/** The share of the last load's operations that a cache which forgets nothing answers, on the warmest host. */
function warmShareOf(contract: CacheContract): number {
  const random = new Prng(contract.seed)
  const names = new Map<string, Set<number>>()
  const data = new Map<string, Set<number>>()
  const cacheIn = (all: typeof names, place: string): Set<number> =>
    all.get(place) ?? cacheIn(all.set(place, new Set()), place)
  let shares: number[] = []

  for (const { op, folder, shift, order, passes, warmPasses, isDirect, drops } of contract.loads) {
    const places = AGENTS.map((_, agent) => `${hostOf(contract, agent)} ${folder}`)
    if (drops && op === 'get' && !isDirect) for (const place of places) data.delete(place)

    shares = places.map((place, agent) => {
      const known = cacheIn(names, place)
      const asked = op === 'get' || op === 'put' ? cacheIn(data, place) : known
      let hits = 0

      for (let turn = 0; turn < (warmPasses + passes) * FILES; turn++) {
        const file = 2 * (order === 'random' ? random.int(0, FILES - 1) : turn % FILES) + ((agent + shift) % 2)
        if (!isDirect && turn >= warmPasses * FILES && asked.has(file)) hits++
        if (!isDirect) asked.add(file)
        known.add(file)
      }
      return SENT[contract.fileSystem]?.includes(op) ? 0 : hits / (passes * FILES)
    })
  }
  return Math.max(...shares)
}

/** Tells whether an earlier run may have cached the files of the last load: this run has neither written them, nor dropped them. */
function mayBeWarmFromBefore({ loads, fileSystem, isOneHost }: CacheContract): boolean {
  const last = loads.at(-1) as Load
  if (last.isDirect || SENT[fileSystem]?.includes(last.op)) return false

  const near = loads.filter(({ folder }) => folder === last.folder)
  const dropsThem = ({ op, drops, isDirect, shift }: Load): boolean =>
    last.op === 'get' && op === 'get' && drops && !isDirect && (isOneHost || shift === last.shift)
  // Three passes at random reach 95 % of the files.
  const writesThem = ({ op, order, passes, warmPasses }: Load): boolean =>
    op === 'put' && passes + warmPasses >= (order === 'random' ? 3 : 1)
  return !near.some((load) => dropsThem(load) || writesThem(load))
}

function hasCounters({ fileSystem }: CacheContract, { op }: Load): boolean {
  return fileSystem === 'nfs4' || (op === 'get' && ['ext4', 'lustre', 'beegfs'].includes(fileSystem))
}

/** `reached`: the share of its operations that the storage has answered. */
function workOf(contract: CacheContract, load: Load, agent: number, reached: number): Work {
  const { fileSystem } = contract
  const { op, order, passes, warmPasses, isDirect, drops } = load
  const count = Math.round(passes * FILES)
  const bytes = op === 'get' || op === 'put' ? count * FILE_BYTES : 0

  const touch: Touch = {
    ...{ op, order, passes, warmPasses, count, bytes },
    cache: hostOf(contract, agent),
    prefix: `/${load.folder}/`,
    list: 'all',
    files: FILES,
    pieces: { 'number % 2': String((agent + load.shift) % 2) },
    skipsCache: skipsCache(op, isDirect, { fileSystem, options: [] }),
    isDropped: drops,
  }
  const reach: CacheEvidence = {
    ...{ on: 'files', syncs: 'none', inMemory: null, missingMount: null, hollowFile: null },
    reads: isDirect ? 'direct' : drops ? 'dropped' : 'cached',
    fileSystems: [fileSystem],
  }

  const read = Math.round(reached * bytes)
  const sent = Math.round(reached * count)
  const requests = fileSystem === 'nfs4' && { requests: { stat: sent, setattr: sent, list: 0, folders: 0 } }
  const devices = ['ext4', 'nfs4'].includes(fileSystem) ? [{ id: `${agent}`, read, written: bytes, ...requests }] : []
  const traffic: StageResult['traffic'] = { devices, ownRead: read }

  const stats = [{ ...statsOf(op, Array<number>(count).fill(1e6)), bytes }]
  return { seconds: 10, result: { stats, reach, touches: [touch], ...(hasCounters(contract, load) && { traffic }) } }
}

function recordOfCaches(contract: CacheContract): AcceptanceRecord {
  const { loads, forgets } = contract
  const last = loads.at(-1)
  const planned = loads.map((load, at) => ({
    name: `load-${at}`,
    type: 'execute',
    ...(load === last && { expect: { ops_above: 2 } }),
  }))
  const yaml = JSON.stringify({ target: 'file:///mnt/x/', workload: [{ op: 'get', path: 'data/*' }], stages: planned })

  const stages = loads.map((load, at) => {
    const reached = load === last && !forgets ? 1 - warmShareOf(contract) : 1
    const works = Object.fromEntries(AGENTS.map((name, agent) => [name, workOf(contract, load, agent, reached)]))
    return { name: `load-${at}`, leader: 'a', term: 1, works }
  })
  const { start, decisions } = madeUpRun({ agents: AGENTS, yaml, stages })

  const results = new ResultsSoFar('made-up', start, parsePlan(yaml).outline)
  for (const decision of decisions) results.add(decision, false, 0)
  const summary = results.summary({ status: 'completed', ending: null, unilateral: false })

  return recordOf([{ name: 'contract', outline: summary.outline, summary, folder: null, reason: '' }])
}

/** What is wrong with the record of this seed; null if nothing is. */
export function mistakeAboutCaches(seed: number): string | null {
  const contract = cacheContractOf(seed)
  const mistake = mistakeIn(recordOfCaches(contract), contract)
  return mistake && `${mistake}. ${JSON.stringify(contract)}`
}

function mistakeIn({ isAccepted, rows, runs }: AcceptanceRecord, contract: CacheContract): string | null {
  const { loads, forgets } = contract
  const isCounted = hasCounters(contract, loads.at(-1) as Load)
  const warm = forgets && isCounted ? 0 : warmShareOf(contract)

  // Chance moves the share of a random load. Two short loads may have used the same files, which the estimate counts twice.
  const isExact = loads.length < 3 && loads.every(({ order }) => order === 'sequential')
  const isUnknown = !isCounted && mayBeWarmFromBefore(contract)
  if (!isUnknown && !isExact && warm > 0.04 && warm < 0.16) return null

  const deserved = isUnknown || warm > 0.1 ? 'unchecked' : 'held'
  if (rows[0]?.result !== deserved)
    return `with ${Math.round(100 * warm)} % from a cache, its row is ${rows[0]?.result}`
  if (isAccepted !== (deserved === 'held')) return `it is ${isAccepted ? 'accepted' : 'refused'} wrongly`

  // A call on names is only accepted without counters if no cache can have answered it.
  const needsNote = isAccepted && !isCounted && loads.at(-1)?.op === 'get'
  return needsNote && !/whether reads came from/.test(runs[0]?.notes.join() ?? '')
    ? 'it lacks the note about counters'
    : null
}
