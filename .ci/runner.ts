/** Runs jobs in their order: alone, or two at a time if both use one core. Each runs exactly once, whatever became of the others. */

import { spawn } from 'node:child_process'
import console from 'node:console'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { type Job, quoted } from './choose.ts'
import type { TestEvent } from './reporter.ts'
import { clock, failuresOf, type Outcome, summaryOf } from './summary.ts'

const REPORTER = fileURLToPath(new URL('reporter.ts', import.meta.url))
/** How long processes may clean up after SIGTERM. */
const GRACE_MS = 5000
/** As many as vitest.config.ts expects. */
const CORES = 2

/** Returns the exit code. After Ctrl-C, it still tells what has failed so far. */
export async function runJobs(jobs: readonly Job[], record?: (events: readonly TestEvent[]) => void): Promise<number> {
  const interrupt = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => interrupt.abort())

  const began = performance.now()
  const outcomes: Outcome[] = []
  const run = async (job: Job): Promise<void> => {
    console.log(`\n== ${clock(performance.now())} ${job.part}: ${job.command}`)
    const outcome = await runJob(job, interrupt.signal)
    outcomes.push(outcome)
    console.log(`== ${job.part}: ${failuresOf(outcome).length === 0 ? 'passed' : 'FAILED'} in ${clock(outcome.ms)}`)
  }

  const running = new Map<Job, Promise<void>>()
  const hasRoomFor = (job: Job): boolean =>
    running.size === 0 || (running.size < CORES && [job, ...running.keys()].every(({ usesOneCore }) => usesOneCore))

  for (const job of jobs) {
    while (!hasRoomFor(job)) await Promise.race(running.values())
    if (interrupt.signal.aborted) break

    const ended = run(job).finally(() => running.delete(job))
    running.set(job, ended)
  }
  await Promise.all(running.values())

  record?.(outcomes.flatMap(({ events }) => events))
  console.log(summaryOf(outcomes, performance.now() - began))
  return outcomes.flatMap(failuresOf).length === 0 ? 0 : 1
}

async function runJob(job: Job, interrupt: AbortSignal): Promise<Outcome> {
  const began = performance.now()
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-ci-'))
  const eventFile = path.join(folder, 'events.jsonl')
  writeFileSync(eventFile, '')

  // Two jobs at a time would mix their lines, so each prints them at its end.
  const outputFile = path.join(folder, 'output.txt')
  const output = job.usesOneCore ? openSync(outputFile, 'w') : 'inherit'

  const reporters = job.hasSuites ? ` --reporter=default --reporter=${quoted(REPORTER)}` : ''
  const child = spawn('bash', ['-c', job.command + reporters], {
    // A process group of its own, which can be ended as a whole.
    detached: true,
    stdio: ['ignore', output, output],
    env: { ...process.env, PACELINE_TEST_EVENTS: eventFile },
  })

  const timeout = AbortSignal.timeout(job.limitMs)
  let trouble: string | null = null
  try {
    const [code, signal] = await once(child, 'exit', { signal: AbortSignal.any([timeout, interrupt]) })
    if (code !== 0) trouble = `It ended with ${signal ?? `exit code ${code}`}.`
  } catch (error) {
    trouble = timeout.aborted ? `It didn't end within ${job.limitMs / 1000} s.` : String(error)
  }

  if (child.pid !== undefined) await endGroup(child.pid)
  if (interrupt.aborted) trouble = 'It was interrupted, and no later command ran.'

  if (output !== 'inherit') {
    closeSync(output)
    console.log(`\n== the output of ${job.command}\n${readFileSync(outputFile, 'utf8')}`)
  }

  const lines = readFileSync(eventFile, 'utf8').split('\n').slice(0, -1)
  rmSync(folder, { recursive: true })
  return { job, trouble, ms: performance.now() - began, events: lines.map((line): TestEvent => JSON.parse(line)) }
}

/** What a job leaves running would disturb the next one. */
async function endGroup(leader: number): Promise<void> {
  const deadline = performance.now() + GRACE_MS
  try {
    process.kill(-leader, 'SIGTERM')
    while (performance.now() < deadline) {
      await sleep(50)
      process.kill(-leader, 0)
    }
    process.kill(-leader, 'SIGKILL')
  } catch (error) {
    const isEmpty = (error as { code?: string }).code === 'ESRCH'
    if (!isEmpty) throw error
  }
}
