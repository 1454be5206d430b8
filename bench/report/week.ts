/**
 * Measures `paceline report` on a made-up week of rows of 1 s from three agents, and on a tenth of it. The first report of a folder makes the
 * logs from the agents' own files, as the end of a run does. The second one only reads the logs.
 *
 *   npm run bench -- report [--days 7] [--agents 3] [--keep DIR]
 *
 * It fails if a report takes a minute of CPU time or 1 GB, or if ten times the rows take more than twelve times as long. The folder of a week
 * takes 1 GB on the disk.
 */

import { spawnSync } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { History } from '../../test/results/histories.ts'

const SECONDS_MAX = 60
const BYTES_MAX = 1e9
const GROWTH_MAX = 12

const { values } = parseArgs({
  options: {
    days: { type: 'string', default: '7' },
    agents: { type: 'string', default: '3' },
    keep: { type: 'string' },
  },
})

interface Cost {
  readonly cpuSeconds: number
  readonly bytes: number
}

/** Makes a process print what it has used as the last line of its standard error. */
const TELL_USAGE = `data:text/javascript,process.on('exit', () => console.error(JSON.stringify(process.resourceUsage())))`

function costOfReport(dir: string): Cost {
  const words = ['--import', TELL_USAGE, path.join(import.meta.dirname, '../../bin/paceline.js'), 'report', dir]
  const { status, stderr } = spawnSync(process.execPath, words, {
    encoding: 'utf8',
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  if (status !== 0) throw new Error(`paceline report failed: ${stderr}`)

  const usage: NodeJS.ResourceUsage = JSON.parse(stderr.trim().split('\n').at(-1) ?? '')
  return { cpuSeconds: (usage.userCPUTime + usage.systemCPUTime) / 1e6, bytes: 1024 * usage.maxRSS }
}

async function costsOf(out: string, seconds: number): Promise<Cost[]> {
  const agents = Number(values.agents)
  const history = new History({ seed: 1, agents, seconds, intervalSeconds: 1, opsPerSecond: 2000, shape: 'bursty' })
  const dir = await history.writeFolder(out)
  await history.writeAgentsFiles(dir)

  return ['first', 'second'].map((which) => {
    const cost = costOfReport(dir)
    const used = `${cost.cpuSeconds.toFixed(1)} s of CPU time, ${Math.round(cost.bytes / 1e6)} MB`
    console.log(`${agents * history.rows} rows, ${which} report: ${used}`)
    return cost
  })
}

const out = values.keep ?? (await mkdtemp(path.join(tmpdir(), 'paceline-week-')))
try {
  const seconds = Math.round(Number(values.days) * 86_400)
  const tenth = await costsOf(path.join(out, 'tenth'), Math.round(seconds / 10))
  const whole = await costsOf(path.join(out, 'whole'), seconds)

  const growth = Math.max(...whole.map(({ cpuSeconds }, at) => cpuSeconds / (tenth[at]?.cpuSeconds ?? 0)))
  console.log(`Ten times the rows take up to ${growth.toFixed(1)} times as long.`)
  const isOver = whole.some(({ cpuSeconds, bytes }) => cpuSeconds >= SECONDS_MAX || bytes >= BYTES_MAX)
  if (isOver || growth > GROWTH_MAX) process.exitCode = 1
} finally {
  if (values.keep === undefined) await rm(out, { recursive: true })
}
