/** npm run lab -- verdict-bugs: puts a small bug into a copy of the sources. A history must find each one. */

import { parseArgs } from 'node:util'
import { plant } from '../planted-bugs.ts'
import { inCopy, root, run } from '../sim/mutate.ts'
import { mutations, RECORDS, VERDICT_BUGS, type VerdictMutation } from './mutations.ts'

const { values } = parseArgs({
  options: { runs: { type: 'string', default: '200' }, only: { type: 'string', default: '' } },
})

/** The line about a history that only the bug makes wrong; null if there is none. */
async function hunt(mutation: VerdictMutation, folder: string, from = 1): Promise<string | null> {
  const main =
    mutation.only === RECORDS ? ['test/verdicts/records/main.ts'] : ['test/verdicts/main.ts', '--only', mutation.only]
  const flags = ['--bail', '--from', `${from}`, '--runs', values.runs]
  const { code, text } = await run([...main, ...flags], folder)
  if (code === 0) return null
  const [line, seed] = /^WRONG seed=(\d+).*/m.exec(text) ?? []
  if (line === undefined || seed === undefined) throw new Error(`The simulation itself failed (exit ${code}):\n${text}`)
  // Neither a crash nor a verdict that is wrong anyway proves anything.
  const isFound = !line.includes('no verdict') && (await run([...main, '--seed', seed], root)).code === 0
  if (isFound) return line
  return Number(seed) > 100 * Number(values.runs) ? null : await hunt(mutation, folder, Number(seed) + 1)
}

const chosen = mutations.filter(({ name }) => name.includes(values.only))
if (chosen.length === 0) throw new Error(`--only: no bug has "${values.only}" in its name`)

let found = 0
for (const mutation of chosen) {
  const parts = ['src', 'test/sim', 'test/verdicts', 'test/results/samples.ts', 'test/barrier/plans.ts']
  const line = await inCopy(parts, plant(mutation, VERDICT_BUGS), (folder) => hunt(mutation, folder))
  if (line !== null) found++
  process.stdout.write(line === null ? `NOT FOUND  ${mutation.name}\n` : `found      ${mutation.name}\n  ${line}\n`)
}
process.stdout.write(`${found} of ${chosen.length} mutations found\n`)
process.exitCode = found === chosen.length ? 0 : 1
