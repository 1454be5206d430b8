/** Lets the usual lines of fio and those of `paceline load` take turns on one disk; see README.md. */

import { execFile } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs, promisify } from 'node:util'
import type { RunSummary } from '../../src/criteria/mod.ts'
import { geometricMean, median, sum, withRange } from '../statistics.ts'
import { ratiosOf, takeTurns } from '../turns.ts'
import { JOBS, type Job } from './jobs.ts'

const PACELINE = fileURLToPath(new URL('../../bin/paceline.js', import.meta.url))
const USAGE = `Usage: npm run bench -- lines FOLDER [JOB...] [--results FOLDER] [--huge-pages] [--seconds 3] [--turns 2] [--size 512m] [--json FILE]
Jobs: ${JOBS.map(({ name }) => name).join(' ')}`

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    results: { type: 'string' },
    'huge-pages': { type: 'boolean', default: false },
    seconds: { type: 'string', default: '3' },
    turns: { type: 'string', default: '2' },
    size: { type: 'string', default: '512m' },
    json: { type: 'string' },
  },
})
const [folder, ...names] = positionals
const jobs = JOBS.filter(({ name }) => names.length === 0 || names.includes(name))
const hasCounts = [values.seconds, values.turns].every((text) => /^[1-9]\d*$/.test(text))
if (folder === undefined || jobs.length < names.length || !hasCounts) {
  console.error(USAGE)
  process.exit(2)
}

const run = promisify(execFile)
const results = await mkdtemp(path.resolve(values.results ?? folder, 'paceline-bench-results-'))
const data = await mkdtemp(path.resolve(folder, 'paceline-bench-lines-'))

/** Operations per second. Like `load`, fio gets a new file that is filled and synced. */
async function measureFio(job: Job): Promise<number> {
  const common = `--name=job --filename=fio --size=${values.size} --direct=1 --ioengine=libaio --output-format=json`
  const fio = async (flags: string): Promise<string> =>
    (await run('fio', `${common} ${flags}`.split(' '), { cwd: data })).stdout

  await fio('--rw=write --bs=1m --end_fsync=1')
  const report: { jobs: Record<'read' | 'write', { iops: number }>[] } = JSON.parse(
    await fio(`${job.fio} --time_based --runtime=${values.seconds}`),
  )
  await rm(path.join(data, 'fio'))
  return sum(report.jobs.map(({ read, write }) => read.iops + write.iops))
}

/** Operations per second. */
async function measureOurs(job: Job): Promise<number> {
  const flags = `${job.load} --size ${values.size} --duration ${values.seconds}s --json`.split(' ')
  const pages = values['huge-pages'] ? [] : ['--set', 'huge_pages=false']
  const { stdout } = await run(process.execPath, [PACELINE, 'load', data, ...flags, ...pages, '--out', results])

  const { summary }: { summary: RunSummary } = JSON.parse(stdout)
  const measured = summary.stages.filter(({ type }) => type === 'execute').flatMap(({ ops }) => ops)
  return sum(measured.map(({ opsPerSecond }) => opsPerSecond))
}

try {
  const medians: number[] = []
  const turns: { job: string; paceline: number[]; fio: number[] }[] = []
  console.log('| job | fio, IOPS | Paceline, IOPS | ratio (range) |\n| --- | --- | --- | --- |')

  for (const job of jobs) {
    const [theirs = [], ours = []] = await takeTurns(
      [() => measureFio(job), () => measureOurs(job)],
      Number(values.turns),
    )
    const ratios = ratiosOf(ours, theirs)
    medians.push(median(ratios))
    turns.push({ job: job.name, paceline: ours, fio: theirs })
    console.log(`| ${job.name} | ${median(theirs).toFixed(0)} | ${median(ours).toFixed(0)} | ${withRange(ratios)} |`)
  }

  const mean = geometricMean(medians)
  console.log(
    `\nGeometric mean ${mean.toFixed(2)}, lowest ${Math.min(...medians).toFixed(2)}, highest ${Math.max(...medians).toFixed(2)}`,
  )
  if (values.json !== undefined) await writeFile(values.json, JSON.stringify(turns))
} finally {
  for (const made of [data, results]) await rm(made, { recursive: true })
}
