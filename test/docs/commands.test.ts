/** What the documentation tells people to type exists: commands, flags, scripts, files. */

import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { parseCommandLine } from '../../src/cli/arguments/parse-arguments.ts'
import { pacelineArguments, pages, root, shellLines } from './pages.ts'

const { scripts }: { scripts: Record<string, string> } = JSON.parse(
  readFileSync(path.join(root, 'package.json'), 'utf8'),
)

it('CONTRIBUTING.md lists every script', () => {
  const text = readFileSync(path.join(root, 'CONTRIBUTING.md'), 'utf8')
  const listed = [...text.matchAll(/(?:npm run |npm |`)(?!npm |run )([\w:]+)/g)].map(([, name]) => name)
  expect(Object.keys(scripts).filter((name) => !listed.includes(name))).toEqual([])
})

describe.each(pages)('%s', (page) => {
  const lines = shellLines(page)

  it('names commands and flags that exist', () => {
    for (const line of lines) {
      // The shell expands a pattern such as nightly/* to several names.
      const args = pacelineArguments(line)?.flatMap((word) => (word.endsWith('*') ? [word, word] : word))
      if (args !== undefined) expect(() => parseCommandLine(args, {}), line).not.toThrow()
    }
  })

  it('names scripts and files that exist', () => {
    for (const line of lines) {
      const script = /^npm (?:run )?([\w:-]+)/.exec(line)?.[1]
      if (script !== undefined && !['install', 'ci', 'pack'].includes(script)) {
        expect(Object.keys(scripts), line).toContain(script)
      }
      for (const [, file = ''] of line.matchAll(/(?:^|\s)((?:examples|bench|scripts|test)\/[\w./-]+)/g)) {
        expect(existsSync(path.join(root, file)), `${file} of: ${line}`).toBe(true)
      }
    }
  })
})
