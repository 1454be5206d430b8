/** Runs one program of a table, as `npm run bench` and `npm run lab` do. Without a name, it lists them. */

import console from 'node:console'
import process from 'node:process'
import { fileURLToPath } from 'node:url'

export interface NamedProgram {
  readonly name: string
  /** Relative to the folder of its table. */
  readonly file: string
  readonly what: string
}

interface Table {
  /** The script of package.json. */
  readonly script: string
  /** What one of the programs is called. */
  readonly noun: string
  /** The URL of a file in the table's folder. */
  readonly base: string
  readonly programs: readonly NamedProgram[]
}

export async function runByName({ script, noun, base, programs }: Table): Promise<void> {
  const [name, ...flags] = process.argv.slice(2)
  const chosen = programs.find((program) => program.name === name)
  const rows = programs.map((program) => `  ${program.name.padEnd(14)}${program.what}`)
  const usage = [`Usage: npm run ${script} -- NAME [FLAG...]`, '', ...rows].join('\n')

  if (chosen !== undefined) {
    // It runs in this process, and sees the same arguments as if it had been started directly.
    const file = new URL(chosen.file, base)
    process.argv.splice(1, Infinity, fileURLToPath(file), ...flags)
    await import(file.href)
  } else if (name === undefined || ['--list', '--help', '-h'].includes(name)) {
    console.log(usage)
  } else {
    console.error(`There is no ${noun} "${name}".\n${usage}`)
    process.exitCode = 2
  }
}
