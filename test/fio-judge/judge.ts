/** Runs a line of fio and our line for it on a storage that logs them, and compares the two. */

import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { sum } from '../../bench/statistics.ts'
import { REPEAT_MAX } from '../../src/cli/commands/load/fio/requests.ts'
import type { RunSummary } from '../../src/criteria/mod.ts'
import { clockVariables, readClocks } from '../agent-clocks.ts'
import { type Difference, differencesOf, type JobFacts, type Measured, rateOf } from './compare.ts'
import { fioLineOf } from './generate.ts'
import { isExplainedBy } from './notes.ts'
import type { Request, Storage } from './storage.ts'
import { traitsOf } from './traits.ts'

export interface Trial {
  /** A seed, or fio's flags with TARGET in place of the folder or the device. */
  readonly line: number | string
  /** Paceline runs without io_uring. */
  readonly deniesRing?: boolean
  /** Our words after "paceline", with TARGET, in place of the line that `load` prints. */
  readonly ours?: string | undefined
  /** Only stages whose names begin like this are compared. Default: all measured ones. */
  readonly stage?: string | undefined
}

export interface Judgment {
  /** Those that no note below the printed line explains. */
  readonly differences: readonly Difference[]
  readonly explained: readonly Difference[]
  /** What the storage saw of fio, and of Paceline. */
  readonly sides: readonly [Measured, Measured]
  /** Both lines, their main figures, and the differences. */
  readonly text: string
}

interface FioReport {
  readonly 'global options'?: Readonly<Record<string, string>>
  readonly jobs: readonly {
    readonly jobname: string
    readonly 'job options': Readonly<Record<string, string>>
    readonly read: { readonly iops: number; readonly total_ios: number }
    readonly write: { readonly iops: number; readonly total_ios: number }
  }[]
}

/** The words after "paceline", and the notes below them. */
interface Offer {
  readonly words: readonly string[]
  readonly notes: readonly string[]
}

/** In a guest, only a bundle starts within seconds. */
const MAIN = process.env.PACELINE_TEST_MAIN ?? fileURLToPath(new URL('../../bin/paceline.js', import.meta.url))
const PACELINE = [process.execPath, MAIN]
const TIMEOUT_MS = 300_000
const EXIT_USAGE = 2
/** A run looks at its lock file every two seconds. No file of a load is this small. */
const LOCK_BYTES_MAX = 511

export async function judge(storage: Storage, trial: Trial): Promise<Judgment> {
  if (storage.layer === 'device') return await judgeOn(storage, storage.target, trial)

  const folder = await mkdtemp(path.join(storage.target, 'line-'))
  try {
    return await judgeOn(storage, folder, trial)
  } finally {
    await rm(folder, { recursive: true })
  }
}

async function judgeOn(storage: Storage, target: string, trial: Trial): Promise<Judgment> {
  const { layer, delayMs } = storage
  const wordsIn = (text: string): string[] => text.replaceAll('TARGET', target).split(' ')
  const fioWords = typeof trial.line === 'number' ? fioLineOf(trial.line, layer, target, delayMs) : wordsIn(trial.line)
  const offer = trial.ours === undefined ? await offerFor(fioWords) : { words: wordsIn(trial.ours), notes: [] }

  const [judgment] = (await judgeAll([storage], fioWords, offer, trial)) as [Judgment]
  return { ...judgment, text: judgment.text.replaceAll(target, 'TARGET') }
}

/** One section of fio for each storage, with these options. Returns a judgment for each. */
export async function judgeDrives(storages: readonly Storage[], options: readonly string[]): Promise<Judgment[]> {
  const sections = storages.flatMap(({ layer, target }, at) => [
    `--name=drive${at}`,
    `--${layer === 'device' ? 'filename' : 'directory'}=${target}`,
  ])
  const fioWords = [...options, ...sections]
  return await judgeAll(storages, fioWords, await offerFor(fioWords), {})
}

async function judgeAll(
  storages: readonly Storage[],
  fioWords: readonly string[],
  { words: ourWords, notes }: Offer,
  trial: Omit<Trial, 'line'>,
): Promise<Judgment[]> {
  const { fio, facts } = await measureFio(storages, fioWords)
  const ours = await measureOurs(storages, ourWords, trial, facts)
  const figures = (side: Measured): string => `depth ${side.depth}, ${rateOf(side).toFixed(0)}/s`

  return storages.map(({ layer }, at) => {
    const sides = [fio[at], ours[at]] as [Measured, Measured]
    const all = differencesOf(...sides, facts, layer)
    const explained = all.filter(({ aspect }) => isExplainedBy(notes, aspect))
    const differences = all.filter((one) => !explained.includes(one))
    const lines = [
      `fio ${fioWords.join(' ')}  # ${figures(sides[0])}`,
      `paceline ${ourWords.join(' ')}  # ${figures(sides[1])}`,
      ...notes.map((note) => `- ${note}`),
      ...explained.map(({ text }) => `noted: ${text}`),
      ...differences.map(({ text }) => `! ${text}`),
    ]
    return { differences, explained, sides, text: lines.join('\n') }
  })
}

/** Returns the log of each storage. */
async function watchAll<Result>(
  [first, ...others]: readonly Storage[],
  work: () => Promise<Result>,
): Promise<{ result: Result; logs: Request[][] }> {
  if (first === undefined) return { result: await work(), logs: [] }

  const { result: inner, log } = await first.watch(() => watchAll(others, work))
  return { result: inner.result, logs: [log, ...inner.logs] }
}

/** A shell reads the printed line. */
async function offerFor(fioWords: readonly string[]): Promise<Offer> {
  const { stderr } = await run([...PACELINE, 'load', ...fioWords], EXIT_USAGE)
  const [, line] = /^ *paceline (load .*)$/m.exec(stderr) ?? []
  if (line === undefined) throw new Error(`No line was printed for ${fioWords.join(' ')}:\n${stderr}`)

  const { stdout } = await run(['bash', '-c', `printf '%s\\0' ${line}`])
  return { words: stdout.split('\0').slice(0, -1), notes: stderr.match(/(?<=^- ).*/gm) ?? [] }
}

async function measureFio(
  storages: readonly Storage[],
  words: readonly string[],
): Promise<{ fio: Measured[]; facts: JobFacts }> {
  // This keeps the writes that lay out its files from the log. Before the first --name, the option counts for all jobs.
  // Jobs that lay out one file at once replace it, and may leave it too short for the next run.
  await run(['fio', '--create_only=1', ...words, '--unlink=0', '--create_serialize=1'])
  const { result, logs } = await watchAll(storages, () => run(['fio', '--output-format=json', ...words]))

  // Notes may come before the document.
  const { jobs, 'global options': global }: FioReport = JSON.parse(result.stdout.slice(result.stdout.indexOf('{')))
  const options = { ...global, ...jobs[0]?.['job options'] }
  const facts: JobFacts = {
    jobs: Number(options.numjobs ?? 1),
    // The report lacks options without a value.
    isTimed: words.some((word) => /^--?time_based(=1)?$/.test(word)) || Number(options.loops) > REPEAT_MAX,
    hasRate: 'rate' in options || 'rate_iops' in options,
    isDirect: options.direct === '1' || options.buffered === '0',
  }
  const fio = logs.map((log, at) => {
    const own = jobs.filter(({ jobname }) => logs.length === 1 || jobname === `drive${at}`)
    return {
      ...traitsOf([log], facts.jobs),
      figure: sum(own.map(({ read, write }) => read.iops + write.iops)),
      operations: sum(own.map(({ read, write }) => read.total_ios + write.total_ios)),
    }
  })
  return { fio, facts }
}

async function measureOurs(
  storages: readonly Storage[],
  words: readonly string[],
  trial: Omit<Trial, 'line'>,
  facts: JobFacts,
): Promise<Measured[]> {
  const { scratch, delayMs } = storages[0] as Storage
  const results = await mkdtemp(path.join(scratch, 'results-'))
  const clockFile = `${results}.clock`
  const command = [
    ...['env', ...Object.entries(clockVariables(clockFile)).map(([name, value]) => `${name}=${value}`)],
    ...(trial.deniesRing ? [path.join(scratch, 'without-ring')] : []),
    ...PACELINE,
    ...words,
    ...storages.flatMap(({ layer, target }) => (layer === 'device' ? ['--allow', target] : [])),
    ...['--json', '--out', results],
  ]
  const { result, logs } = await watchAll(storages, () => run(command))

  const { summary }: { summary: RunSummary } = JSON.parse(result.stdout)
  const stages = summary.stages.filter(({ name, type }) =>
    trial.stage === undefined ? type === 'execute' && !name.startsWith('fill') : name.startsWith(trial.stage),
  )
  const toMonotonic = await readClocks(clockFile)
  // The start has a margin. The last request of the stage before has arrived a whole delay before that one ended.
  const during = (log: readonly Request[], agent: { name: string; startedAt: number; endedAt: number }): Request[] => {
    const from = toMonotonic(agent.name, agent.startedAt) - delayMs / 2
    const until = toMonotonic(agent.name, agent.endedAt)
    return log.filter(({ fileBytes, arrivedAt }) => fileBytes > LOCK_BYTES_MAX && arrivedAt > from && arrivedAt < until)
  }

  return logs.map((log, at) => {
    const passes = stages.flatMap(({ agents }) => agents).map((agent) => during(log, agent))
    const rows = stages.flatMap(({ ops, jobs }) =>
      logs.length === 1 ? ops : jobs.flatMap((entry) => (entry.name === storages[at]?.target ? entry.ops : [])),
    )
    return {
      ...traitsOf(passes, facts.jobs),
      figure: sum(rows.map(({ opsPerSecond }) => opsPerSecond)) / stages.length,
      operations: sum(rows.map(({ count }) => count)),
    }
  })
}

function run([program = '', ...words]: readonly string[], exit = 0): Promise<{ stdout: string; stderr: string }> {
  return new Promise((resolve, reject) => {
    execFile(program, words, { timeout: TIMEOUT_MS, maxBuffer: 2 ** 26 }, (error, stdout, stderr) => {
      const end = error === null ? 0 : (error.signal ?? error.code)
      if (end === exit) resolve({ stdout, stderr })
      else reject(new Error(`${program} ${words.join(' ')} ended with ${end}:\n${stderr}`))
    })
  })
}
