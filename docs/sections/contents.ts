/** The table of contents of a long page, and the lists of the manual's pages. */

import { readFileSync } from 'node:fs'
import { headingsIn } from './markdown.ts'
import { markdownTable } from './table.ts'

/** A shorter page fits on about three screens. */
const LONG_PAGE_WORDS = 1500
const SECTIONS_MIN = 3
export const CONTENTS = /<!-- contents -->\n[\s\S]*?<!-- end -->\n\n/

const read = (file: string): string => readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8')

/** Returns the page with a table of contents before its first section if it is long, and otherwise without one. */
export function withContents(markdown: string): string {
  const text = markdown.replace(CONTENTS, '')
  const sections = headingsIn(text).filter(({ level }) => level === 2)
  if (text.split(/[\s|]+/).length < LONG_PAGE_WORDS || sections.length < SECTIONS_MIN) return text

  const items = sections.map(({ text, anchor }) => `- [${text}](#${anchor})`)
  const first = text.indexOf(`\n## ${sections[0]?.text}\n`) + 1
  // A part that the code makes is replaced as a whole, so the table stands before it.
  const made = text.lastIndexOf('<!-- made from', first)
  const at = made > text.lastIndexOf('<!-- end -->', first) ? made : first
  return `${text.slice(0, at)}<!-- contents -->\n\nOn this page:\n\n${items.join('\n')}\n\n<!-- end -->\n\n${text.slice(at)}`
}

export interface ListedPage {
  readonly title: string
  /** Relative to `docs`. */
  readonly file: string
  readonly about: string
}

/** Returns the pages that the first table below this heading lists. */
function pagesBelow(heading: string, page: string): ListedPage[] {
  const [, section = ''] = read(page).split(`\n## ${heading}\n`)
  const [table = ''] = /(?:^\|.*\n)+/m.exec(section) ?? []
  const rows = table.matchAll(/^\| \[(.*?)\]\((?:docs\/)?(.*?)\) *\| (.*?) *\|$/gm)
  return [...rows].map(([, title = '', file = '', about = '']) => ({ title, file, about }))
}

export const guidePages = (): ListedPage[] => pagesBelow('Guide', 'README.md')
export const referencePages = (): ListedPage[] => pagesBelow('Reference', 'docs/README.md')

export function guideIndex(): string {
  const rows = guidePages().map(({ title, file, about }) => [`[${title}](${file})`, about])
  return `${markdownTable(['page', 'what it answers'], rows)}\n`
}
