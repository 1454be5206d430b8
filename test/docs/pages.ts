/** Pages of the documentation, and the command lines in them. */

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { headingsIn } from '../../docs/sections/markdown.ts'

export const root = path.resolve(import.meta.dirname ?? 'test/docs', '../..')
export const pages = ['README.md', ...globSync('docs/**/*.md', { cwd: root }).sort()]
export const guide = pages.filter((page) => page.startsWith('docs/guide/'))

/** `place`: a file relative to the repository. `page.md#anchor` is one section with its subsections, and `page.md#` the text before the first. */
export function read(place: string): string {
  const [file = '', anchor] = place.split('#')
  const text = readFileSync(path.join(root, file), 'utf8')
  if (anchor === undefined) return text

  const headings = headingsIn(text)
  const at = anchor === '' ? 0 : headings.findIndex((heading) => heading.anchor === anchor)
  const first = headings[at]
  if (first === undefined) throw new Error(`${place} doesn't exist`)
  const next = headings.slice(at + 1).find(({ level }) => anchor === '' || level <= first.level)
  return text.slice(first.offset, next?.offset)
}

/** Command lines of the page's shell blocks: continued lines joined, prompts and comments cut off. */
export function shellLines(page: string): string[] {
  const text = read(page)
  const blocks = [...text.matchAll(/^```(\w*)\n([\s\S]*?)^```$/gm)].flatMap(([, language = '', block = '']) =>
    /^(sh|bash|console|shell)?$/.test(language) ? block : [],
  )
  return blocks.flatMap((block) =>
    block
      .replace(/\\\n\s*/g, ' ')
      .split('\n')
      .map((line) =>
        line
          .replace(/^\s*(?:[\w.-]*\$ )?/, '')
          .replace(/\s+#.*$/, '')
          .trim(),
      )
      .filter((line) => line !== ''),
  )
}

/** The arguments of Paceline in a command line, or undefined where it is another program's. */
export function pacelineArguments(line: string): string[] | undefined {
  const match =
    /^(?:[A-Z_]+=\S+ )*(?:node bin\/paceline\.js|npx paceline|paceline|(?:npx )?deno task paceline) (.*)$/.exec(line)
  if (match === null) return undefined
  const words = (match[1] ?? '').replace(/\s(?:\||>|&&|&).*$/, '')
  return [...words.matchAll(/"([^"]*)"|'([^']*)'|(\S+)/g)].map((word) => word[1] ?? word[2] ?? word[3] ?? '')
}
