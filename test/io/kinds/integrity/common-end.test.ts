/** An agent that is late for an integrity load finds out by how much, even if another agent is silent. */

import { expect, it } from 'vitest'
import type { Channel } from '../../../../src/io/engine/channel/channel.ts'
import type { Handover } from '../../../../src/io/engine/channel/handover.ts'
import { missedMsOf } from '../../../../src/io/kinds/integrity/before-load.ts'
import { now } from '../../../../src/io/system/clock.ts'
import { ledgerTopic } from '../../../../src/work/kinds/integrity/topic.ts'
import type { RunOptions, StageContext } from '../../../../src/work/types.ts'
import { TestPlan } from '../../test-plan.ts'
import { ledgerOf } from './sample-ledger.ts'

const ledger = { ...ledgerOf('b', 1), loadAfterMs: 1000 }

/** The stage began 10 s ago. */
function missedMs(channel: Channel, askAgain: () => Promise<void>): Promise<number> {
  const options = { startAt: now() - 10_000, hasMissedStart: true } as RunOptions
  const context = { sequence: ledger.sequence } as StageContext
  return missedMsOf({ channel, handover: { askAgain } as unknown as Handover }, context, options, 0)
}

it.each(['before', 'after'])('needs only one ledger of the load, which arrives %s its question', async (when) => {
  const channel = new TestPlan().newChannel()
  if (when === 'before') channel.receive(ledgerTopic, ledger, 'b')
  const missed = missedMs(channel, () => new Promise(() => {}))
  if (when === 'after') channel.receive(ledgerTopic, ledger, 'b')

  expect(await missed).toBeGreaterThanOrEqual(9000)
})

it('has missed nothing if all have answered and none has begun the load', async () => {
  expect(await missedMs(new TestPlan().newChannel(), async () => {})).toBe(0)
})
