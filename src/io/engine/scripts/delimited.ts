/** Reads tables with a header line, as programs and spreadsheets save them: with tabs, commas or semicolons, and quotes. Pure. */

const SEPARATORS = ['\t', ',', ';'] as const

/** The names that each column may have, the preferred one first. Letter case, spaces and punctuation don't matter. */
export type ColumnNames<K extends string> = Readonly<Record<K, readonly string[]>>

/**
 * Describes a delimited text table by its header line: the separator, and where the known columns are. It splits further lines into cells.
 */
export class Table<K extends string> {
  /** Position of each column; -1 if the table doesn't have it. */
  readonly at: Readonly<Record<K, number>>
  /** Number of columns, unknown ones included. */
  readonly width: number
  readonly separator: string

  /** Reads a header line, with the separator that reveals most of the known columns. */
  static of<K extends string>(header: string, columns: ColumnNames<K>): Table<K> {
    const known = ({ at }: Table<K>): number => Object.values<number>(at).filter((position) => position >= 0).length
    const tables = SEPARATORS.map((separator) => new Table(header, columns, separator))
    return tables.reduce((best, table) => (known(table) > known(best) ? table : best))
  }

  private constructor(header: string, columns: ColumnNames<K>, separator: string) {
    this.separator = separator
    const names = this.cellsOf(header.slice(0, HEADER_CHARS_MAX)).map(wordOf)
    const positionOf = (aliases: readonly string[]): number =>
      aliases.map((alias) => names.indexOf(wordOf(alias))).find((position) => position >= 0) ?? -1
    const entries = Object.entries<readonly string[]>(columns).map(([key, aliases]) => [key, positionOf(aliases)])
    this.at = Object.fromEntries(entries)
    this.width = names.length
  }

  missing(required: readonly K[]): K[] {
    return required.filter((key) => this.at[key] < 0)
  }

  /**
   * Splits a line into cells, without their quotes. Spaces next to a tab are kept, because programs write names of objects there as they
   * are.
   */
  cellsOf(line: string): string[] {
    const parts = (line.endsWith('\r') ? line.slice(0, -1) : line).split(this.separator)
    if (this.separator === '\t') return line.includes('"') ? parts.map(unquoted) : parts
    return joinQuoted(parts, this.separator).map((cell) => unquoted(cell.trim()))
  }

  /** Returns why a line's cells aren't in their columns; null if they are. */
  faultOf(cells: readonly string[]): string | null {
    if (this.separator === '\t' || cells.slice(this.width).every((cell) => cell === '')) return null
    return `this line has ${cells.length} cells, but there are ${this.width} columns. Put quotes around cells that contain "${this.separator}"`
  }
}

const HEADER_CHARS_MAX = 65_536

/** Returns only the letters and digits of a text, in lower case. So `Tier-2`, `tier 2` and `TIER_2` are the same word. */
export function wordOf(text: string): string {
  return text.toLowerCase().replace(/[^a-z0-9]/g, '')
}

/**
 * Tells whether a line is a row of a table, and not empty or a comment. Spreadsheets save empty rows as separators alone. warp ends its
 * logs with comments, and Excel may start with `sep=;`.
 */
export function isRow(line: string): boolean {
  return !/^(#|"?sep=.|[\s,;]*$)/.test(line)
}

/** Joins the parts of cells that have the separator between quotes. */
function joinQuoted(parts: readonly string[], separator: string): string[] {
  const cells: string[] = []
  let isOpen = false
  for (const part of parts) {
    const isQuoted: boolean = isOpen || part.trimStart().startsWith('"')
    cells.push(isOpen ? cells.pop() + separator + part : part)
    if (isQuoted && part.split('"').length % 2 === 0) isOpen = !isOpen
  }
  return cells
}

function unquoted(cell: string): string {
  return cell.length > 1 && cell.startsWith('"') && cell.endsWith('"') ? cell.slice(1, -1).replaceAll('""', '"') : cell
}
