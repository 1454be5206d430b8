/** The least that a command costs which reads results: Node starts, reads all files of the folders in its arguments, and parses them. */

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import process from 'node:process'

for (const cwd of process.argv.slice(2)) {
  for (const name of globSync('**/*.*', { cwd })) {
    const text = readFileSync(path.join(cwd, name), 'utf8')
    if (name.endsWith('.json')) JSON.parse(text)
    if (name.endsWith('.tsv')) for (const line of text.split('\n')) line.split('\t').map(Number)
  }
}
