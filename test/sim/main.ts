/** npm run lab -- sim: runs many histories, one with its trace, or a set of every kind. See failure.ts for the exit codes. */

import { execFileSync } from 'node:child_process'
import { parseArgs } from 'node:util'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { rareWithEditions } from './editions.ts'
import { rareWithEnds } from './ends.ts'
import { exitCodes, type FailureKind, SimFailure } from './failure.ts'
import { runHistory } from './fuzz.ts'
import { type GroupHistory, rareInGroups, runGroupHistory } from './groups/history.ts'
import { pretendLarge } from './large-runs.ts'
import { rareWithPaths, runPathHistory } from './paths.ts'
import { rareWithRestarts } from './restarts.ts'
import { SETS, TRAITS, type Trait } from './sets.ts'
import { rareWithSilences } from './silences.ts'
import { Tally } from './tally.ts'

/** Histories of plans or of groups, with this many members or a random number. */
interface Kind extends Readonly<Record<Trait, boolean>> {
  readonly members: number | null
}

interface Share {
  readonly from: number
  readonly runs: number
  readonly step: number
  readonly kind: Kind
}

interface Found {
  readonly seed: number
  readonly kind: FailureKind
  readonly message: string
}

type Report =
  | { readonly type: 'progress'; readonly done: number }
  | { readonly type: 'found'; readonly found: Found }
  | { readonly type: 'end'; readonly counts: ReadonlyMap<string, number>; readonly simulatedMs: number }

if (isMainThread) await main()
else work(workerData as Share)

function work({ from, runs, step, kind }: Share): void {
  const tally = new Tally()
  let simulatedMs = 0
  let done = 0
  for (let seed = from; seed < from + runs; seed += step) {
    const found = tryHistory(seed, kind, (history) => {
      tally.merge(history.counts)
      simulatedMs += history.simulatedMs
    })
    if (found !== null) parentPort?.postMessage({ type: 'found', found } satisfies Report)
    done += 1
    if (done % 100 === 0) parentPort?.postMessage({ type: 'progress', done: 100 } satisfies Report)
  }
  parentPort?.postMessage({ type: 'end', counts: tally.counts, simulatedMs } satisfies Report)
}

function tryHistory(
  seed: number,
  kind: Kind,
  take: (history: GroupHistory) => void,
  trace?: (line: string) => void,
): Found | null {
  if (kind.large) pretendLarge()
  try {
    const { groups, members, restarts, editions, silences, ends } = kind
    const run = groups ? runGroupHistory : kind.paths ? runPathHistory : runHistory
    const options = {
      restarts,
      editions,
      silences,
      ends,
      ...(members === null ? {} : { members }),
      ...(trace === undefined ? {} : { trace }),
    }
    take(run(seed, options))
    return null
  } catch (error) {
    if (!(error instanceof SimFailure)) throw error
    return { seed, kind: error.kind, message: error.message }
  }
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      seed: { type: 'string' },
      trace: { type: 'boolean', default: false },
      runs: { type: 'string', default: '1000' },
      from: { type: 'string', default: '1' },
      workers: { type: 'string', default: '2' },
      members: { type: 'string' },
      set: { type: 'string' },
      groups: { type: 'boolean', default: false },
      restarts: { type: 'boolean', default: false },
      editions: { type: 'boolean', default: false },
      silences: { type: 'boolean', default: false },
      ends: { type: 'boolean', default: false },
      paths: { type: 'boolean', default: false },
      large: { type: 'boolean', default: false },
      'keep-going': { type: 'boolean', default: false },
      // Each rare case must have occurred at least once.
      telling: { type: 'boolean', default: false },
    },
  })
  const members = values.members === undefined ? null : wholeNumber('--members', values.members)
  const chosen = TRAITS.filter((trait) => values[trait])
  const kind = kindOf(chosen, members)
  if (values.seed !== undefined) {
    one(wholeNumber('--seed', values.seed), kind, values.trace)
    return
  }

  const from = wholeNumber('--from', values.from)
  const workers = Math.max(1, wholeNumber('--workers', values.workers))
  const play = async (played: Kind, runs: number, mustTell: boolean): Promise<void> => {
    const tally = await many(from, runs, workers, played, values['keep-going'])
    const missing = mustTell && process.exitCode === 0 ? tally.missing(rareIn(played)) : []
    if (missing.length === 0) return
    process.stdout.write(`These histories prove little: none had ${missing.join(', ')}\n`)
    process.exitCode = 1
  }

  const { set } = values
  if (set === undefined) return await play(kind, wholeNumber('--runs', values.runs), values.telling)
  if (set !== 'gate' && set !== 'night') refuse(`--set must be gate or night: got "${set}"`)

  for (const row of SETS.filter((one) => one[set] > 0)) {
    const played = kindOf(row.traits, members)
    process.stdout.write(`== sim${flagsOf(played)}\n`)
    // Only the night's sets without --large are big enough to have every rare case.
    await play(played, row[set], set === 'night' && !played.large)
    if (process.exitCode !== 0) return
  }
}

function kindOf(traits: readonly Trait[], members: number | null): Kind {
  const has = Object.fromEntries(TRAITS.map((trait) => [trait, traits.includes(trait)])) as Record<Trait, boolean>
  return { ...has, members }
}

function flagsOf(kind: Kind): string {
  const traits = TRAITS.filter((trait) => kind[trait]).map((trait) => ` --${trait}`)
  return `${kind.members === null ? '' : ` --members ${kind.members}`}${traits.join('')}`
}

function rareIn({ groups, restarts, editions, silences, ends, paths }: Kind): readonly string[] | undefined {
  if (paths) return rareWithPaths
  if (ends) return editions ? [...rareWithEnds, 'editions in a unilateral release'] : rareWithEnds
  if (silences) return rareWithSilences
  if (groups) return rareInGroups
  if (editions) return restarts ? [...rareWithEditions, 'editions in a change'] : rareWithEditions
  return restarts ? rareWithRestarts : undefined
}

function wholeNumber(flag: string, text: string): number {
  const number = Number(text)
  if (Number.isSafeInteger(number) && number >= 0) return number
  return refuse(`${flag} must be a whole number: got "${text}"`)
}

function refuse(why: string): never {
  process.stderr.write(`${why}\n`)
  process.exit(2)
}

function one(seed: number, kind: Kind, traced: boolean): void {
  const tally = new Tally()
  const trace = traced ? (line: string) => process.stdout.write(`${line}\n`) : undefined
  const found = tryHistory(seed, kind, ({ counts }) => tally.merge(counts), trace)
  if (found === null) process.stdout.write(`seed ${seed} passes\n${tally.lines().join('\n')}\n`)
  else tell(found, kind)
  process.exitCode = found === null ? 0 : exitCodes[found.kind]
}

async function many(from: number, runs: number, workers: number, kind: Kind, keepGoing: boolean): Promise<Tally> {
  const started = performance.now()
  const tally = new Tally()
  const failures: Found[] = []
  let simulatedMs = 0
  let done = 0
  const stop: (() => Promise<number>)[] = []
  const shares = Array.from({ length: workers }, (_, index) => ({
    from: from + index,
    runs: runs - index,
    step: workers,
    kind,
  }))
  const ended = shares.map(
    (share) =>
      new Promise<void>((resolve, reject) => {
        const worker = new Worker(new URL(import.meta.url), { workerData: share })
        worker.on('error', reject)
        worker.on('exit', () => resolve())
        worker.on('message', (report: Report) => {
          if (report.type === 'progress') {
            done += report.done
            if (done % 10_000 === 0) process.stdout.write(`  ${done} of ${runs} after ${seconds(started)} s\n`)
          } else if (report.type === 'end') {
            tally.merge(report.counts)
            simulatedMs += report.simulatedMs
          } else {
            failures.push(report.found)
            if (!keepGoing) void Promise.all(stop.map((end) => end()))
          }
        })
        stop.push(() => worker.terminate())
      }),
  )
  await Promise.all(ended)
  const hours = (simulatedMs / 3_600_000).toFixed(1)
  process.stdout.write(`${runs} histories from seed ${from}: ${hours} simulated hours in ${seconds(started)} s\n`)
  process.stdout.write(`${tally.lines().join('\n')}\n`)
  for (const found of failures.sort((a, b) => a.seed - b.seed)) tell(found, kind)
  const worst = failures[0]
  process.exitCode = worst === undefined ? 0 : exitCodes[worst.kind]
  return tally
}

function tell(found: Found, kind: Kind): void {
  process.stdout.write(`FAILED ${found.kind} seed=${found.seed} git=${commit()}\n  ${found.message}\n`)
  process.stdout.write(`  replay: npm run lab -- sim --seed ${found.seed}${flagsOf(kind)} --trace\n`)
}

function commit(): string {
  try {
    return execFileSync('git', ['rev-parse', '--short', 'HEAD'], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim()
  } catch {
    return 'unknown'
  }
}

function seconds(since: number): string {
  return ((performance.now() - since) / 1000).toFixed(1)
}
