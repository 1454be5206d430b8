/** No line of the manual is wider, so that it can be read in an editor and in a diff. */
export const MAX_WIDTH = 160

type Rows = readonly (readonly string[])[]

/** A Markdown table with aligned columns, as the formatter wants it, or a list if that is too wide. Cells may hold anything but line ends. */
export function markdownTable(head: readonly string[], rows: Rows): string {
  const cells = [head, ...rows].map((row) => row.map((cell) => cell.replaceAll('|', '\\|')))
  const widths = head.map((_, column) => Math.max(3, ...cells.map((row) => (row[column] ?? '').length)))
  const line = (row: readonly string[]) =>
    `| ${widths.map((width, column) => (row[column] ?? '').padEnd(width)).join(' | ')} |`
  const [first = [], ...others] = cells
  if (line(first).length > MAX_WIDTH) return markdownList(rows)
  return [line(first), line(widths.map((width) => '-'.repeat(width))), ...others.map(line)].join('\n')
}

/** An item for each row: "- first cell (those in between): last cell". */
export function markdownList(rows: Rows): string {
  const items = rows.map(([name = '', ...rest]) => {
    const details = rest.slice(0, -1).filter((cell) => cell !== '')
    const meaning = rest.at(-1) ?? ''
    return `- ${name}${details.length === 0 ? '' : ` (${details.join('; ')})`}${meaning === '' ? '' : `: ${meaning}`}`
  })
  return items.map((item) => wrapped(item, '  ')).join('\n')
}

/** Rows that only differ in their first cell become one row, which has all their names. */
export function joinedRows(rows: Rows): string[][] {
  const groups = Map.groupBy(rows, (row) => row.slice(1).join('\n'))
  return [...groups.values()].map((same) => [same.map(([name]) => name).join(', '), ...(same[0] ?? []).slice(1)])
}

/** Rows in lists that each have a title, in the order in which the titles first occur. */
export function titledLists(rows: readonly { title: string; cells: readonly string[] }[]): string {
  const lists = [...Map.groupBy(rows, ({ title }) => title)].map(
    ([title, all]) => `${wrapped(title)}:\n\n${markdownList(joinedRows(all.map(({ cells }) => cells)))}\n`,
  )
  return lists.join('\n')
}

/**
 * Breaks long lines at spaces, but never before a word that would start a list, a heading or a quote. It never breaks the text of a link,
 * because the formatter would indent the rest differently.
 */
export function wrapped(text: string, indent = ''): string {
  return text.replace(/^.+$/gm, (line) => {
    const [first = '', ...words] = line.split(/ (?![-+*#>]|\d+[.)]|[^[\]]*\]\()/)
    const lines = [first]
    for (const word of words) {
      const longer = `${lines.at(-1)} ${word}`
      if (longer.length <= MAX_WIDTH) lines[lines.length - 1] = longer
      else lines.push(indent + word)
    }
    return lines.join('\n')
  })
}
