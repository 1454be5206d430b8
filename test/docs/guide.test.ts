/** The plans of the manual are valid, and readers find things by their own words. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'
import { guide, pages, read } from './pages.ts'

it.each(pages)('the plans of %s are valid', (page) => {
  const blocks = [...read(page).matchAll(/```yaml\n([\s\S]*?)```/g)].map(([, text = '']) => text)
  // The other blocks are parts of plans, or files of other programs.
  for (const plan of blocks.filter((text) => /^(target|multi_endpoint):/m.test(text)))
    expect(() => parsePlan(plan), plan).not.toThrow()
})

it('a search of the guide finds the words of the field', () => {
  const text = guide.map(read).join(' ').replace(/\s+/g, ' ').toLowerCase()
  const words = [
    'coordinated omission',
    'dry run',
    'hostfile',
    'multipart',
    'p99.9',
    'part size',
    'precondition',
    'queue depth',
    'self-signed',
    'split brain',
    'sweep',
    'tail latency',
  ]

  expect(words.filter((word) => !text.includes(word))).toEqual([])
})
