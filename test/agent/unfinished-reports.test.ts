/** An edition in a decision is a part of an agent's work. Nothing may take it for a stage that was finished. */

import { expect, it } from 'vitest'
import { ChannelEnd } from '../../src/agent/channel-end.ts'
import { WorkTally } from '../../src/agent/live/work.ts'
import { StepWatch } from '../../src/agent/step-watch.ts'
import type { ReleaseDecision } from '../../src/barrier/mod.ts'
import { parsePlan } from '../../src/plan/mod.ts'
import { stepLoadOf } from '../../src/results/mod.ts'
import { decodeReport, encodeReport } from '../../src/results/reports/stage-report.ts'
import { draftOf, finalOf, runOf, toldOf } from '../results/made-up-editions.ts'
import { planOf } from '../results/runs.ts'
import { statsOf } from '../results/samples.ts'
import { NO_WIRES } from './test-runtime.ts'

const { start, releases } = runOf(['a', 'b'])

/** Agent a has done this many gets in 10 s, and b only has an edition of `seconds`. */
function releaseOf(sequence: number, gets: number, seconds: number): ReleaseDecision {
  const release = releases[sequence - 1]
  if (release === undefined) throw new Error('The made-up run has two stages')
  const final = finalOf('a', 10)
  const content = decodeReport(final.payload)
  const result = { ...content.result, stats: [statsOf('get', Array(gets).fill(1000))] }
  const payload = encodeReport({ ...content, result, load: stepLoadOf(result) })
  return {
    ...release,
    reports: [
      { ...final, sequence, payload },
      { ...toldOf('b', seconds), sequence, serial: seconds },
    ],
  }
}

function curveOf(rule: string): StepWatch {
  const watch = new StepWatch(
    parsePlan(planOf(`type: execute, steps: { concurrency: [1, 2, 4] }, stop_when: { ${rule} }`)),
  )
  watch.note(start)
  return watch
}

it("a curve goes on if its total only fell because an agent's work was cut short", () => {
  const watch = curveOf('gain_below: 5%')
  watch.note(releaseOf(1, 100, 9))
  watch.note(releaseOf(2, 150, 1))
  expect(watch.reasonToSkip(3)).toBeUndefined()
})

it('a step with an agent that has not finished is outside a limit on latency', () => {
  const watch = curveOf('p99_above: 1s')
  watch.note(releaseOf(1, 100, 9))
  expect(watch.reasonToSkip(2)).toMatch(/\bb\b/)
})

it('the engine only gets the final results of the last stage', () => {
  const end = new ChannelEnd(start, 'peer-a', NO_WIRES)
  end.note(releaseOf(1, 100, 9))
  expect(end.channel.lastResults().map(({ seconds }) => seconds)).toEqual([10])
})

it('the counters of a late agent go on after its edition', () => {
  const tally = new WorkTally()
  tally.result(1, { agent: 'b', result: draftOf(3).content.result })
  tally.result(1, { agent: 'b', result: decodeReport(finalOf('b', 7).payload).result })
  expect(tally.totals(Number.POSITIVE_INFINITY)).toEqual([['b', [70, 70 * 4096, 0]]])
})
