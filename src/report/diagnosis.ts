/** The answer of a diagnosis, ready to show: its causes, and for each load a table of hosts by endpoints. Pure. */

import { type Bottleneck, isCulprit, type RunSummary } from '../criteria/mod.ts'
import { bestSpeed, type HostSample, type Speed, speedText, type Trial, totalSpeed, trialsIn } from '../results/mod.ts'
import type { Cell, Overview, Table } from './shown.ts'

/** Of more hosts, the tables have the culprits and those that ran alone. */
const HOSTS_SHOWN = 16
const NO_FIGURE: Cell = { text: '-' }

/**
 * Tells whether the run is a complete, undamaged diagnosis. Its causes then take the place of its verdict: PASSED above a culprit, or
 * FAILED for a lost host, would mislead.
 */
export function isDiagnosed({ status, bottlenecks, damaged }: RunSummary): boolean {
  return status === 'completed' && bottlenecks !== undefined && damaged === undefined
}

/**
 * Returns the overview with the bottlenecks and tables that a run of `paceline diagnose` has found; for other runs it is unchanged. They
 * replace the headlines, the stages' results and the lines about slow hosts, because a single measurement must not blame a host. If the run
 * is complete and undamaged, they also replace the verdict.
 */
export function withDiagnosis(overview: Overview, summary: RunSummary): Overview {
  const { bottlenecks } = summary
  if (bottlenecks === undefined) return overview
  const causes = bottlenecks.map((one) => ({
    cause: one.cause,
    loads: one.loads.join(', ').replaceAll('-', ' '),
    text: `${one.text}.`,
    tone: isCulprit(one) ? ('bad' as const) : one.cause === 'clients' ? ('good' as const) : ('warning' as const),
  }))
  const tables = trialsIn(summary).map((trial) => {
    const culprits = bottlenecks.filter((one) => isCulprit(one) && one.loads.includes(trial.load))
    return tableOf(trial, culprits)
  })
  const tone = (['bad', 'warning'] as const).find((worst) => causes.some((one) => one.tone === worst)) ?? 'good'
  const found = [...new Set(causes.map(({ cause }) => cause))].join(', ')
  const [word, text] = found === 'unknown' ? ['CAUSE UNKNOWN', 'the figures blame nobody'] : ['DIAGNOSED', found]
  const verdict = { word, text, mark: tone === 'good' ? '✓' : '!', tone } as const
  // A diagnosis has weighed the CPUs of each host before it blames anybody.
  const weighed = bottlenecks.some(isCulprit) ? ['client_had_room'] : []
  // Busy clients look like a shared limit, so it matters if nobody could check them.
  const blamesStorage = bottlenecks.some(({ cause }) => cause === 'shared')

  return {
    ...overview,
    ...(isDiagnosed(summary) && { verdict }),
    diagnosis: { causes, tables },
    checks: overview.checks.filter(
      ({ names, tone }) =>
        names.some((name) => !weighed.includes(name)) &&
        (tone !== undefined || (blamesStorage && names.includes('client_had_room'))),
    ),
    headlines: [],
    answers: [],
    hosts: { ...overview.hosts, rows: [] },
  }
}

/** The last row is the total. */
function tableOf({ load, through, alone, together }: Trial, culprits: readonly Bottleneck[]): Table {
  const [first, last] = together
  // As in the sentences: a culprit was slow at the end, and the sum is that of the better turn.
  const shown = culprits.length === 0 && totalSpeed(first).rate > totalSpeed(last).rate ? first : last
  const samplesAlone = [...alone.values()].flat()
  const columns = [...through, ['alone', samplesAlone] as const, ['together', shown] as const]

  const toneOf = (host: string, endpoint: string): Pick<Cell, 'tone'> => {
    const fits = (names: readonly string[], name: string): boolean => names.length === 0 || names.includes(name)
    return culprits.some((one) => fits(one.agents, host) && fits(one.endpoints, endpoint)) ? { tone: 'bad' } : {}
  }
  const cellOf = (speed: Speed, host: string, endpoint: string): Cell => ({
    text: speedText(load, speed),
    value: speed.rate,
    ...toneOf(host, endpoint),
  })
  // A suspect has worked alone twice, and is judged by its better turn.
  const cellOfHost = (host: string, endpoint: string, samples: readonly HostSample[]): Cell => {
    const own = samples.filter(({ name }) => name === host)
    return own.length === 0 ? NO_FIGURE : cellOf(bestSpeed(own), host, endpoint)
  }

  const all = last.map(({ name }) => name)
  const notable = new Set([...alone.keys(), ...culprits.flatMap(({ agents }) => agents)])
  const hosts = all.length <= HOSTS_SHOWN ? all : [...notable].slice(0, HOSTS_SHOWN)
  const rows = hosts.map((host) => [
    { text: host, ...toneOf(host, '') },
    ...columns.map(([title, samples]) => cellOfHost(host, title, samples)),
  ])
  const total = columns.map(([title, samples]) =>
    samples === samplesAlone || samples.length === 0 ? NO_FIGURE : cellOf(totalSpeed(samples), '', title),
  )

  return {
    title: load.replace('-', ' '),
    columns: [{ title: load.replace('-', ' '), isText: true }, ...columns.map(([title]) => ({ title }))],
    rows: [...rows, [{ text: `all ${all.length}` }, ...total]].map((cells) => ({ cells })),
  }
}
