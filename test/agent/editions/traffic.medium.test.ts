/** The samples of editions keep to their share of an agent's traffic, and still give a lost agent's rows. */

import { expect, it } from 'vitest'
import { EditionExchange } from '../../../src/agent/editions/edition-exchange.ts'
import { editionBytesMax } from '../../../src/agent/editions/witnesses.ts'
import { decodeReport } from '../../../src/results/reports/stage-report.ts'
import { sum } from '../../../src/shared/numbers.ts'
import { editionOf } from '../../../src/work/results/editions.ts'
import { joinSamplePairs } from '../../../src/work/results/measuring.ts'
import { type PerfSample, sumOfSamples } from '../../../src/work/results/rows.ts'
import { History } from '../../results/histories.ts'
import { draftOf, runOf } from '../../results/made-up-editions.ts'

const SECONDS = 30

function samplesOf(loadCount: number, intervalSeconds: number): PerfSample[] {
  const loads = Array.from({ length: loadCount }, (_, at) => ({
    name: `tenant-${at} get`,
    latencyMs: 2 ** at,
    opsPerSecond: 1000,
  }))
  const sketch = { seed: 1, agents: 1, seconds: SECONDS, warmupSeconds: 3, shape: 'bursty', intervalSeconds } as const
  return [...new History({ ...sketch, ...(loadCount > 1 && { loads }) }).samplesOf(0)]
}

/** The first of `agents` publishes, and the second is its witness. */
function stageOf(agents: number) {
  const { start } = runOf(Array.from({ length: agents }, (_, at) => `${at + 1}`))
  const { content } = draftOf(1)
  const witness = new EditionExchange({ start, self: { peer: 'peer-2', name: '2' }, send: () => {} })
  const sent: { payload: string; samples: { recent: string[] } }[] = []
  let receiver: string | undefined
  const send = (peer: string, text: string): void => {
    receiver ??= peer
    if (peer !== receiver) return
    sent.push(JSON.parse(text).edition)
    witness.receive('peer-1', JSON.parse(text))
  }
  const agent = new EditionExchange({ start, self: { peer: 'peer-1', name: '1' }, send })

  let toldUntil = 0
  const publish = (perf: readonly PerfSample[]): void => {
    const { result, samples } = editionOf({ ...content.result, perf }, toldUntil)
    agent.publish(1, { ...content, result }, samples)
    toldUntil = samples.at(-1)?.second ?? toldUntil
  }
  const held = () => decodeReport(witness.editions.reports(start)[0]?.payload ?? '').result
  return { sent, publish, held }
}

function workOf(perf: readonly PerfSample[]): unknown[] {
  return [...Map.groupBy(perf, ({ warm }) => warm).values()].map((own) => {
    const { second, ops, maxNs, histogram, loads = [] } = sumOfSamples(own)
    return [second, ops, maxNs, histogram, loads.map((load) => [load.name, load.ops, load.histogram])]
  })
}

it.for([
  [3, 8, 1],
  [12, 1, 0.1],
  [12, 2, 1],
  [12, 8, 1],
  [12, 8, 0.1],
  [13, 8, 1],
] as const)(
  'with %i agents, the samples of %i loads and %f s take an eighth of the share, and each edition has all the work',
  ([agents, loads, interval]) => {
    const { sent, publish, held } = stageOf(agents)
    const all = samplesOf(loads, interval)
    for (let second = 1; second <= SECONDS; second++) {
      const perf = all.filter((sample) => sample.second < second + interval / 2)
      publish(perf)
      expect(workOf(held().perf)).toEqual(workOf(perf))
    }

    const chars = sum(sent, ({ samples }) => samples.recent.join('').length)
    expect(chars / SECONDS).toBeLessThanOrEqual(editionBytesMax(agents) / 8)
    expect(held().perf.length).toBeGreaterThan(3)
  },
)

it('the samples of one load stay as they are', () => {
  const { publish, held } = stageOf(12)
  const all = samplesOf(1, 1)
  for (let count = 1; count <= all.length; count++) publish(all.slice(0, count))
  expect(held().perf.map(({ second }) => second)).toEqual(all.map(({ second }) => second))
})

it.for([
  [1, 0.1, 10],
  [8, 1, 1],
] as const)(
  'no time is missed if a stage with %i loads joins samples of %f s that were sent',
  ([loads, interval, perEdition]) => {
    const all = samplesOf(loads, interval).filter(({ warm }) => !warm)
    for (let editions = 2; editions < 12; editions++) {
      const { publish, held } = stageOf(12)
      for (let count = 1; count <= editions; count++) publish(all.slice(0, count * perEdition))

      for (const more of [1, 3]) {
        const joined = joinSamplePairs(all.slice(0, (editions + more) * perEdition))
        publish(joined)
        expect(workOf(held().perf)).toEqual(workOf(joined))
        expect(held().soFar?.unknown).toEqual([])
      }
    }
  },
)
