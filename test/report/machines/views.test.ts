/** Where the figures of the machines appear: the terminal, the page, comparisons, windows and CSV files. */

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { readRuns } from '../../../src/cli/commands/read-runs.ts'
import { readWindows } from '../../../src/cli/commands/report-windows.ts'
import {
  compareMany,
  comparisonInTerminal,
  measurementsInCsv,
  overviewOf,
  readShownMachines,
  writeReport,
} from '../../../src/report/mod.ts'
import { machineLines } from '../../../src/report/terminal-text.ts'
import { windowsInCsv, windowsInTerminal } from '../../../src/report/window/views.ts'
import { readSummary } from '../../../src/results/mod.ts'
import { parseWindow } from '../../../src/shared/time-window.ts'
import { columnsOf } from '../../../src/shared/width.ts'
import { History } from '../../results/histories.ts'
import { perfOf } from '../../results/samples.ts'
import { recordsIn } from './csv-records.ts'
import { disk, folderWith, loadOf, type Machines, MIB, mixOf, PREPARE, planWith, second } from './made-up.ts'

const getsWith = (servers: Machines | null): Promise<string> =>
  folderWith(planWith(['name: get']), [PREPARE, loadOf('get')], servers)

async function linesOf(dir: string, width = 100): Promise<string[]> {
  const summary = await readSummary(dir)
  return machineLines({ ...overviewOf(summary), machines: await readShownMachines(dir, summary) }, { width }, '')
}

const cached = second({ disks: [disk('nvme0n1', { reads: 3 })] })

describe("the terminal's table", () => {
  it('has the figures of each row', async () => {
    expect((await linesOf(await getsWith({ store1: cached }))).join('\n')).toMatchInlineSnapshot(`
      "                          clients     servers
      phase  depth  throughput  CPU  link   CPU  link  slowest disk           disk reads / load  CPU / op
      get        -   100 MiB/s    -     -  25 %   8 %  store1 nvme0n1 200 µs               0.03   20.0 ms"
    `)
  })

  it('names a slowest disk only if it stands out, while the CSV file always does', async () => {
    const withSlowest = (ms: number) =>
      second({ disks: [ms, 0.2, 0.21].map((one, at) => disk(`sd${at}`, { reads: 40, ms: one })) })
    const equals = await getsWith({ s1: withSlowest(0.22) })
    const works = [PREPARE, loadOf('get'), loadOf('get')]
    const later = await folderWith(planWith(['name: even', 'name: uneven']), works, {
      s1: (end) => withSlowest(end <= 11 ? 0.22 : 0.9),
    })

    expect((await linesOf(equals)).join('\n')).not.toMatch(/slowest|sd0/)
    expect((await linesOf(later)).join('\n')).toMatch(/^even .*% +220 µs .*\nuneven .* s1 sd0 900 µs /m)
    expect(recordsIn(measurementsInCsv((await readRuns([equals], 1)).runs)).at(-1)).toMatchObject({
      server_slowest_disk: 's1 sd0',
      server_slowest_disk_us: '220',
    })
  })

  it("isn't there without --servers", async () => {
    expect(await linesOf(await getsWith(null))).toEqual([])
  })

  it.each([0, Number.POSITIVE_INFINITY, 100, 80])('cuts no figure in a width of %i', async (width) => {
    const yaml = planWith(['name: get', 'name: put, workload: [{ op: put, size: 1MiB }]'])
    const server = second({ speed: null, disks: [disk('nvme10n1', { reads: 100, writes: 300 })] })
    const dir = await folderWith(yaml, [PREPARE, loadOf('get'), loadOf('put')], { 'store1.rack7.example.com': server })
    const lines = await linesOf(dir, width)

    expect(Math.max(...lines.map(columnsOf))).toBeLessThanOrEqual(width === 80 ? 80 : 100)
    for (const text of ['100 MiB/s', 'store1.rack7.example.com nvme10n1 200 µs', '3.00', '20.0 ms'])
      expect(lines.filter((line) => line.startsWith('put')).join('\n')).toContain(text)
  })
})

it('the page has the table, the sentences, and what the figures contain', async () => {
  const dir = await getsWith({ '</script><b>': cached })
  await writeReport(dir)
  const page = readFileSync(path.join(dir, 'report.html'), 'utf8')

  for (const text of ['disk reads / load', 'disks read 3 %', 'late writeback', 'other programs', 'that were named'])
    expect(page).toContain(text)
  expect(page).not.toContain('</script><b>')
})

describe('a comparison', async () => {
  const compared = async () => {
    const dirs = [await getsWith({ '=s1': second() }), await getsWith({ '=s1': second({ cpu: 0.75 }), s2: () => null })]
    const read = await Promise.all(dirs.map((dir) => readRuns([dir], 1)))
    return read.flatMap(({ runs }) => runs)
  }

  it('shows the figures of the servers, and judges none', async () => {
    const comparison = compareMany(await compared(), { failAbove: 0.05 })
    const text = comparisonInTerminal(comparison, { width: 100 })

    expect(text).toMatch(/servers +CPU +25 % +75 % +\+200 %$/m)
    expect(text).toMatch(/servers +disk reads \/ load +1\.00 +-$/m)
    expect(text).toContain('B lacks readings of s2 in get.')
    expect(comparison.judgement?.changes).toEqual([])
  })

  it('has them in the CSV file, with empty cells for what is unknown', async () => {
    const rows = recordsIn(measurementsInCsv(await compared())).filter(({ stage }) => stage === 'get')

    expect(rows).toMatchObject([
      { server_cpu_percent: '25', server_disk_reads_per_byte: '1', server_slowest_disk: "'=s1 nvme0n1" },
      { server_cpu_percent: '75', server_disk_reads_per_byte: '', servers_missing: 's2' },
    ])
  })

  it('has no such table or columns without servers', async () => {
    const { runs } = await readRuns([await getsWith(null)], 1)
    expect(compareMany(runs).machines).toBeUndefined()
    expect(measurementsInCsv(runs)).not.toContain('server_')
  })
})

describe('a window', () => {
  const windowsIn = async (text: string, s1: Machines[string]) => {
    const window = parseWindow(text)
    const gets = { seconds: 10, result: new History({ seed: 1, agents: 1, seconds: 10 }).resultOf(0) }
    const dir = await folderWith(planWith(['name: get']), [PREPARE, gets], { s1 })
    return await readWindows(dir, typeof window === 'string' ? [] : [window])
  }

  it('has the figures of its own time, beside those of the stage', async () => {
    // The stage begins at second 1.25, and has the readings that end at 3 to 11.
    const windows = await windowsIn('6..10', (end) =>
      end >= 9 ? second({ cpu: 0.85, disks: [disk('sda')] }) : second(),
    )
    const text = windowsInTerminal(windows, { width: 100 })
    const [part] = windows.windows[0]?.parts ?? []

    expect(text).toMatch(/^ +window .* 85 % /m)
    expect(text).toMatch(/^ +whole stage .* 45 % /m)
    expect(part?.machines?.window.servers?.cpuUsPerOp).toBeCloseTo((8 * 0.85e6) / (part?.window?.opsPerSecond ?? 0))
    expect(recordsIn(windowsInCsv(windows))).toMatchObject([
      { server_disk_read_bytes_per_second: '0', stage_server_network_bytes_per_second: `${100 * MIB}` },
    ])
  })

  it.each([
    ['0..4', 1, null],
    ['6..10', null, 3],
  ])('compares the disks with the reads and the writes of its own time: %s', async (text, reads, writes) => {
    // The load reads for 5 s, and then writes.
    const perf = perfOf(10, 100).map((row, at) => {
      const moved = { ...row.get, bytes: 100 * MIB }
      return { ...row, bytes: moved.bytes, ...(at < 5 ? { get: moved } : { get: row.put, put: moved }) }
    })
    const mix = mixOf({ get: 50, put: 50 })
    const s1 = (end: number) => second({ disks: [disk('sda', end <= 6 ? { reads: 100 } : { writes: 300 })] })
    const dir = await folderWith(planWith(['name: mix']), [PREPARE, { ...mix, result: { ...mix.result, perf } }], {
      s1,
    })
    const window = parseWindow(text)
    const { machines } = (await readWindows(dir, typeof window === 'string' ? [] : [window])).windows[0]?.parts[0] ?? {}

    const near = (value: number | null) => value && expect.closeTo(value)
    expect(machines?.window.servers).toMatchObject({ diskReadsPerByte: near(reads), diskWritesPerByte: near(writes) })
    // Of the stage's nine readings, four have reads.
    expect(machines?.whole.servers).toMatchObject({ diskReadsPerByte: near(8 / 9), diskWritesPerByte: near(10 / 3) })
  })

  it('says that a server is missing in it', async () => {
    const { windows } = await windowsIn('6..10', (end) => (end >= 7 ? null : second()))
    const [part] = windows[0]?.parts ?? []

    expect(part?.machines?.window.servers).toMatchObject({ cpu: null, diskReadsPerByte: null })
    expect(part?.notes).toContainEqual(expect.stringMatching(/^s1 is missing\./))
  })
})
