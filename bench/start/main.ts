/**
 * The time that `paceline run` takes for a plan of 0.1 s. Other installations, such as a package or an older checkout, take turns
 * with this one.
 *
 *   npm run bench -- start [--agents 1,3] [--runs 5] [FOLDER ...]
 *
 * With `--hosts`, it runs hosts.ts instead: the only benchmark of a start on other hosts.
 */

import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { median } from '../statistics.ts'
import { timeOnHosts } from './hosts.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    agents: { type: 'string', default: '1,3' },
    runs: { type: 'string', default: '5' },
    hosts: { type: 'boolean', default: false },
  },
})
const homes = [fileURLToPath(new URL('../..', import.meta.url)), ...positionals.map((home) => path.resolve(home))]
if (values.hosts) {
  await timeOnHosts(homes, Number(values.runs))
  process.exit(0)
}

const folder = mkdtempSync(path.join(os.tmpdir(), 'paceline-start-'))
process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
const plan = path.join(folder, 'plan.yaml')
writeFileSync(
  plan,
  `target: file://${folder}/data/
concurrency: 1
prepare: { ensure_objects: [{ base_uri: d/, count: 4, size: 4KiB }] }
duration: 0.1s
workload: [{ op: get, path: "d/*", weight: 1 }]
`,
)

/** CPU time of the child processes that have ended: fields 16 and 17 of proc(5), in ticks of 10 ms. */
function childrenCpuSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)?.split(' ') ?? []
  return (Number(fields[13]) + Number(fields[14])) / 100
}

function runOnce(home: string, agents: string): { seconds: number; cpu: number } {
  const args = [path.join(home, 'bin/paceline.js'), 'run', plan, '--agents', agents, '--out', folder]
  const [since, cpu] = [performance.now(), childrenCpuSeconds()]
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  if (status !== 0) throw new Error(`${home} ended with ${status}: ${stderr}`)
  return { seconds: (performance.now() - since) / 1000, cpu: childrenCpuSeconds() - cpu }
}

for (const agents of values.agents.split(',')) {
  const rounds = Array.from({ length: Number(values.runs) }, () => homes.map((home) => runOnce(home, agents)))
  const medianOf = (at: number, key: 'seconds' | 'cpu') => median(rounds.flatMap((round) => round[at]?.[key] ?? []))
  for (const [at, home] of homes.entries()) {
    const [first, seconds, cpu] = [rounds[0]?.[at]?.seconds ?? 0, medianOf(at, 'seconds'), medianOf(at, 'cpu')]
    const ratio = at === 0 ? '' : `; this checkout takes ${(medianOf(0, 'seconds') / seconds).toFixed(2)} of that`
    const times = `median ${seconds.toFixed(2)} s, first ${first.toFixed(2)} s, CPU time ${cpu.toFixed(2)} s`
    console.log(`agents ${agents}, ${home}: ${times}${ratio}`)
  }
}
