/** Scripts in the documentation (`npm run ...`) accept the documented flags. The short ones are run. */

import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { BENCHMARKS } from '../../bench/table.ts'
import { pages, root, shellLines } from '../docs/pages.ts'
import { LABS } from '../labs.ts'

/** Including pages beside the code. */
const PAGES = [...pages, ...['bench', 'test'].flatMap(pagesBelow)]
/** Ends by itself within seconds. */
const SHORT = /^npm run lab -- sim --seed \d+ --trace$/
/** No script has this option. A script that checks its options reports the first unknown one. */
const UNKNOWN = '--no-such-option'

const TABLES: Record<string, { folder: string; programs: typeof LABS }> = {
  bench: { folder: 'bench', programs: BENCHMARKS },
  lab: { folder: 'test', programs: LABS },
}

const { scripts }: { scripts: Record<string, string> } = JSON.parse(
  readFileSync(path.join(root, 'package.json'), 'utf8'),
)

function pagesBelow(folder: string): string[] {
  const files = readdirSync(path.join(root, folder), { recursive: true, encoding: 'utf8' })
  return files.filter((file) => file.endsWith('.md')).map((file) => path.join(folder, file))
}

/** From code blocks and sentences. */
function linesOf(page: string): string[] {
  const inline = [...readFileSync(path.join(root, page), 'utf8').matchAll(/`(npm run [^`\n]+)`/g)]
  return [...shellLines(page), ...inline.map(([, line = '']) => line)]
}

/** npm adds the flags to the last command of a script. */
function commandsOf(line: string): string[] {
  const [, name = '', flags = ''] = /^npm run ([\w:-]+)(?: -- (.*))?$/.exec(line) ?? []
  const [first, ...rest] = flags.split(' ')
  const table = TABLES[name]
  if (table !== undefined && /^[a-z]/.test(first ?? '')) {
    const program = table.programs.find((one) => one.name === first)
    if (program === undefined) throw new Error(`The documentation has "${line}", but there is no "${first}"`)
    return [`node ${table.folder}/${program.file} ${rest.join(' ')}`]
  }

  return `${scripts[name] ?? ''} ${flags}`.split(' && ')
}

/** Null unless it runs a script of this repository that reads options. */
function wordsOf(command: string): string[] | null {
  const script = /^node (.*)$/.exec(command)?.[1]
  if (script === undefined) return null
  const words = (script.match(/(?:(["']).*?\1|\S)+/g) ?? []).map((word) => word.replace(/(["'])(.*?)\1/g, '$2'))
  return readFileSync(path.join(root, words[0] ?? ''), 'utf8').includes('parseArgs') ? words : null
}

interface Ended {
  readonly code: number | string | null
  readonly text: string
}

function run(words: readonly string[]): Promise<Ended> {
  return new Promise((resolve) => {
    execFile(process.execPath, words, { cwd: root, maxBuffer: 2 ** 28 }, (error, stdout, stderr) => {
      resolve({ code: error === null ? 0 : (error.code ?? null), text: stdout + stderr })
    })
  })
}

const documented = [...new Set(PAGES.flatMap(linesOf))].flatMap((line) =>
  commandsOf(line).flatMap((command) => {
    const words = wordsOf(command)
    return words === null ? [] : [{ line, words }]
  }),
)

it('the documentation contains scripts', () => {
  expect(documented.length).toBeGreaterThan(15)
})

it.each(documented)('$line', async ({ line, words }) => {
  const refused = await run([...words, UNKNOWN])
  expect(refused.text).toContain(UNKNOWN)
  expect(refused.code).not.toBe(0)
  if (SHORT.test(line)) expect(await run(words)).toMatchObject({ code: 0 })
})
