/**
 * Compares `paceline run` with bare system calls (limit.c), fio and elbencho. They take turns with the same threads, files and block
 * sizes.
 *
 *   npm run bench -- engine [--repeat 3] [--seconds 1.5] [--warmup 1] [--threads 1,4,16] [--runtimes node,deno,confined]
 *                           [--only REGEX] [--folder DIR] [--small-folder DIR] [--json FILE] [--huge-pages]
 *                           [--peers REGEX] [--against CHECKOUT]
 *
 * By default small files are created in memory (/dev/shm). On ext4, creating files takes much longer for a minute after
 * others were deleted, so the result would depend on the order of turns. For each case it prints the medians, the
 * median ratios of neighbouring turns in two runs, and the ratio of CPU times, which depends less on other programs.
 * Programs that aren't installed are left out: gcc for the limit, fio, elbencho (with small files only in a --small-folder outside
 * /dev). All programs run without transparent huge pages, because only some of them ask for those; `--huge-pages` permits them.
 */

import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { median, sum } from '../statistics.ts'
import { describeRatio, ITSELF, ratiosOf, repeatedRatio, takeTurns } from '../turns.ts'
import { allCases, type Case, CURVE, MIB, READ_FILES, type Unit } from './cases.ts'
import { hasElbencho, runElbencho, suitsElbencho } from './elbencho.ts'
import { type Figures, rateOf, type Timing } from './figures.ts'
import { type FioVariant, runFio } from './fio.ts'
import { buildLimit, hasRing, runLimit } from './limit.ts'
import { runPaceline } from './paceline.ts'
import { ranWithSmallPages } from './pages.ts'

const { values } = parseArgs({
  options: {
    repeat: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '1.5' },
    warmup: { type: 'string', default: '1' },
    threads: { type: 'string', default: '1,4,16' },
    runtimes: { type: 'string', default: 'node,deno' },
    only: { type: 'string', default: '' },
    folder: { type: 'string', default: os.tmpdir() },
    'small-folder': { type: 'string' },
    json: { type: 'string' },
    peers: { type: 'string', default: '' },
    against: { type: 'string' },
    'huge-pages': { type: 'boolean', default: false },
  },
})

const root = path.join(import.meta.dirname, '../..')
const timing: Timing = { seconds: Number(values.seconds), warmupSeconds: Number(values.warmup) }

/** How each runtime is started. Node gets the arguments of this process, so that `--cpu-prof` works. */
const commands: Readonly<Record<string, readonly string[]>> = {
  node: [process.execPath, ...process.execArgv],
  deno: [path.join(root, 'node_modules/.bin/deno'), 'run', '-A'],
  /** Deno with the permissions in docs/reference/library.md. It should reach at least 0.9 of the speed of `deno`. */
  confined: [
    path.join(root, 'node_modules/.bin/deno'),
    ...['run', '--no-prompt', '--allow-read', '--allow-write', '--allow-env', '--allow-sys', '--allow-ffi'],
  ],
}

/** The checkout of `--against`. */
const OTHER = 'other'

interface System {
  readonly name: string
  readonly run: (one: Case, folder: string, timing: Timing) => Promise<Figures>
}

interface Row {
  readonly case: Case
  readonly system: string
  readonly figures: readonly Figures[]
}

async function main(): Promise<void> {
  const folder = `${mkdtempSync(path.join(values.folder, 'paceline-bench-'))}/`
  const memory = existsSync('/dev/shm') ? '/dev/shm' : values.folder
  const smallFolder = `${mkdtempSync(path.join(values['small-folder'] ?? memory, 'paceline-bench-'))}/`
  const programs = mkdtempSync(path.join(os.tmpdir(), 'paceline-bench-'))
  try {
    const limit = buildLimit(programs)
    if (limit === null)
      console.log('limit: needs gcc to be compiled, left out. Page sizes may differ between the programs')
    else if (!values['huge-pages'] && ranWithSmallPages(limit)) return
    if (!hasFio()) console.log('fio: not installed (Debian: fio), left out')
    const cases = allCases(values.threads.split(',').map(Number)).filter(({ name }) =>
      new RegExp(values.only).test(name),
    )
    if (cases.some(({ kind }) => kind === 'read')) makeReadFiles(folder)
    const rows: Row[] = []
    console.log(heading())
    for (const one of cases) {
      const place = one.kind === 'small' || one.kind === 'folders' ? smallFolder : folder
      // One failure must not cost the results of the other cases.
      const own = await compare(one, systemsFor(one, place, limit), place).catch((error: unknown) => {
        console.error(`${one.name}, ${one.threads} threads, failed: ${String(error)}`)
        process.exitCode = 1
        return []
      })
      rows.push(...own)
      for (const row of own) console.log(line(row, own))
    }
    for (const text of [...curves(rows), ...overall(rows)]) console.log(text)
    if (values.json !== undefined) writeFileSync(values.json, `${JSON.stringify(rows, null, 2)}\n`)
  } finally {
    for (const made of [folder, smallFolder, programs]) rmSync(made, { recursive: true, force: true })
  }
}

/** What takes part in a case. `limit`: the path of its program. */
function systemsFor(one: Case, folder: string, limit: string | null): System[] {
  const runtimes = values.runtimes
    .split(',')
    .map((name): System => ({ name, run: (...args) => runPaceline(commands[name] ?? [name], ...args) }))
  const [first] = runtimes as [System]
  runtimes.push({ ...first, name: ITSELF })
  if (values.against !== undefined) {
    const checkout = path.resolve(values.against)
    runtimes.push({
      name: OTHER,
      run: (...args) => runPaceline(commands[first.name] ?? [first.name], ...args, checkout),
    })
  }

  if (one.kind === 'read' && one.skew !== undefined) {
    return [{ name: 'uniform', run: (_, ...args) => first.run({ ...one, skew: undefined }, ...args) }, ...runtimes]
  }

  const systems: System[] = []
  const usesFiles = one.kind !== 'null' && one.kind !== 'start'
  if (limit !== null && usesFiles && !hasRate(one))
    systems.push({ name: 'limit', run: (...args) => runLimit(limit, ...args) })
  if (limit !== null && one.kind === 'read' && one.random && !one.direct && suitsElbencho(one))
    systems.push({ name: 'limit-share', run: (...args) => runLimit(limit, ...args, 'share') })
  for (const variant of variantsOfFio(one)) systems.push({ name: variant, run: (...args) => runFio(variant, ...args) })
  // elbencho refuses folders below /dev.
  if (usesFiles && suitsElbencho(one) && !folder.startsWith('/dev/') && hasElbencho())
    systems.push({ name: 'elbencho', run: runElbencho })
  return [...systems.filter(({ name }) => new RegExp(values.peers).test(name)), ...runtimes]
}

function variantsOfFio(one: Case): FioVariant[] {
  if (one.kind === 'start' || one.kind === 'folders' || !hasFio()) return []
  const copies = one.kind === 'small' ? one.step === 'create' || one.step === 'read' : one.kind !== 'null'
  const writes = one.kind === 'write' || (one.kind === 'read' && one.writePercent === 100)

  const variants: FioVariant[] = ['fio']
  if (writes) variants.push('fio-refill')
  if (!one.direct && copies) variants.push('fio-align')
  if (one.direct && hasRing()) variants.push('fio-uring')
  if (one.direct && hasRing() && one.threads > 1) variants.push('fio-ring1')
  if (one.direct && hasRing() && writes) variants.push('fio-ring1-refill')
  return variants
}

function hasRate(one: Case): boolean {
  return one.kind === 'read' && one.hasRate === true
}

function hasFio(): boolean {
  try {
    execFileSync('fio', ['--version'], { stdio: 'ignore' })
    return true
  } catch {
    return false
  }
}

/** The same files for both sides: random bytes, all in the page cache and on the disk. */
function makeReadFiles(folder: string): void {
  mkdirSync(`${folder}read`)
  const block = Buffer.alloc(READ_FILES.bytes)
  for (let i = 0; i < READ_FILES.count; i++) {
    for (let at = 0; at < block.length; at += 65_536) crypto.getRandomValues(block.subarray(at, at + 65_536))
    writeFileSync(`${folder}read/prepared-${String(i).padStart(8, '0')}.dat`, block, { flush: true })
  }
}

async function compare(one: Case, systems: readonly System[], folder: string): Promise<Row[]> {
  const programs = systems.map((system) => () => measure(one, system, folder))
  const figures = await takeTurns(programs, Number(values.repeat))
  return systems.map(({ name }, at) => ({ case: one, system: name, figures: figures[at] ?? [] }))
}

async function measure(one: Case, system: System, folder: string): Promise<Figures> {
  const place = one.kind === 'read' ? `${folder}read/` : `${folder}made/`
  mkdirSync(place, { recursive: true })
  try {
    return await system.run(one, place, timing)
  } finally {
    if (one.kind !== 'read') rmSync(place, { recursive: true })
    // The next turn must not compete with writing this one's pages.
    else if (one.writePercent !== undefined) execFileSync('sync', ['-f', place])
  }
}

function heading(): string {
  const system = 'system'.padEnd(16)
  return `${'case'.padEnd(34)} threads  ${system}           rate   CPU an op or MiB   Paceline / it (each run)  by CPU`
}

/** `rows`: of all systems in the same case. The ratios are those of the first runtime. */
function line(row: Row, rows: readonly Row[]): string {
  const { case: one, system, figures } = row
  const cpu = cpuOf(figures, one.unit)
  const cells = [
    one.name.padEnd(34),
    String(one.threads).padStart(7),
    ` ${system.padEnd(16)}`,
    readable(median(ratesOf(row)), one.unit).padStart(14),
    `${cpu.toFixed(2)} us`.padStart(18),
  ]

  const own = firstRuntime(rows)
  if (own === undefined || own === row) return cells.join(' ')

  const ratio = describeRatio(ratiosOf(ratesOf(own), ratesOf(row)), ratiosToItself(rows))
  const byCpu = (cpu / cpuOf(own.figures, one.unit)).toFixed(2)
  return `${cells.join(' ')}   ${ratio.padEnd(26)}${byCpu}${row === fastestPeer(rows) ? `   ${BEST}` : ''}`
}

function firstRuntime(rows: readonly Row[]): Row | undefined {
  return rows.find(({ system }) => system === values.runtimes.split(',')[0])
}

function ratiosToItself(rows: readonly Row[]): number[] {
  return ratiosOf(ratesOf(firstRuntime(rows)), ratesOf(rows.find(({ system }) => system === ITSELF)))
}

/** How much of the highest rate each system keeps with more threads. */
function curves(rows: readonly Row[]): string[] {
  const curve = rows.filter(({ case: one }) => one.name === CURVE)
  return [...new Set(curve.map(({ system }) => system))].map((name) => {
    const own = curve.filter(({ system }) => system === name)
    const rates = own.map(({ figures }) => median(figures.map((each) => rateOf(each, 'ops'))))
    const highest = Math.max(...rates)
    const top = rates.indexOf(highest)
    const kept = Math.min(...rates.slice(top)) / highest
    return `${CURVE}: ${name} is fastest with ${own[top]?.case.threads} threads, and keeps ${kept.toFixed(2)} of that with more`
  })
}

const BEST = 'the fastest peer'

/** Of fio's variants and elbencho, by its median in one case. The only peer of skewed reads is `uniform`. */
function fastestPeer(rows: readonly Row[]): Row | undefined {
  const rate = (row: Row): number => median(ratesOf(row))
  const peers = rows.filter(
    ({ system }) => !['limit', 'limit-share', ITSELF, OTHER].includes(system) && !(system in commands),
  )
  return peers.sort((a, b) => rate(b) - rate(a))[0]
}

/** Geometric means of the ratios that repeat. */
function overall(rows: readonly Row[]): string[] {
  const ours = rows.filter(
    ({ system, case: one }) => system in commands && one.kind !== 'null' && one.kind !== 'start' && !hasRate(one),
  )
  const groups = Map.groupBy(ours, ({ system, case: one }) => `${groupOf(one)}, ${system}`)
  return [...groups].map(([name, group]) => {
    const shares = ['limit', BEST].flatMap((peer) => {
      const logs = group.flatMap((row) => {
        const all = rows.filter((each) => each.case === row.case)
        const other = peer === BEST ? fastestPeer(all) : all.find(({ system }) => system === peer)
        const ratio = repeatedRatio(ratiosOf(ratesOf(row), ratesOf(other)), ratiosToItself(all))
        return ratio === null ? [] : Math.log(ratio)
      })
      const mean = Math.exp(sum(logs) / logs.length).toFixed(2)
      return logs.length === 0 ? [] : `${mean} of ${peer} in ${logs.length} of ${group.length} cases`
    })
    return `${name}: ${shares.join(', ') || 'no ratio repeats'}`
  })
}

function groupOf(one: Case): string {
  const { kind, direct } = one
  if (kind === 'read' && one.skew !== undefined) return 'skewed reads'
  if (direct) return 'direct I/O'
  if (kind === 'small' || kind === 'folders') return kind === 'small' ? 'small files' : 'folders'
  return kind === 'read' ? 'cached reads and mixes' : 'cached writes'
}

function ratesOf(row: Row | undefined): number[] {
  return row?.figures.map((each) => rateOf(each, row.case.unit)) ?? []
}

/** CPU time per operation in us, or per MiB if operations differ in size. */
function cpuOf(figures: readonly Figures[], unit: Unit): number {
  return median(
    figures.map(({ cpuUsPerOp, ops, bytes }) => (unit === 'bytes' ? (cpuUsPerOp * ops * MIB) / bytes : cpuUsPerOp)),
  )
}

function readable(rate: number, unit: Unit): string {
  if (unit === 'ms') return `${(1000 / rate).toFixed(0)} ms`
  return unit === 'ops' ? `${(rate / 1000).toFixed(1)} k ops/s` : `${(rate / MIB).toFixed(0)} MiB/s`
}

await main()
