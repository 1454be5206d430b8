/** What .ci/run does once everything is installed. Exit code 1: something failed; 2: wrong arguments. */

import { execFileSync } from 'node:child_process'
import console from 'node:console'
import { randomInt } from 'node:crypto'
import process from 'node:process'
import { chooseJobs, type Job } from './choose.ts'
import { partsWith } from './parts.ts'
import { runJobs } from './runner.ts'
import { recordTimes } from './times.ts'

function refuse(message: string): never {
  console.error(message)
  process.exit(2)
}

// New seeds lie above all fixed ones.
const seed = Number(process.env.PACELINE_TEST_FIRST_SEED ?? randomInt(100_000, 100_000_000))
if (!Number.isSafeInteger(seed) || seed < 1) refuse('PACELINE_TEST_FIRST_SEED must be a whole number above 0.')

/** The files that differ from where this branch has left `commit`, also those that Git doesn't know yet. */
function changedSince(commit: string): string[] {
  const git = (...args: string[]): string[] => execFileSync('git', args, { encoding: 'utf8' }).split('\0')
  const tracked = git('diff', '-z', '--name-only', '--no-renames', '--merge-base', commit, '--')
  return [...tracked, ...git('ls-files', '-z', '--others', '--exclude-standard')]
}

const words = process.argv.slice(2).filter((word) => !['--list', '--record'].includes(word))
const [, since] = words.includes('--since') ? words.splice(words.indexOf('--since'), 2) : []
if (process.argv.includes('--since') && since === undefined) refuse('--since needs a commit, such as main.')

let jobs: Job[]
try {
  jobs = chooseJobs(partsWith(seed), words, since === undefined ? undefined : changedSince(since))
} catch (error) {
  refuse((error as Error).message)
}

if (jobs.some(({ command }) => command.split(' ').includes(String(seed)))) {
  console.log(`New histories begin at seed ${seed}. To play them again, set PACELINE_TEST_FIRST_SEED=${seed}.`)
}

if (jobs.length === 0) {
  console.log(`Nothing that these parts guard has changed since ${since}.`)
} else if (process.argv.includes('--list')) {
  for (const { part, command } of jobs) console.log(`${part.padEnd(10)}${command}`)
} else {
  process.exitCode = await runJobs(jobs, process.argv.includes('--record') ? recordTimes : undefined)
}
