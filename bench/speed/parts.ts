/** The benchmarks behind the table of speed: the flags of each, and the rows that its `--json` gives. Pure. */

import { z } from 'zod'
import { figuresSchema, rateOf } from '../engine/figures.ts'
import { geometricMean, median } from '../statistics.ts'
import { ITSELF, ratiosOf } from '../turns.ts'

/** One test beside one other tool. Each list has one number for each turn. */
export interface Row {
  /** As Markdown, with links from this folder. */
  readonly test: string
  readonly peer: string
  /** Null for a row that combines several tests. */
  readonly figures: { readonly unit: string; readonly ours: number[]; readonly theirs: number[] } | null
  /** Above 1 if Paceline is faster, also for times. */
  readonly ratios: number[]
  /** Paceline beside itself in the same turns. Null if the benchmark doesn't measure that. */
  readonly toItself: number[] | null
}

/** The turn with the median ratio. Of two in the middle, it is the one that is worse for Paceline. */
export function middleTurn({ ratios }: Row): { readonly turn: number; readonly ratio: number } {
  const sorted = ratios.map((ratio, turn) => ({ turn, ratio })).sort((a, b) => a.ratio - b.ratio)
  return sorted[(sorted.length - 1) >> 1] ?? { turn: 0, ratio: Number.NaN }
}

export interface Part {
  /** The name of the benchmark in bench/table.ts. */
  readonly benchmark: string
  /** The programs that it compares Paceline with, if they are installed. */
  readonly peers: readonly string[]
  /** It only runs if one of these programs is installed. */
  readonly needs: readonly string[]
  flags(folder: string, isQuick: boolean): string[]
  rowsOf(json: unknown): Row[]
}

const words = (line: string): string[] => line.split(' ')

function rowOfRates(test: string, peer: string, unit: string, turns: Turns): Row {
  const { ours, theirs, itself } = turns
  const toItself = itself === undefined ? null : ratiosOf(ours, itself)
  return { test, peer, figures: { unit, ours, theirs }, ratios: ratiosOf(ours, theirs), toItself }
}

interface Turns {
  readonly ours: number[]
  readonly theirs: number[]
  readonly itself?: number[]
}

const ENGINE_TESTS = {
  '4 KiB random read, cached': '[4 KiB random reads](../engine/README.md), cached, 16 threads',
  '4 KiB random write, direct': '4 KiB random writes, direct I/O, 16 at once',
}

const engineSchema = z.array(
  z.object({ case: z.object({ name: z.string() }), system: z.string(), figures: z.array(figuresSchema) }),
)

const engine: Part = {
  benchmark: 'engine',
  peers: ['fio', 'elbencho'],
  needs: ['fio', 'elbencho'],
  flags: (folder, isQuick) => [
    ...['--folder', folder, '--small-folder', folder, '--only', Object.keys(ENGINE_TESTS).join('|')],
    ...words('--runtimes node --threads 16 --peers ^fio$|align|ring1|elbencho'),
    ...words(isQuick ? '--repeat 1 --seconds 0.3 --warmup 0.1' : '--repeat 3 --seconds 2 --warmup 0.5'),
  ],
  rowsOf(json) {
    const lines = engineSchema.parse(json)

    return Object.entries(ENGINE_TESTS).flatMap(([name, test]) => {
      const ratesOf = (systems: RegExp): number[][] =>
        lines
          .filter((line) => line.case.name === name && systems.test(line.system))
          .map(({ figures }) => figures.map((turn) => rateOf(turn, 'ops')))
      const [ours = []] = ratesOf(/^node$/)
      const [itself = []] = ratesOf(new RegExp(`^${ITSELF}$`))

      return engine.peers.flatMap((peer) => {
        // fio runs in several variants, and Paceline has to stand beside the best.
        const [theirs] = ratesOf(new RegExp(`^${peer}`)).sort((a, b) => median(b) - median(a))
        return theirs === undefined ? [] : rowOfRates(test, peer, 'ops/s', { ours, theirs, itself })
      })
    })
  },
}

const SHOWN_LINE = 'randread-4k-q32'
/** The lines are those that people type, and fio may be faster with another engine. */
const LIBAIO = 'fio with libaio'

const linesSchema = z.array(z.object({ job: z.string(), paceline: z.array(z.number()), fio: z.array(z.number()) }))

const lines: Part = {
  benchmark: 'lines',
  peers: ['fio'],
  needs: ['fio'],
  flags: (folder, isQuick) => [
    folder,
    ...words(isQuick ? `${SHOWN_LINE} write-1m-q1 --turns 1 --seconds 1 --size 16m` : '--turns 2 --seconds 2'),
  ],
  rowsOf(json) {
    const jobs = linesSchema.parse(json).map(({ job, paceline, fio }) => ({
      job,
      ...rowOfRates(job, LIBAIO, 'ops/s', { ours: paceline, theirs: fio }),
    }))
    const [worst] = jobs.toSorted((a, b) => middleTurn(a).ratio - middleTurn(b).ratio)
    const shown = jobs.find(({ job }) => job === SHOWN_LINE)
    if (worst === undefined || shown === undefined) throw new Error(`The results lack the line ${SHOWN_LINE}.`)

    const means = worst.ratios.map((_, turn) => geometricMean(jobs.map(({ ratios }) => ratios[turn] ?? Number.NaN)))
    const all = `[${jobs.length} common fio commands](../lines/README.md), direct I/O: the mean`
    return [
      { ...shown, test: '4 KiB random reads, direct I/O, queue depth 32' },
      { test: all, peer: LIBAIO, figures: null, ratios: means, toItself: null },
      { ...worst, test: `the worst of these for Paceline: \`${worst.job}\`` },
    ]
  },
}

/** `amount`: how much of the unit one operation is. */
const S3_TESTS = [
  { name: 'get-4k-tls', test: '4 KiB [S3](../s3/README.md) gets with TLS', unit: 'ops', amount: 1 },
  { name: 'get-10m-tls', test: '10 MiB S3 gets with TLS', unit: 'MiB', amount: 10 },
  { name: 'put-10m-tls', test: '10 MiB S3 puts with TLS', unit: 'MiB', amount: 10 },
]

const s3Schema = z.array(
  z.object({ case: z.string(), client: z.string(), figures: z.array(z.object({ perCpuSecond: z.number() })) }),
)

const s3: Part = {
  benchmark: 's3',
  peers: ['warp-load'],
  needs: ['nginx'],
  flags: (_, isQuick) => [
    ...words(`--parts basic --case ${S3_TESTS.map(({ name }) => name).join(',')}`),
    ...words(isQuick ? '--turns 1 --seconds 1 --warmup 0.1' : '--turns 2'),
  ],
  rowsOf(json) {
    const measured = s3Schema.parse(json)
    // Few machines have warp-load. The bare client is a part of the benchmark, so the table always says what S3 costs.
    const hasWarp = measured.some(({ client }) => client === 'warp')

    return S3_TESTS.map(({ name, test, unit, amount }) => {
      const ratesOf = (client: string): number[] =>
        measured
          .filter((line) => line.case === name && line.client === client)
          .flatMap(({ figures }) => figures.map(({ perCpuSecond }) => perCpuSecond * amount))
      const turns = { ours: ratesOf('paceline'), theirs: ratesOf(hasWarp ? 'warp' : 'bare'), itself: ratesOf(ITSELF) }
      return rowOfRates(test, hasWarp ? 'warp' : 'bare client', `${unit} per CPU second`, turns)
    })
  },
}

const barrierSchema = z.array(
  z.object({ system: z.string(), blocks: z.array(z.object({ release: z.array(z.number()) })) }),
)

const barrier: Part = {
  benchmark: 'barrier',
  peers: ['etcd'],
  needs: ['etcd'],
  flags: (_, isQuick) => words(`--members 8 --only paceline,etcd${isQuick ? ' --blocks 1 --rounds 2' : ''}`),
  rowsOf(json) {
    const measured = barrierSchema.parse(json)
    const timesOf = (system: string): number[] =>
      measured.filter((line) => line.system === system).flatMap(({ blocks }) => blocks.map((b) => median(b.release)))
    const [ours, theirs] = [timesOf('paceline'), timesOf('etcd')]

    return [
      {
        test: '[a barrier of eight processes](../barrier/README.md)',
        peer: 'etcd',
        figures: { unit: 'ms', ours, theirs },
        ratios: ratiosOf(theirs, ours),
        toItself: ratiosOf(timesOf(ITSELF), ours),
      },
    ]
  },
}

export const PARTS: readonly Part[] = [engine, lines, s3, barrier]
