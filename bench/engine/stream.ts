/**
 * One lane of large direct writes, as in a backup or a log: how much of its time does it spend in operations? It takes turns with fio
 * in the same file. All run without transparent huge pages; `--huge-pages` permits them. Needs gcc.
 *
 *   npm run bench -- stream [--repeat 7] [--seconds 2] [--folder DIR] [--against CHECKOUT] [--huge-pages]
 */

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import type { RunSummary } from '../../src/cli/mod.ts'
import { median, withRange } from '../statistics.ts'
import { describeRatio, ITSELF, ratiosOf, takeTurns } from '../turns.ts'
import { MIB } from './cases.ts'
import { buildLimit } from './limit.ts'
import { ranWithSmallPages } from './pages.ts'

const { values } = parseArgs({
  options: {
    repeat: { type: 'string', default: '7' },
    seconds: { type: 'string', default: '2' },
    folder: { type: 'string', default: os.tmpdir() },
    against: { type: 'string' },
    'huge-pages': { type: 'boolean', default: false },
  },
})

const FILE_BYTES = 256 * MIB
const duration = `${1000 * Number(values.seconds)}ms`

interface Turn {
  readonly mibPerSecond: number
  /** Of its time in operations, 0..1. */
  readonly busyShare: number
  readonly verdict?: string
}

const output = (program: string, ...args: string[]): string =>
  execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' })

function paceline(checkout: string, folder: string, blockBytes: number): Turn {
  const plan = {
    target: `direct://${folder}/`,
    concurrency: 1,
    duration,
    prepare: { ensure_objects: [{ count: 1, size: FILE_BYTES }] },
    workload: [{ op: 'write', path: 'prepared-*', block_size: blockBytes, pattern: 'sequential' }],
  }
  writeFileSync(`${folder}/plan.yaml`, JSON.stringify(plan))

  const args = ['run', `${folder}/plan.yaml`, '--agents', '1', '--out', `${folder}/results`, '--json']
  const { summary }: { summary: RunSummary } = JSON.parse(
    output(process.execPath, `${checkout}/bin/paceline.js`, ...args),
  )
  const { busyShare, ops: [writes] = [] } = summary.stages.at(-1)?.agents[0] ?? {}
  if (busyShare === undefined || writes === undefined) throw new Error('The run has no figures')

  return { mibPerSecond: writes.mibPerSecond, busyShare, verdict: summary.verdict }
}

function fio(folder: string, blockBytes: number, ...more: string[]): Turn {
  const job = `--name=bench --rw=write --bs=${blockBytes} --direct=1 --ioengine=psync --time_based --runtime=${duration}`
  const text = output(
    'fio',
    ...job.split(' '),
    `--filename=${folder}/prepared-00000000.dat`,
    '--output-format=json',
    ...more,
  )

  const [{ write }] = JSON.parse(text.slice(text.indexOf('{'))).jobs
  return { mibPerSecond: write.bw_bytes / MIB, busyShare: (write.iops * write.lat_ns.mean) / 1e9 }
}

async function compare(folder: string, blockBytes: number): Promise<void> {
  const { against } = values
  const own = (): Turn => paceline(path.join(import.meta.dirname, '../..'), folder, blockBytes)
  // The first turn creates the file.
  const systems = {
    paceline: own,
    fio: () => fio(folder, blockBytes),
    [ITSELF]: own,
    'fio-refill': () => fio(folder, blockBytes, '--refill_buffers'),
    ...(against !== undefined && { other: () => paceline(against, folder, blockBytes) }),
  }

  const names = Object.keys(systems)
  const all = await takeTurns(Object.values(systems), Number(values.repeat))
  const turnsOf = (name: string): Turn[] => all[names.indexOf(name)] ?? []
  const ratesOf = (name: string): number[] => turnsOf(name).map(({ mibPerSecond }) => mibPerSecond)
  const ratiosTo = (name: string): number[] => ratiosOf(ratesOf('paceline'), ratesOf(name))

  for (const name of names) {
    const turns = turnsOf(name)
    const ratio = name === 'paceline' ? '' : `Paceline / it: ${describeRatio(ratiosTo(name), ratiosTo(ITSELF))}`
    const verdicts = Map.groupBy(
      turns.flatMap(({ verdict }) => verdict ?? []),
      String,
    )
    const cells = [
      `${blockBytes / MIB} MiB`.padStart(6),
      name.padEnd(10),
      `${median(ratesOf(name)).toFixed(0)} MiB/s`.padStart(11),
      ratio.padEnd(33),
      `${withRange(turns.map(({ busyShare }) => busyShare))} of the time in operations`,
      ...[...verdicts].map(([verdict, own]) => `${own.length} ${verdict}`),
    ]
    console.log(cells.join('   '))
  }
}

const folder = mkdtempSync(path.join(values.folder, 'paceline-bench-'))
try {
  const limit = buildLimit(folder)
  if (limit === null) throw new Error('Cannot turn huge pages off without gcc: install it')

  if (values['huge-pages'] || !ranWithSmallPages(limit)) {
    for (const blockBytes of [MIB, 16 * MIB]) await compare(folder, blockBytes)
  }
} finally {
  rmSync(folder, { recursive: true, force: true })
}
