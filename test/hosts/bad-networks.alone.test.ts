/** A few of the runs on generated networks. `npm run lab -- networks` plays 50. */

import { describe, it } from 'vitest'
import { faultsOf } from './bad-networks/judge.ts'
import { play } from './bad-networks/play.ts'
import { describeStory, storyOf } from './bad-networks/story.ts'
import { whyNoNamespaces } from './netns.ts'

/**
 * Between them they have Deno, full links, an integrity stage, and outages of the leader and at the last barrier. The first is harmless.
 * Nothing here needs a calm machine, because the judge measures a busy one.
 */
const SEEDS = [9, 16, 20, 35]

// They mostly wait.
describe.skipIf(whyNoNamespaces() !== null).concurrent('a healthy plan completes', { timeout: 600_000 }, () => {
  for (const story of SEEDS.map(storyOf)) {
    it(`seed ${story.seed}: ${describeStory(story)}`, async ({ expect }) => {
      const played = await play(story)
      const faults = faultsOf(story, played)
      // The gate only prints the start of a message.
      expect(faults, [faults.join('; '), played.screen, played.timeline].join('\n')).toEqual([])
    })
  }
})
