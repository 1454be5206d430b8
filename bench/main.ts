/** `npm run bench` lists the benchmarks, and `npm run bench -- NAME [FLAG...]` runs one. */

import console from 'node:console'
import process from 'node:process'
import { fileURLToPath } from 'node:url'
import { BENCHMARKS } from './table.ts'

const [name, ...flags] = process.argv.slice(2)
const chosen = BENCHMARKS.find((benchmark) => benchmark.name === name)
const rows = BENCHMARKS.map((benchmark) => `  ${benchmark.name.padEnd(13)}${benchmark.measures}`)
const usage = ['Usage: npm run bench -- NAME [FLAG...]', '', ...rows].join('\n')

if (chosen !== undefined) {
  // It runs in this process, and sees the same arguments as if it had been started directly.
  const file = new URL(chosen.file, import.meta.url)
  process.argv.splice(1, Infinity, fileURLToPath(file), ...flags)
  await import(file.href)
} else if (name === undefined || ['--list', '--help', '-h'].includes(name)) {
  console.log(usage)
} else {
  console.error(`There is no benchmark "${name}".\n${usage}`)
  process.exitCode = 2
}
