/** Runs each plan for files in docs/guide/other-tools.md beside its tool, and prints both rates and the requests of each operation. */

import console from 'node:console'
import { existsSync, statSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { mountRemoteFolder, type RemoteFolder } from '../calibration/storage/remote-folder.ts'
import { until } from '../calibration/storage/service.ts'
import { median } from '../statistics.ts'
import { describeRatio, ratiosOf, repeatedRatio, takeTurns } from '../turns.ts'
import { JOBS, type Job } from './jobs.ts'
import { type Measured, measurePaceline, measureTool } from './measure.ts'

/** A busy machine adds a millisecond or two to each request, which must stay far below the tolerance. */
const REQUEST_MS = 50
/** A ratio may be this far from 1. */
const TOLERANCE = 0.1
/** Rarer requests belong to the start of a phase, not to its operations. */
const SHOWN_REQUESTS_MIN = 0.05

const USAGE = `Usage: npm run bench -- peers [FLAG...]

  --only PATTERN  only the jobs whose heading matches this regular expression, such as mdtest
  --folder DIR    work below this folder. Default: the reference storage with ${REQUEST_MS} ms for each request, which needs root
  --names N       files or folders for each lane (default 24). Large files get four times as many blocks`

interface Flags {
  readonly jobs: readonly Job[]
  readonly folder: string | undefined
  readonly names: number
}

function readFlags(): Flags {
  const { values } = parseArgs({
    options: {
      only: { type: 'string', default: '' },
      folder: { type: 'string' },
      names: { type: 'string', default: '24' },
      help: { type: 'boolean' },
    },
  })
  if (values.help) {
    console.log(USAGE)
    process.exit(0)
  }

  const jobs = JOBS.filter(({ title }) => new RegExp(values.only, 'i').test(title))
  if (jobs.length === 0) throw new Error(`No job matches "${values.only}".`)
  const names = Number(values.names)
  if (!Number.isInteger(names) || names < 2) throw new Error('--names must be a whole number of at least 2.')

  const folder = values.folder === undefined ? undefined : path.resolve(values.folder)
  if (folder !== undefined && !statSync(folder).isDirectory()) throw new Error(`${folder} isn't a folder.`)
  if (folder === undefined && (process.getuid?.() !== 0 || !existsSync('/dev/fuse')))
    throw new Error('The reference storage needs Linux, root and /dev/fuse. Use --folder for another storage.')
  return { jobs, folder, names }
}

function isOnPath(program: string): boolean {
  return (process.env.PATH ?? '').split(path.delimiter).some((folder) => existsSync(path.join(folder, program)))
}

async function inNewFolder(
  measure: typeof measureTool,
  job: Job,
  flags: Flags,
  signal: AbortSignal,
): Promise<Measured[]> {
  const folder = await mkdtemp(path.join(flags.folder ?? os.tmpdir(), 'paceline-peers-'))
  let storage: RemoteFolder | undefined
  try {
    if (flags.folder === undefined)
      storage = await mountRemoteFolder(folder, ({ arrivedAt }) => until(arrivedAt + REQUEST_MS))
    return await measure(job, { folder, log: storage?.log ?? [], names: flags.names, signal })
  } finally {
    await storage?.unmount()
    await rm(folder, { recursive: true })
  }
}

/** "lookup 1.0, unlink 1.0" */
function describeRequests([first]: readonly Measured[]): string {
  const usual = Object.entries(first?.requests ?? {}).filter(([, count]) => count >= SHOWN_REQUESTS_MIN)
  return usual.map(([kind, count]) => `${kind} ${count.toFixed(1)}`).join(', ') || '-'
}

function printRow(cells: readonly string[]): void {
  const widths = [20, 11, 9, 19, 36]
  console.log(`  ${cells.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(' ')}`)
}

/** Takes the runs of one phase, and returns its ratio. Null if it doesn't repeat, or if the tool hasn't run. */
function printPhase(stage: string, ours: readonly Measured[], theirs: readonly Measured[]): number | null {
  const ratesOf = (runs: readonly Measured[]): number[] => runs.map(({ opsPerSecond }) => opsPerSecond)
  const ratios = ratiosOf(ratesOf(ours), ratesOf(theirs))
  const toItself = ratiosOf(ratesOf(ours).slice(1), ratesOf(ours))

  const rates = [theirs, ours].map((runs) => (runs.length === 0 ? '-' : median(ratesOf(runs)).toFixed(0)))
  const ratio = theirs.length === 0 ? '-' : describeRatio(ratios, toItself)
  printRow([stage, ...rates, ratio, describeRequests(theirs), describeRequests(ours)])
  return repeatedRatio(ratios, toItself)
}

/** Returns the ratio of each phase; none without the tool. */
async function compare(job: Job, flags: Flags, signal: AbortSignal): Promise<(number | null)[]> {
  const missing = job.programs.find((program) => !isOnPath(program))
  const measures = missing === undefined ? [measurePaceline, measureTool] : [measurePaceline]
  const programs = measures.map((measure) => () => inNewFolder(measure, job, flags, signal))
  const [ours = [], theirs = []] = await takeTurns(programs, 1)

  console.log(missing === undefined ? job.title : `${job.title} (not compared: ${missing} isn't on the PATH)`)
  const ratios = job.phases.map(({ stage }, at) => {
    const ofPhase = (runs: readonly Measured[][]): Measured[] => runs.flatMap((phases) => phases[at] ?? [])
    return printPhase(stage, ofPhase(ours), ofPhase(theirs))
  })
  return missing === undefined ? ratios : []
}

/** Returns whether all phases that were compared are within the tolerance. */
async function compareAll(flags: Flags): Promise<boolean> {
  // The running job must still unmount its folder.
  const stop = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort())
  process.stdout.on('error', () => stop.abort())

  printRow(['phase', 'tool, ops/s', 'Paceline', 'ratio (each run)', "the tool's requests for each op", "Paceline's"])
  // Jobs on the reference storage run at the same time: each has its own, and mostly waits for it.
  const groups = flags.folder === undefined ? [flags.jobs] : flags.jobs.map((job) => [job])
  const ratios: (number | null)[] = []
  for (const jobs of groups) {
    const results = await Promise.all(jobs.map((job) => compare(job, flags, stop.signal))).catch((error) => {
      stop.abort()
      throw error
    })
    ratios.push(...results.flat())
  }

  const within = ratios.filter((ratio) => ratio !== null && Math.abs(ratio - 1) <= TOLERANCE).length
  const machine = `${os.availableParallelism()} cores of ${os.cpus()[0]?.model}, ${os.type()} ${os.release().split('-')[0]}`
  console.log(`\n${within} of ${ratios.length} compared phases are within ${100 * TOLERANCE} % of their tool.`)
  console.log(`They took ${Math.round(process.uptime())} s on ${machine}.`)
  return within === ratios.length
}

let flags: Flags
try {
  flags = readFlags()
} catch (error) {
  console.error(`${(error as Error).message}\n\n${USAGE}`)
  process.exit(2)
}

try {
  process.exitCode = (await compareAll(flags)) ? 0 : 1
} catch (error) {
  console.error((error as Error).message)
  process.exitCode = 1
}
