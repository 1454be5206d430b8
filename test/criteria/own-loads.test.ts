/** A neighbour is a load like any other, which the stage's own figures leave out. */

import { expect, it } from 'vitest'
import { ofLoads, ofMainLoad, type StageSummary, summarySchema } from '../../src/criteria/mod.ts'
import { samplesOf } from '../released/results/samples.ts'

const { stages } = summarySchema.parse(JSON.parse(samplesOf('e5441bd4').neighbour?.['summary.json'] ?? ''))
const stage = stages.find(({ loads }) => loads !== undefined) as StageSummary
const opsOf = ({ ops }: StageSummary): string[] => ops.map(({ op }) => op)

it('the main load has neither the operations nor the lanes of its neighbour', () => {
  const main = ofMainLoad(stage)

  expect([opsOf(stage), opsOf(main)]).toEqual([['get', 'put'], ['get']])
  expect([stage, main].map(({ agents }) => agents[0]?.lanes)).toEqual([32, 16])
  expect(main.agents[0]?.loads).toHaveLength(1)
})

it('a neighbour by itself is its own main load', () => {
  const neighbour = ofLoads(stage, stage.loads?.filter(({ isNeighbour }) => isNeighbour) ?? [])
  expect(opsOf(ofMainLoad(neighbour))).toEqual(['put'])
})
