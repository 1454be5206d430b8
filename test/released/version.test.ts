/** The version rises when peers stop understanding each other, or when a figure changes its meaning. */

import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { statsOf } from '../../src/io/kinds/fio/figures.ts'
import { wireVersion } from '../../src/mesh/messages/wire.ts'
import { ownVersion } from '../../src/shared/system/version.ts'
import { summarize } from '../../src/work/results/stats.ts'

const FIGURES = { opsPerSecond: 50, mibPerSecond: 50, meanUs: 1990, p50Us: 1000, p99Us: 1000, maxUs: 100_000 }

/** Never change the row of a released version: raise the version, and add a row. `figures`: of the job below. */
const VERSIONS = [
  { version: '0.1.0', wire: 9, figures: null },
  { version: '0.2.0', wire: 10, figures: FIGURES },
  { version: '0.3.0', wire: 11, figures: FIGURES },
  { version: '0.4.0', wire: 12, figures: FIGURES },
  { version: '0.5.0', wire: 13, figures: FIGURES },
  { version: '0.6.0', wire: 14, figures: FIGURES },
  { version: '0.7.0', wire: 15, figures: FIGURES },
  { version: '0.8.0', wire: 16, figures: FIGURES },
  { version: '0.9.0', wire: 17, figures: FIGURES },
  { version: '0.10.0', wire: 18, figures: FIGURES },
  { version: '0.11.0', wire: 19, figures: FIGURES },
  { version: '0.12.0', wire: 20, figures: FIGURES },
  { version: '0.13.0', wire: 21, figures: FIGURES },
]

/** 100 reads of 1 MiB in 2 s. Each of fio's three latencies has other values, so the figures show which one they use. */
function figuresOfSample(): Record<string, number> {
  const latency = (ns: number) => ({
    min: ns,
    max: 100 * ns,
    mean: 1.99 * ns,
    N: 100,
    bins: { [ns]: 99, [100 * ns]: 1 },
  })
  const idle = { io_bytes: 0, total_ios: 0, runtime: 0, lat_ns: { min: 0, max: 0, mean: 0, N: 0, bins: {} } }
  const times = { slat_ns: latency(300_000), clat_ns: latency(700_000), lat_ns: latency(1_000_000) }
  const read = { io_bytes: 100 * 2 ** 20, total_ios: 100, runtime: 2000, ...times }
  const job = { jobname: 'job', 'job options': {}, error: 0, read, write: idle, trim: idle, sync: idle }
  const [stats] = statsOf(job)
  if (stats === undefined) throw new Error('The job has no figures')
  return Object.fromEntries(
    Object.entries(summarize(stats, 2)).map(([name, value]) => [name, Number(value.toPrecision(3))]),
  )
}

it('the last row describes this version: its messages, and what its figures mean', () => {
  expect({ version: ownVersion(), wire: wireVersion, figures: figuresOfSample() }).toMatchObject(VERSIONS.at(-1) ?? {})
})

it('each row has a higher version than the row before', () => {
  const versions = VERSIONS.map(({ version }) => version)
  expect(versions).toEqual([...new Set(versions)].sort((a, b) => a.localeCompare(b, 'en', { numeric: true })))
})

it.each(['deno.json', 'package-lock.json'])('%s has the version of the package', (file) => {
  expect(JSON.parse(readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8')).version).toBe(ownVersion())
})
