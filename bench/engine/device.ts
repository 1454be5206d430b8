/**
 * Compares `paceline profile` on a raw device with fio. They take turns on a loop device that this program makes. Needs root and gcc.
 * Both run without transparent huge pages, because only Paceline asks for those; `--huge-pages` permits them.
 *
 *   npm run bench -- device [--repeat 7] [--seconds 2] [--folder DIR] [--huge-pages]
 */

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import type { RunSummary } from '../../src/cli/mod.ts'
import { median, sum } from '../statistics.ts'
import { describeRatio, ratiosOf, takeTurns } from '../turns.ts'
import { buildLimit } from './limit.ts'
import { ranWithSmallPages } from './pages.ts'

const { values } = parseArgs({
  options: {
    repeat: { type: 'string', default: '7' },
    seconds: { type: 'string', default: '2' },
    folder: { type: 'string', default: os.tmpdir() },
    'huge-pages': { type: 'boolean', default: false },
  },
})

/** The stages of the profile as fio jobs. Deep queues use io_uring in one thread, which is fio's best on few cores. */
const JOBS: Readonly<Record<string, string>> = {
  'sequential-write': '--rw=write --bs=1m --ioengine=psync --numjobs=4 --size=25% --offset_increment=25%',
  'sequential-read': '--rw=read --bs=1m --ioengine=psync --numjobs=4 --size=25% --offset_increment=25%',
  'random-write': '--rw=randwrite --bs=4k --ioengine=io_uring --fixedbufs --iodepth=32',
  'random-read': '--rw=randread --bs=4k --ioengine=io_uring --fixedbufs --iodepth=32',
  latency: '--rw=randread --bs=4k --ioengine=psync',
  sync: '--rw=randwrite --bs=4k --ioengine=psync --fdatasync=1',
}
const DEVICE_BYTES = 256 * 2 ** 20
const ms = 1000 * Number(values.seconds)

const output = (program: string, ...args: string[]): string =>
  execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe', maxBuffer: 2 ** 26 })

/** Operations per second, by stage. */
function profile(device: string, out: string): Map<string, number> {
  const program = path.join(import.meta.dirname, '../../bin/paceline.js')
  const stages = Object.keys(JOBS)
  const flags = [
    '--allow',
    device,
    '--only',
    stages.join(),
    '--time',
    `${stages.length * ms}ms`,
    '--out',
    out,
    '--json',
  ]
  const { summary }: { summary: RunSummary } = JSON.parse(
    output(process.execPath, program, 'profile', device, ...flags),
  )
  return new Map(summary.stages.map(({ name, ops, seconds }) => [name, sum(ops.map(({ count }) => count)) / seconds]))
}

function fio(device: string, job: string): number {
  const common = '--name=bench --thread --group_reporting --direct=1 --norandommap --time_based --output-format=json'
  const text = output('fio', `--filename=${device}`, `--runtime=${ms}ms`, ...`${common} ${job}`.split(' '))
  const [{ read, write }] = JSON.parse(text.slice(text.indexOf('{'))).jobs
  return read.iops + write.iops
}

async function compare(folder: string): Promise<void> {
  if (!values['huge-pages']) {
    const limit = buildLimit(folder)
    if (limit === null) throw new Error('Cannot turn huge pages off without gcc: install it, or add --huge-pages')
    if (ranWithSmallPages(limit)) return
  }
  writeFileSync(`${folder}/image`, Buffer.alloc(DEVICE_BYTES, 1), { flush: true })
  const device = output('losetup', '--find', '--show', '--direct-io=on', `${folder}/image`).trim()
  try {
    const ours = (): Map<string, number> => profile(device, `${folder}/results`)
    const theirs = (): Map<string, number> =>
      new Map(Object.entries(JOBS).map(([name, job]) => [name, fio(device, job)]))
    const all = await takeTurns([ours, theirs, ours], Number(values.repeat))

    for (const name of Object.keys(JOBS)) {
      const [own = [], ofFio = [], again = []] = all.map((turns) => turns.map((rates) => rates.get(name) ?? Number.NaN))
      const rate = `${Math.round(median(own))} ops/s`
      const ratio = describeRatio(ratiosOf(own, ofFio), ratiosOf(own, again))
      console.log(`${name.padEnd(18)}${rate.padStart(14)}  ${ratio} of fio`)
    }
  } finally {
    output('losetup', '--detach', device)
  }
}

const folder = mkdtempSync(path.join(values.folder, 'paceline-bench-'))
try {
  await compare(folder)
} finally {
  rmSync(folder, { recursive: true, force: true })
}
