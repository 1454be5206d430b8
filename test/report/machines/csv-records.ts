/** Reads Paceline's CSV files in tests. */

/** Returns each row by the titles of its columns. No cell may contain a line break. */
export function recordsIn(csv: string): Record<string, string>[] {
  const cellsOf = (line: string): string[] =>
    [...`${line},`.matchAll(/(?:"((?:[^"]|"")*)"|([^,]*)),/g)].map(
      ([, quoted, plain = '']) => quoted?.replaceAll('""', '"') ?? plain,
    )
  const [titles = [], ...rows] = csv.trimEnd().split('\r\n').map(cellsOf)
  return rows.map((cells) => Object.fromEntries(titles.map((title, at) => [title, cells[at] ?? ''])))
}
