/**
 * Compares barriers of Paceline, a 3-member etcd and a Redis counter, with N processes each on this host.
 *
 *   npm run bench -- barrier [--members 3,8,16,32] [--blocks 4] [--rounds 15] [--only paceline,etcd,redis] [--json FILE]
 *
 * The members of all systems run at the same time, and the systems take turns, each with a block of rounds. In a round
 * every member waits 0 to 20 ms at random, arrives, and records when it was released and when it started to work.
 */

import { writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { median } from '../statistics.ts'
import { describeRatio, ITSELF, RUNS, ratiosOf } from '../turns.ts'
import { type Block, blockOf, lineOf } from './figures.ts'
import { Fleet } from './fleet.ts'
import { startEtcd, startRedis } from './servers.ts'

const { values } = parseArgs({
  options: {
    members: { type: 'string', default: '3,8,16,32' },
    blocks: { type: 'string', default: '4' },
    rounds: { type: 'string', default: '15' },
    only: { type: 'string', default: 'paceline,etcd,redis' },
    json: { type: 'string' },
  },
})

/** The first blocks warm up code and connections, and aren't counted. */
const WARMUP_BLOCKS = 2

async function main(): Promise<void> {
  const wanted = values.only.split(',')
  const etcd = wanted.includes('etcd') ? await startEtcd() : undefined
  const redis = wanted.includes('redis') ? await startRedis() : undefined
  const environment = { paceline: {}, etcd: etcd?.environment, redis: redis?.environment }
  const systems = Object.entries(environment).filter(([system]) => wanted.includes(system))
  const all: { members: number; system: string; blocks: readonly Block[] }[] = []
  try {
    for (const members of values.members.split(',').map(Number)) {
      const present = systems.flatMap(([system, env]) => (env === undefined ? [] : [{ system, env }]))
      const measured = new Map<string, Block[]>()
      for (let run = 0; run < RUNS; run++) await measure(members, present, measured)
      print(members, measured)
      for (const [system, blocks] of measured) all.push({ members, system, blocks })
    }
  } finally {
    await etcd?.stop()
    await redis?.stop()
  }
  if (values.json !== undefined) writeFileSync(values.json, JSON.stringify(all))
}

/** Paceline has two blocks in each turn, to be compared with itself. */
function linesOf(system: string): string[] {
  return system === 'paceline' ? [system, ITSELF] : [system]
}

/** One run with new processes. It adds its blocks to `measured`. */
async function measure(
  members: number,
  systems: readonly { readonly system: string; readonly env: Readonly<Record<string, string>> }[],
  measured: Map<string, Block[]>,
): Promise<void> {
  const [blocks, rounds] = [Number(values.blocks), 1 + Number(values.rounds)]
  const fleets: Fleet[] = []
  try {
    for (const { system, env } of systems) {
      const fleet = new Fleet(system)
      fleets.push(fleet)
      await fleet.start(members, (WARMUP_BLOCKS + blocks) * rounds * linesOf(system).length, env)
    }
    for (let turn = 0; turn < WARMUP_BLOCKS + blocks; turn += 1) {
      for (const fleet of fleets) {
        for (const line of linesOf(fleet.system)) {
          const rows = await fleet.run(rounds)
          if (turn >= WARMUP_BLOCKS) measured.set(line, [...(measured.get(line) ?? []), blockOf(rows)])
        }
      }
    }
  } finally {
    await Promise.all(fleets.map((fleet) => fleet.stop()))
  }
}

function print(members: number, measured: ReadonlyMap<string, readonly Block[]>): void {
  const head = `N=${String(members).padEnd(3)} `
  for (const [system, blocks] of measured) console.log(`${head}${lineOf(system, blocks)}`)
  if (!measured.has('paceline')) return

  const timesOf = (system: string): number[] => measured.get(system)?.map(({ release }) => median(release)) ?? []
  const ratiosTo = (system: string): number[] => ratiosOf(timesOf('paceline'), timesOf(system))

  for (const other of measured.keys().filter((system) => system !== 'paceline')) {
    console.log(`${head}paceline / ${other}: release p50 ${describeRatio(ratiosTo(other), ratiosTo(ITSELF))}`)
  }
}

await main()
