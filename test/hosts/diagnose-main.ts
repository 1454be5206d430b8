/**
 * npm run lab -- diagnose [--runs 10] [--only link-in,path] [--out DIR] [--program EXECUTABLE] [--verbose]
 *
 * Plants each fault of faults.ts, runs `paceline diagnose`, and prints its answer. A run takes over a minute. Needs root.
 */

import console from 'node:console'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { buildExecutable } from '../e2e/executable.ts'
import { answerOf, diagnoseWith, FAULTS } from './faults.ts'
import { whyNoSsh } from './ssh-hosts.ts'

const text = { type: 'string' } as const
const { values } = parseArgs({
  options: { runs: text, only: text, out: text, program: text, verbose: { type: 'boolean' } },
})
const skipped = whyNoSsh()
if (skipped !== null) throw new Error(`Cannot make hosts: ${skipped}`)
const program = values.program ?? buildExecutable()
const runs = Number(values.runs ?? 1)
for (const fault of FAULTS.filter(({ name }) => values.only?.split(',').includes(name) ?? true)) {
  let [right, wrong] = [0, 0]
  for (let run = 1; run <= runs; run++) {
    const flags = values.out === undefined ? [] : ['--out', path.resolve(values.out, fault.name)]
    const { code, text, bottlenecks } = await diagnoseWith(fault, program, flags)
    const answers = bottlenecks.map(answerOf)
    const isRight = code === 0 && fault.answer.every((one) => answers.includes(one))
    const isWrong = answers.some((one) => !fault.answer.includes(one) && !one.startsWith('unknown'))
    if (isWrong) wrong++
    else if (isRight) right++
    if (values.verbose || code !== 0) console.log(text)
    console.log(`${fault.name} ${run}: ${answers.join('; ')} (exit code ${code})`)
  }
  console.log(`${fault.name}: ${right} of ${runs} right, ${wrong} with another cause`)
  if (wrong > 0 || right < 0.9 * runs) process.exitCode = 1
}
