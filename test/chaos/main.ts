/**
 * npm run lab -- chaos [--minutes 5] [--seed 1] [--rounds N] [--kind "split"] [--runtimes node,deno] [--logs DIR] [--verbose]
 * npm run lab -- chaos --outages does the same with five to seven hosts in network namespaces, whose connections are cut and
 * repaired. Every fifth seed of npm run lab -- chaos restarts agents under `rejoin`; --kind returns plays only those.
 * npm run lab -- chaos --groups plays histories of a group on five such hosts.
 *
 * Plays one history per seed on real processes, starting with `--seed`, for `--rounds` or `--minutes`, and checks what each of
 * them left behind. Exits with 1 after the first history that breaks a rule. It then keeps its timeline and files, and
 * prints the command to repeat it.
 */

import console from 'node:console'
import { cp, mkdir, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { hasDeno, type Runtime } from '../e2e/cluster.ts'
import { whyNoNamespaces } from '../hosts/netns.ts'
import { check } from './check.ts'
import type { Evidence, Violation } from './evidence.ts'
import { playGroupRound } from './groups/round.ts'
import { describeHistory, type History, historyOf, kinds } from './history.ts'
import { outageHistoryOf, outageKinds } from './outages.ts'
import { playReturnsRound } from './returns/round.ts'
import { playRound } from './round.ts'
import { timelineOf } from './timeline.ts'
import { isOverloaded } from './troubles.ts'

/** Histories of a plan with `rejoin` have rules of their own, because a name has several processes in them. */
const RETURNS = 'returns'
const RETURNS_EVERY = 5
type Kind = History['kind'] | typeof RETURNS

interface Options {
  readonly minutes: number
  readonly seed: number
  readonly rounds: number
  readonly chosen: readonly Kind[]
  /** Only network outages, on more hosts. */
  readonly outages: boolean
  readonly groups: boolean
  readonly runtimes: readonly Runtime[]
  readonly logs: string
  readonly verbose: boolean
}

function readOptions(): Options {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string' },
      seed: { type: 'string', default: '1' },
      rounds: { type: 'string' },
      kind: { type: 'string', multiple: true, default: [] },
      runtimes: { type: 'string', default: hasDeno ? 'node,deno' : 'node' },
      logs: { type: 'string', default: path.join(tmpdir(), `paceline-chaos-${process.pid}`) },
      verbose: { type: 'boolean', default: false },
      outages: { type: 'boolean', default: false },
      groups: { type: 'boolean', default: false },
    },
  })

  // With --rounds alone, a slow machine plays the same histories as a fast one.
  const minutes = Number(values.minutes ?? (values.rounds === undefined ? 5 : Infinity))
  const seed = Number(values.seed)
  const rounds = Number(values.rounds ?? Infinity)
  if (!(minutes > 0)) throw new Error(`--minutes "${values.minutes}": must be more than 0`)
  if (!Number.isSafeInteger(seed)) throw new Error(`--seed "${values.seed}": must be a whole number`)
  if (!(rounds >= 1)) throw new Error(`--rounds "${values.rounds}": must be 1 or more`)
  const known: readonly Kind[] = values.outages ? outageKinds : [...kinds, RETURNS]
  const unknown = values.kind.find((name) => !known.some((kind) => kind === name))
  if (unknown !== undefined) throw new Error(`--kind "${unknown}": one of ${known.join('; ')}`)
  const chosen = known.filter((kind) => values.kind.length === 0 || values.kind.includes(kind))
  const runtimes = values.runtimes.split(',').map((word): Runtime => {
    if (word !== 'node' && word !== 'deno') throw new Error('--runtimes: node, deno, or both with a comma')
    return word
  })
  const { logs, verbose, outages, groups } = values
  return { minutes, seed, rounds, chosen, runtimes, logs, verbose, outages, groups }
}

/** Keeps all evidence, and prints how to repeat the round. */
async function keepFailure(
  options: Options,
  history: History,
  evidence: Evidence,
  broken: readonly Violation[],
  folder: string,
): Promise<void> {
  const kept = path.join(options.logs, `seed-${history.seed}`)
  await mkdir(kept, { recursive: true })
  await cp(folder, path.join(kept, 'files'), { recursive: true })
  const timeline = timelineOf(evidence)
  const verdict = broken.map(({ rule, text }) => `${rule}: ${text}`).join('\n')
  await writeFile(path.join(kept, 'timeline.txt'), `${describeHistory(history)}\n${verdict}\n\n${timeline}\n`)
  for (const { id, events } of evidence.peers) {
    const lines = events.map((event) => `${JSON.stringify(event)}\n`).join('')
    await writeFile(path.join(kept, `${id}.jsonl`), lines)
  }
  console.log(`${timeline}\n\n${describeHistory(history)}\n${verdict}\n`)
  const flags = options.outages ? '--outages ' : ''
  console.log(`kept in ${kept}; again: npm run lab -- chaos ${flags}--seed ${history.seed} --rounds 1`)
}

async function playGroups({ minutes, seed: first, rounds, runtimes, verbose }: Options): Promise<number> {
  const until = performance.now() + minutes * 60_000
  for (let seed = first; seed < first + rounds && performance.now() < until; seed += 1) {
    const began = performance.now()
    const { broken, meetings, timeline } = await playGroupRound(seed, runtimes)
    if (verbose || broken.length > 0) console.log(timeline.join('\n'))
    console.log(`${seed}  a group: ${meetings} meetings; ${((performance.now() - began) / 1000).toFixed(1)} s`)
    if (broken.length === 0) continue
    console.log(`BROKEN: ${broken.join('; ')}\nagain: npm run lab -- chaos --groups --seed ${seed} --rounds 1`)
    return 1
  }
  return 0
}

/** False if a rule is broken. */
async function playReturns(seed: number, { runtimes, verbose }: Options): Promise<boolean> {
  const began = performance.now()
  const { broken, acts, timeline } = await playReturnsRound(seed, runtimes)
  if (verbose || broken.length > 0) console.log(timeline)
  console.log(`${seed}  ${RETURNS}: ${acts.join(', ')}; ${((performance.now() - began) / 1000).toFixed(1)} s`)
  if (broken.length > 0)
    console.log(`BROKEN: ${broken.join('; ')}\nagain: npm run lab -- chaos --seed ${seed} --rounds 1`)
  return broken.length === 0
}

async function main(): Promise<number> {
  const options = readOptions()
  const reason = whyNoNamespaces()
  if (reason !== null && process.env.CI === 'true') {
    console.log(`Cannot cut networks: ${reason}. With CI=true, this is a failure.`)
    return 1
  }
  if (reason !== null && (options.outages || options.groups)) {
    console.log(`skipped: ${reason}`)
    return 0
  }
  if (options.groups) return await playGroups(options)
  if (reason !== null) console.log(`without cuts, splits and disturbed networks: ${reason}`)
  const limits = { runtimes: options.runtimes, hosts: reason === null }
  const until = performance.now() + options.minutes * 60_000
  const played = new Map<Kind, number>()
  let failed = false
  let overloaded = 0
  for (let seed = options.seed, round = 0; round < options.rounds && performance.now() < until && !failed; seed += 1) {
    const history = options.outages ? outageHistoryOf(seed, limits) : historyOf(seed, limits)
    const kind = !options.outages && seed % RETURNS_EVERY === 3 ? RETURNS : history.kind
    if (!options.chosen.includes(kind)) continue
    round += 1
    played.set(kind, (played.get(kind) ?? 0) + 1)
    if (kind === RETURNS) {
      failed = !(await playReturns(seed, options))
      continue
    }
    const began = performance.now()
    await playRound(history, async (evidence, folder) => {
      const broken = check(evidence)
      failed = broken.length > 0
      const seconds = ((performance.now() - began) / 1000).toFixed(1)
      const ends = evidence.clients.map(({ end }) => end?.code ?? end?.signal ?? 'hangs').join(',')
      const setup = `${history.peers.length} peers, ${history.plan.policy}`
      console.log(
        `${seed}  ${history.kind}: ${setup}, submitters ended with ${ends}; ${seconds} s${failed ? '  BROKEN' : ''}`,
      )
      if (isOverloaded(evidence)) overloaded += 1
      if (options.verbose && !failed) console.log(`${describeHistory(history)}\n${timelineOf(evidence)}`)
      if (failed) await keepFailure(options, history, evidence, broken, folder)
    })
  }
  const tally = [...played].map(([kind, count]) => `${count} ${kind}`).join('; ')
  console.log(`${[...played.values()].reduce((sum, count) => sum + count, 0)} histories: ${tally}`)
  if (overloaded > 0) console.log(`${overloaded} of them without enough CPU time: checked for safety, not for timing`)
  return failed ? 1 : 0
}

process.exitCode = await main()
