/** What .ci/run does once everything is installed. Exit code 1: something failed; 2: wrong arguments. */

import console from 'node:console'
import { randomInt } from 'node:crypto'
import process from 'node:process'
import { chooseJobs, type Job } from './choose.ts'
import { partsWith } from './parts.ts'
import { runJobs } from './runner.ts'

function refuse(message: string): never {
  console.error(message)
  process.exit(2)
}

// New seeds lie above all fixed ones. test/verdicts/known-limits.ts tells them by the same number.
const seed = Number(process.env.PACELINE_TEST_FIRST_SEED ?? randomInt(100_000, 100_000_000))
if (!Number.isSafeInteger(seed) || seed < 1) refuse('PACELINE_TEST_FIRST_SEED must be a whole number above 0.')

const words = process.argv.slice(2).filter((word) => word !== '--list')
let jobs: Job[]
try {
  jobs = chooseJobs(partsWith(seed), words)
} catch (error) {
  refuse((error as Error).message)
}

if (jobs.some(({ command }) => command.includes(` ${seed} `))) {
  console.log(`New histories begin at seed ${seed}. To play them again, set PACELINE_TEST_FIRST_SEED=${seed}.`)
}

if (process.argv.includes('--list')) {
  for (const { part, command } of jobs) console.log(`${part.padEnd(10)}${command}`)
} else {
  process.exitCode = await runJobs(jobs)
}
