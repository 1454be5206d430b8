/** Excerpts of outputs get into the pages as they were printed. */

import { expect, it } from 'vitest'
import { guide, read } from '../pages.ts'
import { excerptOf, withExcerpt } from './excerpts.ts'

const block = (name: string, text: string): string => `<!-- recorded: ${name} -->\n\n\`\`\`text\n${text}\`\`\`\n`

it('an excerpt has whole paragraphs, in the order of the output', () => {
  const output = '   stage   p99\n   read   1 ms\n\nsomething else\n\nPASSED\n'

  expect(excerptOf(output, [/PASSED/, /stage/])).toBe('   stage   p99\n   read   1 ms\n\nPASSED')
  expect(() => excerptOf(output, [/ACCEPTED/])).toThrow('No paragraph')
})

it('only the block with its name gets the excerpt', () => {
  const page = block('a', '') + block('b', 'old\n')

  expect(withExcerpt(page, 'a', 'costs $1')).toBe(block('a', 'costs $1\n') + block('b', 'old\n'))
})

it.each(['README.md', ...guide])('the first verdict that %s shows is a good one', (page) => {
  const [first = 'PASSED'] = /^(PASSED|DOUBTFUL|FAILED|NOT MET|(NOT )?ACCEPTED)(?= {2})/m.exec(read(page)) ?? []

  expect(['PASSED', 'ACCEPTED']).toContain(first)
})

it('each recorded output stands in one place', () => {
  const names = ['README.md', ...guide].flatMap((page) => read(page).match(/<!-- recorded: \S+/g) ?? [])

  expect(names).toEqual([...new Set(names)])
})
