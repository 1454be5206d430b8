/**
 * npm run lab -- networks: runs healthy plans on generated networks. `--seed N` also prints that run's screen and events. `--keep FOLDER`
 * saves what each run has recorded, and `--kept FOLDER` judges those records instead of running anything.
 */

import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { whyNoNamespaces } from '../netns.ts'
import { doubtsOf, faultsOf, mustPass } from './judge.ts'
import { type Played, play } from './play.ts'
import { describeStory, type Story, storyOf } from './story.ts'
import { lacksCalm, type Outcome, tally } from './tally.ts'

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    from: { type: 'string', default: '1' },
    count: { type: 'string', default: '50' },
    // A run mostly waits.
    'at-once': { type: 'string', default: '3' },
    keep: { type: 'string' },
    kept: { type: 'string' },
  },
})

/** Plays a story, or reads its record. */
async function recordOf(story: Story): Promise<Played> {
  const name = `seed-${story.seed}.json`
  if (values.kept !== undefined) return JSON.parse(await readFile(path.join(values.kept, name), 'utf8'))

  const played = await play(story)
  if (values.keep !== undefined) await writeFile(path.join(values.keep, name), JSON.stringify(played))
  return played
}

/** Judges one seed, and prints its outcome. */
async function tell(seed: number): Promise<Outcome> {
  const story = storyOf(seed)
  const { isHarmless } = story
  const head = `seed ${seed}: ${describeStory(story)}`
  try {
    const played = await recordOf(story)
    const faults = faultsOf(story, played)
    const isRight = faults.length === 0
    const verdict = [played.summary.verdict, ...new Set(doubtsOf(played).map(({ code }) => code))].join(' ')
    const details = !isRight || values.seed !== undefined ? `${played.timeline}\n${played.screen}\n` : ''
    process.stdout.write(`${details}${head}\n  ${isRight ? verdict : `WRONG: ${faults.join('; ')}`}\n`)
    return { seed, isRight, isPassed: verdict === 'passed', isHarmless, mustPass: mustPass(story, played) }
  } catch (error) {
    process.stdout.write(`${head}\n  WRONG: ${error instanceof Error ? error.message : error}\n`)
    return { seed, isRight: false, isPassed: false, isHarmless, mustPass: false }
  }
}

const why = values.kept === undefined ? whyNoNamespaces() : null
if (why !== null) throw new Error(`No hosts can be made: ${why}`)
if (values.keep !== undefined) await mkdir(values.keep, { recursive: true })

const count = values.seed === undefined ? Number(values.count) : 1
const waiting = Array.from({ length: count }, (_, at) => Number(values.seed ?? values.from) + at)
const outcomes: Outcome[] = []
const lanes = Array.from({ length: Number(values['at-once']) }, async () => {
  for (let seed = waiting.shift(); seed !== undefined; seed = waiting.shift()) outcomes.push(await tell(seed))
})
await Promise.all(lanes)

// Runs at once take the CPU from each other, so harmless seeds are repeated alone until enough have run calmly.
for (const [at, one] of outcomes.entries()) {
  const wasDisturbed = one.isHarmless && one.isRight && !one.mustPass
  if (!wasDisturbed || values.kept !== undefined || !lacksCalm(outcomes)) continue

  // A repeat must not raise the number of seeds that are PASSED.
  const again = await tell(one.seed)
  outcomes[at] = { ...again, isPassed: one.isPassed && again.isPassed }
}

for (const { seed } of outcomes.filter(({ isRight }) => !isRight)) {
  process.stdout.write(`repeat: npm run lab -- networks --seed ${seed}\n`)
}
const { line, isOk } = tally(outcomes)
process.stdout.write(`${line}\n`)
process.exitCode = isOk ? 0 : 1
