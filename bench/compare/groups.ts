/**
 * How often a comparison of groups is right about generated runs, and how its time grows with their number.
 *
 *   npm run bench -- groups [--trials 1000] [--runs 50]
 *
 * The time is that of `paceline report --compare` for `runs` result folders, and for ten times as many. `--trials 0` only measures that.
 */

import { execFileSync } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { parsePlan } from '../../src/cli/mod.ts'
import { disturbedRuns, exitsOf, LAYOUTS, slowerRuns } from '../../test/report/compare/disturbed.ts'
import { normal, TEN_STAGES } from '../../test/report/compare/generated.ts'
import {
  alarmsOfSingleRuns,
  failedHistories,
  falseAlarms,
  falseClaims,
  falseSames,
  HIDDEN_DIFFERENCES,
  NOISES,
  namedLosses,
} from '../../test/report/compare/known-truth.ts'
import { openResults } from '../../test/results/outlined.ts'
import { MS, sketchOf } from '../../test/results/runs.ts'
import { Prng } from '../../test/sim/prng.ts'

const { values } = parseArgs({
  options: { trials: { type: 'string', default: '1000' }, runs: { type: 'string', default: '50' } },
})
const PROGRAM = path.join(import.meta.dirname, '../../src/cli/main.ts')

function printShares(trials: number): void {
  const print = (what: string, share: number): void => console.log(`${what}: ${(100 * share).toFixed(1)} %`)

  for (const rounds of [3, 5, 10]) {
    print(`2 equal groups of ${rounds} runs, a sure difference`, falseClaims(trials, 2, rounds))
    print(`2 equal groups of ${rounds} runs, exit code 7 with --fail-above 10%`, falseAlarms(trials, rounds))
  }
  print('5 equal groups of 3 runs, a sure difference', falseClaims(trials, 5, 3))
  print('10 equal runs of one group, a lasting change', falseClaims(trials, 1, 10))
  print('2 equal runs of one stage, an alarm at any limit', alarmsOfSingleRuns(trials, 1))

  for (const [name, noise] of Object.entries(NOISES)) {
    print(`20 healthy nights with ${name} noise, exit code 7`, failedHistories(trials, 1, noise, 2))
    print(`the last five of them lose 15 %, exit code 7`, failedHistories(trials, 0.85, noise, 2))
  }

  for (const layout of LAYOUTS) {
    const share = (exit: number, exits: readonly number[]) => exits.filter((one) => one === exit).length / trials
    print(`${layout}, a disturbed client, exit code 7`, share(7, exitsOf(trials, layout, disturbedRuns)))
    print(`${layout}, a calm client and 20 % less, exit code 7`, share(7, exitsOf(trials, layout, slowerRuns)))
  }

  for (const layout of ['two labels', 'before and after'] as const)
    print(`one step loses 30 %, ${layout}, named as sure`, namedLosses(trials, layout))
  for (const [name, truth] of Object.entries(HIDDEN_DIFFERENCES))
    print(`20 % apart with ${name}, the same`, falseSames(trials, truth))
}

async function writeRun(out: string, runId: string, plan: string, random: Prng): Promise<string> {
  const works = parsePlan(plan).stages.map(() => ({
    seconds: 5,
    latenciesNs: Array(Math.round(500 + 25 * normal(random))).fill(MS),
  }))
  const { start, decisions } = sketchOf(plan, works)

  const results = await openResults({ out, runId, start })
  for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
  await results.finish({ status: 'completed', ending: null, unilateral: false })
  return results.dir
}

async function printTimes(runs: number, groups: number): Promise<void> {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-groups-'))
  const secondsFor = (dirs: readonly string[]): number => {
    const begun = performance.now()
    execFileSync(process.execPath, [PROGRAM, 'report', '--compare', ...dirs], {
      cwd: out,
      stdio: ['ignore', 'ignore', 'inherit'],
    })
    return (performance.now() - begun) / 1000
  }

  try {
    const random = new Prng(1)
    const dirs: string[] = []
    for (let at = 0; at < 10 * runs; at += 1)
      dirs.push(await writeRun(out, `run${at}`, `${TEN_STAGES}name: g${at % groups}\n`, random))

    const few = secondsFor(dirs.slice(0, runs))
    const many = secondsFor(dirs)
    console.log(
      `up to ${groups} groups: ${runs} runs ${few.toFixed(1)} s, ${dirs.length} runs ${many.toFixed(1)} s, ratio ${(many / few).toFixed(1)}`,
    )
  } finally {
    await rm(out, { recursive: true, force: true })
  }
}

const runs = Number(values.runs)
if (Number(values.trials) > 0) printShares(Number(values.trials))
if (runs > 0) for (const groups of [1, 5, 10 * runs]) await printTimes(runs, groups)
