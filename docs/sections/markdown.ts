/** The headings and links of a Markdown page, as GitHub reads them. */

import path from 'node:path'

const CODE_BLOCK = /^ *```[\s\S]*?^ *```$/gm
/** Code comes first, because brackets in it aren't links. The target of a link is inline, or in a definition. */
const CODE_OR_TARGET = /^ *```[\s\S]*?^ *```$|`[^`\n]*`|(?<=\]\(|^\[[^\]]+\]: +)([^)\s]+)/gm

export interface Heading {
  /** 1 for the title. */
  readonly level: number
  readonly text: string
  readonly anchor: string
  /** Where its line begins in the page. */
  readonly offset: number
}

export interface Link {
  /** Relative to the repository. */
  readonly file: string
  readonly anchor: string | undefined
}

/** Returns the anchor that GitHub makes from a heading that occurs only once. */
export function anchorOf(heading: string): string {
  const text = heading.replace(/\]\([^)]*\)/g, '').toLowerCase()
  return text.replace(/[^\p{L}\p{N}_ -]/gu, '').replaceAll(' ', '-')
}

/** Returns the headings of a page. The anchors of those that repeat are numbered. */
export function headingsIn(markdown: string): Heading[] {
  const withoutCode = markdown.replace(CODE_BLOCK, (code) => ' '.repeat(code.length))
  const all = [...withoutCode.matchAll(/^(#+) (.*)$/gm)].map(({ 1: marks = '', 2: text = '', index }) => ({
    level: marks.length,
    text,
    anchor: anchorOf(text),
    offset: index,
  }))
  return all.map((heading, at) => {
    const before = all.slice(0, at).filter(({ anchor }) => anchor === heading.anchor).length
    return before === 0 ? heading : { ...heading, anchor: `${heading.anchor}-${before}` }
  })
}

/** Gives each relative link and picture the target that `targetOf` returns. `page`: the path of the text in the repository. */
export function withTargets(page: string, markdown: string, targetOf: (link: Link) => string): string {
  return markdown.replace(CODE_OR_TARGET, (whole, target: string | undefined) => {
    if (target === undefined || /^[a-z]+:/.test(target)) return whole

    const [file = '', anchor] = target.split('#')
    return targetOf({ file: file === '' ? page : path.join(path.dirname(page), decodeURIComponent(file)), anchor })
  })
}

/** Returns the relative links and pictures of a page. */
export function linksIn(page: string, markdown: string): Link[] {
  const links: Link[] = []
  withTargets(page, markdown, (link) => {
    links.push(link)
    return ''
  })
  return links
}
