/** Cuts excerpts from outputs, and puts them into pages. Pure. */

/** The last paragraph that matches each pattern, in the order of the output. */
export function excerptOf(output: string, patterns: readonly RegExp[]): string {
  const paragraphs = output.trimEnd().split(/\n{2,}/)

  const chosen = patterns.map((pattern) => {
    const at = paragraphs.findLastIndex((paragraph) => pattern.test(paragraph))
    if (at < 0) throw new Error(`No paragraph of the output matches ${pattern}`)
    return at
  })

  return paragraphs.filter((_, at) => chosen.includes(at)).join('\n\n')
}

/** Replaces each block that follows `<!-- recorded: NAME -->`. */
export function withExcerpt(page: string, name: string, excerpt: string): string {
  const block = new RegExp(`(<!-- recorded: ${name} -->\\s+\`\`\`text\\n)[^]*?(^\`\`\`$)`, 'gm')
  return page.replace(block, (_, head, tail) => `${head}${excerpt}\n${tail}`)
}
