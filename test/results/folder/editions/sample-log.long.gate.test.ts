import { expect, it } from 'vitest'
import { SampleLog } from '../../../../src/results/folder/editions/sample-log.ts'
import { sumOfSamples } from '../../../../src/work/results/rows.ts'
import { sampleLine } from '../../../../src/work/results/sample-cells.ts'
import { History } from '../../histories.ts'

it('joins old samples once they no longer fit into a post, and keeps all their time and their latencies', () => {
  const loads = Array.from({ length: 8 }, (_, at) => ({ name: `load ${at}`, latencyMs: 2 ** at, opsPerSecond: 5000 }))
  const samples = [...new History({ seed: 1, agents: 1, seconds: 1600, loads }).samplesOf(0)]
  const log = new SampleLog()
  for (const [at, sample] of samples.entries())
    log.add({ count: at + 1, recent: [sampleLine({ ...sample, from: at }, ',')] })

  const news = log.since(0)
  expect(JSON.stringify(news).length).toBeLessThan(820_000)
  const receiver = new SampleLog()
  receiver.add(news)
  const kept = receiver.all()
  expect(kept.length).toBeLessThan(samples.length)
  expect(kept.map(({ from }) => from)).toEqual([0, ...kept.slice(0, -1).map(({ second }) => second)])
  expect(sumOfSamples(kept).histogram).toEqual(sumOfSamples(samples).histogram)
})
