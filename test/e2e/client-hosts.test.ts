/** Real runs say what their hosts did, without a flag. */

import { writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it } from 'vitest'
import { devicesOf } from '../../src/io/engine/meters/devices.ts'
import { clientRowsOf } from '../../src/results/machines/clients.ts'
import { readResults } from '../../src/results/mod.ts'
import { sum } from '../../src/shared/numbers.ts'
import { hasFio } from '../io/kinds/fio/fio-program.ts'
import { Cluster } from './cluster.ts'

const isOnDisk = devicesOf([tmpdir()])?.some((device) => 'disk' in device && device.disk.isCounted) === true

const PLANS = {
  'writes.yaml': (data: string) => `target: direct://${data}/
duration: 3s
io_rate: { iops: 20 }
workload: [{ op: put, path: a/, size: 64KiB }]`,
  'integrity.yaml': (data: string) => `target: file://${data}/
stages: [{ name: writes, type: integrity, duration: 3s }]`,
  'writes.fio': (data: string) =>
    `[writes] directory=${data} size=4m bs=64k rw=write direct=1 rate_iops=20 runtime=3 time_based`.replaceAll(
      ' ',
      '\n',
    ),
}

it.skipIf(!isOnDisk).for(Object.entries(PLANS))(
  'the rows of %s have the CPU and what the disk wrote, once for two agents',
  async ([name, planIn], { skip }) => {
    skip(name.endsWith('.fio') && !hasFio)
    await using cluster = await Cluster.create()
    const plan = path.join(cluster.folder, name)
    writeFileSync(plan, planIn(`${cluster.folder}/data`))
    const program = cluster.command(['run', plan, '--agents', '2', '--json'])
    expect((await program.ended).code, program.stderr).toBe(0)

    const { summary, perf } = await readResults(JSON.parse(program.stdout).results)
    const writing = perf.filter(({ put }) => put.ops > 0)
    const rows = clientRowsOf(summary, writing)
    const secondsOf = (samples: readonly { readonly seconds: number }[]): number => sum(samples, (one) => one.seconds)
    expect(new Set(rows.map((row) => row.name)).size).toBe(1)
    expect(secondsOf(rows.map(({ sample }) => sample))).toBeLessThan(
      secondsOf(writing.flatMap(({ machine }) => machine ?? [])),
    )
    expect(sum(rows, ({ sample }) => sample.cpu?.busySeconds ?? 0)).toBeGreaterThan(0)
    // Other programs write too.
    const written = sum(rows, ({ sample }) => sum(sample.disks ?? [], (disk) => disk.writtenBytes))
    expect(written).toBeGreaterThan(sum(writing, ({ put }) => put.bytes) / 2)
  },
)
