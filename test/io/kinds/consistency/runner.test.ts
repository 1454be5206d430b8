import { expect, it } from 'vitest'
import { pausesWithin } from '../../../../src/io/kinds/consistency/runner.ts'

it('counts no time after the duration as a pause', () => {
  const pause = (fromMs: number, ms: number) => ({ op: 'read', fromMs, ms })
  const found = pausesWithin(10_000, [pause(1000, 2000), pause(7000, 7500), pause(9900, 4600), pause(10_100, 4400)])
  expect(found).toEqual([pause(1000, 2000), { ...pause(7000, 3000), isOpen: true }])
})
