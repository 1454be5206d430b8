/** Prints the lines of operation logs as JSON. Arguments: the files. */

import process from 'node:process'
import { linesOf } from '../../../../src/io/engine/scripts/log-lines.ts'
import { codeOf } from '../../../../src/shared/io-errors.ts'

const seen: string[][] = []
for (const file of process.argv.slice(2)) {
  const lines: string[] = []
  try {
    for await (const some of linesOf(file)) lines.push(...some)
  } catch (error) {
    lines.push(codeOf(error))
  }
  seen.push(lines)
}
process.stdout.write(JSON.stringify(seen))
