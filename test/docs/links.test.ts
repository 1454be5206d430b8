/** Every link leads somewhere, every page that the sources name exists, and the README leads to the whole manual. */

import { existsSync, globSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { anchorOf, headingsIn, type Link, linksIn } from '../../docs/sections/markdown.ts'
import { pages, read, root } from './pages.ts'

const filesLike = (...patterns: string[]): string[] => globSync(patterns, { cwd: root }).sort()
const markdown = filesLike('*.md', '{.ci,bench,bin,docs,examples,scripts,src,test}/**/*.md')
const exists = (file: string): boolean => existsSync(path.join(root, file))

const anchorsOf = (page: string): string[] => headingsIn(read(page)).map(({ anchor }) => anchor)
const linksOf = (page: string): Link[] => linksIn(page, read(page))

/** `plan.md`, `plan.md#repeats` or `"Repeats" in plan.md`. A name without a folder is a page of the manual, or one at the top. */
function pagesNamedIn(source: string): Link[] {
  const named = read(source).matchAll(/(?:"([^"\n]+)" in )?(?<![\w./-])([\w/-]+\.md)\b(?:#([\w-]+))?/g)
  return [...named].map(([, heading, name = '', anchor]) => {
    const link = { file: name, anchor: heading === undefined ? anchor : anchorOf(heading) }
    const folders = ['docs/guide', 'docs/reference', path.dirname(source)]
    return folders.map((folder) => ({ ...link, file: path.join(folder, name) })).find((one) => !isDead(one)) ?? link
  })
}

const isDead = ({ file, anchor }: Link): boolean =>
  !exists(file) || (anchor !== undefined && file.endsWith('.md') && !anchorsOf(file).includes(anchor))

it.each(markdown)('%s links to places that exist', (page) => {
  expect(linksOf(page).filter(isDead)).toEqual([])
})

it('the pages and headings that the sources name exist', () => {
  const sources = filesLike('{bin,src}/**/*.{ts,js,c,h}', 'examples/**/*.{yaml,ts,fio}')
  const named = sources.flatMap((source) => pagesNamedIn(source).map((link) => ({ source, ...link })))
  expect(named.filter(({ anchor }) => anchor !== undefined)).not.toEqual([])
  expect(named.filter(isDead)).toEqual([])
})

it('the README leads to every page', () => {
  const reached = new Set(['README.md'])
  for (const page of reached) {
    for (const { file } of linksOf(page)) if (markdown.includes(file)) reached.add(file)
  }
  expect([...pages, ...filesLike('*.md', '{bench,src}/**/*.md')].filter((page) => !reached.has(page))).toEqual([])
})

it('the index lists every page of the manual', () => {
  const listed = linksOf('docs/README.md').map(({ file }) => file)
  expect(pages.filter((page) => !page.endsWith('README.md') && !listed.includes(page))).toEqual([])
})

it('the manual stands by itself, with at most a dozen links into the sources', () => {
  const links = pages.flatMap((page) => linksOf(page).map(({ file }) => ({ page, file })))
  const intoSources = links.filter(({ file }) => file.startsWith('src/')).map(({ page, file }) => `${page}: ${file}`)

  const advice = `Put a rule that users need into the manual itself. These links lead into src:\n${intoSources.join('\n')}`
  expect(intoSources.length, advice).toBeLessThanOrEqual(12)
})
