/** Lists the names that a module exports, types included. Types don't exist at run time, so this reads the source text. */

import path from 'node:path'

const LIST = /^export (?:type )?\{([^}]*)\}/gm
const STAR = /^export (type )?\* from '([^']+)'/gm
const DECLARATION = /^export (?:async |abstract |declare )*(type|interface|class|const|let|function)\*? (\w+)/gm

export function exportNames(file: string, read: (file: string) => string): string[] {
  const text = read(file).replace(/\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, '')
  const listed = [...text.matchAll(LIST)].flatMap(([, list = '']) => list.match(/\w+(?=\s*(?:,|$))/g) ?? [])
  const declared = [...text.matchAll(DECLARATION)].map(([, , name = '']) => name)
  const passedOn = [...text.matchAll(STAR)].flatMap(([, , from = '']) =>
    exportNames(path.posix.join(path.posix.dirname(file), from), read),
  )
  return [...new Set([...listed, ...declared, ...passedOn])].sort()
}
