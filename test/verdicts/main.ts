/** npm run lab -- verdicts: plays histories of a storage, and compares each verdict and longest pause with the truth. Exit code 1: one is wrong. */

import console from 'node:console'
import { parseArgs } from 'node:util'
import { mistakeAfterCut } from './cut-off.ts'
import { type History, historyOf, inWords, planOf } from './history.ts'
import { mistakeInTotals } from './kills.ts'
import { wrongLengthIn } from './lengths.ts'
import { loadWorld } from './load.ts'
import { mistakeInRows } from './rows.ts'
import { mistakeInLimit, SMALL_SHARE, truthOfSmallShare } from './small-shares.ts'
import { mistakeIn, mistakeInRecord, type Truth, truthOf } from './truth.ts'
import type { Played } from './world.ts'

interface Judged {
  readonly mistake: string | null
  /** Null if the product gave no verdict. */
  readonly played: (Played & { readonly truth: Truth }) | null
}

const { values } = parseArgs({
  options: {
    runs: { type: 'string' },
    seconds: { type: 'string' },
    from: { type: 'string', default: '1' },
    // May be repeated.
    seed: { type: 'string', multiple: true },
    trace: { type: 'boolean', default: false },
    // Only histories whose kind contains this text, such as "integrity" or "heals in part".
    only: { type: 'string', default: '' },
    // Ends at the first mistake.
    bail: { type: 'boolean', default: false },
  },
})
const say = (line: string): boolean => process.stdout.write(`${line}\n`)
const kindOf = ({ stage, story, kills, cutOff }: History): string =>
  cutOff ? 'an agent is cut off' : `${kills.length > 0 ? 'kills' : stage}: ${story}`
// Each failed request makes an error, and its stack costs more than the request.
if (!values.trace) Error.stackTraceLimit = 0
const { play } = await loadWorld()
const wrong = values.seed === undefined ? await many() : await each(values.seed)
process.exitCode = wrong === 0 ? 0 : 1

function wholeNumber(flag: string, text: string): number {
  const number = Number(text)
  if (Number.isSafeInteger(number) && number >= 0) return number
  process.stderr.write(`${flag} must be a whole number: got "${text}"\n`)
  process.exit(2)
}

async function judge(history: History): Promise<Judged> {
  try {
    const played = await play(history)
    if (history.cutOff !== undefined) {
      const whole = await play({ ...history, cutOff: { ...history.cutOff, atMs: Number.POSITIVE_INFINITY } })
      const truth: Truth = { best: 'doubtful', worst: 'failed', unmet: [], why: 'an agent was lost' }
      const mistake = mistakeAfterCut(history, played.summary, whole.summary) ?? mistakeIn(played.summary, truth)
      return { mistake, played: { ...played, truth } }
    }

    if (history.story === SMALL_SHARE) {
      const truth = truthOfSmallShare(history)
      return { mistake: mistakeInLimit(played.summary, truth), played: { ...played, truth } }
    }

    const truth = truthOf(history, played.hits)
    const inTotals =
      mistakeInTotals(history, played.summary, played.served) ??
      mistakeInRows(history, played.summary, played.rows, played.served, played.lastSamples)
    const mistake =
      inTotals ??
      wrongLengthIn(played, history) ??
      mistakeIn(played.summary, truth) ??
      mistakeInRecord(played.record, truth, history)
    return { mistake, played: { ...played, truth } }
  } catch (error) {
    if (values.trace) console.error(error)
    return { mistake: `no verdict (${String(error).replace(/\s+/g, ' ').slice(0, 160)})`, played: null }
  }
}

function tell(history: History, { mistake, played }: Judged): void {
  const lowering = played?.summary.checks.flatMap(({ name, verdict }) => (verdict === 'passed' ? [] : name)) ?? []
  const checks = lowering.length === 0 ? '' : ` [${[...new Set(lowering)].join(', ')}]`
  const why = played === null ? '' : `: ${played.truth.why}`
  const result = `${mistake ?? played?.summary.verdict}${checks}${why}`
  const word = mistake === null ? 'right' : 'WRONG'
  say(`${word} seed=${history.seed} (${history.story}) ${result}. ${inWords(history)}`)
}

async function each(seeds: readonly string[]): Promise<number> {
  let wrong = 0
  for (const seed of seeds) wrong += await one(wholeNumber('--seed', seed))
  return wrong
}

async function one(seed: number): Promise<number> {
  const history = historyOf(seed)
  const judged = await judge(history)
  if (values.trace) say(`plan: ${planOf(history)}`)
  if (values.trace && judged.played !== null) trace(judged.played)
  tell(history, judged)
  return judged.mistake === null ? 0 : 1
}

function trace({ hits, summary }: Played): void {
  for (const [run, own] of hits.entries()) {
    const spans = own.map(({ fromMs, untilMs }) => `${Math.round(fromMs)}-${Math.round(untilMs)}`)
    say(`requests that met a fault in run ${run + 1}, ms: ${spans.join(' ') || 'none'}`)
  }
  for (const stage of summary.stages) {
    say(`${stage.name}: ${stage.ops.map(({ op, count, errors }) => `${count} ${op}, ${errors} failed`).join('; ')}`)
    for (const [key, value] of Object.entries(stage))
      if (/^(disturbances|pauses|partialOutages|possiblePauses|recoveries|unseen|notes)$/.test(key))
        say(`  ${key}: ${JSON.stringify(value)}`)
  }
  for (const { name, result, verdict, text } of summary.checks) say(`${name}: ${result}, ${verdict}. ${text}`)
}

async function many(): Promise<number> {
  const started = Date.now()
  const limitOf = (flag: string, text?: string): number => (text === undefined ? Infinity : wholeNumber(flag, text))
  const until = started + 1000 * limitOf('--seconds', values.seconds)
  const runs = limitOf('--runs', values.runs ?? (values.seconds === undefined ? '1000' : undefined))
  const from = wholeNumber('--from', values.from)
  const tallies = new Map<string, { all: number; open: number; wrong: number }>()
  const total = { all: 0, open: 0, wrong: 0 }
  for (let seed = from; total.all < runs && Date.now() < until && !(values.bail && total.wrong > 0); seed++) {
    const history = historyOf(seed)
    if (total.all === 0 && seed > from + 100_000) throw new Error(`No kind of history contains "${values.only}"`)
    if (!kindOf(history).includes(values.only)) continue
    const judged = await judge(history)
    const truth = judged.played?.truth
    const tally = tallies.get(kindOf(history)) ?? { all: 0, open: 0, wrong: 0 }
    tallies.set(kindOf(history), tally)
    for (const counts of [tally, total]) {
      counts.all++
      if (truth?.best === 'passed' && truth.worst !== 'passed') counts.open++
      if (judged.mistake !== null) counts.wrong++
    }
    if (judged.mistake !== null) tell(history, judged)
  }
  const row = (name: string, cells: readonly (string | number)[]): boolean =>
    say(name.padEnd(44) + cells.map((cell) => String(cell).padStart(11)).join(''))
  row('', ['histories', 'either way', 'wrong'])
  for (const kind of [...tallies.keys()].sort()) row(kind, Object.values(tallies.get(kind) ?? {}))
  row('all', Object.values(total))
  say(
    `${total.all} histories from seed ${from} in ${((Date.now() - started) / 1000).toFixed(1)} s: ${total.wrong} wrong`,
  )
  if (total.wrong > 0) say('Replay one with: npm run lab -- verdicts --seed SEED --trace')
  return total.wrong
}
