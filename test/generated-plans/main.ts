/** npm run lab -- plans --seed N | --from N --count N [--shrink] [--jobs N] [--pure] [--losses] [--before] [--fault F [--every N] | --forget | --zeroed-sets | --trouble | --odd KIND]: plays generated plans, by default through real nodes. */

import { parseArgs } from 'node:util'
import type { Case } from './case.ts'
import { describeCase, describeFinding, describeRun } from './describe.ts'
import { generate } from './generator/generate.ts'
import {
  checksAllPuts,
  checksPrepared,
  hasPuts,
  MOMENTS,
  playForgetting,
  playWithFault,
  playWithTrouble,
  playWithZeroedSets,
} from './nodes/lost-puts.ts'
import { fitsOddity, ODDITIES, playOnOddStorage } from './nodes/odd-storage.ts'
import { play } from './nodes/play.ts'
import { useProfiles } from './nodes/profiles.ts'
import { FAULTS } from './nodes/site.ts'
import type { Finding } from './oracle/evidence.ts'
import { judge } from './oracle/judge.ts'
import { playPure } from './pure/play.ts'
import { shrink } from './shrink.ts'

const LINE_CHARS_MAX = 300

const { values: flags } = parseArgs({
  options: {
    seed: { type: 'string' },
    from: { type: 'string', default: '1' },
    count: { type: 'string', default: '60' },
    // A run mostly waits: for its election, and for each common start.
    jobs: { type: 'string', default: '4' },
    pure: { type: 'boolean', default: false },
    // Leaves out the seeds in which no agent is lost.
    losses: { type: 'boolean', default: false },
    // Leaves out the seeds without commands of `before`.
    before: { type: 'boolean', default: false },
    // Damages puts, which must be noticed. It leaves out the plans that can't be sure to.
    fault: { type: 'string' },
    every: { type: 'string', default: '1' },
    // The storage forgets all puts: at once with an even seed, and at a command with an odd one. No run may pass.
    forget: { type: 'boolean', default: false },
    // Healthy storage with one of ODDITIES. It leaves out the sites that can't have it.
    odd: { type: 'string' },
    // Lets buckets fail or refuse reads, and only looks for a false loss.
    trouble: { type: 'boolean', default: false },
    /** Only the seeds whose cleanup must notice prepared objects of zeros, on storage that has those. */
    'zeroed-sets': { type: 'boolean', default: false },
    shrink: { type: 'boolean', default: false },
  },
})

const fault = FAULTS.find((one) => one === flags.fault)
if (fault !== flags.fault) throw new Error(`--fault must be one of ${FAULTS.join(', ')}`)

const oddity = ODDITIES.find((one) => one === flags.odd)
if (oddity !== flags.odd) throw new Error(`--odd must be one of: ${ODDITIES.join(', ')}`)

function print(text: string): void {
  process.stdout.write(`${text}\n`)
}

function numberOf(flag: 'seed' | 'from' | 'count' | 'jobs' | 'every'): number {
  const number = Number(flags[flag])
  if (!Number.isSafeInteger(number) || number < 1) throw new Error(`--${flag} must be a whole number above 0`)
  return number
}

/** Returns null if the flags ask for plain storage. */
function playOnSpecialStorage(given: Case): Promise<Finding[]> | null {
  if (flags['zeroed-sets']) return playWithZeroedSets(given)
  if (flags.trouble) return playWithTrouble(given)
  if (flags.forget) return playForgetting(given, MOMENTS[given.seed % 2] ?? 'at once')
  if (oddity !== undefined) return playOnOddStorage(given, oddity)
  return fault === undefined ? null : playWithFault(given, fault, numberOf('every'))
}

async function examine(given: Case): Promise<{ first: Finding | undefined; details: string }> {
  try {
    const special = playOnSpecialStorage(given)
    if (special !== null) return { first: (await special)[0], details: describeCase(given) }

    const evidence = await (flags.pure ? playPure(given) : play(given))
    const findings = judge(given, evidence)
    const run = 'problems' in evidence ? 'validate has refused the plan' : describeRun(evidence)
    return { first: findings[0], details: [describeCase(given), run, ...findings.map(describeFinding), ''].join('\n') }
  } catch (error) {
    const details = describeCase(given) + (error instanceof Error ? error.stack : error)
    return { first: { kind: 'the run crashed or hung', detail: String(error) }, details }
  }
}

/** Returns the kind of the first finding, if there is one. */
async function playSeed(seed: number): Promise<string | undefined> {
  const given = generate(seed)
  const { first, details } = await examine(given)
  if (flags.seed !== undefined) print(details)
  if (first === undefined) return undefined

  print(`seed ${seed} (${given.site}): ${describeFinding(first)}`.slice(0, LINE_CHARS_MAX))
  if (flags.shrink) {
    let smallest = details
    await shrink(given, async (smaller) => {
      const found = await examine(smaller)
      const isSame = found.first?.kind === first.kind && found.first.stage === first.stage
      if (isSame) smallest = found.details
      return isSame
    })
    print(`\n# shrunk\n${smallest}`)
  }
  return first.kind
}

const chosen =
  flags.seed === undefined
    ? Array.from({ length: numberOf('count') }, (_, at) => numberOf('from') + at)
    : [numberOf('seed')]
const seeds = chosen
  .filter((seed) => fault === undefined || checksAllPuts(generate(seed)))
  .filter((seed) => !flags['zeroed-sets'] || checksPrepared(generate(seed)))
  .filter((seed) => !flags.forget || hasPuts(generate(seed)))
  .filter((seed) => oddity === undefined || fitsOddity(generate(seed), oddity))
  .filter((seed) => !flags.losses || generate(seed).loss !== undefined)
  .filter((seed) => !flags.before || generate(seed).plan.stages.some(({ before }) => before !== undefined))
const jobs = numberOf('jobs')
const waiting = seeds.values()
const wrong: { seed: number; kind: string }[] = []

async function playWaiting(): Promise<void> {
  for (const seed of waiting) {
    const kind = await playSeed(seed)
    if (kind !== undefined) wrong.push({ seed, kind })
  }
}

const restore = useProfiles()
await Promise.all(Array.from({ length: jobs }, playWaiting)).finally(restore)

print(`\n${wrong.length} of ${seeds.length} seeds are wrong, in ${Math.round(process.uptime())} s`)
wrong.sort((a, b) => a.seed - b.seed)
for (const [kind, found] of Map.groupBy(wrong, (one) => one.kind)) {
  print(`${String(found.length).padStart(4)}  ${kind}: ${found.map(({ seed }) => seed).join(' ')}`)
}
process.exitCode = wrong.length === 0 ? 0 : 1
