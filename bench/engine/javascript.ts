/**
 * Measures the CPU time that an agent needs beside its lanes, during cached 4 KiB reads at full speed and at a low rate.
 *
 *   npm run bench -- javascript [--seconds 20] [--lanes 16]
 */

import { readdirSync, readFileSync } from 'node:fs'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Cluster, launcher } from '../../test/e2e/cluster.ts'
import { sum } from '../statistics.ts'

const { values } = parseArgs({
  options: { seconds: { type: 'string', default: '20' }, lanes: { type: 'string', default: '16' } },
})
const seconds = Number(values.seconds)
/** In the first seconds of a process, V8 still compiles. */
const SETTLE_SECONDS = 5

/** Of all threads but the lanes: JavaScript, its compiler and its garbage collector. */
function cpuNsOf(pid: number | undefined): number {
  const read = (id: string, file: string): string => readFileSync(`/proc/${pid}/task/${id}/${file}`, 'utf8').trim()
  const others = readdirSync(`/proc/${pid}/task`).filter((id) => read(id, 'comm') !== 'lane')
  return sum(others.map((id) => Number.parseInt(read(id, 'schedstat'), 10)))
}

async function measure(rate: string): Promise<void> {
  await using cluster = await Cluster.create()
  const agent = cluster.start('a', { script: launcher })
  const plan = `target: ${cluster.target}
concurrency: ${values.lanes}
io_rate: { iops: ${rate} }
distributed:
  stages:
    - { name: prepare, order: 1, type: prepare, ensure_objects: [{ count: 32, size: 8MiB }] }
    - { name: read, order: 2, type: execute, duration: ${SETTLE_SECONDS + seconds + 1}s, workload: [{ op: read, path: "*" }] }
`
  const submit = await cluster.submit(plan, ['--agents', '1'], { script: launcher })
  await cluster.until('the reads start', () => cluster.of('stage.started').some(({ sequence }) => sequence === 2))
  await sleep(SETTLE_SECONDS * 1000)
  const before = cpuNsOf(agent.process.pid)
  await sleep(seconds * 1000)
  const percent = (cpuNsOf(agent.process.pid) - before) / seconds / 1e7
  if ((await submit.ended).code !== 0) throw new Error(submit.stderr)
  console.log(`iops ${rate}: ${percent.toFixed(2)} % of a core`)
}

// The cluster ends its peers as this process exits.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130))
for (const rate of ['max', '1000']) await measure(rate)
