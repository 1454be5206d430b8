import { expect, it } from 'vitest'
import { readingIn } from '../../src/criteria/metrics.ts'

it('the pause of reads does not stand for a stage whose pause of writes is unknown', () => {
  const ofReads = { name: 'pause', op: 'read', value: 0, unit: 's', better: 'lower' } as const
  expect(readingIn([ofReads], 'pause')).toBeUndefined()
  expect(readingIn([ofReads], 'pause', 'read')).toBe(ofReads)
})
