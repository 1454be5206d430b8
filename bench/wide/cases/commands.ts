/** The commands that read results or plans. Their figures include the start. */

import { cpSync, mkdirSync } from 'node:fs'
import path from 'node:path'
import process from 'node:process'
import { type CommandChoice, commandJob, runPlan } from '../jobs.ts'
import { programJob } from '../peers.ts'
import type { Job, Row } from '../row.ts'
import type { Site } from '../site.ts'

/** Result folders, which are made once. */
type Folders = (site: Site) => Promise<string[]>

const LONG_SECONDS = 6 * 3600
const MANY_RUNS = 50
const TWICE = { repeats: 2 }
/** Runs in memory are NOT ACCEPTED, but their record is written. */
const WITH_ANY_VERDICT = { exitCodes: [0, 7] }

/** Runs a plan on files that stay, and returns its result folder. */
function resultsOf(site: Site, name: string, stages: readonly object[]): Promise<string> {
  return site.keep(name, async () => {
    const target = path.join(site.home, name, 'data')
    mkdirSync(target, { recursive: true })
    const plan = runPlan(site, { name, target: `file://${target}/`, stages })
    const { stdout } = await site.paceline([...plan, '--out', path.join(site.home, name), '--json'])
    return (JSON.parse(stdout) as { results: string }).results
  })
}

const SHORT_PLAN = [
  { type: 'prepare', ensure_objects: [{ base_uri: 'data/', count: 100, size: '4KiB' }] },
  {
    type: 'execute',
    duration: '2s',
    io_rate: 1000,
    workload: [{ op: 'get', path: 'data/*' }],
    expect: { p99_below: '10s' },
  },
  { type: 'cleanup' },
]
const shortRun = (site: Site, at: number): Promise<string> => resultsOf(site, `short-${at}`, SHORT_PLAN)

function longRun(site: Site, seed: number): Promise<string> {
  const out = path.join(site.home, `long-${seed}`)
  return site.keep(out, () => site.script('make-results.ts', site.checkout, out, site.scaled(LONG_SECONDS), seed))
}

const SHORT: Folders = async (site) => [await shortRun(site, 1)]
const TWO_SHORT: Folders = async (site) => [await shortRun(site, 1), await shortRun(site, 2)]
const LONG: Folders = async (site) => [await longRun(site, 1)]
const TWO_LONG: Folders = async (site) => [await longRun(site, 1), await longRun(site, 2)]

/** One folder with many runs. */
const MANY: Folders = (site) =>
  site.keep('many', async () => {
    const [parent, original] = [path.join(site.home, 'many'), await shortRun(site, 1)]
    for (let at = 0; at < site.scaled(MANY_RUNS); at++)
      cpSync(original, path.join(parent, `run-${at}`), { recursive: true })
    return [parent]
  })

/** The results of a failover test that has left twice this many objects, and the folder of those. */
function failover(objects: number): Folders {
  return async (site) => {
    const stage = { type: 'integrity', duration: '1s', objects: site.scaled(objects), sync: false }
    const results = await resultsOf(site, `failover-${objects}`, [stage])
    return [results, path.join(site.home, `failover-${objects}`, 'data')]
  }
}

function readingOf(folders: Folders): Job {
  const script = path.join(import.meta.dirname, '../read-folder.ts')
  const about = { name: 'Node reads and parses the files', unit: 'commands' }
  return programJob(
    about,
    async (site) => [[process.execPath, script, ...(await folders(site))]],
    () => 1,
  )
}

const readings = new Map<Folders, Job>()

function reading(name: string, folders: Folders, words: (folders: string[]) => string[], choice?: CommandChoice): Row {
  const job = commandJob(name, async (site) => words(await folders(site)), choice)
  return { job, yardstick: readings.getOrInsertComputed(folders, readingOf) }
}

const show = (folders: string[]): string[] => ['report', ...folders]
const csv = (folders: string[]): string[] => ['report', ...folders, '--csv', 'rows.csv']
const compare = (folders: string[]): string[] => ['report', '--compare', ...folders]
const record = (folders: string[]): string[] => ['report', '--record', ...folders]
const verify = ([results = '']: string[]): string[] => ['verify', results]
const window = (span: string) => (folders: string[]) => ['report', ...folders, '--window', span]

/** `--join` changes its first folder, so it gets copies. */
function joining(name: string, folders: Folders): Row {
  const command = async (site: Site): Promise<string[]> => {
    const [original = ''] = await folders(site)
    const copies = ['first', 'second'].map((copy) => path.join(site.scratch, copy))
    for (const copy of copies) cpSync(original, copy, { recursive: true })
    return ['report', '--join', ...copies]
  }
  return { job: commandJob(name, command), yardstick: readings.getOrInsertComputed(folders, readingOf) }
}

function validating(stages: number): Job {
  const measure: Job['measure'] = async (site) => {
    const stage = { type: 'execute', duration: '1s', workload: [{ op: 'put', path: 'data/', size: '4KiB' }] }
    const all = Array.from({ length: site.scaled(stages) }, (_, at) => ({ name: `stage-${at}`, ...stage }))
    const plan = site.write('plan.yaml', JSON.stringify({ target: `file://${site.data}/`, stages: all }))
    return { ...(await site.paceline(['validate', plan])), work: all.length }
  }
  return { name: `validate of ${stages} stages`, unit: 'stages', form: 'checkout', measure }
}

export const COMMANDS: readonly Row[] = [
  reading('report of 2 s', SHORT, show, TWICE),
  reading('report of 6 hours', LONG, show),
  reading('report, list of 50 runs', MANY, show),
  reading('report --window of 2 s', SHORT, window('0s..1s'), TWICE),
  reading('report --window of 6 hours', LONG, window('1m..')),
  reading('report --csv of 2 s', SHORT, csv, TWICE),
  reading('report --csv of 6 hours', LONG, csv),
  reading('report --csv of 50 runs', MANY, csv),
  reading('report --compare of 2 s', TWO_SHORT, compare, TWICE),
  reading('report --compare of 6 hours', TWO_LONG, compare),
  reading('report --compare of 50 runs', MANY, compare),
  reading('report --record of 2 s', TWO_SHORT, record, WITH_ANY_VERDICT),
  joining('report --join of 2 s', SHORT),
  joining('report --join of 6 hours', LONG),
  reading('verify of 200 objects', failover(100), verify, TWICE),
  reading('verify of 20,000 objects', failover(10_000), verify),
  // Ten times the stages may take twelve times as long.
  { job: validating(1000), yardstick: validating(100), budget: 10 / 12 },
]
