/** The plans of the README and the guide are valid, and readers find things by their own words. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'
import { guide, read } from './pages.ts'

it.each(['README.md', ...guide])('the plans of %s are valid', (page) => {
  const blocks = [...read(page).matchAll(/```yaml\n([\s\S]*?)```/g)].map(([, text = '']) => text)
  // A block with `jobs` is a workflow of GitHub.
  for (const plan of blocks.filter((text) => !/^jobs:/m.test(text))) expect(() => parsePlan(plan), plan).not.toThrow()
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
